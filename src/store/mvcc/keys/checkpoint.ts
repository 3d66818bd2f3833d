import type { TextMap } from '../../../base/util/collections/text-map.js';
import type { Keyspace } from '../keyspace.js';
import type { CheckpointFacts, LeaseAttachments } from '../types.js';
import { EntryReader, FIRST, HAS_LEASE, HAS_OLDER, HAS_SUB, SUPERSEDED, TOMBSTONE } from './checkpoint-entry.js';
import type { Span } from './histories.js';
import type { Leaf } from './leaf.js';
import { PackedLeaf } from './packed-leaf.js';

const VARINT_BYTES_MAX = 8;
const ENTRY_BYTES_MAX = 1 + 6 * VARINT_BYTES_MAX + 8;

type KeyLeases = Pick<LeaseAttachments, 'attachedCount' | 'leaseOf'>;

/**
 * Writes the index as of one revision, in slices, while writes continue. Newer revisions are left out, and the owner pauses
 * compaction until `close`.
 */
export class CheckpointWalk implements CheckpointFacts {
  readonly revision: number;
  readonly compacted: number;
  readonly #space: Keyspace;
  readonly #leases: KeyLeases | null;
  #onClose: (() => void) | null;
  /** The last key that was written, or null before the first. */
  #after: string | null = null;
  #buf: Buffer = Buffer.allocUnsafeSlow(1 << 16);
  #at = 0;
  /** Older revisions of the last key that are not written yet, the oldest last. */
  #older: Span[] = [];

  constructor(space: Keyspace, leases: KeyLeases | null, onClose: () => void) {
    this.#space = space;
    this.#leases = leases;
    this.#onClose = onClose;
    this.revision = space.currentRev;
    this.compacted = space.finishedCompactRev;
  }

  /** Whether the store's content was replaced during the walk, which makes the checkpoint useless. */
  get abandoned(): boolean {
    return this.#space.retired;
  }

  /**
   * Encodes roughly `bytes` bytes. A block holds whole entries, so a key with a long history takes several calls.
   * @returns the next block, which is valid until the next call; an empty buffer if the block is not complete yet; null at the
   * end
   */
  next(bytes: number): Buffer | null {
    if (this.#older.length === 0) this.#at = 0;
    else this.#writeOlder(this.#at + bytes);
    while (this.#at < bytes) {
      const { index } = this.#space;
      const leaf: Leaf | PackedLeaf | undefined = this.#after === null ? index.firstLeaf : index.leafAfter(this.#after);
      if (leaf === undefined) break;
      if (leaf instanceof PackedLeaf) {
        // Copy a packed leaf as it is: none of its keys has been written since the last checkpoint.
        this.#reserve(leaf.bytes.length);
        this.#at += leaf.bytes.copy(this.#buf, this.#at);
        this.#after = leaf.last;
        continue;
      }
      let position = this.#after === null ? 0 : leaf.after(this.#after);
      while (position < leaf.count && this.#at < bytes) {
        this.#write(leaf, position++);
        // Let the block grow to twice `bytes`, so that a short history needs no further call.
        this.#writeOlder(2 * bytes);
      }
      this.#after = leaf.key(position - 1);
    }
    if (this.#older.length > 0) return this.#buf.subarray(0, 0);
    return this.#at === 0 ? null : this.#buf.subarray(0, this.#at);
  }

  /** Ends the walk, finished or not. */
  close(): void {
    this.#onClose?.();
    this.#onClose = null;
  }

  #write(leaf: Leaf, position: number): void {
    const { histories } = this.#space.index;
    const history = leaf.history(position);
    const version = leaf.version(position);
    let main = leaf.main(position);
    let sub = leaf.sub(position);
    let size = leaf.size(position);
    let tombstone = version === 0;
    let before = 0;
    const superseded = main > this.revision;
    if (superseded) {
      before = histories.find(history, this.revision);
      if (before === 0) return;
      const mark = histories.markAt(before);
      main = histories.mainAt(before);
      sub = mark >>> 1;
      tombstone = (mark & 1) === 1;
      size = histories.sizeAt(before);
    }
    let older = 0;
    if (history !== 0) {
      this.#older = histories.spans(history, before);
      for (const { from, to } of this.#older) older += to - from;
    }
    const leases = this.#leases !== null && this.#leases.attachedCount > 0 ? this.#leases : null;
    const lease = leases === null || tombstone || superseded ? 0n : leases.leaseOf(leaf.key(position));
    const first = !tombstone && !superseded && version === 1 && leaf.created(position) === main;
    this.#reserve(leaf.keyLength(position) + ENTRY_BYTES_MAX + 3 * older * VARINT_BYTES_MAX);
    this.#varint(leaf.keyLength(position));
    this.#at += leaf.copyKey(position, this.#buf, this.#at);
    this.#buf[this.#at++] =
      (tombstone ? TOMBSTONE : 0) |
      (first ? FIRST : 0) |
      (superseded && !tombstone ? SUPERSEDED : 0) |
      (sub !== 0 ? HAS_SUB : 0) |
      (lease !== 0n ? HAS_LEASE : 0) |
      (older > 0 ? HAS_OLDER : 0);
    this.#varint(main);
    if (sub !== 0) this.#varint(sub);
    this.#varint(size);
    if (!tombstone && !first && !superseded) {
      this.#varint(version);
      this.#varint(leaf.created(position));
    }
    if (lease !== 0n) this.#at = this.#buf.writeBigInt64LE(lease, this.#at);
    if (older > 0) this.#varint(older);
  }

  /** Writes older revisions until none is left or the block has reached a length of `bytes`. */
  #writeOlder(bytes: number): void {
    const { histories } = this.#space.index;
    while (this.#older.length > 0 && this.#at < bytes) {
      const { from, to } = this.#older.pop() as Span;
      for (let unit = from; unit < to; unit++) {
        this.#varint(histories.mainAt(unit));
        this.#varint(histories.markAt(unit));
        this.#varint(histories.sizeAt(unit));
      }
    }
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#buf.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(2 * this.#buf.length, this.#at + bytes));
    this.#buf.copy(larger, 0, 0, this.#at);
    this.#buf = larger;
  }

  #varint(value: number): void {
    let n = value;
    for (; n > 0x7fff_ffff; n = Math.floor(n / 128)) this.#buf[this.#at++] = (n % 128) | 0x80;
    for (; n > 127; n >>>= 7) this.#buf[this.#at++] = (n & 127) | 0x80;
    this.#buf[this.#at++] = n;
  }
}

/** Fills an empty index from the blocks of a walk, in their order. */
export class CheckpointReader {
  readonly #space: Keyspace;
  readonly #attachments: TextMap<bigint>;
  /** Keys whose newest revision must follow in a row that is read later. */
  readonly #superseded: string[] = [];
  readonly #revision: number;
  /** Whether the index has tombstones below its last compaction, whose rows were kept for a restart. */
  keptDeletions = false;

  constructor(space: Keyspace, attachments: TextMap<bigint>, revision: number) {
    this.#space = space;
    this.#attachments = attachments;
    this.#revision = revision;
  }

  add(block: Buffer): void {
    const { index } = this.#space;
    const entry = new EntryReader(block);
    while (entry.at < block.length) index.append(new PackedLeaf(block, entry, this.#note));
  }

  /** Whether the rows after the checkpoint completed all superseded entries. */
  get complete(): boolean {
    const { index } = this.#space;
    return this.#superseded.every((key) => (index.get(key)?.main ?? 0) > this.#revision);
  }

  readonly #note = (entry: EntryReader): void => {
    const compacted = this.#space.finishedCompactRev;
    if (entry.lease !== 0n) this.#attachments.set(entry.key, entry.lease);
    if (entry.isSuperseded) this.#superseded.push(entry.key);
    if (entry.version === 0 && entry.main < compacted) this.keptDeletions = true;
    while (entry.nextOlder()) if ((entry.olderMark & 1) === 1 && entry.olderMain < compacted) this.keptDeletions = true;
  };
}
