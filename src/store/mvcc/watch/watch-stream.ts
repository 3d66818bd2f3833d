import type { WatchCreateRequest, WatchId } from '../../../base/wire/watch.js';
import type { Keyspace } from '../keyspace.js';
import type { WatchPart, WatchSink, WatchStreamOptions } from '../types.js';
import type { Roster } from './roster.js';
import { canceledPart, compactedPart, createdPart, progressPart, refusedPart } from './watch-part.js';
import type { WatcherStream } from './watcher.js';
import { Watcher, watchKeyOf } from './watcher.js';

const PROGRESS_INTERVAL_MS = 10 * 60_000;
const PROGRESS_INTERVAL_MIN_MS = 100;

/** Hub as its streams see it. */
export interface StreamHub {
  readonly space: Keyspace;
  /** Last revision that the live watchers were sent. */
  readonly revision: number;
  readonly roster: Roster;
  /** Starts a new watcher, after its created response. */
  start(watcher: Watcher): void;
  /** Calls the stream's `sendProgress` once the store's current revision is sent, which may be at once. */
  askProgress(stream: WatchStream): void;
  forget(stream: WatchStream): void;
}

/** Watchers of one client stream. W1 to W15 are the watch rules of DESIGN.md. */
export class WatchStream implements WatcherStream {
  readonly sink: WatchSink;
  /** Watchers by id, including those that a compaction ended and the client has not cancelled. */
  readonly watchers = new Map<WatchId, Watcher>();
  readonly blocked = new Set<Watcher>();
  readonly progressIntervalMs: number;
  /** Time of the next progress notification, ms on the monotonic clock. */
  nextProgress: number;
  full = false;
  /** Events of the response that has filled the sink, and that waits there for the client. */
  pendingEvents = 0;
  closed = false;
  readonly #hub: StreamHub;
  #nextId = 0;

  constructor(hub: StreamHub, sink: WatchSink, options: WatchStreamOptions, now: number) {
    this.#hub = hub;
    this.sink = sink;
    this.progressIntervalMs = Math.max(options.progressIntervalMs ?? PROGRESS_INTERVAL_MS, PROGRESS_INTERVAL_MIN_MS);
    this.nextProgress = now + this.progressIntervalMs;
  }

  get watcherCount(): number {
    return this.watchers.size;
  }

  /** Whether a client that created these watchers again would find none of their revisions compacted. */
  get isResumable(): boolean {
    const { compactRev } = this.#hub.space;
    return [...this.watchers.values()].every(
      ({ state, resumeRev }) => state === 'cancelled' || resumeRev >= compactRev,
    );
  }

  /** Lists the open watchers, each with the number of revisions by which it is behind. */
  *open(): Generator<{ readonly key: string; readonly backlog: number }> {
    const { currentRev } = this.#hub.space;
    for (const { key, state, next } of this.watchers.values()) {
      if (state !== 'cancelled') yield { key, backlog: state === 'live' ? 0 : Math.max(0, currentRev + 1 - next) };
    }
  }

  /**
   * Creates a watcher and sends a created response, or refuses. The caller has checked permission (W1, W2).
   * @returns the watcher's id, or null if it was refused
   */
  create(req: WatchCreateRequest): WatchId | null {
    if (this.closed) return null;
    const { space } = this.#hub;
    const reason = this.#refuse(req);
    if (reason !== null) {
      this.refuse(reason);
      return null;
    }
    const id = req.watchId === 0 ? this.#takeId() : req.watchId;
    this.send(createdPart(id, space.currentRev));
    if (this.closed) return id;
    const watcher = new Watcher(this, id, req, space);
    this.watchers.set(id, watcher);
    this.#hub.start(watcher);
    return id;
  }

  /** Refuses a create for a reason from outside, such as permission: created, cancelled, watch_id -1. */
  refuse(reason: string): void {
    if (!this.closed) this.send(refusedPart(this.#hub.space.currentRev, reason));
  }

  /** Refuses a create as a compaction at its start would: it is created, and then cancelled. */
  refuseAsCompacted({ watchId, startRevision }: WatchCreateRequest, reason: string): void {
    const id = watchId === 0 ? this.#takeId() : watchId;
    this.send(createdPart(id, this.#hub.space.currentRev));
    this.send({ ...compactedPart(id, startRevision), cancelReason: reason });
  }

  /**
   * Cancels a watcher. An unknown id gets no response.
   * @param reason set if the server, not the client, cancels the watcher
   * @param compactRevision set to report the cancellation as that of a compaction
   */
  cancel(watchId: WatchId, reason = '', compactRevision = 0): void {
    const watcher = this.watchers.get(watchId);
    if (watcher === undefined) return;
    this.#stop(watcher);
    this.watchers.delete(watchId);
    this.send({ ...canceledPart(watchId, this.#hub.space.currentRev, reason), compactRevision });
  }

  /** Answers a progress request, but only if everything up to the current revision was sent on this stream (W7). */
  progress(): void {
    this.#hub.askProgress(this);
  }

  sendProgress(): void {
    if (this.watchers.size === 0) return;
    for (const watcher of this.watchers.values()) if (!this.#isCurrent(watcher)) return;
    for (const watcher of this.watchers.values()) watcher.resumeRev = this.#hub.revision;
    this.send(progressPart(-1, this.#hub.revision));
  }

  /** Called when the sink has room again. */
  resume(): void {
    if (this.closed || !this.full) return;
    this.full = false;
    this.pendingEvents = 0;
    for (const watcher of this.blocked) this.#hub.roster.move(watcher, 'behind');
  }

  /** Stops a watcher's events, or lets them go on from where they stopped (W15). */
  setPaused(watcher: Watcher, isPaused: boolean): void {
    watcher.isPaused = isPaused;
    if (watcher.state === 'blocked' && watcher.takesEvents) this.#hub.roster.move(watcher, 'behind');
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    for (const watcher of this.watchers.values()) this.#stop(watcher);
    this.watchers.clear();
    this.#hub.forget(this);
  }

  tick(now: number): void {
    if (now < this.nextProgress) return;
    // Count the next interval from when this one was due. Counted from this tick, an interval of 105 ms would take two ticks of 100 ms.
    const lateMs = (now - this.nextProgress) % this.progressIntervalMs;
    this.nextProgress = now - lateMs + this.progressIntervalMs;
    this.#notifyProgress();
  }

  /** Sends progress_notify to every live watcher that was sent nothing since the last time (W8). */
  #notifyProgress(): void {
    for (const watcher of this.watchers.values()) {
      if (!watcher.progressNotify) continue;
      const due = watcher.idle && !this.full && this.#isCurrent(watcher);
      watcher.idle = true;
      if (!due || this.closed) continue;
      watcher.resumeRev = this.#hub.revision;
      this.send(progressPart(watcher.id, this.#hub.revision));
    }
  }

  send(part: WatchPart): void {
    if (!this.sink.send(part)) this.full = true;
  }

  /** Whether the watcher was sent everything up to the hub's revision, and its start is not above that. */
  #isCurrent(watcher: Watcher): boolean {
    const { revision } = this.#hub;
    return (
      watcher.state === 'live' && !watcher.isPaused && revision >= watcher.startRev && revision + 1 >= watcher.next
    );
  }

  #stop(watcher: Watcher): void {
    if (watcher.state !== 'cancelled') this.#hub.roster.move(watcher, 'cancelled');
  }

  #refuse(req: WatchCreateRequest): string | null {
    if (req.startRevision < 0) return 'etcdserver: mvcc: required revision has been compacted';
    if (req.rangeEnd !== '' && req.rangeEnd !== '\0' && watchKeyOf(req) >= req.rangeEnd) {
      return 'mvcc: watcher range is empty';
    }
    if (req.watchId !== 0 && this.watchers.has(req.watchId)) {
      return 'mvcc: duplicate watch ID provided on the WatchStream';
    }
    return null;
  }

  #takeId(): number {
    while (this.watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }
}
