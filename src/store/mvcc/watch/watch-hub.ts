import { Age } from '../../../base/memory/index.js';
import { SKIPPED_REASON } from '../../../base/wire/watch.js';
import type { BackendError } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import type { MemorySizes, WatchSink, WatchStreamOptions } from '../types.js';
import type { CatchUpHub, CatchUpOptions } from './catch-up.js';
import { CatchUp } from './catch-up.js';
import type { Changes, RecordedChange } from './change.js';
import { ChangeList } from './change-list.js';
import { Delivery } from './deliver.js';
import { EventLog } from './event-log.js';
import type { LiveReceiver } from './live-queue.js';
import { LiveQueue } from './live-queue.js';
import type { PlansOptions } from './plans.js';
import { Plans } from './plans.js';
import { Retention } from './retention.js';
import { Roster } from './roster.js';
import type { StreamHub } from './watch-stream.js';
import { WatchStream } from './watch-stream.js';
import type { Watcher } from './watcher.js';

/** A revision is not recorded if its changes exceed this many chunks, or the size of the event log. */
const RECORDED_CHUNKS_MAX = 12;
/** Maximum events of one revision, over all watchers, that are sent in the turn of its apply. The other events follow in steps. */
const LIVE_EVENTS_MAX = 100_000;
/**
 * After this many events in one turn, further revisions are sent in steps. The limit is lower than LIVE_EVENTS_MAX, since each event may
 * be a separate response.
 */
const TURN_EVENTS_MAX = 10_000;
/** Bytes of the event log while no watcher is late. Events that are dropped this soon cost no full garbage collection. */
const SYNCED_LOG_BYTES = 512 << 10;
/** Old events are dropped until the event log is no larger than this. */
const OLD_LOG_BYTES = 64 << 10;
/** Interval at which memory and pins are taken from watchers that do not read, ms. */
const SWEEP_MS = 1000;

export interface WatchHubOptions extends CatchUpOptions, PlansOptions {
  readonly eventLogRevisions: number;
  readonly onError: (err: BackendError) => void;
}

/**
 * All watchers of a member. A live watcher gets each revision as it leaves the live queue. A late watcher has only a position
 * (`Watcher.next`), from which it catches up. So a slow client has no queue here.
 */
export class WatchHub implements StreamHub, CatchUpHub, LiveReceiver {
  space: Keyspace;
  log: EventLog;
  readonly roster: Roster;
  readonly plans: Plans;
  readonly delivery: Delivery;
  /** Changes of the open transaction. */
  readonly recorded: ChangeList;
  /** Called when `isWatched` becomes true. */
  onWatched: (() => void) | null = null;
  #options: WatchHubOptions;
  readonly #catchUp: CatchUp;
  readonly #retention: Retention;
  readonly #streams = new Set<WatchStream>();
  /** Streams whose progress request waits for the live queue, with the revision that it must reach. */
  readonly #progressAsked = new Map<WatchStream, number>();
  #queue: LiveQueue;
  #isCompactionWaiting = false;
  /** The store has closed, or a read has failed and the member stops. */
  #hasEnded = false;
  #now = 0;
  #sweptAt = 0;
  readonly #age = new Age('events');
  /** The count of sent events at the end of the last step. */
  #sentAtStep = 0;

  constructor(space: Keyspace, options: WatchHubOptions) {
    const { eventLogBytes, readChunkBytes, wake } = options;
    this.space = space;
    this.#options = options;
    this.log = this.#newLog();
    this.#queue = this.#newQueue();
    this.roster = new Roster({ onBehind: wake, onNotLate: (watcher) => this.plans.dropAll(watcher) });
    this.plans = new Plans(options, () => this.#memoryFreed());
    this.delivery = new Delivery(options.watchFragmentBytes);
    const recordedBytesMax = Math.min(eventLogBytes, RECORDED_CHUNKS_MAX * readChunkBytes);
    this.recorded = new ChangeList(recordedBytesMax, (key) => this.roster.wantsPrevious(key));
    this.#catchUp = new CatchUp(this, options);
    this.#retention = new Retention(this, wake);
  }

  /** Last revision that the live watchers were sent. It is the store's, unless revisions wait in the live queue. */
  get revision(): number {
    return this.log.last;
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  /** Whether changes must be recorded. */
  get isWatched(): boolean {
    return this.#streams.size > 0;
  }

  get watcherCount(): number {
    let count = 0;
    for (const stream of this.#streams) count += stream.watcherCount;
    return count;
  }

  /** Events sent since the start, for metrics. */
  get eventsSent(): number {
    return this.delivery.eventsSent;
  }

  /** Events that wait in memory for a client, for metrics. Later events stay in the store, like those of etcd's unsynced watchers. */
  get pendingEvents(): number {
    let count = 0;
    for (const stream of this.#streams) count += stream.pendingEvents;
    return count;
  }

  /** Number of watchers that are not live, for metrics. */
  get unsyncedCount(): number {
    return this.watcherCount - this.roster.liveCount;
  }

  openStream(sink: WatchSink, options: WatchStreamOptions = {}): WatchStream {
    const stream = new WatchStream(this, sink, options, this.#now);
    this.#streams.add(stream);
    if (this.#streams.size === 1) this.onWatched?.();
    return stream;
  }

  // --- live events ---

  /** Publishes the recorded changes as the store's newest revision. */
  notify(): void {
    const changes = this.recorded.take();
    if (this.#queue.bytes > this.#options.eventLogBytes) return this.#dropQueue();
    if (this.#queue.isEmpty && !this.isWatched) return this.log.skip(this.space.currentRev);
    this.#queue.push(this.space.currentRev, changes);
    if (!this.#queue.isEmpty) this.#options.wake();
  }

  /** Called when the disk cannot keep up with the previous rows. The live watchers then catch up on what they miss. */
  #dropQueue(): void {
    const missed = this.revision + 1;
    this.#queue.clear();
    this.log.skip(this.space.currentRev);
    this.#leaveBehind(missed);
    this.fetched();
  }

  /** Sends the changes of a revision to the live watchers, in their order (W4). */
  sendLive(main: number, changes: Changes): void {
    if (this.roster.late.size === 0) this.log.trim(SYNCED_LOG_BYTES);
    this.log.push(main, changes);
    if (this.roster.liveCount === 0) return;
    const sentSinceStep = this.eventsSent - this.#sentAtStep;
    if (changes === null) return this.#leaveBehind(main);
    if (sentSinceStep >= TURN_EVENTS_MAX) return this.#leaveBehindOn(main, changes);
    // Ask for a step, which resets the count. Waiting until half the limit spares a quiet member a step after every turn.
    if (sentSinceStep >= TURN_EVENTS_MAX / 2) this.#options.wake();
    if (changes.length > 1) {
      for (const [watcher, own] of this.roster.matchLive(changes, LIVE_EVENTS_MAX)) this.#offer(watcher, main, own);
      return;
    }
    // Most revisions have one change, which needs no list for each watcher.
    const change = changes[0] as RecordedChange;
    for (const watcher of this.roster.liveOf(change.key))
      if (watcher.wants(change)) this.#offer(watcher, main, changes);
  }

  /** Sends a live watcher its changes of a revision, or lets it fall behind if it cannot take them now. */
  #offer(watcher: Watcher, main: number, changes: Changes): void {
    // The response to another watcher may have closed the stream.
    if (watcher.state !== 'live') return;
    if (changes !== null && canTakeNow(watcher, changes)) this.delivery.deliver(watcher, { changes, upTo: main });
    else this.roster.fallBehind(watcher, main);
  }

  /** Makes the live watchers of these changes fall behind, because catching up sends many revisions in one response. */
  #leaveBehindOn(main: number, changes: readonly RecordedChange[]): void {
    for (const { key } of changes) for (const watcher of this.roster.liveOf(key)) this.#offer(watcher, main, null);
  }

  /** Makes live watchers catch up from revision `main`, if any of their keys has changed since then. */
  #leaveBehind(main: number): void {
    for (const watcher of this.#allLive()) {
      const from = Math.max(main, watcher.next);
      const isConcerned = from <= this.revision && this.space.index.hasChanged(watcher.key, watcher.walkEnd, from);
      if (isConcerned) this.roster.fallBehind(watcher, from);
    }
  }

  #allLive(): Watcher[] {
    return [...this.#streams].flatMap(({ watchers }) => [...watchers.values()].filter(({ state }) => state === 'live'));
  }

  fetched(): void {
    for (const [stream, revision] of this.#progressAsked) {
      if (revision > this.revision) continue;
      this.#progressAsked.delete(stream);
      stream.sendProgress();
    }
    if (this.#isCompactionWaiting) this.#options.wake();
  }

  failed(err: BackendError): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#options.onError(err);
  }

  // --- called by the streams ---

  start(watcher: Watcher): void {
    this.roster.add(watcher, watcher.next > this.revision ? 'live' : 'behind');
    if (watcher.next < watcher.compactRev) this.roster.cancelCompacted(watcher, this.#resumable(watcher.compactRev));
    else this.#cancelIfSkipped(watcher);
  }

  /** Cancels a watcher whose client has seen a revision that a recovery has skipped. */
  #cancelIfSkipped(watcher: Watcher): void {
    const resumable = this.#resumable(watcher.startRev);
    if (resumable > watcher.startRev) this.roster.cancelCompacted(watcher, resumable, SKIPPED_REASON);
  }

  /** Returns the first start revision from `start` on that does not follow a skipped revision. */
  #resumable(start: number): number {
    return this.space.skips.over(start - 1)?.to ?? start;
  }

  askProgress(stream: WatchStream): void {
    if (this.#queue.isEmpty) stream.sendProgress();
    else if (!this.#progressAsked.has(stream)) this.#progressAsked.set(stream, this.space.currentRev);
  }

  forget(stream: WatchStream): void {
    this.#streams.delete(stream);
    this.#progressAsked.delete(stream);
  }

  // --- called by the store ---

  /** Does one slice of catching up. @returns whether there is more that need not wait for the disk */
  step(): boolean {
    if (this.#hasEnded) return false;
    this.#queue.fetch();
    const hasMore = this.#catchUp.step();
    this.#sentAtStep = this.eventsSent;
    return hasMore;
  }

  /**
   * Sends due progress notifications, and notices clients that do not read.
   * @param now ms on the monotonic clock; call it about every 100 ms
   */
  tick(now: number): void {
    this.#now = now;
    for (const stream of this.#streams) stream.tick(now);
    if (this.#age.tick(now, this.revision)) this.log.trim(OLD_LOG_BYTES, this.#age.old);
    if (now - this.#sweptAt < SWEEP_MS) return;
    this.#sweptAt = now;
    this.#retention.sweep(now);
    this.#catchUp.sweep();
  }

  /**
   * Prepares the watchers for a compaction at this revision, so that none needs a row that it deletes. Each call does one slice.
   * @param putBytes bytes that were put into the store since the start
   * @returns whether the compaction may begin. If it may not, `options.wake` is called when the caller should try again
   */
  prepareCompaction(revision: number, putBytes: number): boolean {
    const mayBegin = this.revision >= revision && this.#retention.prepare(revision, putBytes);
    this.#isCompactionWaiting = !mayBegin;
    return mayBegin;
  }

  #memoryFreed(): void {
    for (const watcher of this.roster.waiting) this.roster.move(watcher, 'behind');
    if (this.#isCompactionWaiting) this.#options.wake();
  }

  /** Stops reading rows before they are replaced. Large revisions that are being sent continue from a view of the old rows. */
  suspend(): void {
    this.#stopReading();
    this.plans.pinUpTo(Number.POSITIVE_INFINITY, 0);
    this.plans.stopSharing();
  }

  /** Continues with the content of a snapshot. Every watcher resumes after the last revision that it has seen (W9). */
  restored(space: Keyspace): void {
    const lastSeen = this.revision;
    this.space = space;
    this.log = this.#newLog();
    this.#queue = this.#newQueue();
    this.#catchUp.forget();
    for (const watcher of this.#allLive()) this.roster.fallBehind(watcher, lastSeen + 1);
    for (const watcher of this.roster.late) this.#retention.giveUp(watcher, space.compactRev);
    for (const watcher of this.roster.late) this.#cancelIfSkipped(watcher);
  }

  close(): void {
    this.#hasEnded = true;
    this.#stopReading();
    this.#catchUp.close();
  }

  #stopReading(): void {
    this.#queue.clear();
    this.#progressAsked.clear();
    for (const watcher of this.roster.late) this.plans.dropAll(watcher);
  }

  resize(sizes: MemorySizes, scale: number): void {
    this.plans.resize(sizes.watchPlanBytes);
    this.#options = { ...this.#options, ...sizes };
    this.log.resize(sizes.eventLogBytes * scale);
  }

  #newLog(): EventLog {
    const { eventLogRevisions, eventLogBytes } = this.#options;
    return new EventLog(eventLogRevisions, eventLogBytes, this.space.currentRev);
  }

  #newQueue(): LiveQueue {
    // Allow large fetches: a fetch takes several turns, and must keep up with the applies of those turns, or the queue grows without end.
    const { readChunkBytes, eventLogBytes } = this.#options;
    return new LiveQueue(this.space, this, Math.max(readChunkBytes, eventLogBytes / 2));
  }
}

/** Checks the events too, because a watcher created after the apply may want previous rows that were not recorded. */
function canTakeNow({ takesEvents, prevKv }: Watcher, changes: readonly RecordedChange[]): boolean {
  return takesEvents && changes.every((change) => change.hasEvent(prevKv));
}
