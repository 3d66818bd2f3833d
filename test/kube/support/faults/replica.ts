import { writeFileSync } from 'node:fs';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import type { ConfigMap, Controller } from '../../../../src/kube/kit/index.js';
import {
  CONFIG_MAPS,
  controllerContext,
  HttpApiClient,
  LeaderElection,
  ListWatchInformer,
  lookUp,
  on,
  runController,
} from '../../../../src/kube/kit/index.js';
import type { FaultyProxy } from './proxy.js';
import type { ReplicaPlan } from './scenario.js';

/** Short, so that a run takes seconds. A busy machine only adds timeouts, which the promises must survive. */
const TIMEOUT_MS = 1500;
const QUIET_MS = 1000;

export interface ReplicaOptions {
  readonly plan: ReplicaPlan;
  readonly proxy: FaultyProxy;
  readonly url: string;
  readonly tokenFile: string;
  readonly namespace: string;
  readonly identity: string;
  /** Called when `lead` begins. */
  readonly onLead: () => void;
}

/** The resourceVersions of objects, by name. */
export type Versions = Record<string, string>;

export function versionsOf(objects: readonly ConfigMap[]): Versions {
  return Object.fromEntries(objects.map(({ metadata }) => [metadata.name, metadata.resourceVersion]));
}

export const isPoisoned = (map: ConfigMap): boolean => map.data?.poison !== undefined;

/** A user's operator with an informer, a controller and an election. Its callbacks fail on poisoned objects. */
export class Replica {
  readonly options: ReplicaOptions;
  readonly lines: LogLine[] = [];
  readonly informer: ListWatchInformer<ConfigMap>;
  /** What the handlers were told. */
  readonly told: Versions = {};
  /** What `sync` last saw. */
  readonly synced: Versions = {};
  /** True within `lead`. */
  isWorking = false;
  failWork = (): void => {};
  readonly #client: HttpApiClient;
  readonly #controller: Controller;
  readonly #election: LeaderElection;

  constructor(options: ReplicaOptions) {
    const { plan, proxy, url, tokenFile, namespace, identity } = options;
    this.options = options;
    writeFileSync(tokenFile, proxy.token);
    const login = { tokenFile: { path: tokenFile, token: proxy.token } };
    const client = new HttpApiClient({ server: url, ...login, timeoutMs: TIMEOUT_MS });
    this.#client = client;
    const context = controllerContext({ client, log: memoryLogger(this.lines) });
    const { clock, log, random } = context;
    const maps = client.resource(CONFIG_MAPS);
    // A backoff of at most 3 s keeps the wait after a restart of the server short.
    const hasty = { ...clock, setTimeout: (fn: () => void, ms: number) => clock.setTimeout(fn, Math.min(ms, 3000)) };
    this.informer = new ListWatchInformer({ client: maps, clock: hasty, log, random, namespace, quietMs: QUIET_MS });
    this.#addCallbacks();
    this.informer.start();
    this.#controller = runController(context, { name: 'faults', sources: [on(this.informer)], sync: this.#sync() });
    const times = { leaseMs: plan.leaseMs, renewDeadlineMs: plan.leaseMs * 0.8, retryMs: plan.retryMs };
    const lead = (signal: AbortSignal) => this.#lead(signal);
    this.#election = new LeaderElection({ client, clock, log, namespace, name: 'faults', identity, lead, ...times });
    this.#election.start();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#election.stop(), this.#controller.stop()]);
    const stopped = this.informer.stop();
    this.#client.close();
    await stopped;
  }

  #thrown(): Error | undefined {
    return this.options.plan.failure === 'nothing' ? undefined : new Error('poisoned');
  }

  #addCallbacks(): void {
    const choke = (map: ConfigMap): Promise<void> | undefined => {
      if (!isPoisoned(map)) return undefined;
      if (this.options.plan.failure === 'rejection') return Promise.reject(this.#thrown());
      throw this.#thrown();
    };
    this.informer.onChange({ add: choke, update: (_, map) => choke(map), delete: choke });
    const note = (map: ConfigMap) => void Object.assign(this.told, versionsOf([map]));
    this.informer.onChange({
      add: note,
      update: (_, map) => note(map),
      delete: ({ metadata }) => delete this.told[metadata.name!],
    });
    this.informer.addIndex('health', (map) => {
      if (isPoisoned(map)) throw this.#thrown();
      return ['healthy'];
    });
  }

  /** Returns a `sync` that fails at its first look at each poisoned version. */
  #sync(): (key: string) => Promise<void> {
    const tried = new Set<unknown>();
    return async (key) => {
      const map = lookUp(this.informer, key);
      if (map === undefined) return void delete this.synced[key.split('/')[1]!];
      if (isPoisoned(map) && !tried.has(map.metadata.resourceVersion)) {
        tried.add(map.metadata.resourceVersion);
        throw this.#thrown();
      }
      Object.assign(this.synced, versionsOf([map]));
    };
  }

  async #lead(signal: AbortSignal): Promise<void> {
    this.isWorking = true;
    this.options.onLead();
    try {
      await new Promise((resolve, reject) => {
        signal.addEventListener('abort', resolve);
        this.failWork = () => reject(this.#thrown());
      });
    } finally {
      this.isWorking = false;
    }
  }
}
