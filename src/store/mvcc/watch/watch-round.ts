import type { KvRow } from '../../../base/util/env.js';
import { decodeKeyValue } from '../../../base/wire/key-value.js';
import type { BackendCursor, BackendError } from '../../storage/backend/index.js';
import { Bucket } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import { sumOf } from '../read/piece.js';
import { encodeRevision, isTombstone, mainOf } from '../revision.js';
import { Audience } from './audience.js';
import type { EventSlabs } from './change.js';
import { Change, fetchPrevious } from './change.js';
import { REPLAY_BYTES, REPLAY_REVISIONS_MAX } from './watch-limits.js';
import type { Watcher } from './watcher.js';
import { UNSYNCED } from './watcher.js';
import { WatcherIndex } from './watcher-index.js';

/** Memory of an event for each further audience: a place in its item, and two in the audience's queue. */
const AUDIENCE_EVENT_BYTES = 24;

/** Hub as its rounds see it. */
export interface RoundHub {
  /** Sends a response. @param upTo the watcher has then been sent everything up to this revision (W5) */
  deliver(watcher: Watcher, upTo: number, events: readonly Buffer[], bytes: number): void;
  /** Lets an unsynced watcher that left the round catch up. */
  enqueue(watcher: Watcher): void;
  /** Cancels a watcher that is behind the compact revision. */
  compacted(watcher: Watcher): void;
  /** Called when a round has read up to its end, or up to a large revision. Its watchers continue from there. */
  roundDone(round: WatchRound, members: Iterable<Watcher>, largeRev?: number): void;
  /** Called when a round begins to wait, so that other watchers may take its place. */
  roundWaits(): void;
  /** Called when the store cannot be read: the member must stop. */
  failed(err: BackendError): void;
}

export interface RoundLimits {
  /** Last revision of the round. */
  readonly to: number;
  readonly sliceRows: number;
  /** Bytes of previous rows that are fetched at a time, up to the end of a revision. */
  readonly pieceBytes: number;
  /** Bytes of changes above which a revision is large. The round ends before it. */
  readonly revisionBytesMax: number;
}

/** Sending of a slice. It waits for room in a stream, or for previous rows. */
type Sending = Generator<'room' | 'rows', void>;

/** Change with the watchers that want it. */
interface Item {
  readonly change: Change;
  readonly audiences: Audience[];
}

/**
 * Pass over the rows for watchers that are far behind, from the earliest of their cursors up to the revision that the synced
 * watchers have at the start. After each slice its events are sent, except for the last revision: it may continue in the next slice, and
 * all events of a revision travel together.
 *
 * While the streams of all its watchers are full, a round waits. It would otherwise drop the rows that it has read, and open
 * a cursor for each response.
 */
export class WatchRound {
  readonly #hub: RoundHub;
  readonly #space: Keyspace;
  readonly #limits: RoundLimits;
  readonly #cursor: BackendCursor;
  readonly #slabs: EventSlabs;
  readonly #members: Map<Watcher, Audience>;
  readonly #index = new WatcherIndex<Audience>();
  /** Audiences with queued events. */
  readonly #touched = new Set<Audience>();
  /** Changes of the revision in which the last slice ended. */
  #carry: Item[] = [];
  /** Work that goes on when previous rows have arrived. */
  #sending: Sending | null = null;
  /** Bytes of the changes since all queues were last sent. Each queue may be small, and all together large. */
  #unsentBytes = 0;
  #aborted = false;
  /** Rest of a slice that waits for room in a stream. */
  #waiting: Sending | null = null;

  constructor(hub: RoundHub, space: Keyspace, watchers: readonly Watcher[], limits: RoundLimits, slabs: EventSlabs) {
    this.#hub = hub;
    this.#space = space;
    this.#limits = limits;
    this.#slabs = slabs;
    this.#members = Audience.of(watchers);
    for (const audience of new Set(this.#members.values())) this.#index.add(audience);
    const from = Math.min(limits.to, ...watchers.map(({ next }) => next));
    this.#cursor = space.backend.scan(
      Bucket.key,
      encodeRevision(from, 0, false),
      encodeRevision(this.#limits.to + 1, 0, false),
      { reuse: true },
    );
    this.#next();
  }

  get isWaiting(): boolean {
    return this.#waiting !== null;
  }

  sharesStream(watchers: readonly Watcher[]): boolean {
    const streams = new Set(watchers.map(({ stream }) => stream));
    return [...this.#members.keys()].some(({ stream }) => streams.has(stream));
  }

  /** Goes on if it waits, and a stream has room or no watcher is left. */
  resume(): void {
    if (this.#waiting === null) return;
    this.#dropGone();
    if (!this.#isBlocked) this.#send(this.#waiting);
  }

  get #isBlocked(): boolean {
    for (const { stream } of this.#members.keys()) if (!stream.full) return false;
    return this.#members.size > 0;
  }

  #send(work: Sending): void {
    this.#waiting = null;
    this.#sending = work;
    if (work.next().value !== 'room') return;
    this.#waiting = work;
    this.#hub.roundWaits();
  }

  /** Stops the pass. @returns its watchers that are still behind */
  abort(): Watcher[] {
    this.#aborted = true;
    this.#cursor.close();
    for (const audience of this.#touched) for (const [watcher, { first }] of audience.take()) watcher.next = first;
    return [...this.#members.keys()].filter((watcher) => watcher.state === UNSYNCED);
  }

  #next(): void {
    this.#cursor.next(this.#limits.sliceRows, (err, rows) => {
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
    // Position and bytes of the items of the revision that is being read.
    let start = 0;
    let bytes = sumOf(items, bytesOf);
    for (const row of rows) {
      const item = this.#match(row);
      if (item === null) continue;
      const { main } = item.change;
      if (main !== items[start]?.change.main) [start, bytes] = [items.length, 0];
      bytes += bytesOf(item);
      if (items.length > start && bytes > this.#limits.revisionBytesMax) {
        items.length = start;
        return this.#send(this.#stopBefore(main));
      }
      items.push(item);
    }
    const last = mainOf((rows[rows.length - 1] as KvRow)[0]);
    this.#carry = items[start]?.change.main === last ? items.splice(start) : [];
    this.#send(this.#endSlice(items, last, last === this.#limits.to || rows.length < this.#limits.sliceRows));
  }

  /** @param last revision of the last row read, which may be incomplete */
  *#endSlice(items: Item[], last: number, isLast: boolean): Sending {
    yield* this.#queueEvents(items);
    // At the end, the last revision is sent together with those before it.
    if (!isLast || this.#unsentBytes >= REPLAY_BYTES) this.#flush(0, 0);
    this.#advance(last);
    if (this.#isBlocked) yield 'room';
    if (this.#members.size === 0) yield* this.#finish(false);
    else this.#next();
  }

  *#stopBefore(largeRev: number): Sending {
    yield* this.#queueEvents(this.#carry);
    this.#flush(0, 0);
    this.#advance(largeRev);
    this.#cursor.close();
    this.#hub.roundDone(this, this.#members.keys(), largeRev);
  }

  *#finish(atEnd: boolean): Sending {
    if (atEnd) {
      yield* this.#queueEvents(this.#carry);
      this.#flush(0, 0, this.#limits.to);
      this.#advance(this.#limits.to + 1);
    }
    this.#cursor.close();
    this.#hub.roundDone(this, this.#members.keys());
  }

  /** Matches a row with the watchers that want it. Its change has a copy, since the cursor reuses its memory. */
  #match([rowKey, value]: KvRow): Item | null {
    const main = mainOf(rowKey);
    const isDelete = isTombstone(rowKey);
    const { key, createRevision } = decodeKeyValue(value);
    const matching: Audience[] = [];
    this.#index.match(key, matching);
    const audiences = matching.filter((audience) => audience.wants({ main, isDelete }));
    if (audiences.length === 0) return null;
    // A created key has no previous state, even if the same transaction deleted it before.
    const wantsPrevious = (isDelete || createRevision !== main) && audiences.some(({ prevKv }) => prevKv);
    const before = wantsPrevious ? (this.#space.index.get(key)?.at(main - 1) ?? null) : null;
    const change = new Change(key, main, isDelete ? null : value, before, this.#slabs);
    change.lacksPrevious = before !== null;
    return { change, audiences };
  }

  /** Takes the events of complete revisions off a list, a piece at a time, and queues them for their audiences. */
  *#queueEvents(items: Item[]): Sending {
    let main = -1;
    for (let piece: Item[] = []; piece.length > 0 || items.length > 0; ) {
      const { change } = (piece.at(-1) ?? items[0]) as Item;
      if (change.main !== main) {
        main = change.main;
        if (this.#unsentBytes >= REPLAY_BYTES && piece.length === 0) this.#flush(0, 0);
        else this.#flush(REPLAY_REVISIONS_MAX, REPLAY_BYTES);
        // The round may be aborted in either wait, so the cursors must have passed what was sent.
        if (this.#isBlocked || piece.length === 0) this.#advance(main);
        if (this.#isBlocked) yield 'room';
      }
      if (piece.length === 0) piece = (yield* this.#takePiece(items)).reverse();
      this.#queue(piece.pop() as Item);
    }
  }

  /** Takes whole revisions off the list until they lack a piece's worth of previous rows, and fetches these. */
  *#takePiece(items: Item[]): Generator<'rows', Item[]> {
    const mainAt = (i: number): number | undefined => items[i]?.change.main;
    let count = 0;
    for (
      let bytes = 0;
      count < items.length && (bytes < this.#limits.pieceBytes || mainAt(count) === mainAt(count - 1));
    )
      bytes += (items[count++] as Item).change.lackingBytes;
    const piece = items.splice(0, count);
    const lacking = piece.map(({ change }) => change).filter((change) => change.hasPrevious(this.#space.compactRev));
    if (lacking.length === 0) return piece;
    fetchPrevious(this.#space, lacking, (err) => {
      if (this.#aborted) return;
      if (err !== null) return this.#failed(err);
      this.#dropGone();
      this.#send(this.#sending as Sending);
    });
    yield 'rows';
    return piece;
  }

  #queue({ change, audiences }: Item): void {
    this.#unsentBytes += change.bytes;
    for (const audience of audiences) {
      audience.push(change.main, change.event(audience.prevKv, this.#space.compactRev) as Buffer);
      this.#touched.add(audience);
    }
  }

  /** Sends the queues that reached either size. A watcher whose stream is still full leaves, its cursor after what was sent. */
  #flush(revisions: number, bytes: number, upTo = 0): void {
    if (bytes === 0) this.#unsentBytes = 0;
    for (const audience of this.#touched) {
      if (audience.revisions < revisions && audience.bytes < bytes) continue;
      this.#touched.delete(audience);
      const header = Math.max(upTo, audience.last);
      for (const [watcher, unsent] of audience.take()) {
        if (watcher.state !== UNSYNCED) continue;
        if (watcher.stream.full) this.#leave(watcher, unsent.first);
        else this.#hub.deliver(watcher, header, unsent.events, unsent.bytes);
      }
    }
  }

  #leave(watcher: Watcher, next: number): void {
    this.#remove(watcher);
    watcher.next = next;
    this.#hub.enqueue(watcher);
  }

  #remove(watcher: Watcher): void {
    const audience = this.#members.get(watcher) as Audience;
    this.#members.delete(watcher);
    audience.members.delete(watcher);
    if (audience.members.size === 0) this.#index.delete(audience);
  }

  #advance(scanned: number): void {
    for (const watcher of this.#members.keys()) watcher.next = Math.max(watcher.next, scanned);
  }

  /** Removes cancelled watchers, and those behind the compact revision: their rows may be missing from now on. */
  #dropGone(): void {
    for (const watcher of this.#members.keys()) {
      const behind = watcher.next < this.#space.compactRev;
      if (watcher.state === UNSYNCED && !behind) continue;
      this.#remove(watcher);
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

function bytesOf({ change, audiences }: Item): number {
  return change.bytes + change.lackingBytes + (audiences.length - 1) * AUDIENCE_EVENT_BYTES;
}
