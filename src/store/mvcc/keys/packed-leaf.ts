import { EntryReader } from './checkpoint-entry.js';
import type { Histories } from './histories.js';
import { LEAF_KEYS_MAX, Leaf } from './leaf.js';

/**
 * Leaf of the index, still in the checkpoint's encoding. It has the totals that a count or a compaction needs of a whole leaf, so after a
 * restart its keys are unpacked only when one of them is needed.
 */
export class PackedLeaf {
  /** Entries of a checkpoint. */
  readonly bytes: Buffer;
  readonly first: string;
  readonly last: string;
  readonly count: number;
  readonly live: number;
  readonly liveBytes: number;
  readonly mainMax: number;
  readonly garbage: boolean;
  readonly keyBytes: number;

  /** Takes up to LEAF_KEYS_MAX entries of a block. @param onEntry called with each; may read its older revisions */
  constructor(block: Buffer, entry: EntryReader, onEntry: (entry: EntryReader) => void) {
    const from = entry.at;
    let [count, live, liveBytes, mainMax, keyBytes] = [0, 0, 0, 0, 0];
    let garbage = false;
    let first = '';
    while (count < LEAF_KEYS_MAX && entry.at < block.length) {
      entry.next();
      if (count++ === 0) first = entry.key;
      if (entry.version === 0) garbage = true;
      else {
        live++;
        liveBytes += entry.size;
      }
      if (entry.older > 0) garbage = true;
      if (entry.main > mainMax) mainMax = entry.main;
      keyBytes += entry.keyLength;
      onEntry(entry);
      while (entry.nextOlder());
    }
    this.first = first;
    this.last = entry.key;
    this.count = count;
    this.live = live;
    this.liveBytes = liveBytes;
    this.mainMax = mainMax;
    this.garbage = garbage;
    this.keyBytes = keyBytes;
    // Copy the bytes: a subarray would keep the whole block in memory.
    this.bytes = Buffer.allocUnsafeSlow(entry.at - from);
    block.copy(this.bytes, 0, from, entry.at);
  }

  get memoryBytes(): number {
    return this.bytes.length;
  }

  open(histories: Histories): Leaf {
    const { bytes } = this;
    const leaf = new Leaf(this.keyBytes);
    const entry = new EntryReader(bytes);
    while (entry.at < bytes.length) {
      entry.next();
      leaf.append(bytes, entry.keyAt, entry.keyLength);
      const { main, sub, version, created, size } = entry;
      let history = 0;
      while (entry.nextOlder()) history = histories.push(history, entry.olderMain, entry.olderMark, entry.olderSize);
      leaf.set(leaf.count - 1, main, sub, version, created, size, history);
    }
    leaf.appended();
    leaf.live = this.live;
    leaf.liveBytes = this.liveBytes;
    leaf.garbage = this.garbage;
    return leaf;
  }
}
