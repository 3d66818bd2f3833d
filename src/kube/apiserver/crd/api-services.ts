/**
 * Keeps an APIService for each group version that this server serves, and finds those that delegate to other servers.
 */

import { given } from '../../../base/util/objects/given.js';
import { ApiError } from '../../api/api-error.js';
import type { APIService, APIServiceCondition } from '../../api/api-types.js';
import { conditionOf, hasCondition, withCondition } from '../../api/conditions.js';
import { problemOf } from '../../api/unreadable.js';
import { attemptAll } from '../../util/attempt-all.js';
import { apiServiceKind } from '../kinds/apiregistration/api-service.js';
import type { Kinds } from '../kinds/kind.js';
import type { Resource, Resources } from '../rest/resource.js';
import { serverContext } from '../rest/server-user.js';
import type { WatchedKindOptions } from '../rest/watched-kind.js';
import { WatchedKind } from '../rest/watched-kind.js';
import { definitionKind } from './definition-kind.js';

/** Label of APIServices that this server manages: `onstart` for built-in groups, `true` for groups of definitions. */
export const AUTOMANAGED = 'kube-aggregator.kubernetes.io/automanaged';

/** Group priorities of built-in groups. Groups of definitions come after them. */
const PRIORITIES: Readonly<Record<string, number>> = {
  '': 18000,
  apps: 17800,
  'events.k8s.io': 17750,
  'authentication.k8s.io': 17700,
  'authorization.k8s.io': 17600,
  autoscaling: 17500,
  batch: 17400,
  'certificates.k8s.io': 17300,
  'networking.k8s.io': 17200,
  policy: 17100,
  'rbac.authorization.k8s.io': 17000,
  'storage.k8s.io': 16800,
  'apiextensions.k8s.io': 16700,
  'admissionregistration.k8s.io': 16700,
  'scheduling.k8s.io': 16600,
  'coordination.k8s.io': 16500,
  'node.k8s.io': 16300,
  'discovery.k8s.io': 16200,
  'flowcontrol.apiserver.k8s.io': 16100,
  'storagemigration.k8s.io': 15800,
};
const CUSTOM_PRIORITY = { group: 1000, version: 100 };
/** Pause before a round in which a write has failed is repeated, ms. */
const RETRY_MS = 5000;
const WRITES_AT_ONCE = 4;

const LOCAL = {
  type: 'Available',
  status: 'True',
  reason: 'Local',
  message: 'Local APIServices are always available',
};

/** The reason of the condition Available if only simulated pods are behind an APIService. This server answers in their place. */
export const SIMULATED = 'Simulated';

export interface ApiServicesOptions extends WatchedKindOptions {
  readonly resources: Resources;
  readonly kinds: Kinds;
  readonly onError?: (error: unknown) => void;
  /** ms since the epoch. Default Date.now. */
  readonly now?: () => number;
}

/** Target of an APIService that delegates to another server. */
export interface RemoteService {
  readonly name: string;
  readonly group: string;
  readonly version: string;
  readonly service: { readonly namespace: string; readonly name: string; readonly port: number };
  readonly insecureSkipTLSVerify: boolean;
  /** PEM, or undefined for the system's own authorities. */
  readonly ca: Buffer | undefined;
  readonly available: boolean;
  /** Version of the APIService that all this was read from. */
  readonly resourceVersion: string;
}

export class ApiServices {
  readonly services: WatchedKind<APIService>;
  readonly #options: ApiServicesOptions;
  readonly #resource: Resource<APIService>;
  readonly #builtin: ReadonlySet<string>;
  readonly #context = serverContext('kube-apiserver');
  #syncing: Promise<void> | undefined;
  #again = false;
  #retry: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(options: ApiServicesOptions) {
    this.#options = options;
    this.#builtin = new Set(options.kinds.all().map((kind) => kind.group));
    this.#resource = options.resources.of(apiServiceKind);
    this.services = new WatchedKind(this.#resource, { ...options, keepsUnreadable: true });
  }

  /** Resolves when each served group version has an APIService. @param ms longest wait for the existing ones */
  async start(ms = 5000): Promise<void> {
    this.services.start();
    await this.services.whenSynced(ms);
    // A late server may create or delete the APIService of a definition after this one has done the opposite.
    this.services.onChange((service, old) => {
      const isManaged = (one: APIService | null) => one?.metadata.labels?.[AUTOMANAGED] === 'true';
      if (isManaged(service) !== isManaged(old)) void this.sync();
    });
    await this.sync();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#retry);
    this.services.stop();
  }

  /** Updates APIServices after kinds were added or removed. Calls during a run cause one more run. */
  sync(): Promise<void> {
    if (this.#syncing !== undefined) {
      this.#again = true;
      return this.#syncing;
    }
    this.#syncing = this.#rounds().finally(() => {
      this.#syncing = undefined;
    });
    return this.#syncing;
  }

  /** Server that the group version is delegated to; undefined if this server serves it, or nobody does. */
  remote(group: string, version: string): RemoteService | undefined {
    const service = this.services.get('', `${version}.${group}`);
    if (service === undefined || conditionOf(service, 'Available')?.reason === SIMULATED) return undefined;
    return remoteOf(service);
  }

  /** All group versions that are delegated to other servers, for discovery and probes. */
  remotes(): RemoteService[] {
    return [...this.services.list()].flatMap((service) => remoteOf(service) ?? []);
  }

  /**
   * Records the result of a probe as the condition Available, if it changed. Reasons: ServiceNotFound,
   * ServicePortError, EndpointsNotFound, MissingEndpoints, FailedDiscoveryCheck, Simulated, Passed (`all checks passed`).
   * @throws ApiError 409 if the APIService has changed since `remote` was read
   */
  async setAvailable(remote: RemoteService, available: boolean, reason: string, message: string): Promise<void> {
    const condition = { type: 'Available', status: available ? 'True' : 'False', reason, message } as const;
    await this.#setCondition(remote, condition);
  }

  async #rounds(): Promise<void> {
    do {
      this.#again = false;
      clearTimeout(this.#retry);
      try {
        await this.#round();
      } catch (error) {
        if (this.#isStopped) return;
        this.#retry = setTimeout(() => void this.sync(), RETRY_MS).unref();
        if (!(error instanceof ApiError && error.reason === 'Conflict')) this.#options.onError?.(error);
      }
    } while (this.#again && !this.#isStopped);
  }

  async #round(): Promise<void> {
    const wanted = this.#wanted();
    const managed = [...this.services.list()].filter(({ metadata }) => metadata.labels?.[AUTOMANAGED] !== undefined);
    const names = new Set([...wanted.keys(), ...managed.map(({ metadata }) => metadata.name!)]);
    await attemptAll([...names], (name) => this.#reconcile(name, wanted.get(name)), WRITES_AT_ONCE);
  }

  async #reconcile(name: string, wanted: APIService | undefined): Promise<void> {
    if (this.services.isUnreadable('', name)) return;
    const seen = this.services.get('', name);
    if (wanted === undefined) return seen && this.#deleteUnlessDefined(seen);
    const there = seen ?? (await ignoring('AlreadyExists', this.#resource.create(this.#context, '', wanted)))?.object;
    if (there === undefined || there.spec.service !== undefined) return;
    if (conditionOf(there, 'Available')?.reason !== LOCAL.reason) await this.#setCondition(there.metadata, LOCAL);
  }

  async #deleteUnlessDefined(service: APIService): Promise<void> {
    const { name = '', uid, resourceVersion, labels } = service.metadata;
    if (labels?.[AUTOMANAGED] === undefined || (await this.#isDefined(service))) return;
    // A user may have replaced it, or taken it over by removing the label.
    const preconditions = given({ uid, resourceVersion });
    await ignoring('NotFound', this.#resource.delete(this.#context, '', name, { preconditions }));
  }

  /** Whether a stored definition may have the group version. Another server may serve a definition before this one does. */
  async #isDefined({ spec }: APIService): Promise<boolean> {
    const { items } = await this.#options.resources.of(definitionKind).list({ namespace: '', placeholders: true });
    return items.some(
      (definition) =>
        definition.metadata.name!.replace(/^[^.]*\./, '') === spec.group &&
        (problemOf(definition) !== undefined ||
          definition.spec.versions.some((version) => version.served && version.name === spec.version)),
    );
  }

  #wanted(): Map<string, APIService> {
    const wanted = new Map<string, APIService>();
    for (const { group, version } of this.#options.kinds.all()) {
      // The group of APIServices itself needs none.
      if (group === apiServiceKind.group) continue;
      const builtin = this.#builtin.has(group);
      const name = `${version}.${group}`;
      const priority = {
        groupPriorityMinimum: PRIORITIES[group] ?? CUSTOM_PRIORITY.group,
        versionPriority: builtin ? versionPriority(group, version) : CUSTOM_PRIORITY.version,
      };
      wanted.set(name, {
        apiVersion: 'apiregistration.k8s.io/v1',
        kind: 'APIService',
        metadata: { name, labels: { [AUTOMANAGED]: builtin ? 'onstart' : 'true' } },
        spec: { ...(group === '' ? {} : { group }), version, ...priority },
        status: {},
      });
    }
    return wanted;
  }

  /** @throws ApiError 409 if the APIService has another version by now */
  async #setCondition(
    { name = '', resourceVersion }: APIService['metadata'],
    condition: Omit<APIServiceCondition, 'lastTransitionTime'>,
  ): Promise<void> {
    const change = ({ metadata, status }: APIService): void => {
      metadata.resourceVersion = resourceVersion!;
      status.conditions = withCondition(status.conditions, condition, (this.#options.now ?? Date.now)());
    };
    await ignoring('NotFound', this.#resource.modify(this.#context, '', name, 'status', change));
  }
}

/** Prefers autoscaling/v2 to v1, and stable versions to a beta. */
function versionPriority(group: string, version: string): number {
  if (group === '') return 1;
  if (version.includes('beta')) return 12;
  return group === 'autoscaling' && version === 'v2' ? 30 : 15;
}

function remoteOf(service: APIService): RemoteService | undefined {
  const { metadata, spec } = service;
  if (spec.service === undefined) return undefined;
  const { namespace = '', name = '', port = 443 } = spec.service;
  return {
    name: metadata.name!,
    group: spec.group ?? '',
    version: spec.version ?? '',
    service: { namespace, name, port },
    insecureSkipTLSVerify: spec.insecureSkipTLSVerify === true,
    ca: spec.caBundle ? Buffer.from(spec.caBundle, 'base64') : undefined,
    available: hasCondition(service, 'Available'),
    resourceVersion: metadata.resourceVersion!,
  };
}

async function ignoring<T>(reason: string, work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof ApiError && error.reason === reason)) throw error;
    return undefined;
  }
}
