/**
 * The traffic between the API servers of a Kubernetes cluster and their store. Each endpoint has one API server, which watches
 * every resource with previous values and sends its share of the guarded writes.
 */
import { Rng } from '../../../base/util/rng.js';
import { connect } from '../connect.js';
import { Histogram } from '../histogram.js';
import { arrivals, sleepUntil } from '../method/slices.js';
import type { KubernetesLoad, Target } from '../options.js';
import type { Timeline } from '../timeline.js';
import type { Timed } from '../work.js';
import { ignoreIfAborted, ROW_BYTES } from '../work.js';
import { ApiServer } from './api-server.js';
import type { Write } from './ledger.js';
import { Ledger, noteRevision } from './ledger.js';
import { list } from './list.js';
import { Resource } from './resource.js';
import { Tasks } from './tasks.js';
import { Watcher } from './watcher.js';

const NODE_LEASE_BYTES = 450;
const EVENT_BYTES = 650;
/** A comparison of few writes has fewer slices, since each of them ends with a pause. */
const SLICES = { min: 4, max: 16, writes: 100 };
/** A slice that ends later than planned by more than this has a backlog, and not only the latency of its last writes. */
const OVERDUE_MS_MIN = 100;
/** kube-apiserver's default for --event-ttl. */
export const EVENT_TTL_SECONDS = 3600;

/** The measured writes take these resources in turn. Node leases and pods are updated, and events are created. */
const MIX = ['leases', 'pods', 'leases', 'events'] as const;

export interface TrafficOptions {
  readonly target: Target;
  readonly token?: string | undefined;
  readonly prefix: string;
  /** The etcd lease of the events. The caller grants and revokes it. */
  readonly lease: bigint;
  /** Compacts the store. It is called once, if the load has a compaction. */
  readonly compact: (revision: number) => Promise<unknown>;
  readonly signal: AbortSignal;
  readonly timeline?: Timeline;
  /** Longest wait for the next event after all writes have been answered. Default 30 s. */
  readonly lastEventsMs?: number;
}

/** A slice lasts until every write is answered and every watcher has its last event. */
export interface TrafficSlice extends Timed {
  /** From the moment at which a write was due until its event, over all watchers. */
  readonly lag: Histogram;
}

/** @returns the number of slices for a comparison of stores */
export const slicesOf = ({ writes }: KubernetesLoad): number =>
  Math.min(writes, SLICES.max, Math.max(SLICES.min, Math.floor(writes / SLICES.writes)));

export const largestValueBytes = ({ podBytes }: KubernetesLoad): number => Math.max(podBytes.max, EVENT_BYTES);

/** @returns the bytes that a run adds to a database, at most */
export function bytesOf({ nodes, pods, podBytes, writes, warmWrites }: KubernetesLoad): number {
  const row = { leases: NODE_LEASE_BYTES + ROW_BYTES, pods: podBytes.max + ROW_BYTES, events: EVENT_BYTES + ROW_BYTES };
  const turnBytes = MIX.reduce((sum, name) => sum + row[name], 0);
  return nodes * row.leases + pods * row.pods + Math.ceil((warmWrites + writes) / MIX.length) * turnBytes;
}

/** Its methods fail if a call fails, or if an event or the list differs from what was written. The keys stay in the store. */
export class Traffic {
  readonly #load: KubernetesLoad;
  readonly #options: TrafficOptions;
  readonly #ledger: Ledger;
  readonly #tasks: Tasks;
  readonly #servers: readonly ApiServer[];
  readonly #resources: Readonly<Record<(typeof MIX)[number], Resource>>;
  readonly #watchers: Watcher[] = [];
  readonly #rng = new Rng(1);
  #latency = new Histogram();
  #lag = new Histogram();
  /** The number of slices that have been begun. */
  #slices = 0;
  /** How far the last slice ended behind its schedule. The next one inherits that, so a stall delays all writes that it spans. */
  #overdueMs = 0;
  #answeredAt = 0;
  #revisionBeforeList = 0;
  /** The highest revision of an acknowledged write. */
  #revision = 0;

  constructor(load: KubernetesLoad, options: TrafficOptions) {
    const { target, token, prefix, lease, signal } = options;
    this.#load = load;
    this.#options = options;
    this.#ledger = new Ledger(largestValueBytes(load));
    this.#tasks = new Tasks(signal);
    this.#resources = {
      leases: new Resource(prefix, 'leases', 'kube-node-lease', { min: NODE_LEASE_BYTES, max: NODE_LEASE_BYTES }),
      pods: new Resource(prefix, 'pods', 'default', load.podBytes),
      events: new Resource(prefix, 'events', 'default', { min: EVENT_BYTES, max: EVENT_BYTES }, lease),
    };
    this.#servers = target.endpoints.map(
      (endpoint) => new ApiServer(endpoint, connect(endpoint, target, token), (err) => this.#tasks.fail(err)),
    );
  }

  /** Creates the node leases and the pods, opens the watches, and sends the writes that are not measured. */
  async warmUp(): Promise<void> {
    await this.#fill();
    await this.#watch();
    this.#startClients(this.#load.warmWrites, (server, n) => this.#writeNext(server, n));
    await this.#tasks.until(() => this.#tasks.isIdle, 'the writes');
    await this.#awaitEvents({ isLast: true });
  }

  /**
   * Sends the next part of the measured writes. After Ctrl-C it returns what it has measured so far.
   * @param slices the number of such parts in all
   */
  async slice(slices: number): Promise<TrafficSlice> {
    const { writes, rate } = this.#load;
    const tasks = this.#tasks;
    const first = Math.floor((writes * this.#slices++) / slices);
    const count = Math.floor((writes * this.#slices) / slices) - first;
    const dueMs = Number.isFinite(rate) ? arrivals(count, rate) : null;
    this.#latency = new Histogram();
    this.#lag = new Histogram();
    const began = performance.now();
    const origin = began - this.#overdueMs;
    const lateness = new Histogram();
    // The lateness has its own timers, since a client may be late because it has waited for the store.
    const timeLateness = async (): Promise<void> => {
      for (const ms of dueMs ?? []) {
        if (tasks.isStopping) return;
        await sleepUntil(origin + ms, { ref: false });
        lateness.record(performance.now() - Math.max(began, origin + ms));
      }
    };
    tasks.start(timeLateness());
    this.#startClients(count, async (server, i) => {
      const dueAt = dueMs === null ? undefined : origin + dueMs[i]!;
      if (dueAt !== undefined) await sleepUntil(dueAt, { ref: false });
      if (tasks.isStopping) return;
      this.#startWorkBeside(first + i);
      return this.#writeNext(server, first + i, dueAt);
    });
    const keepFigures = ignoreIfAborted(this.#options.signal);
    await tasks.until(() => tasks.isIdle, 'the writes, the list or the compaction').catch(keepFigures);
    const overdueMs = this.#answeredAt - origin - (1000 * count) / rate;
    this.#overdueMs = overdueMs > OVERDUE_MS_MIN ? overdueMs : 0;
    await this.#awaitEvents({ isLast: this.#slices === slices }).catch(keepFigures);
    return { latency: this.#latency, lag: this.#lag, lateness, elapsedMs: performance.now() - began };
  }

  async close(): Promise<void> {
    await this.#tasks.stop();
    for (const server of this.#servers) server.close();
  }

  async #fill(): Promise<void> {
    const { nodes, pods } = this.#load;
    this.#startClients(nodes + pods, (server, n) =>
      this.#write(server, n < nodes ? this.#resources.leases : this.#resources.pods, null),
    );
    await this.#tasks.until(() => this.#tasks.isIdle, 'the writes');
  }

  async #watch(): Promise<void> {
    const onEvent = (lagMs: number): void => this.#lag.record(lagMs);
    for (const server of this.#servers) {
      for (const resource of Object.values(this.#resources)) {
        const watcher = new Watcher(server.endpoint, resource, this.#revision, this.#ledger, onEvent);
        this.#watchers.push(watcher);
        server.watch(resource, this.#revision + 1, (response) => {
          // A server's notices of progress must not prolong the wait for an event that is lost.
          if (response.events.length > 0) this.#tasks.heard();
          watcher.receive(response);
        });
      }
    }
    await this.#tasks.until(() => this.#watchers.every(({ isCreated }) => isCreated), 'the watches');
  }

  /** Starts the list or the compaction if it is due at the n-th measured write. */
  #startWorkBeside(n: number): void {
    const { writes, compacts } = this.#load;
    if (n === Math.floor(writes / 3)) {
      this.#revisionBeforeList = this.#revision;
      this.#tasks.start(this.#listPods());
    }
    if (n === Math.floor(writes / 2) && compacts) this.#tasks.start(this.#compact(this.#revisionBeforeList));
  }

  /** Shares `count` writes among the clients. When a client has its answer, it sends its next write to the next endpoint. */
  #startClients(count: number, write: (server: ApiServer, n: number) => Promise<unknown>): void {
    let next = 0;
    const client = async (turn: number): Promise<void> => {
      while (next < count && !this.#tasks.isStopping)
        await write(this.#servers[turn++ % this.#servers.length]!, next++);
    };
    for (let i = 0; i < this.#load.clients; i++) this.#tasks.start(client(i));
  }

  async #writeNext(server: ApiServer, n: number, dueAt?: number): Promise<void> {
    const resource = this.#resources[MIX[n % MIX.length]!];
    const previous = resource === this.#resources.events ? null : resource.reserve(this.#rng);
    const write = await this.#write(server, resource, previous, dueAt);
    resource.measured.push(write);
    if (this.#options.signal.aborted) return;
    const now = performance.now();
    this.#answeredAt = now;
    this.#latency.record(now - write.dueAt);
    this.#options.timeline?.record(now, now - write.dueAt);
  }

  /** @param previous the last write of the object to update, or null to create an object */
  async #write(server: ApiServer, resource: Resource, previous: Write | null, dueAt?: number): Promise<Write> {
    const write = this.#ledger.add(previous?.key ?? resource.newKey(), resource.drawSize(this.#rng), previous, dueAt);
    const revision = await server.write(
      write.key,
      this.#ledger.valueOf(write),
      resource.lease,
      previous?.revision ?? 0,
    );
    this.#tasks.heard();
    noteRevision(write, revision);
    this.#revision = Math.max(this.#revision, revision);
    resource.release(write);
    return write;
  }

  #listPods(): Promise<void> {
    return list(this.#servers.at(-1)!, this.#resources.pods, this.#ledger, () => {
      this.#tasks.heard();
      return !this.#tasks.isStopping;
    });
  }

  /** Compacts only history that neither the list nor a watcher that lags behind still needs. */
  #compact(beforeList: number): Promise<unknown> {
    return this.#options.compact(Math.min(beforeList, ...this.#watchers.map(({ revision }) => revision)));
  }

  /** The check of all events takes long enough to delay the other store's answers, so it waits for the last slice. */
  async #awaitEvents({ isLast }: { isLast: boolean }): Promise<void> {
    const haveEnded = () => this.#watchers.every((watcher) => watcher.hasEnded());
    const isSilent = !(await this.#tasks.reach(haveEnded, this.#options.lastEventsMs));
    // After a silence, the check names the event that has not come.
    if (isSilent || isLast) for (const watcher of this.#watchers) watcher.checkComplete();
  }
}
