/**
 * Keeps the usage in the status of ResourceQuotas up to date. Admission charges new objects to it before they are
 * written; this controller counts what was deleted, shrank or was missed. Source: Kubernetes resource quotas.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ResourceName } from '../api/api-error.js';
import type { ResourceQuota } from '../api/api-types.js';
import type { KubeObject } from '../api/object.js';
import { amountsOf } from '../api/resource-amounts.js';
import { countedKinds, isCounted, recount } from '../apiserver/admission/quota-recount.js';
import { attributesClassesOf, kindCountedBy, usageOf } from '../apiserver/admission/quota-usage.js';
import { discoverResources } from '../kit/discovery.js';
import type { ControllerContext, Informer, StartController } from '../kit/index.js';
import { keyOf, on, orNull, RESOURCE_QUOTAS, runController, splitKey } from '../kit/index.js';
import { lacksSome, UNREADABLE_RECHECK_MS } from './unreadable.js';

const NAME = 'resourcequota-controller';
/** As in Kubernetes, only this count frees what a pod on a lost node has used. */
const RESYNC_MS = 5 * 60_000;
/** Delay of a count after an object was deleted or shrank, so that several share one. */
const GATHER_MS = 50;
/** The same after objects were created, which admission has usually charged. */
const CREATED_MS = 1000;
/**
 * Usage is lowered only if the quota has not changed for this long: the object that it was charged for last may not be
 * written yet. A later one is counted once it appears.
 */
const SETTLE_MS = 100;

export const startResourceQuotas: StartController = (context) => {
  const quotas = context.informers.of(RESOURCE_QUOTAS);
  const queue = context.queue(NAME);
  const counted = new CountedObjects(context, (namespace, kind, delayMs) => {
    for (const quota of quotas.list(namespace)) {
      if (countedKinds(quota).some((other) => sameKind(other, kind))) queue.addAfter(keyOf(quota), delayMs);
    }
  });
  /** Version of each quota whose usage is to be lowered, once it has settled. */
  const settling = new Map<string, string>();

  const controller = runController(context, {
    name: NAME,
    queue,
    // Most changes are charges by admission.
    sources: [
      on(quotas, (quota, { old }) =>
        isDeepStrictEqual(old?.spec, quota.spec) && isCounted(quota) ? [] : [keyOf(quota)],
      ),
    ],
    async sync(key) {
      const { namespace, name } = splitKey(key);
      const quota = quotas.get(namespace, name);
      const settled = settling.get(key);
      settling.delete(key);
      if (quota === undefined) return undefined;
      const objects = await counted.list(namespace, countedKinds(quota));
      if (objects === undefined) return undefined;
      const status = recount(quota, objects, context.clock.now());
      for (const resource of Object.keys(status.used)) {
        // Without an unreadable object the count would be too low, so the usage stays as admission has charged it.
        if (!counted.lacksSome(namespace, kindCountedBy(resource))) continue;
        const charged = quota.status.used?.[resource];
        if (charged === undefined) delete status.used[resource];
        else status.used[resource] = charged;
        queue.addAfter(key, UNREADABLE_RECHECK_MS);
      }
      if (isDeepStrictEqual(status, quota.status)) return RESYNC_MS;
      const { resourceVersion = '' } = quota.metadata;
      if (isLess(status, quota) && settled !== resourceVersion) {
        settling.set(key, resourceVersion);
        return SETTLE_MS;
      }
      // Sent with the resourceVersion, so that a charge meanwhile causes a conflict.
      await orNull(context.client.resource(RESOURCE_QUOTAS).update(namespace, { ...quota, status }, 'status'));
      return RESYNC_MS;
    },
  });
  return {
    name: NAME,
    async stop() {
      counted.stop();
      await controller.stop();
    },
  };
};

function isLess({ used }: ResourceQuota['status'], { status }: ResourceQuota): boolean {
  const before = amountsOf(status.used);
  return [...amountsOf(used)].some(([name, { nanos }]) => nanos < (before.get(name)?.nanos ?? 0n));
}

const sameKind = (a: ResourceName, b: ResourceName) => a.group === b.group && a.plural === b.plural;

/** Informers of the kinds that some quota counts. */
class CountedObjects {
  readonly #context: ControllerContext;
  readonly #onChange: (namespace: string, kind: ResourceName, delayMs: number) => void;
  readonly #informers = new Map<string, Informer>();
  readonly #unfollow: (() => void)[] = [];

  constructor(context: ControllerContext, onChange: (namespace: string, kind: ResourceName, delayMs: number) => void) {
    this.#context = context;
    this.#onChange = onChange;
  }

  /**
   * Lists the objects of a namespace. Kinds that the server does not have are left out.
   * @returns undefined until all kinds have their first list. To wait for that would hold up all other quotas.
   */
  async list(namespace: string, kinds: readonly ResourceName[]) {
    const missing = kinds.filter((kind) => !this.#informers.has(`${kind.group}/${kind.plural}`));
    if (missing.length > 0) {
      const { resources } = await discoverResources(this.#context.client);
      for (const { gvr } of resources) if (missing.some((kind) => sameKind(kind, gvr))) this.#follow(gvr);
    }
    const found: (readonly [ResourceName, KubeObject[]])[] = [];
    for (const kind of kinds) {
      const informer = this.#informers.get(`${kind.group}/${kind.plural}`);
      if (informer?.synced === false) return undefined;
      if (informer !== undefined) found.push([kind, informer.list(namespace)]);
    }
    return found;
  }

  lacksSome(namespace: string, { group, plural }: ResourceName): boolean {
    const informer = this.#informers.get(`${group}/${plural}`);
    return informer !== undefined && lacksSome(informer, namespace);
  }

  stop(): void {
    for (const off of this.#unfollow.splice(0)) off();
  }

  #follow(gvr: Informer['gvr']): void {
    const informer = this.#context.informers.of(gvr);
    const tell = ({ metadata }: KubeObject, delayMs: number) => this.#onChange(metadata.namespace ?? '', gvr, delayMs);
    this.#informers.set(`${gvr.group}/${gvr.plural}`, informer);
    if (!informer.synced) void informer.whenSynced().then(() => this.#onChange('', gvr, 0));
    this.#unfollow.push(
      informer.onChange({
        add: (object) => tell(object, CREATED_MS),
        update: (old, object) => {
          const counts = (one: KubeObject) => [
            usageOf(gvr, one, this.#context.clock.now()),
            attributesClassesOf(one),
            one.spec?.activeDeadlineSeconds,
          ];
          if (!isDeepStrictEqual(counts(object), counts(old))) tell(object, GATHER_MS);
        },
        delete: (object) => tell(object, GATHER_MS),
      }),
    );
  }
}
