/**
 * Keeps an APIService for each group version that this server serves, and finds those that delegate to other servers.
 */

import { ApiError } from '../../api/api-error.js';
import type { APIService, APIServiceCondition } from '../../api/api-types.js';
import { conditionOf, hasCondition, withCondition } from '../../api/conditions.js';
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
}

export class ApiServices {
  readonly services: WatchedKind<APIService>;
  readonly #options: ApiServicesOptions;
  readonly #resource: Resource<APIService>;
  readonly #builtin: ReadonlySet<string>;
  readonly #context = serverContext('kube-apiserver');
  #syncing: Promise<void> | undefined;
  #again = false;

  constructor(options: ApiServicesOptions) {
    this.#options = options;
    this.#builtin = new Set(options.kinds.all().map((kind) => kind.group));
    this.#resource = options.resources.of(apiServiceKind);
    this.services = new WatchedKind(this.#resource, options);
  }

  /** Resolves when each served group version has an APIService. @param ms longest wait for the existing ones */
  async start(ms = 5000): Promise<void> {
    this.services.start();
    await this.services.whenSynced(ms);
    await this.sync();
  }

  stop(): void {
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
   */
  async setAvailable(name: string, available: boolean, reason: string, message: string): Promise<void> {
    const condition = { type: 'Available', status: available ? 'True' : 'False', reason, message } as const;
    await this.#setCondition(name, condition);
  }

  async #rounds(): Promise<void> {
    do {
      this.#again = false;
      try {
        await this.#round();
      } catch (error) {
        this.#options.onError?.(error);
      }
    } while (this.#again);
  }

  async #round(): Promise<void> {
    const wanted = this.#wanted();
    for (const [name, service] of wanted) {
      const there = this.services.get('', name);
      if (there === undefined) await this.#create(name, service);
      else if (there.spec.service === undefined && conditionOf(there, 'Available')?.reason !== LOCAL.reason) {
        await this.#setCondition(name, LOCAL);
      }
    }
    for (const service of [...this.services.list()]) {
      const name = service.metadata.name!;
      if (wanted.has(name) || service.metadata.labels?.[AUTOMANAGED] === undefined) continue;
      if (await this.#isDefined(service)) continue;
      await ignoring('NotFound', this.#resource.delete(this.#context, '', name, {}));
    }
  }

  /** Whether a stored definition has the group version. Another server may serve a definition before this one does. */
  async #isDefined({ spec }: APIService): Promise<boolean> {
    const { items } = await this.#options.resources.of(definitionKind).list({ namespace: '' });
    return items.some(
      (definition) =>
        definition.spec.group === spec.group &&
        definition.spec.versions.some((version) => version.served && version.name === spec.version),
    );
  }

  async #create(name: string, service: APIService): Promise<void> {
    await ignoring('AlreadyExists', this.#resource.create(this.#context, '', service));
    await this.#setCondition(name, LOCAL);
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

  async #setCondition(name: string, condition: Omit<APIServiceCondition, 'lastTransitionTime'>): Promise<void> {
    const change = ({ status }: APIService): void => {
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
  };
}

async function ignoring(reason: string, work: Promise<unknown>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!(error instanceof ApiError && error.reason === reason)) throw error;
  }
}
