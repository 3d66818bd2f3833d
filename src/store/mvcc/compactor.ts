import { failpoint } from '../../base/store/failpoints.js';
import { Bucket } from '../storage/backend/index.js';
import type { Cut } from './keys/histories.js';
import type { Leaf } from './keys/leaf.js';
import type { PackedLeaf } from './keys/packed-leaf.js';
import type { Keyspace } from './keyspace.js';
import { encodeRevision } from './revision.js';

export const SCHEDULED_COMPACT: Buffer = Buffer.from('scheduledCompactRev');
export const FINISHED_COMPACT: Buffer = Buffer.from('finishedCompactRev');

interface Waiting {
  readonly revision: number;
  readonly cb: () => void;
}

/**
 * Removes the revisions that the compact revision R made unreachable: a key keeps its newest revision <= R, unless that is a
 * tombstone below R, and loses all older revisions. A tombstone at R itself stays: a watch from R needs it, and a store whose
 * newest row is that tombstone would restart at a lower revision.
 *
 * The walk goes over the index, not the rows, so that a leaf without garbage costs nothing. Each step looks at a bounded
 * number of keys and deletes a bounded number of rows; writes go on in between. The rows belong to earlier applies, so a
 * step ends as local work of this member (`endLocal`). A crash loses some steps only: the scheduled revision is stored
 * with the apply that set it, and a restart walks again.
 */
export class Compactor {
  /** Rows deleted since the start, for metrics. */
  removed = 0;
  readonly #space: Keyspace;
  readonly #sliceRows: number;
  /** Set during `trim`: the rows are already deleted, so the walk changes only the index. */
  #indexOnly = false;
  /** Whether another walk is due, to delete the tombstones that were kept for a restart. */
  #again: boolean;
  /** Revision of the running walk; < 0: none is running. */
  #target = -1;
  /** Last key that was handled. */
  #after = '';
  /**
   * Revisions that were cut off one key's history, and whose rows are still to be deleted. They are deleted in ascending order, because a
   * crash may come in between: a tombstone must not be deleted before the states that it ended.
   */
  #cut: Cut | null = null;
  /** Lowest revision that the running walk has cut off. Below it there is nothing to reclaim. */
  #lowest = Number.POSITIVE_INFINITY;
  /** Keys to look at and rows to delete in the rest of this step. */
  #budget = 0;
  #waiting: Waiting[] = [];

  constructor(space: Keyspace, sliceRows: number) {
    this.#space = space;
    this.#sliceRows = sliceRows;
    // Reclaim space from revision 0, because it is unknown which rows an interrupted walk has deleted.
    if (this.#isBehind) this.#lowest = 0;
    this.#again = space.compactRev >= 0;
  }

  /** Whether there is work to do. */
  get pending(): boolean {
    return this.#isBehind || this.#again || this.#target >= 0;
  }

  get #isBehind(): boolean {
    return this.#space.finishedCompactRev < this.#space.compactRev;
  }

  /** Called when a newer checkpoint is on disk. */
  checkpointed(): void {
    if (this.#space.keptDeletions) this.#again = true;
  }

  /** Sets the compact revision, and stores it within the open apply. */
  schedule(revision: number): void {
    const space = this.#space;
    space.compactRev = revision;
    failpoint('compactBeforeCommitScheduledCompact');
    putMark(space, SCHEDULED_COMPACT, revision);
    failpoint('compactAfterCommitScheduledCompact');
  }

  /** Calls back once all rows below the current compact revision are deleted. */
  whenFinished(cb: () => void): void {
    if (!this.#isBehind) cb();
    else this.#waiting.push({ revision: this.#space.compactRev, cb });
  }

  /** Passes this compactor's waiters to the compactor of the store's new content. */
  moveTo(other: Compactor): void {
    other.removed = this.removed;
    for (const { cb } of this.#waiting) other.whenFinished(cb);
    this.#waiting = [];
  }

  /**
   * Does one slice.
   * @param detachBelow makes the readers below a revision independent of the index and the rows; returns false until that is done
   * @returns whether there is more to do at once
   */
  step(detachBelow: (revision: number) => boolean): boolean {
    const space = this.#space;
    if (!this.pending) return false;
    // A revision scheduled during a walk gets a walk of its own afterwards.
    if (this.#target < 0) {
      this.#target = space.compactRev;
      this.#again = false;
      space.keptDeletions = false;
    }
    if (space.cutRev < this.#target) {
      if (!detachBelow(this.#target)) return false;
      space.cutRev = this.#target;
    }
    this.#budget = this.#sliceRows;
    this.#deleteCut();
    while (this.#budget > 0) {
      const leaf = space.index.leafAfter(this.#after);
      if (leaf === undefined) {
        this.#finish();
        break;
      }
      this.#walkLeaf(leaf);
    }
    failpoint('compactBeforeCommitBatch');
    space.backend.endLocal();
    failpoint('compactAfterCommitBatch');
    return this.pending;
  }

  /**
   * Removes the revisions below `revision` from an index that was read from an older checkpoint. Their rows are deleted
   * already. Only tombstones may still have a row, so they stay until the next walk.
   */
  trim(revision: number): void {
    this.#target = revision;
    this.#indexOnly = true;
    this.#budget = Number.POSITIVE_INFINITY;
    for (
      let leaf = this.#space.index.leafAfter('');
      leaf !== undefined;
      leaf = this.#space.index.leafAfter(this.#after)
    )
      this.#walkLeaf(leaf);
    this.#indexOnly = false;
    this.#target = -1;
    this.#after = '';
  }

  #walkLeaf(next: Leaf | PackedLeaf): void {
    if (!next.garbage) {
      this.#after = next.last;
      this.#budget--;
      return;
    }
    const leaf = this.#space.index.open(next);
    let position = leaf.after(this.#after);
    const whole = position === 0;
    let garbage = false;
    while (this.#budget > 0 && position < leaf.count) {
      this.#budget--;
      if (this.#isGone(leaf, position)) {
        this.#after = leaf.key(position);
        // The rest of this leaf may have been merged into its neighbour.
        if (!this.#remove(leaf, position)) return;
        continue;
      }
      if (leaf.history(position) !== 0) this.#cutHistory(leaf, position);
      if (leaf.history(position) !== 0 || leaf.version(position) === 0) garbage = true;
      position++;
    }
    if (position > 0) this.#after = leaf.key(position - 1);
    if (whole && !garbage && position >= leaf.count) leaf.garbage = false;
  }

  /** Whether the compaction removes a deleted key from the index entirely. A tombstone at the target revision stays. */
  #isGone(leaf: Leaf, position: number): boolean {
    const main = leaf.main(position);
    return leaf.version(position) === 0 && main <= this.#target && !this.#keepsTombstone(main);
  }

  #remove(leaf: Leaf, position: number): boolean {
    const { cache, index } = this.#space;
    const [main, sub] = [leaf.main(position), leaf.sub(position)];
    const cut = index.histories.cutAll(leaf.history(position));
    cut.add(main, sub * 2 + 1, leaf.size(position));
    cache.delete(main, sub);
    const stays = index.remove(leaf, position);
    this.#delete(cut);
    return stays;
  }

  /** Deletes the revisions of a key that are older than its state at the compaction's revision. */
  #cutHistory(leaf: Leaf, position: number): void {
    const { histories } = this.#space.index;
    const history = leaf.history(position);
    if (leaf.main(position) <= this.#target) {
      leaf.setHistory(position, 0);
      this.#delete(histories.cutAll(history));
      return;
    }
    const keep = histories.find(history, this.#target);
    if (keep === 0) return;
    const isTombstone = (histories.markAt(keep) & 1) === 1;
    const cut = histories.cut(history, keep, !isTombstone || this.#keepsTombstone(histories.mainAt(keep)));
    leaf.setHistory(position, cut.history);
    this.#delete(cut);
  }

  #keepsTombstone(main: number): boolean {
    if (main === this.#target) return true;
    if (!this.#indexOnly && main <= this.#space.checkpointRev) return false;
    this.#space.keptDeletions = true;
    return true;
  }

  /** Starts to delete the rows of cut revisions. */
  #delete(cut: Cut): void {
    this.#cut = cut;
    this.#deleteCut();
  }

  #deleteCut(): void {
    const cut = this.#cut;
    if (cut === null) return;
    const { backend, rowsMayBeGone } = this.#space;
    while (this.#budget > 0) {
      if (!cut.next()) {
        this.#cut = null;
        return;
      }
      if (this.#indexOnly) continue;
      this.#budget--;
      this.removed++;
      if (cut.main < this.#lowest) this.#lowest = cut.main;
      const key = encodeRevision(cut.main, cut.mark >>> 1, { isTombstone: (cut.mark & 1) === 1 });
      backend.del(Bucket.key, key, rowsMayBeGone ? -1 : cut.size);
    }
  }

  #finish(): void {
    const space = this.#space;
    const target = this.#target;
    this.#target = -1;
    this.#after = '';
    const lowest = this.#lowest;
    this.#lowest = Number.POSITIVE_INFINITY;
    space.rowsMayBeGone = false;
    // Store the finished revision only if it is new. A walk that only deletes the tombstones kept for a restart has the same target.
    if (target !== space.finishedCompactRev) {
      space.finishedCompactRev = target;
      failpoint('compactBeforeSetFinishedCompact');
      putMark(space, FINISHED_COMPACT, target);
      failpoint('compactAfterSetFinishedCompact');
    }
    if (lowest <= target) {
      space.backend.reclaim(Bucket.key, encodeRevision(lowest, 0), encodeRevision(target + 1, 0));
    }
    const waiting = this.#waiting;
    this.#waiting = waiting.filter(({ revision }) => revision > target);
    for (const { revision, cb } of waiting) if (revision <= target) cb();
  }
}

function putMark({ backend, markBytes }: Keyspace, key: Buffer, revision: number): void {
  const value = encodeRevision(revision, 0);
  backend.put(Bucket.meta, key, value, markBytes.get(key) ?? -1);
  markBytes.set(key, value.length);
}
