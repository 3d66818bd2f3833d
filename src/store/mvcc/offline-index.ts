import { decodeKeyValue } from '../../base/wire/key-value.js';
import type { Backend } from '../storage/backend/index.js';
import { CheckpointWalk } from './keys/checkpoint.js';
import { Preload } from './load.js';
import { mainOf } from './revision.js';

/** The index is dropped once it takes this much memory. The first start then reads all rows instead of a checkpoint. */
const INDEX_BYTES_MAX = 64 << 20;
/** Measuring the index visits all its leaves, so that is done once for this many bytes of rows. */
const MEASURE_EVERY_BYTES = 256 << 10;
/** Heap memory that records the lease of one key, without the key's own bytes. */
const ATTACHMENT_BYTES = 100;

/** The key index of a store that is being built, from which its first checkpoint is written. */
export class OfflineIndex {
  rows = 0;
  /** Null once the index is dropped. Neither adding a row nor a checkpoint's walk calls the backend. */
  #preload: Preload | null;
  #attachmentBytes = 0;
  #unmeasuredBytes = 0;

  /** @param finishedCompact the value of the store's row FINISHED_COMPACT, if it has one */
  constructor(finishedCompact: Buffer | undefined) {
    this.#preload = new Preload({} as Backend, 0);
    if (finishedCompact !== undefined) this.#preload.space.finishedCompactRev = mainOf(finishedCompact);
  }

  /** Adds the next row of the bucket `key`, and keeps none of its memory. */
  add(key: Buffer, value: Buffer): void {
    this.rows++;
    if (this.#preload === null) return;
    const { space, attachments } = this.#preload;
    const attachedBefore = attachments.size;
    this.#preload.add(key, value);
    const attached = attachments.size - attachedBefore;
    if (attached !== 0) this.#attachmentBytes += attached * (ATTACHMENT_BYTES + decodeKeyValue(value).key.length);
    // A finished compaction leaves at most one row of each key up to its revision.
    if (space.currentRev <= space.finishedCompactRev && space.index.size < this.rows) this.#preload = null;
    this.#unmeasuredBytes += key.length + value.length;
    if (this.#unmeasuredBytes < MEASURE_EVERY_BYTES) return;
    this.#unmeasuredBytes = 0;
    if (space.index.countBytes() + this.#attachmentBytes >= INDEX_BYTES_MAX) this.#preload = null;
  }

  /**
   * @returns null if the index grew too large, or if there are rows that the finished compaction should have deleted. The first start
   * deletes such rows, and a later start from the same checkpoint would take them off the store's size a second time
   */
  checkpoint(): CheckpointWalk | null {
    if (this.#preload === null) return null;
    const { space, attachments } = this.#preload;
    const leases = { attachedCount: attachments.size, leaseOf: (key: string) => attachments.get(key) ?? 0n };
    return new CheckpointWalk(space, leases, () => {});
  }
}
