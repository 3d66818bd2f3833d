import type { BackendError } from '../../storage/backend/index.js';
import type { Change } from '../change.js';
import type { Keyspace } from '../keyspace.js';
import type { WatchSink, WatchStreamOptions } from '../types.js';
import { EventLog } from './event-log.js';
import {
  REPLAY_BYTES,
  REPLAY_REVISIONS_MAX,
  ROUND_WAIT_MS,
  ROUND_WATCHERS_MAX,
  ROUNDS_MAX,
  STEP_REVISIONS,
} from './watch-limits.js';
import { compactedPart, eventsPart, sendFragments } from './watch-part.js';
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
  readonly fragmentBytes: number;
  readonly sliceRows: number;
  readonly wake: () => void;
  readonly onError: (err: BackendError) => void;
}

/**
 * All watchers of a member. A synced watcher gets a revision in the turn that applies it. Any other is a cursor
 * (`Watcher.next`) that catches up from the event log, or from the store's rows if the log does not reach back far
 * enough. Slow clients have no queue here: if a sink is full, its watchers become cursors again.
 */
export class WatchHub implements StreamHub, RoundHub {
  space: Keyspace;
  /** Called when `isWatched` becomes true. */
  onWatched: (() => void) | null = null;
  readonly #options: WatchHubOptions;
  readonly #synced = new WatcherIndex();
  /** Unsynced watchers that are in no round, and whose stream may have room. */
  readonly #ready = new Set<Watcher>();
  readonly #rounds = new Set<WatchRound>();
  readonly #streams = new Set<WatchStream>();
  #log: EventLog;
  #now = 0;
  #sweptAt = 0;

  constructor(space: Keyspace, options: WatchHubOptions) {
    this.space = space;
    this.#options = options;
    this.#log = this.#newLog();
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  /** Whether `notify` needs the changes. */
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

  /**
   * Sends the changes of the store's newest revision, in their order (W4).
   * @param changes null: nobody watched when the transaction began. New watchers read them from the store
   */
  notify(changes: readonly Change[] | null): void {
    const main = this.space.currentRev;
    if (changes === null) return this.#unsync(main);
    this.#log.push(main, changes);
    if (this.#synced.size === 0) return;
    if (changes.length === 1) this.#notifyOne(changes[0] as Change);
    else this.#notifyMany(main, changes);
  }

  #unsync(main: number): void {
    this.#log.skip(main);
    for (const stream of this.#streams) {
      for (const watcher of stream.watchers.values()) {
        if (watcher.state !== SYNCED || watcher.next > main) continue;
        this.#synced.delete(watcher);
        watcher.state = UNSYNCED;
        this.enqueue(watcher);
      }
    }
  }

  #notifyOne(change: Change): void {
    const watchers: Watcher[] = [];
    this.#synced.match(change.key, watchers);
    // The array, too, is shared by all watchers that want the same form.
    let plain: Buffer[] | null = null;
    let full: Buffer[] | null = null;
    for (const watcher of watchers) {
      if (watcher.state !== SYNCED || !watcher.wants(change)) continue;
      if (watcher.stream.full) {
        this.#demote(watcher, change.main);
        continue;
      }
      const events = watcher.prevKv
        ? (full ??= [change.event(this.space, true)])
        : (plain ??= [change.event(this.space, false)]);
      this.deliver(watcher, change.main, events, (events[0] as Buffer).length);
    }
  }

  #notifyMany(main: number, changes: readonly Change[]): void {
    const touched: Watcher[] = [];
    const found: Watcher[] = [];
    for (const change of changes) {
      found.length = 0;
      this.#synced.match(change.key, found);
      for (const watcher of found) {
        if (!watcher.wants(change)) continue;
        if (watcher.batch.length === 0) touched.push(watcher);
        watcher.push(main, change.event(this.space, watcher.prevKv));
      }
    }
    for (const watcher of touched) {
      const { batch, batchBytes } = watcher;
      watcher.clearBatch();
      if (watcher.state !== SYNCED) continue;
      if (watcher.stream.full) this.#demote(watcher, main);
      else this.deliver(watcher, main, batch, batchBytes);
    }
  }

  /** Sends a response with events, and marks the stream if its sink is full. */
  deliver(watcher: Watcher, revision: number, events: readonly Buffer[], bytes: number): void {
    watcher.idle = false;
    this.eventsSent += events.length;
    const { stream } = watcher;
    const { fragmentBytes } = this.#options;
    const room =
      watcher.fragment && events.length > 1 && bytes + events.length * 6 >= fragmentBytes - 64
        ? sendFragments(stream.sink, watcher.id, revision, events, fragmentBytes)
        : stream.sink.send(eventsPart(watcher.id, revision, events, false));
    if (!room) stream.full = true;
  }

  start(watcher: Watcher): void {
    const { currentRev, compactRev } = this.space;
    if (watcher.next > currentRev) this.#sync(watcher);
    else if (watcher.next < compactRev) this.compacted(watcher);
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
    const { currentRev } = this.space;
    return watcher.state === SYNCED && currentRev >= watcher.startRev && currentRev + 1 >= watcher.next;
  }

  /** Leaves the id of the watcher taken (W6). */
  compacted(watcher: Watcher): void {
    this.remove(watcher);
    watcher.state = COMPACTED;
    watcher.stream.send(compactedPart(watcher.id, this.space.compactRev));
  }

  remove(watcher: Watcher): void {
    if (watcher.state === SYNCED) this.#synced.delete(watcher);
    this.#ready.delete(watcher);
    watcher.stream.blocked.delete(watcher);
    watcher.state = CLOSED;
  }

  forget(stream: WatchStream): void {
    this.#streams.delete(stream);
  }

  /** Does one slice of catching up. @returns whether there is more that need not wait for the store */
  step(): boolean {
    let budget = STEP_REVISIONS;
    const distant: Watcher[] = [];
    for (const watcher of this.#ready) {
      if (budget <= 0) return true;
      if (watcher.stream.full) {
        this.#ready.delete(watcher);
        watcher.stream.blocked.add(watcher);
      } else if (watcher.next < this.space.compactRev) {
        this.compacted(watcher);
      } else if (watcher.next >= this.#log.first || watcher.next > this.space.currentRev) {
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

  /** Catches up from the event log. @returns the number of revisions looked at, plus one */
  #replay(watcher: Watcher): number {
    const { currentRev } = this.space;
    let looked = 1;
    while (watcher.next <= currentRev && !watcher.stream.full) {
      const main = watcher.next;
      looked++;
      for (const change of this.#log.at(main)) {
        if (watcher.covers(change.key) && watcher.wants(change)) {
          watcher.push(main, change.event(this.space, watcher.prevKv));
        }
      }
      watcher.next = main + 1;
      if (watcher.batchRevs >= REPLAY_REVISIONS_MAX || watcher.batchBytes >= REPLAY_BYTES) this.flush(watcher, main);
    }
    this.flush(watcher, watcher.next - 1);
    if (watcher.state !== UNSYNCED) return looked;
    if (watcher.next > currentRev) this.#sync(watcher);
    else watcher.stream.blocked.add(watcher);
    return looked;
  }

  flush(watcher: Watcher, upTo: number): void {
    const { batch, batchBytes } = watcher;
    if (batch.length === 0) return;
    watcher.clearBatch();
    if (watcher.state === UNSYNCED) this.deliver(watcher, upTo, batch, batchBytes);
  }

  #startRound(watchers: Watcher[]): void {
    for (const watcher of watchers) this.#ready.delete(watcher);
    const round = new WatchRound(this, this.space, watchers, this.#options.sliceRows);
    this.#rounds.add(round);
  }

  roundDone(round: WatchRound, members: Iterable<Watcher>): void {
    this.#rounds.delete(round);
    for (const watcher of members) if (watcher.state === UNSYNCED) this.enqueue(watcher);
    this.#options.wake();
  }

  roundWaits(): void {
    if (this.#ready.size > 0) this.#options.wake();
  }

  failed(err: BackendError): void {
    this.#options.onError(err);
  }

  /** Aborts all rounds before the rows are replaced or closed. Their watchers keep their cursors. */
  suspend(): void {
    for (const round of this.#rounds) for (const watcher of round.abort()) this.#ready.add(watcher);
    this.#rounds.clear();
  }

  /** Continues with the content of a snapshot. Every watcher resumes after the last revision that it has seen (W9). */
  restored(space: Keyspace): void {
    const lastSeen = this.space.currentRev;
    this.space = space;
    this.#log = this.#newLog();
    this.suspend();
    this.#ready.clear();
    for (const stream of this.#streams) {
      stream.blocked.clear();
      for (const watcher of stream.watchers.values()) {
        if (watcher.state === SYNCED) {
          this.#synced.delete(watcher);
          watcher.state = UNSYNCED;
          watcher.next = Math.max(watcher.next, lastSeen + 1);
        } else if (watcher.state !== UNSYNCED) {
          continue;
        }
        this.enqueue(watcher);
      }
    }
  }

  #sync(watcher: Watcher): void {
    watcher.next = Math.max(watcher.next, this.space.currentRev + 1);
    watcher.state = SYNCED;
    this.#synced.add(watcher);
  }

  /** @param main first revision that the watcher was not sent */
  #demote(watcher: Watcher, main: number): void {
    this.#synced.delete(watcher);
    watcher.state = UNSYNCED;
    watcher.next = main;
    watcher.stream.blocked.add(watcher);
  }

  resizeLog(bytes: number): void {
    this.#log.resize(bytes);
  }

  #newLog(): EventLog {
    const { eventLogRevisions, eventLogBytes } = this.#options;
    return new EventLog(eventLogRevisions, eventLogBytes, this.space.currentRev);
  }
}
