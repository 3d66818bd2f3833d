import type { Entry, HardState, WalSnapshot } from '../../../base/wire/index.js';
import {
  decodeEntry,
  EntryType,
  Reader,
  WalRecordType,
  WalSnapshot as WalSnapshotCodec,
  WireError,
} from '../../../base/wire/index.js';
import type { WalPoint } from './types.js';

/**
 * Builds the log's state from its records, read from a segment that begins at or before `from`.
 *
 * The CRC covers a record's data but not its type: one flipped bit can make an empty entry look like a hard state. So
 * any record that a raft log cannot contain is refused, with the reason.
 */
export class Replay {
  readonly #from: WalPoint;
  /** `entries[i].index == from.index + 1 + i` */
  readonly entries: Entry[] = [];
  /** Consecutive entries that end at from.index. After `settle` there are at most `keep` of them. */
  readonly older: Entry[] = [];
  readonly #keep: number;
  /** Bytes of `older` above which its oldest entries are dropped. */
  keepBytes = Number.POSITIVE_INFINITY;
  /** Bytes of `older`, or more if entries were replaced. */
  #olderBytes = 0;
  readonly snapshots: WalSnapshot[] = [];
  hardState: HardState | null = null;
  /** Index of the newest entry, or of the snapshot that replaced the log; -1 before the first record. */
  lastIndex: number;
  /** Term of the entry at lastIndex; 0 if unknown. */
  #lastTerm = 0;
  /** Term of the entry at from.index; 0 if none was read. */
  #fromTerm = 0;
  /** Index of a snapshot record after `from` that replaced the log: the entries between are missing. 0 if none. */
  gap = 0;
  /** Whether a normal entry was read, not only configuration changes. */
  #written = false;

  /**
   * @param firstIndex index in the segment's name
   * @param keep number of entries up to `from` to return too
   */
  constructor(from: WalPoint, firstIndex: number, keep = 0) {
    this.#from = from;
    this.#keep = keep;
    this.lastIndex = Math.max(firstIndex, 1) - 1;
  }

  /** @returns why no raft log can contain the record, or null */
  add(type: number, data: Buffer): string | null {
    try {
      switch (type) {
        case WalRecordType.ENTRY:
          return this.#entry(decodeEntry(data));
        case WalRecordType.STATE:
          return this.#state(data);
        case WalRecordType.SNAPSHOT:
          return this.#snapshot(data);
        default:
          return `a record of type ${type} does not belong here`;
      }
    } catch (err) {
      if (err instanceof WireError) return `a record of type ${type} does not decode: ${err.message}`;
      throw err;
    }
  }

  #entry(e: Entry): string | null {
    const { index, term } = e;
    const fault = faultOf(e);
    if (fault !== null) return fault;
    if (index > this.lastIndex + 1) return `entry ${index} follows ${this.lastIndex}`;
    if (e.type === EntryType.NORMAL) this.#written = true;
    const before = this.#termBefore(index);
    if (term < before) return `entry ${index} is of term ${term}, the one before it of ${before}`;
    const at = index - this.#from.index - 1;
    if (at >= 0) {
      // Skip entries after a gap, which have no position in the array. open() refuses such a log in any case.
      if (this.gap === 0) {
        if (this.entries.length > at) this.entries.length = at;
        this.entries.push(e);
      }
    } else {
      this.entries.length = 0;
      this.#fromTerm = at === -1 ? term : 0;
      this.#remember(e);
    }
    this.lastIndex = index;
    this.#lastTerm = term;
    return null;
  }

  #remember(e: Entry): void {
    if (this.#keep === 0) return;
    const { older } = this;
    while (older.length > 0 && (older[older.length - 1] as Entry).index >= e.index) older.pop();
    if (older.length > 0 && (older[older.length - 1] as Entry).index !== e.index - 1) older.length = 0;
    older.push(e);
    // Trimmed only at twice the limit, since each splice moves all entries.
    if (older.length >= 2 * this.#keep) older.splice(0, older.length - this.#keep);
    this.#olderBytes += e.dataBytes;
    if (this.#olderBytes <= this.keepBytes) return;
    this.#olderBytes = older.reduce((sum, entry) => sum + entry.dataBytes, 0);
    let dropped = 0;
    while (this.#olderBytes > (3 * this.keepBytes) / 4) this.#olderBytes -= (older[dropped++] as Entry).dataBytes;
    older.splice(0, dropped);
  }

  /** Returns the term of the entry at index - 1; 0 if unknown. */
  #termBefore(index: number): number {
    if (index === this.lastIndex + 1) return this.#lastTerm;
    const at = index - this.#from.index - 2;
    if (at === -1) return this.#fromTerm;
    return at >= 0 ? (this.entries[at]?.term ?? 0) : 0;
  }

  #state(data: Buffer): string | null {
    const hs = decodeState(data);
    if (typeof hs === 'string') return hs;
    const before = this.hardState;
    if (before !== null && hs.term < before.term)
      return `a hard state of term ${hs.term} follows one of ${before.term}`;
    this.hardState = hs;
    return null;
  }

  #snapshot(data: Buffer): string | null {
    const snapshot = WalSnapshotCodec.decode(data);
    const { index, term } = snapshot;
    if (index === 0 && term === 0) {
      this.snapshots.push(snapshot);
      return null;
    }
    if (!isOrdinal(index) || !isOrdinal(term)) return `a snapshot has index ${index} and term ${term}`;
    this.snapshots.push(snapshot);
    const from = this.#from.index;
    if (index > this.lastIndex || this.#restored()) this.#restart(index, term);
    else if (index > from && this.gap === 0) {
      // A snapshot with the same term as our entry only marks a compaction. A snapshot with another term has replaced the log.
      if (this.entries[index - from - 1]!.term !== term) this.#restart(index, term);
    } else if (index === from && this.#fromTerm !== term && this.#fromTerm !== 0) this.#restart(index, term);
    // Also drop the `older` entries if the snapshot has replaced them: they must not be sent to members that lag.
    else if (this.older.some((e) => e.index === index && e.term !== term)) this.#restart(index, term);
    return null;
  }

  /**
   * Whether `snapshot restore` (keelutl's or etcdutl's) created the log. Such a log has the members and a vote in term
   * 1, while a new cluster first votes in term 2. Its entries do not contain the restored rows: only the store has
   * them.
   */
  #restored(): boolean {
    return !this.#written && this.hardState?.term === 1 && this.hardState.vote !== 0n;
  }

  /** Continues the log after a snapshot and drops the entries read so far. */
  #restart(index: number, term: number): void {
    this.entries.length = 0;
    this.older.length = 0;
    if (index > this.#from.index) this.gap = index;
    if (index === this.#from.index) this.#fromTerm = term;
    this.lastIndex = index;
    this.#lastTerm = term;
  }

  /**
   * Ends the replay and decides whether the log continues from `from`. After a crash that followed the swap to a leader's snapshot, the
   * backend may be ahead of the log, or conflict with the log's uncommitted tail. That tail is then dropped.
   * @returns true if a snapshot record at `from` must be written, so that the log has no gap at later opens
   */
  settle(): boolean {
    const { index, term } = this.#from;
    const other = this.#fromTerm !== 0 && term !== 0 && this.#fromTerm !== term;
    if (index <= this.lastIndex && !other) {
      const { older } = this;
      if (older[older.length - 1]?.index !== index) older.length = 0;
      older.splice(0, Math.max(0, older.length - this.#keep));
      return false;
    }
    this.entries.length = 0;
    this.older.length = 0;
    this.lastIndex = index;
    return true;
  }
}

/** @returns why no raft log can contain the entry, or null */
export function faultOf(e: Entry): string | null {
  const { index, term } = e;
  if (!isOrdinal(index) || !isOrdinal(term)) return `an entry has index ${index} and term ${term}`;
  if (e.type !== EntryType.NORMAL && (e.type < 0 || e.type > 2 || e.dataBytes === 0)) {
    return `entry ${index} is of type ${e.type} with ${e.dataBytes} bytes of data`;
  }
  return null;
}

/** @returns the hard state, or the reason why the data is not a valid hard state */
export function decodeState(data: Buffer): HardState | string {
  const r = new Reader(data);
  const hs: HardState = { term: 0, vote: 0n, commit: 0 };
  if (take(r, 0x08)) hs.term = r.uint();
  if (take(r, 0x10)) hs.vote = r.uid();
  if (take(r, 0x18)) hs.commit = r.uint();
  if (r.pos !== r.end) return 'a hard state has fields that are not its own';
  if (!isOrdinal(hs.term)) return `a hard state has term ${hs.term}`;
  return hs;
}

function isOrdinal(n: number): boolean {
  return n >= 1 && n < Number.MAX_SAFE_INTEGER;
}

/** Consumes `tag` if it is the next byte. */
function take(r: Reader, tag: number): boolean {
  if (r.pos >= r.end || r.buf[r.pos] !== tag) return false;
  r.pos++;
  return true;
}
