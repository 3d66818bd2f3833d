import type { KvRow } from '../../../base/util/env.js';
import { decodeKeyValue } from '../../../base/wire/key-value.js';
import type { BackendCursor, BackendError } from '../../storage/backend/index.js';
import { Bucket } from '../../storage/backend/index.js';
import { Change } from '../change.js';
import type { Keyspace } from '../keyspace.js';
import { encodeRevision, isTombstone, mainOf, subOf } from '../revision.js';
import type { Slices } from '../slices.js';
import { REPLAY_BYTES, REPLAY_REVISIONS_MAX } from './watch-limits.js';
import type { Watcher } from './watcher.js';
import { UNSYNCED } from './watcher.js';
import { WatcherIndex } from './watcher-index.js';

/** Hub as its rounds see it. */
export interface RoundHub {
  /** Sends a watcher's batch. @param upTo the watcher has then been sent everything up to this revision (W5) */
  flush(watcher: Watcher, upTo: number): void;
  /** Lets an unsynced watcher that left the round catch up. */
  enqueue(watcher: Watcher): void;
  /** Cancels a watcher that is behind the compact revision. */
  compacted(watcher: Watcher): void;
  /** Called when a round has read up to its end. Its watchers continue from there. */
  roundDone(round: WatchRound, members: Iterable<Watcher>): void;
  /** Called when a round begins to wait, so that other watchers may take its place. */
  roundWaits(): void;
  /** Called when the store cannot be read: the member must stop. */
  failed(err: BackendError): void;
}

/** Change with the watchers that want it. */
interface Item {
  readonly change: Change;
  readonly watchers: Watcher[];
}

/**
 * Pass over the rows for watchers that are far behind, from the earliest of their cursors up to the store's revision at
 * the start. After each slice its events are sent, except for the last revision: it may continue in the next slice, and
 * all events of a revision travel together.
 *
 * While the streams of all its watchers are full, a round waits. It would otherwise drop the rows that it has read, and open
 * a cursor for each response.
 */
export class WatchRound {
  readonly #hub: RoundHub;
  readonly #space: Keyspace;
  readonly #sliceRows: number;
  readonly #to: number;
  readonly #cursor: BackendCursor;
  readonly #members = new Set<Watcher>();
  readonly #index = new WatcherIndex();
  readonly #touched = new Set<Watcher>();
  /** Changes of the revision in which the last slice ended. */
  #carry: Item[] = [];
  #aborted = false;
  /** Rest of a slice that waits for room in a stream. */
  #waiting: Slices<void> | null = null;

  constructor(hub: RoundHub, space: Keyspace, watchers: readonly Watcher[], sliceRows: number) {
    this.#hub = hub;
    this.#space = space;
    this.#sliceRows = sliceRows;
    this.#to = space.currentRev;
    let from = this.#to;
    for (const watcher of watchers) {
      this.#members.add(watcher);
      this.#index.add(watcher);
      from = Math.min(from, watcher.next);
    }
    this.#cursor = space.backend.scan(
      Bucket.key,
      encodeRevision(from, 0, false),
      encodeRevision(this.#to + 1, 0, false),
      { reuse: true },
    );
    this.#next();
  }

  get isWaiting(): boolean {
    return this.#waiting !== null;
  }

  sharesStream(watchers: readonly Watcher[]): boolean {
    const streams = new Set(watchers.map(({ stream }) => stream));
    return [...this.#members].some(({ stream }) => streams.has(stream));
  }

  /** Goes on if it waits, and a stream has room or no watcher is left. */
  resume(): void {
    if (this.#waiting === null) return;
    this.#dropGone();
    if (!this.#isBlocked) this.#send(this.#waiting);
  }

  get #isBlocked(): boolean {
    for (const { stream } of this.#members) if (!stream.full) return false;
    return this.#members.size > 0;
  }

  #send(work: Slices<void>): void {
    this.#waiting = null;
    if (work.next().done === true) return;
    this.#waiting = work;
    this.#hub.roundWaits();
  }

  /** Stops the pass. @returns its watchers that are still behind */
  abort(): Watcher[] {
    this.#aborted = true;
    this.#cursor.close();
    for (const watcher of this.#touched) {
      if (watcher.batch.length > 0) watcher.next = watcher.batchFirst;
      watcher.clearBatch();
    }
    return [...this.#members].filter((watcher) => watcher.state === UNSYNCED);
  }

  #next(): void {
    this.#cursor.next(this.#sliceRows, (err, rows) => {
      if (this.#aborted) return;
      if (err !== null) {
        this.#failed(err);
        return;
      }
      this.#dropGone();
      if (this.#members.size === 0 || rows.length === 0) this.#send(this.#finish(rows.length === 0));
      else this.#slice(rows);
    });
  }

  #slice(rows: readonly KvRow[]): void {
    const items = this.#carry;
    const last = mainOf((rows[rows.length - 1] as KvRow)[0]);
    const prevKeys: Buffer[] = [];
    const lacking: Change[] = [];
    for (const row of rows) {
      const item = this.#match(row, last);
      if (item === null) continue;
      items.push(item);
      const { change, watchers } = item;
      if (change.prevMain !== 0 && watchers.some((watcher) => watcher.prevKv)) {
        prevKeys.push(change.prevKey());
        lacking.push(change);
      }
    }
    const isLast = last === this.#to || rows.length < this.#sliceRows;
    if (lacking.length === 0) {
      this.#send(this.#endSlice(items, last, isLast));
      return;
    }
    this.#space.backend.getMany(Bucket.key, prevKeys, (err, values) => {
      if (this.#aborted) return;
      if (err !== null) {
        this.#failed(err);
        return;
      }
      for (let i = 0; i < lacking.length; i++) (lacking[i] as Change).prevRow = values[i] ?? null;
      this.#dropGone();
      this.#send(this.#endSlice(items, last, isLast));
    });
  }

  /** @param last revision of the last row read, which may be incomplete */
  *#endSlice(items: Item[], last: number, isLast: boolean): Slices<void> {
    let complete = items.length;
    while (complete > 0 && (items[complete - 1] as Item).change.main === last) complete--;
    this.#carry = items.splice(complete);
    yield* this.#queueEvents(items);
    // At the end, the last revision is sent together with those before it.
    if (!isLast) this.#flush(0, 0);
    this.#advance(last);
    if (this.#isBlocked) yield;
    if (this.#members.size === 0) yield* this.#finish(false);
    else this.#next();
  }

  *#finish(atEnd: boolean): Slices<void> {
    if (atEnd) {
      yield* this.#queueEvents(this.#carry);
      this.#flush(0, 0, this.#to);
      this.#advance(this.#to + 1);
    }
    this.#cursor.close();
    this.#hub.roundDone(this, this.#members);
  }

  /** Matches a row with the watchers of its key. @param last revision that is carried, while the cursor reuses its memory */
  #match([rowKey, value]: KvRow, last: number): Item | null {
    const main = mainOf(rowKey);
    const { key, createRevision } = decodeKeyValue(value);
    const watchers: Watcher[] = [];
    this.#index.match(key, watchers);
    if (watchers.length === 0) return null;
    const row = isTombstone(rowKey) ? null : main === last ? Buffer.from(value) : value;
    // A created key has no previous state, even if the same transaction deleted it before.
    const created = row !== null && createRevision === main;
    const before = created ? null : (this.#space.index.get(key)?.at(main - 1) ?? null);
    return { change: new Change(key, main, subOf(rowKey), row, before?.main ?? 0, before?.sub ?? 0, null), watchers };
  }

  /** Adds the events of complete revisions to the watchers' batches. */
  *#queueEvents(items: readonly Item[]): Slices<void> {
    let main = -1;
    for (const item of items) {
      if (item.change.main !== main) {
        main = item.change.main;
        this.#flush(REPLAY_REVISIONS_MAX, REPLAY_BYTES);
        if (this.#isBlocked) {
          this.#advance(main);
          yield;
        }
      }
      this.#queue(item);
    }
  }

  #queue({ change, watchers }: Item): void {
    for (const watcher of watchers) {
      if (!this.#members.has(watcher) || watcher.state !== UNSYNCED || !watcher.wants(change)) continue;
      watcher.push(change.main, change.event(this.#space, watcher.prevKv));
      this.#touched.add(watcher);
    }
  }

  /** Sends batches that reached either size. A watcher whose stream is still full leaves, its cursor after what was sent. */
  #flush(revisions: number, bytes: number, upTo = 0): void {
    for (const watcher of this.#touched) {
      if (watcher.batchRevs < revisions && watcher.batchBytes < bytes) continue;
      this.#touched.delete(watcher);
      const { stream, batchFirst, batchLast } = watcher;
      if (stream.full) {
        watcher.clearBatch();
        this.#leave(watcher, batchFirst);
        continue;
      }
      this.#hub.flush(watcher, Math.max(upTo, batchLast));
    }
  }

  #leave(watcher: Watcher, next: number): void {
    this.#members.delete(watcher);
    this.#index.delete(watcher);
    if (watcher.state !== UNSYNCED) return;
    watcher.next = next;
    this.#hub.enqueue(watcher);
  }

  #advance(scanned: number): void {
    for (const watcher of this.#members) watcher.next = Math.max(watcher.next, scanned);
  }

  /** Removes cancelled watchers, and those behind the compact revision: their rows may be missing from now on. */
  #dropGone(): void {
    for (const watcher of this.#members) {
      const behind = watcher.next < this.#space.compactRev;
      if (watcher.state === UNSYNCED && !behind) continue;
      this.#members.delete(watcher);
      this.#index.delete(watcher);
      this.#touched.delete(watcher);
      watcher.clearBatch();
      if (watcher.state === UNSYNCED) this.#hub.compacted(watcher);
    }
  }

  /** Ends the round. Its watchers stay where they are. */
  #failed(err: BackendError): void {
    this.#aborted = true;
    this.#cursor.close();
    this.#hub.failed(err);
  }
}
