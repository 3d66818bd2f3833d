/**
 * Charges each new object to the quotas of its namespace before it is written, and refuses objects that exceed one. The
 * charge is a compare-and-swap of the quota's status.used, so that several servers cannot exceed it together. It is
 * undone if the write fails. Source: Kubernetes resource quotas.
 */

import { ApiError, conflict, forbidden } from '../../api/api-error.js';
import type { KubeObject } from '../../api/object.js';
import { compareQuantities } from '../../api/quantity.js';
import type { Amounts } from '../../api/resource-amounts.js';
import { add, amountsOf, amountsText, listOf, only, subtractToZero } from '../../api/resource-amounts.js';
import type { Kind, Kinds, ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';
import type { Resources } from '../rest/resource.js';
import { serverContext } from '../rest/server-user.js';
import { countedKinds, isCounted, recount } from './quota-recount.js';
import { inScope, unspecified, usageOf } from './quota-usage.js';

const QUOTAS = { group: '', plural: 'resourcequotas' };
const ATTEMPTS = 10;

export interface ResourceQuotaOptions {
  readonly kinds: Kinds;
  readonly resources: Resources;
  readonly cached: ObjectReader;
  readonly live: ObjectReader;
  /** Returns the time in ms since the epoch. */
  readonly now: () => number;
}

export class ResourceQuotaPlugin implements AdmissionPlugin {
  readonly name = 'ResourceQuota';
  readonly #options: ResourceQuotaOptions;
  readonly #context = serverContext('resource-quota');
  /** Last version of each quota written here, by `namespace/name`: the cache may lag behind it. */
  readonly #written = new Map<string, KubeObject>();
  /** Last charge of each namespace: charges of this server run in sequence, so that they never conflict. */
  readonly #turns = new Map<string, Promise<unknown>>();

  constructor(options: ResourceQuotaOptions) {
    this.#options = options;
  }

  async validate(request: AdmissionRequest): Promise<void> {
    const { kind, operation, object, oldObject, namespace } = request;
    if (object === null || !kind.namespaced || namespace === '' || !isCharged(request)) return;
    if ((operation !== 'CREATE' && operation !== 'UPDATE') || kind.plural === 'events') return;
    const quotas = await this.#options.cached.list(QUOTAS.group, QUOTAS.plural, namespace);
    if (quotas.length === 0) return;
    const now = this.#options.now();
    const usage = usageOf(kind, object, now);
    const more = oldObject === null ? usage : subtractToZero(usage, usageOf(kind, oldObject, now));
    const charges = new Map<KubeObject, Amounts>();
    for (const quota of quotas.filter((one) => limits(one, usage) && inScope(one, kind, object))) {
      // An object that enters the quota's scope is charged whole.
      const isNew = oldObject === null || !inScope(quota, kind, oldObject);
      const charge = only(isNew ? usage : more, (_name, amount) => amount.nanos > 0n);
      if (charge.size === 0) continue;
      mustSpecify(quota, request, kind, object);
      charges.set(quota, charge);
    }
    if (charges.size > 0) await this.#inTurn(namespace, () => this.#charge(request, charges));
  }

  #inTurn<T>(namespace: string, work: () => Promise<T>): Promise<T> {
    const turn = (this.#turns.get(namespace) ?? Promise.resolve()).then(work);
    const settled = turn
      .catch(() => {})
      .then(() => {
        if (this.#turns.get(namespace) === settled) this.#turns.delete(namespace);
      });
    this.#turns.set(namespace, settled);
    return turn;
  }

  /** Charges all quotas or none. */
  async #charge(request: AdmissionRequest, charges: ReadonlyMap<KubeObject, Amounts>): Promise<void> {
    const charged = new Map<KubeObject, Amounts>();
    try {
      for (const [quota, charge] of charges) {
        await this.#chargeOne(request, quota, charge);
        charged.set(quota, charge);
      }
    } catch (error) {
      if (!request.dryRun) for (const [quota, charge] of charged) await this.#refund(quota, charge);
      throw error;
    }
    if (request.dryRun) return;
    request.onFailure?.(() =>
      this.#inTurn(request.namespace, async () => {
        for (const [quota, charge] of charged) await this.#refund(quota, charge);
      }),
    );
  }

  async #chargeOne(request: AdmissionRequest, cached: KubeObject, charge: Amounts): Promise<void> {
    let quota: KubeObject | null = this.#newest(cached);
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      if (quota === null) return; // deleted meanwhile
      const status = isCounted(quota) ? quota.status : await this.#recounted(quota);
      const hard = amountsOf(quota.spec?.hard);
      const used = amountsOf(status.used);
      const mine = only(charge, (name) => hard.has(name));
      const after = add(used, mine);
      const over = only(mine, (name) => compareQuantities(after.get(name)!, hard.get(name)!) > 0);
      if (over.size > 0) {
        // Usage may have been freed that the cache does not show yet: read the quota live before refusing.
        const latest: KubeObject | null = attempt === 0 ? await this.#latest(quota) : quota;
        if (latest?.metadata.resourceVersion === quota.metadata.resourceVersion) {
          throw exceeded(request, quota, over, used, hard);
        }
        quota = latest;
        continue;
      }
      if (request.dryRun || (await this.#write(quota, { hard: listOf(hard), used: listOf(after) }))) return;
      quota = await this.#latest(quota);
    }
    throw conflict(QUOTAS, cached.metadata.name ?? '');
  }

  /** Undoes a charge. Never fails: the next recount corrects the rest. */
  async #refund(cached: KubeObject, charge: Amounts): Promise<void> {
    try {
      let quota: KubeObject | null = this.#newest(cached);
      for (let attempt = 0; attempt < ATTEMPTS && quota !== null; attempt++) {
        const used = amountsOf(quota.status?.used);
        const left = subtractToZero(
          used,
          only(charge, (name) => used.has(name)),
        );
        if (await this.#write(quota, { ...quota.status, used: listOf(left) })) return;
        quota = await this.#latest(quota);
      }
    } catch {
      // The next recount corrects it.
    }
  }

  async #recounted(quota: KubeObject) {
    const { live, now } = this.#options;
    const { namespace = '' } = quota.metadata;
    const lists = countedKinds(quota).map(
      async (kind) => [kind, await live.list(kind.group, kind.plural, namespace)] as const,
    );
    return recount(quota, await Promise.all(lists), now());
  }

  #newest(cached: KubeObject): KubeObject {
    const written = this.#written.get(keyOf(cached));
    if (written === undefined || written.metadata.uid !== cached.metadata.uid) return cached;
    return Number(written.metadata.resourceVersion) > Number(cached.metadata.resourceVersion) ? written : cached;
  }

  #latest({ metadata }: KubeObject): Promise<KubeObject | null> {
    return this.#options.live.get(QUOTAS.group, QUOTAS.plural, metadata.namespace ?? '', metadata.name ?? '');
  }

  /** @returns false if the quota was changed or deleted meanwhile */
  async #write(quota: KubeObject, status: unknown): Promise<boolean> {
    const kind = this.#options.kinds.findResource(QUOTAS.group, QUOTAS.plural)!;
    const { namespace = '', name = '' } = quota.metadata;
    try {
      const resource = this.#options.resources.of(kind);
      const { object } = await resource.update(this.#context, namespace, name, { ...quota, status }, 'status');
      this.#written.set(keyOf(quota), object);
      return true;
    } catch (error) {
      if (!(error instanceof ApiError) || (error.code !== 409 && error.code !== 404)) throw error;
      this.#written.delete(keyOf(quota));
      return false;
    }
  }
}

/** Of the subresources, only a pod's resize and a claim's status can ask for more. */
function isCharged({ kind, subresource }: AdmissionRequest): boolean {
  if (subresource === 'status') return kind.group === '' && kind.plural === 'persistentvolumeclaims';
  return subresource === '' || subresource === 'resize';
}

function keyOf({ metadata }: KubeObject): string {
  return `${metadata.namespace}/${metadata.name}`;
}

function limits(quota: KubeObject, usage: Amounts): boolean {
  return Object.keys(quota.spec?.hard ?? {}).some((name) => usage.has(name) || isCompute(name));
}

/** Compute resources: the quota applies even to pods that do not specify them, and then refuses those. */
function isCompute(name: string): boolean {
  return /^((requests|limits)\.)?(cpu|memory)$/.test(name);
}

function mustSpecify(quota: KubeObject, request: AdmissionRequest, kind: Kind, object: KubeObject): void {
  if (kind.group !== '' || kind.plural !== 'pods' || request.operation !== 'CREATE') return;
  const missing = unspecified(object, Object.keys(quota.spec?.hard ?? {}));
  if (missing.length === 0) return;
  throw forbidden(kind, request.name, `failed quota: ${quota.metadata.name}: must specify ${missing.join('; ')}`);
}

function exceeded({ kind, name }: AdmissionRequest, quota: KubeObject, over: Amounts, used: Amounts, hard: Amounts) {
  const those = (amounts: Amounts) => amountsText(only(amounts, (resource) => over.has(resource)));
  const why = `exceeded quota: ${quota.metadata.name}, requested: ${those(over)}, used: ${those(used)}, limited: ${those(hard)}`;
  return forbidden(kind, name, why);
}
