import type { Backend } from '../storage/backend/index.js';
import { CheckpointWalk } from './keys/checkpoint.js';
import { Preload } from './load.js';
import { mainOf } from './revision.js';

/** The key index of a store that is being built, from which its first checkpoint is written. */
export class OfflineIndex {
  /** Neither adding a row nor a checkpoint's walk calls the backend. */
  readonly #preload = new Preload({} as Backend, 0);
  #hasCompactedRows = false;

  /** @param finishedCompact the value of the store's row FINISHED_COMPACT, if it has one */
  constructor(finishedCompact: Buffer | undefined) {
    if (finishedCompact !== undefined) this.#preload.space.finishedCompactRev = mainOf(finishedCompact);
  }

  get rows(): number {
    return this.#preload.rows;
  }

  /** Adds the next row of the bucket `key`, and keeps none of its memory. */
  add(key: Buffer, value: Buffer): void {
    this.#preload.add(key, value);
    const { currentRev, finishedCompactRev, index } = this.#preload.space;
    // A finished compaction leaves at most one row of each key up to its revision.
    if (currentRev <= finishedCompactRev && index.size < this.rows) this.#hasCompactedRows = true;
  }

  /**
   * @returns null if there are rows that the finished compaction should have deleted. The first start deletes them, and a later
   * start from the same checkpoint would take them off the store's size a second time
   */
  checkpoint(): CheckpointWalk | null {
    if (this.#hasCompactedRows) return null;
    const { space, attachments } = this.#preload;
    const leases = { attachedCount: attachments.size, leaseOf: (key: string) => attachments.get(key) ?? 0n };
    return new CheckpointWalk(space, leases, () => {});
  }
}
