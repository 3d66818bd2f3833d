import type { BackendError } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import type { ReadScheduler } from '../read/scheduler.js';
import type { WatchSink, WatchStreamOptions } from '../types.js';
import type { Change, Changes } from './change.js';
import { EventSlabs } from './change.js';
import { ChangeList } from './change-list.js';
import { EventLog } from './event-log.js';
import type { LiveReceiver } from './live-queue.js';
import { LiveQueue } from './live-queue.js';
import type { RevisionEvents } from './revision-read.js';
import { mayConcern, RevisionRead } from './revision-read.js';
import {
  CALM_LOG_BYTES,
  LIVE_EVENTS_MAX,
  REPLAY_BYTES,
  REPLAY_REVISIONS_MAX,
  REVISION_PIECES_MAX,
  ROUND_WAIT_MS,
  ROUND_WATCHERS_MAX,
  ROUNDS_MAX,
  STEP_CHANGES,
} from './watch-limits.js';
import { compactedPart, ENVELOPE_BYTES, eventsPart, sendFragments } from './watch-part.js';
import type { RoundHub } from './watch-round.js';
import { WatchRound } from './watch-round.js';
import type { StreamHub } from './watch-stream.js';
import { WatchStream } from './watch-stream.js';
import type { Watcher } from './watcher.js';
import { CLOSED, COMPACTED, SYNCED, UNSYNCED } from './watcher.js';
import { WatcherIndex } from './watcher-index.js';

export interface WatchHubOptions {
  readonly eventLogRevisions: number;
  readonly eventLogBytes: number;
  readonly watchFragmentBytes: number;
  readonly sliceRows: number;
  readonly readSliceKeys: number;
  readonly readPieceBytes: number;
  readonly wake: () => void;
  readonly onError: (err: BackendError) => void;
}

const TOO_LARGE = 'keel: the events of one revision exceed 2 GiB: watch with fragment, or without prev_kv';

/**
 * All watchers of a member. A synced watcher gets each revision from the live queue. Any other is a cursor
 * (`Watcher.next`) that catches up from the event log, or from the store's rows if the log does not reach back far
 * enough. Slow clients have no queue here: if a sink is full, its watchers become cursors again.
 */
export class WatchHub implements StreamHub, RoundHub, LiveReceiver {
  space: Keyspace;
  /** Last revision that the synced watchers were sent. It is the store's, unless revisions wait in the live queue. */
  revision: number;
  /** Changes of the open transaction. */
  readonly recorded: ChangeList;
  /** Called when `isWatched` becomes true. */
  onWatched: (() => void) | null = null;
  readonly #options: WatchHubOptions;
  readonly #reads: ReadScheduler;
  /** Bytes of changes, with their previous rows, above which a revision is large. */
  readonly #revisionBytesMax: number;
  readonly #synced = new WatcherIndex();
  /** Watchers with prev_kv, also those that are behind: they will need the rows in the event log. */
  readonly #wantPrevious = new WatcherIndex();
  /** Unsynced watchers that are in no round, and whose stream may have room. */
  readonly #ready = new Set<Watcher>();
  /** Memory of the events that are read from the store. Among those of the event log, they would live as long as these. */
  readonly #slabs = new EventSlabs();
  readonly #rounds = new Set<WatchRound>();
  readonly #streams = new Set<WatchStream>();
  /** Streams whose progress request waits for the live queue, with the revision that it must reach. */
  readonly #progressAsked = new Map<WatchStream, number>();
  #live: LiveQueue;
  #log: EventLog;
  /** Number of watchers that are synced or catching up. */
  #activeCount = 0;
  #isCompactionWaiting = false;
  #now = 0;
  #sweptAt = 0;

  constructor(space: Keyspace, reads: ReadScheduler, options: WatchHubOptions) {
    this.space = space;
    this.revision = space.currentRev;
    this.#reads = reads;
    this.#options = options;
    this.#revisionBytesMax = Math.min(options.eventLogBytes, REVISION_PIECES_MAX * options.readPieceBytes);
    this.recorded = new ChangeList(this.#revisionBytesMax, (key) => this.#wantPrevious.has(key));
    this.#live = new LiveQueue(space, this, options.readPieceBytes);
    this.#log = this.#newLog();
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
  eventsSent = 0;

  /** Number of watchers that are behind. */
  get unsyncedCount(): number {
    return this.watcherCount - this.#synced.size;
  }

  openStream(sink: WatchSink, options: WatchStreamOptions = {}): WatchStream {
    const stream = new WatchStream(this, sink, options, this.#now);
    this.#streams.add(stream);
    if (this.#streams.size === 1) this.onWatched?.();
    return stream;
  }

  /** Sends due progress notifications, and ends waiting rounds. @param now ms on the monotonic clock; call it about every 100 ms */
  tick(now: number): void {
    this.#now = now;
    for (const stream of this.#streams) stream.tick(now);
    if (now - this.#sweptAt < ROUND_WAIT_MS) return;
    this.#sweptAt = now;
    this.#endWaiting(() => true);
  }

  /** @returns whether any round has ended */
  #endWaiting(which: (round: WatchRound) => boolean): boolean {
    const { size } = this.#rounds;
    for (const round of this.#rounds) if (round.isWaiting && which(round)) this.roundDone(round, round.abort());
    return this.#rounds.size < size;
  }

  /** Takes the recorded changes as those of the store's newest revision. */
  notify(): void {
    const changes = this.recorded.take();
    if (this.#live.bytes > this.#options.eventLogBytes) return this.#dropLive();
    if (this.#live.isEmpty && !this.isWatched) {
      this.revision = this.space.currentRev;
      return this.#log.skip(this.revision);
    }
    this.#live.push(this.space.currentRev, changes);
    if (!this.#live.isEmpty) this.#options.wake();
  }

  /** Called when the disk cannot keep up with the previous rows. The synced watchers then read from the rows what they miss. */
  #dropLive(): void {
    const missed = this.revision + 1;
    this.revision = this.space.currentRev;
    this.#live.clear();
    this.#log.skip(this.revision);
    for (const watcher of this.#allSynced(this.revision)) this.#fallBehind(watcher, missed);
    this.fetched();
  }

  /** Lists the synced watchers whose start is not above a revision. */
  #allSynced(main: number): Watcher[] {
    const all = [...this.#streams].flatMap((stream) => [...stream.watchers.values()]);
    return all.filter(({ state, next }) => state === SYNCED && next <= main);
  }

  /** Sends the changes of a revision to the synced watchers, in their order (W4). */
  sendLive(main: number, changes: Changes, compactRev: number): void {
    this.revision = main;
    if (this.#synced.size === this.#activeCount) this.#log.trim(CALM_LOG_BYTES);
    this.#log.push(main, changes);
    if (this.#synced.size === 0) return;
    if (changes === null) {
      for (const watcher of this.#allSynced(main))
        if (this.#mayConcern(watcher, main)) this.#divert(watcher, compactRev);
    } else if (changes.length === 1) this.#sendOne(changes[0] as Change, compactRev);
    else this.#sendMany(main, changes, compactRev);
  }

  #sendOne(change: Change, compactRev: number): void {
    const watchers: Watcher[] = [];
    this.#synced.match(change.key, watchers);
    for (const watcher of watchers) {
      if (watcher.state !== SYNCED || !watcher.wants(change)) continue;
      const event = change.event(watcher.prevKv, compactRev);
      if (watcher.stream.full) this.#fallBehind(watcher, change.main);
      else if (event === null) this.#divert(watcher, compactRev);
      else this.deliver(watcher, change.main, [event], event.length);
    }
  }

  #sendMany(main: number, changes: readonly Change[], compactRev: number): void {
    const touched: Watcher[] = [];
    const found: Watcher[] = [];
    let count = 0;
    for (const change of changes) {
      found.length = 0;
      this.#synced.match(change.key, found);
      for (const watcher of found) {
        if (!watcher.wants(change)) continue;
        if (watcher.batch.length === 0) touched.push(watcher);
        const event = change.event(watcher.prevKv, compactRev);
        if (event === null) this.#divert(watcher, compactRev);
        else if (watcher.batch.length > 0 && ++count > LIVE_EVENTS_MAX) this.#fallBehind(watcher, main);
        else watcher.push(main, event);
      }
    }
    for (const watcher of touched) {
      const { batch, batchBytes } = watcher;
      watcher.clearBatch();
      if (watcher.state !== SYNCED) continue;
      if (watcher.stream.full) this.#fallBehind(watcher, main);
      else this.deliver(watcher, main, batch, batchBytes);
    }
  }

  askProgress(stream: WatchStream): void {
    if (this.#live.isEmpty) stream.sendProgress();
    else if (!this.#progressAsked.has(stream)) this.#progressAsked.set(stream, this.space.currentRev);
  }

  fetched(): void {
    for (const [stream, revision] of this.#progressAsked) {
      if (revision > this.revision) continue;
      this.#progressAsked.delete(stream);
      stream.sendProgress();
    }
    if (this.#isCompactionWaiting) this.#options.wake();
    this.#isCompactionWaiting = false;
  }

  /** Whether the live queue needs no row that a compaction at this revision deletes. If it does, a wake-up follows. */
  hasPassed(revision: number): boolean {
    this.#isCompactionWaiting = this.revision < revision;
    return !this.#isCompactionWaiting;
  }

  #mayConcern(watcher: Watcher, main: number): boolean {
    return mayConcern(this.space, watcher, main, this.#options.readSliceKeys);
  }

  /** Lets a synced watcher read the revision that is being sent from the store. */
  #divert(watcher: Watcher, compactRev: number): void {
    this.#unsync(watcher, this.revision);
    this.#readRevision(watcher, compactRev);
  }

  /** Sends an unsynced watcher the large revision at its cursor, and then lets it catch up. */
  #readRevision(watcher: Watcher, compactRev: number): void {
    const { stream, next: main } = watcher;
    if (stream.full) return this.enqueue(watcher);
    if (!this.#mayConcern(watcher, main)) {
      watcher.next++;
      return this.enqueue(watcher);
    }
    const pieceBytes = Math.min(this.#options.readPieceBytes, this.#options.watchFragmentBytes - ENVELOPE_BYTES);
    const how = { compactRev, pieceBytes, slab: this.#slabs.plain };
    const read = new RevisionRead(this.space, watcher, how, this.#reads, (err, result) => {
      if (err !== null) return this.failed(err);
      if (watcher.state === UNSYNCED && result === 'too-large') return stream.cancel(watcher.id, TOO_LARGE);
      // A read that finds its watcher cancelled or its stream full has no result.
      if (result !== null && typeof result !== 'string') {
        watcher.next = main + 1;
        this.#deliverRead(watcher, main, result);
      }
      if (watcher.state === UNSYNCED) this.enqueue(watcher);
    });
    this.#reads.add(read);
  }

  #deliverRead(watcher: Watcher, main: number, { count, bytes, events, large }: RevisionEvents): void {
    if (large === undefined) return count === 0 ? undefined : this.deliver(watcher, main, events, bytes);
    watcher.idle = false;
    this.eventsSent += count;
    watcher.stream.send({ ...eventsPart(watcher.id, main, events, 0, watcher.fragment), large });
  }

  /** Sends a response with events, and marks the stream if its sink is full. */
  deliver(watcher: Watcher, revision: number, events: readonly Buffer[], bytes: number): void {
    watcher.idle = false;
    this.eventsSent += events.length;
    const { stream } = watcher;
    const fragmentBytes = this.#options.watchFragmentBytes;
    const room =
      watcher.fragment && events.length > 1 && bytes + ENVELOPE_BYTES >= fragmentBytes
        ? sendFragments(stream.sink, watcher.id, revision, events, fragmentBytes)
        : stream.sink.send(eventsPart(watcher.id, revision, events, bytes, false));
    if (!room) stream.full = true;
  }

  start(watcher: Watcher): void {
    this.#activeCount++;
    if (watcher.prevKv) this.#wantPrevious.add(watcher);
    if (watcher.next < this.space.compactRev) this.compacted(watcher);
    else if (watcher.next > this.revision) this.#sync(watcher);
    else this.enqueue(watcher);
  }

  enqueue(watcher: Watcher): void {
    if (watcher.stream.full) {
      watcher.stream.blocked.add(watcher);
      return;
    }
    this.#ready.add(watcher);
    this.#options.wake();
  }

  resumed(): void {
    if (this.#rounds.size > 0) this.#options.wake();
  }

  isCurrent(watcher: Watcher): boolean {
    const { revision } = this;
    return watcher.state === SYNCED && revision >= watcher.startRev && revision + 1 >= watcher.next;
  }

  /** Leaves the id of the watcher taken (W6). */
  compacted(watcher: Watcher): void {
    this.remove(watcher);
    watcher.state = COMPACTED;
    watcher.stream.send(compactedPart(watcher.id, this.space.compactRev));
  }

  remove(watcher: Watcher): void {
    if (watcher.state === SYNCED) this.#synced.delete(watcher);
    if (watcher.state === SYNCED || watcher.state === UNSYNCED) {
      this.#activeCount--;
      if (watcher.prevKv) this.#wantPrevious.delete(watcher);
    }
    this.#ready.delete(watcher);
    watcher.stream.blocked.delete(watcher);
    // A round that waits for this watcher's stream can end now.
    if (watcher.state === UNSYNCED) this.resumed();
    watcher.state = CLOSED;
  }

  forget(stream: WatchStream): void {
    this.#streams.delete(stream);
    this.#progressAsked.delete(stream);
  }

  /** Does one slice of catching up. @returns whether there is more that need not wait for the store */
  step(): boolean {
    this.#live.fetch();
    let budget = STEP_CHANGES;
    const distant: Watcher[] = [];
    for (const watcher of this.#ready) {
      if (budget <= 0) return true;
      if (watcher.stream.full) {
        this.#ready.delete(watcher);
        watcher.stream.blocked.add(watcher);
      } else if (watcher.next < this.space.compactRev) {
        this.compacted(watcher);
      } else if (watcher.next >= Math.max(this.#log.first, watcher.logFrom)) {
        this.#ready.delete(watcher);
        budget -= this.#replay(watcher);
      } else if (distant.length < ROUND_WATCHERS_MAX) {
        distant.push(watcher);
      }
    }
    // A waiting round keeps neither its place nor the room in its streams from other watchers. The next step joins them.
    const isCrowded = this.#rounds.size >= ROUNDS_MAX;
    if (distant.length > 0 && this.#endWaiting((round) => isCrowded || round.sharesStream(distant))) return true;
    for (const round of this.#rounds) round.resume();
    if (distant.length > 0 && this.#rounds.size < ROUNDS_MAX) this.#startRound(distant);
    return false;
  }

  /** Catches up from the event log. @returns the number of changes looked at, plus one */
  #replay(watcher: Watcher): number {
    const { compactRev } = this.space;
    let looked = 1;
    let changes: Changes = [];
    while (watcher.next <= this.revision && !watcher.stream.full && looked <= STEP_CHANGES) {
      const main = watcher.next;
      changes = this.#log.at(main);
      if (changes === null) break;
      looked += changes.length;
      const wanted = changes.filter((change) => watcher.covers(change.key) && watcher.wants(change));
      const events = wanted.map((change) => change.event(watcher.prevKv, compactRev));
      if (events.includes(null)) {
        // Nobody wanted the previous rows when this revision was applied.
        watcher.logFrom = this.revision + 1;
        break;
      }
      for (const event of events) watcher.push(main, event as Buffer);
      watcher.next = main + 1;
      if (watcher.batchRevs >= REPLAY_REVISIONS_MAX || watcher.batchBytes >= REPLAY_BYTES) this.#flush(watcher, main);
    }
    this.#flush(watcher, watcher.next - 1);
    if (watcher.state !== UNSYNCED) return looked;
    if (watcher.next > this.revision) this.#sync(watcher);
    else if (changes === null) this.#readRevision(watcher, compactRev);
    else this.enqueue(watcher);
    return looked;
  }

  #flush(watcher: Watcher, upTo: number): void {
    const { batch, batchBytes } = watcher;
    if (batch.length === 0) return;
    watcher.clearBatch();
    if (watcher.state === UNSYNCED) this.deliver(watcher, upTo, batch, batchBytes);
  }

  #startRound(watchers: Watcher[]): void {
    for (const watcher of watchers) this.#ready.delete(watcher);
    const { sliceRows, readPieceBytes } = this.#options;
    const limits = {
      to: this.revision,
      sliceRows,
      pieceBytes: readPieceBytes,
      revisionBytesMax: this.#revisionBytesMax,
    };
    this.#rounds.add(new WatchRound(this, this.space, watchers, limits, this.#slabs));
  }

  roundDone(round: WatchRound, members: Iterable<Watcher>, largeRev = 0): void {
    this.#rounds.delete(round);
    for (const watcher of members) {
      if (watcher.state !== UNSYNCED) continue;
      if (watcher.next === largeRev) this.#readRevision(watcher, this.space.compactRev);
      else this.enqueue(watcher);
    }
    this.#options.wake();
  }

  roundWaits(): void {
    if (this.#ready.size > 0) this.#options.wake();
  }

  failed(err: BackendError): void {
    this.#options.onError(err);
  }

  /** Stops reading rows before they are replaced or closed. The watchers keep their cursors. */
  suspend(): void {
    this.#live.clear();
    this.#progressAsked.clear();
    for (const round of this.#rounds) for (const watcher of round.abort()) this.#ready.add(watcher);
    this.#rounds.clear();
  }

  /** Continues with the content of a snapshot. Every watcher resumes after the last revision that it has seen (W9). */
  restored(space: Keyspace): void {
    const lastSeen = this.revision;
    this.suspend();
    this.space = space;
    this.revision = space.currentRev;
    this.#live = new LiveQueue(space, this, this.#options.readPieceBytes);
    this.#log = this.#newLog();
    this.#ready.clear();
    for (const stream of this.#streams) {
      stream.blocked.clear();
      for (const watcher of stream.watchers.values()) {
        if (watcher.state === SYNCED) this.#unsync(watcher, lastSeen + 1);
        if (watcher.state === UNSYNCED) this.enqueue(watcher);
      }
    }
  }

  #sync(watcher: Watcher): void {
    watcher.next = Math.max(watcher.next, this.revision + 1);
    watcher.state = SYNCED;
    this.#synced.add(watcher);
  }

  /** @param main first revision that the watcher was not sent */
  #unsync(watcher: Watcher, main: number): void {
    this.#synced.delete(watcher);
    watcher.state = UNSYNCED;
    watcher.next = Math.max(watcher.next, main);
  }

  #fallBehind(watcher: Watcher, main: number): void {
    this.#unsync(watcher, main);
    this.enqueue(watcher);
  }

  resizeLog(bytes: number): void {
    this.#log.resize(bytes);
  }

  #newLog(): EventLog {
    const { eventLogRevisions, eventLogBytes } = this.#options;
    return new EventLog(eventLogRevisions, eventLogBytes, this.space.currentRev);
  }
}
