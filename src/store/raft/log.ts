import { assert } from '../../base/util/assert.js';
import { RingBuffer } from '../../base/util/collections/ring-buffer.js';
import type { Entry } from './entry.js';
import { EntryType } from './entry.js';
import type { SnapshotMeta } from './types.js';

/** Estimated bytes of an entry beside its data, in memory and on the wire. */
const ENTRY_OVERHEAD = 32;

export function entryBytes(e: Entry): number {
  return e.dataBytes + ENTRY_OVERHEAD;
}

/** Write of a Ready that persisted() has not confirmed yet. */
interface Write {
  readonly token: number;
  /** Last index written that the log still has; 0 if none. Lowered when entries are truncated. */
  last: number;
  readonly snapshot: SnapshotMeta | null;
  /** The term in which we had voted when this Ready was taken; 0 if we had not. */
  readonly voteTerm: number;
  /** Commit index that is synced because it covers a configuration change; 0 if none. */
  readonly commit: number;
}

/** What one write must make durable. */
interface Offer {
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMeta | null;
  readonly syncsCommit: boolean;
}

/**
 * The raft log, with all entries in memory. Cursors track how far they are persisted, committed and applied.
 *
 *       compacted   |      entries
 *   ----------------+-------------------------------------------->
 *             offset   applied   applying   committed   lastIndex
 *             offset             stable   offered      lastIndex
 *
 * Entries up to `offered` were handed to the disk, those up to `stable` are on it. Entries up to `applying` were handed to
 * the state machine, those up to `applied` are done. A committed entry is on a quorum's disks, so `applying` may pass `stable`.
 */
export class RaftLog {
  #entries: Entry[];
  /** Index and term of the last compacted entry. */
  #offset: number;
  #offsetTerm: number;
  #committed: number;
  #stable: number;
  #offered: number;
  #applying: number;
  #applied: number;
  /** Configuration changes up to this index may be applied: a restart would apply them too. */
  #stableCommit: number;
  /** A configuration change is committed, and no write that syncs its commit index has been offered yet. */
  #mustSyncCommit = false;
  /** Bytes of all entries in memory. */
  #bytes = 0;
  /** Bytes of the entries after `committed`. */
  #uncommittedBytes = 0;
  /** Bytes of the entries after `applied`, up to `applying`. */
  #applyingBytes = 0;
  /** Bytes of the entries after `stable`, up to `applying`. */
  #aheadBytes = 0;
  /** Once `#aheadBytes` reaches this limit, further entries are applied only when they are stable. */
  aheadBytesMax = 0;
  /** Snapshot that was received and is not durable yet. */
  #snapshot: SnapshotMeta | null = null;
  #snapshotOffered = false;
  readonly #writes = new RingBuffer<Write>(8);

  constructor(offset: number, offsetTerm: number, entries: readonly Entry[], committed: number, applied: number) {
    this.#entries = entries.slice();
    this.#offset = offset;
    this.#offsetTerm = offsetTerm;
    this.#committed = committed;
    this.#stableCommit = committed;
    this.#applying = applied;
    this.#applied = applied;
    this.#stable = this.lastIndex;
    this.#offered = this.lastIndex;
    for (const e of entries) {
      this.#bytes += entryBytes(e);
      if (e.index > committed) this.#uncommittedBytes += entryBytes(e);
    }
  }

  get firstIndex(): number {
    return this.#offset + 1;
  }
  get lastIndex(): number {
    return this.#offset + this.#entries.length;
  }
  get lastTerm(): number {
    const n = this.#entries.length;
    return n === 0 ? this.#offsetTerm : (this.#entries[n - 1] as Entry).term;
  }
  get committed(): number {
    return this.#committed;
  }
  get stable(): number {
    return this.#stable;
  }
  /** Last index handed to the disk. */
  get offered(): number {
    return this.#offered;
  }
  get applied(): number {
    return this.#applied;
  }
  /** Last index that is both applied and stable. Only entries up to this index may be compacted. */
  get appliedStable(): number {
    return Math.min(this.#applied, this.#stable);
  }
  get aheadBytes(): number {
    return this.#aheadBytes;
  }
  get bytes(): number {
    return this.#bytes;
  }
  get uncommittedBytes(): number {
    return this.#uncommittedBytes;
  }
  /** True from the receipt of a snapshot until it is durable. */
  get hasPendingSnapshot(): boolean {
    return this.#snapshot !== null;
  }

  /** @returns -1 if the log does not have `index` */
  term(index: number): number {
    if (index === this.#offset) return this.#offsetTerm;
    const e = this.#entries[index - this.#offset - 1];
    return e === undefined ? -1 : e.term;
  }

  at(index: number): Entry {
    const e = this.#entries[index - this.#offset - 1];
    assert(e !== undefined, () => `raft: no entry ${index} in ${this.firstIndex}..${this.lastIndex}`);
    return e;
  }

  matches(index: number, term: number): boolean {
    return this.term(index) === term;
  }

  /** Whether a log with this last entry is at least as up to date as ours (paper 5.4.1). */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    const own = this.lastTerm;
    return lastTerm > own || (lastTerm === own && lastIndex >= this.lastIndex);
  }

  /**
   * Finds the last index at or below `index` with a term at or below `term`. No later entry can match a log that has
   * `term` at `index`. Leader and follower both use it, so that a rejection skips whole terms (paper 5.3).
   *
   *   index             1 2 3 4 5 6 7 8
   *   leader's terms    1 1 3 3 3 6 6 6
   *   follower's terms  1 1 2 2 4 4 4
   *
   * The leader appends after index 8, term 6. The follower ends at 7, where its term is 4, and responds with (7, 4). The leader
   * skips its entries of term 6 and tries (5, 3). The follower skips its term 4 and responds with (4, 2). The leader skips its
   * term 3 and tries (2, 1), which matches: two rejections, where going back by one index takes six.
   */
  findConflictByTerm(index: number, term: number): number {
    let i = index;
    while (i > this.#offset && this.term(i) > term) i--;
    return i;
  }

  /** Appends a leader's own entries. */
  append(entries: readonly Entry[]): void {
    for (let i = 0; i < entries.length; i++) this.#push(entries[i] as Entry);
  }

  #push(e: Entry): void {
    assert(e.index === this.lastIndex + 1, () => `raft: entry ${e.index} is appended after ${this.lastIndex}`);
    assert(e.term >= this.lastTerm, () => `raft: entry ${e.index} has term ${e.term}, after one of ${this.lastTerm}`);
    this.#entries.push(e);
    const bytes = entryBytes(e);
    this.#bytes += bytes;
    this.#uncommittedBytes += bytes;
  }

  /**
   * Appends a leader's entries to a follower's log (paper 5.3), unless the entry before them differs. Truncates only at a
   * conflicting entry: an old append that arrives late must not undo a newer one.
   * @returns the last index known to match the leader's log; -1 if the append is rejected
   */
  maybeAppend(prevIndex: number, prevTerm: number, entries: readonly Entry[]): number {
    if (!this.matches(prevIndex, prevTerm)) return -1;
    const last = prevIndex + entries.length;
    for (let i = 0; i < entries.length; i++) {
      const e = entries[i] as Entry;
      assert(e.index === prevIndex + 1 + i, () => `raft: append of ${e.index} at ${prevIndex + 1 + i}`);
      if (e.index <= this.lastIndex) {
        if (e.index <= this.#offset || this.term(e.index) === e.term) continue;
        this.#truncate(e.index);
      }
      this.#push(e);
    }
    return last;
  }

  #truncate(from: number): void {
    assert(from > this.#committed, () => `raft: committed entry ${from} would be replaced (commit ${this.#committed})`);
    const cut = from - this.#offset - 1;
    for (let i = cut; i < this.#entries.length; i++) {
      const bytes = entryBytes(this.#entries[i] as Entry);
      this.#bytes -= bytes;
      this.#uncommittedBytes -= bytes;
    }
    this.#entries.length = cut;
    this.#clipWrites(from - 1);
    this.#stable = Math.min(this.#stable, from - 1);
    this.#offered = Math.min(this.#offered, from - 1);
  }

  /** Keeps writes in flight from making truncated entries stable, even if the same entries are appended again. */
  #clipWrites(last: number): void {
    for (const w of this.#writes) if (w.last > last) w.last = last;
  }

  /** @returns true if the commit index advanced; it never moves back */
  commitTo(index: number): boolean {
    if (index <= this.#committed) return false;
    assert(
      index <= this.lastIndex,
      () => `raft: commit ${index} is past the last entry ${this.lastIndex}: was the log lost?`,
    );
    for (let i = this.#committed + 1; i <= index; i++) {
      const entry = this.at(i);
      this.#uncommittedBytes -= entryBytes(entry);
      if (entry.type !== EntryType.NORMAL) this.#mustSyncCommit = true;
    }
    this.#committed = index;
    return true;
  }

  /** Entries from `from` on, up to `maxBytes` but at least one. */
  slice(from: number, maxBytes: number): Entry[] {
    const start = from - this.#offset - 1;
    assert(start >= 0, () => `raft: entries from ${from} were compacted (first ${this.firstIndex})`);
    let i = start;
    let bytes = 0;
    while (i < this.#entries.length) {
      bytes += entryBytes(this.#entries[i] as Entry);
      if (bytes > maxBytes && i > start) break;
      i++;
    }
    return this.#entries.slice(start, i);
  }

  // --- the disk ---

  get hasUnoffered(): boolean {
    return this.#offered < this.lastIndex || (this.#snapshot !== null && !this.#snapshotOffered);
  }

  /** Takes the snapshot or the entries that were not yet handed to the disk. Entries after a snapshot come with the next call. */
  offer(token: number, voteTerm: number): Offer {
    const snapshot = this.#snapshotOffered ? null : this.#snapshot;
    let entries = NO_ENTRIES;
    if (snapshot !== null) this.#snapshotOffered = true;
    else if (this.#offered < this.lastIndex) {
      entries = this.#entries.slice(this.#offered - this.#offset);
      this.#offered = this.lastIndex;
    }
    const syncsCommit = this.#mustSyncCommit && !this.hasUnoffered;
    if (syncsCommit) this.#mustSyncCommit = false;
    const commit = syncsCommit ? this.#committed : 0;
    this.#writes.push({ token, last: entries.length > 0 ? this.lastIndex : 0, snapshot, voteTerm, commit });
    return { entries, snapshot, syncsCommit };
  }

  /**
   * Marks the oldest write as durable.
   * @returns that write; null if no write is pending or the oldest is newer than `token`
   */
  maybePersisted(token: number): Readonly<Write> | null {
    const w = this.#writes.peek();
    if (w === undefined || w.token > token) return null;
    this.#writes.shift();
    if (w.snapshot !== null) {
      assert(
        w.snapshot === this.#snapshot,
        () => `raft: snapshot ${w.snapshot?.index} was installed, another is awaited`,
      );
      this.#stable = Math.max(this.#stable, w.snapshot.index);
      this.#applying = Math.max(this.#applying, w.snapshot.index);
      this.#applied = Math.max(this.#applied, w.snapshot.index);
      this.#snapshot = null;
      this.#snapshotOffered = false;
    }
    const lastAhead = Math.min(w.last, this.#applying);
    for (let i = this.#stable + 1; i <= lastAhead; i++) this.#aheadBytes -= entryBytes(this.at(i));
    if (w.last > this.#stable) this.#stable = w.last;
    if (w.commit > this.#stableCommit) this.#stableCommit = w.commit;
    return w;
  }

  // --- the state machine ---

  /** Whether the entry after `applying` may be handed out now. */
  get hasUnapplied(): boolean {
    if (this.#applying >= this.#committed || this.#snapshot !== null || this.#applyIsFull) return false;
    // A configuration change waits until our own disk has its commit index, so that a crash cannot undo a change that was in effect here.
    if (this.at(this.#applying + 1).type !== EntryType.NORMAL) return this.#applying < this.#stableCommit;
    return this.#applying < this.#stable || this.#aheadBytes < this.aheadBytesMax;
  }

  get #applyIsFull(): boolean {
    return this.#applyingBytes > 0 && this.#applyingBytes >= this.#applyingBytesMax;
  }
  #applyingBytesMax = Number.MAX_SAFE_INTEGER;

  set applyingBytesMax(bytes: number) {
    this.#applyingBytesMax = bytes;
  }

  /** Takes the entries to apply next. */
  takeCommitted(): readonly Entry[] {
    if (!this.hasUnapplied) return NO_ENTRIES;
    const page: Entry[] = [];
    while (this.hasUnapplied) {
      const entry = this.at(this.#applying + 1);
      const bytes = entryBytes(entry);
      if (page.length > 0 && this.#applyingBytes + bytes > this.#applyingBytesMax) break;
      page.push(entry);
      this.#applying++;
      this.#applyingBytes += bytes;
      if (entry.index > this.#stable) this.#aheadBytes += bytes;
    }
    return page;
  }

  appliedTo(index: number): void {
    if (index <= this.#applied) return; // a snapshot has already covered this index
    assert(index <= this.#applying, () => `raft: ${index} was applied, ${this.#applying} was handed out`);
    for (let i = Math.max(this.#applied + 1, this.firstIndex); i <= index; i++)
      this.#applyingBytes -= entryBytes(this.at(i));
    this.#applied = index;
    if (this.#applied === this.#applying) this.#applyingBytes = 0;
  }

  /** Whether a committed configuration change is not applied yet. */
  hasUnappliedConfChange(): boolean {
    for (let i = this.#applied + 1; i <= this.#committed; i++) {
      if (i > this.#offset && this.at(i).type !== EntryType.NORMAL) return true;
    }
    return false;
  }

  /**
   * Returns the index of the second-to-last configuration change in the log. That change is committed, even if our stored commit index is
   * lower: a leader appends a change only when the previous change is committed and applied.
   * @returns 0 if there is none
   */
  confChangesProveCommitted(): number {
    let before = 0;
    let last = 0;
    for (const e of this.#entries) {
      if (e.type === EntryType.NORMAL) continue;
      before = last;
      last = e.index;
    }
    return before;
  }

  /** Lowest index whose compaction leaves at most `bytes` in memory, capped at `appliedStable`. */
  compactableTo(bytes: number): number {
    let index = this.#offset;
    for (let left = this.#bytes; left > bytes && index < this.appliedStable; ) left -= entryBytes(this.at(++index));
    return index;
  }

  compact(index: number): void {
    assert(index <= this.#applied, () => `raft: compaction at ${index}, applied is ${this.#applied}`);
    if (index <= this.#offset) return;
    assert(index <= this.#stable, () => `raft: compaction at ${index}, stable is ${this.#stable}`);
    const term = this.term(index);
    const n = index - this.#offset;
    for (let i = 0; i < n; i++) this.#bytes -= entryBytes(this.#entries[i] as Entry);
    this.#entries = this.#entries.slice(n);
    this.#offset = index;
    this.#offsetTerm = term;
  }

  /** Replaces the whole log by a snapshot above the commit index. */
  restore(s: SnapshotMeta): void {
    assert(s.index > this.#committed, () => `raft: snapshot ${s.index} is not above commit ${this.#committed}`);
    this.#clipWrites(0);
    this.#stable = Math.min(this.#stable, this.#committed);
    this.#entries = [];
    this.#offset = s.index;
    this.#offsetTerm = s.term;
    this.#committed = s.index;
    this.#offered = s.index;
    this.#bytes = 0;
    this.#uncommittedBytes = 0;
    this.#applyingBytes = 0;
    this.#aheadBytes = 0;
    this.#snapshot = s;
    this.#snapshotOffered = false;
  }
}

const NO_ENTRIES: readonly Entry[] = Object.freeze([]) as readonly Entry[];
