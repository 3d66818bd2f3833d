import { assert } from '../../../base/util/assert.js';
import type { KeyChange } from './histories.js';
import { Histories } from './histories.js';
import { KeyEntry } from './key-entry.js';
import { LEAF_KEYS_MAX, Leaf } from './leaf.js';
import { PackedLeaf } from './packed-leaf.js';

/** Heap memory of one leaf's objects and of its entry in #bounds, in bytes. */
const LEAF_OBJECT_BYTES = 800;
const ALL = Number.POSITIVE_INFINITY;

/** Receives the states that a walk finds in a range, in key order. */
export interface HitList {
  /** Number of the states that were added. */
  readonly length: number;
  /** Number of all keys that exist in the range at the revision, also beyond the limit. */
  count: number;
  /**
   * @param size bytes of the state's row
   * @param leaf holds the key at `position`. It has the key's newest revision, which may be newer than this state
   */
  add(main: number, sub: number, size: number, leaf: Leaf, position: number): void;
}

/** Revisions of the states found in a range. */
export class Hits implements HitList {
  readonly mains: number[] = [];
  readonly subs: number[] = [];
  count = 0;

  get length(): number {
    return this.mains.length;
  }

  add(main: number, sub: number): void {
    this.mains.push(main);
    this.subs.push(sub);
  }
}

/**
 * All keys that have a revision in the store, in order, in leaves:
 *
 *   bounds    ''         d          m
 *   leaves  [ a .. c ] [ d .. k ] [ p .. z ]       found by binary search over the bounds
 *
 * A million keys are a few thousand objects: the leaves hold keys and numbers in memory of their own, and `histories`
 * the older revisions. After a restart a leaf stays packed, in the checkpoint's encoding, until one of its keys is needed.
 *
 * Range ends here: `undefined` means a single key, '' no end.
 */
export class KeyIndex {
  readonly histories = new Histories();
  #size = 0;
  readonly #leaves: (Leaf | PackedLeaf)[] = [new Leaf()];
  /** #bounds[i] <= every key of #leaves[i] < #bounds[i + 1]. The bounds are a separate array, so that a search touches no leaf. */
  readonly #bounds: string[] = [''];
  /** Leaf of the last search, which is tried first: an insert follows a failed search, and neighbours are looked up together. */
  #near = 0;

  /** Number of keys, including deleted ones that are not compacted yet. */
  get size(): number {
    return this.#size;
  }

  /** Number of keys that exist now, added up over all leaves. */
  countLive(): number {
    return this.#leaves.reduce((sum, leaf) => sum + leaf.live, 0);
  }

  /** Memory of all keys and their revisions, added up over all leaves. */
  countBytes(): number {
    return this.#leaves.reduce((sum, leaf) => sum + leaf.memoryBytes + LEAF_OBJECT_BYTES, this.histories.memoryBytes);
  }

  get(key: string): KeyEntry | undefined {
    const leaf = this.#leafAt(this.#leafIndex(key));
    const position = leaf.search(key);
    return position < 0 ? undefined : this.#entry(leaf, position, key);
  }

  /** Whether a key exists now. */
  has(key: string): boolean {
    const leaf = this.#leafAt(this.#leafIndex(key));
    const position = leaf.search(key);
    return position >= 0 && leaf.version(position) !== 0;
  }

  /** Bytes of a key's current row; 0 if the key does not exist. */
  rowBytes(key: string): number {
    const leaf = this.#leafAt(this.#leafIndex(key));
    const position = leaf.search(key);
    return position >= 0 && leaf.version(position) !== 0 ? leaf.size(position) : 0;
  }

  #entry(leaf: Leaf, position: number, key: string): KeyEntry {
    return new KeyEntry(
      this.histories,
      key,
      leaf.main(position),
      leaf.sub(position),
      leaf.size(position),
      leaf.version(position),
      leaf.created(position),
      leaf.history(position),
    );
  }

  /** Appends a leaf after all others, to build an index from a checkpoint. */
  append(leaf: PackedLeaf): void {
    const { length } = this.#leaves;
    if (this.#size === 0) {
      this.#leaves[0] = leaf;
    } else {
      assert((this.#leaves[length - 1] as PackedLeaf).last < leaf.first, 'key index: appended out of order');
      this.#addLeaf(length, leaf, leaf.first);
    }
    this.#size += leaf.count;
  }

  /** Unpacks a leaf if it is still packed, so that its keys can be read. */
  open(leaf: Leaf | PackedLeaf): Leaf {
    return leaf instanceof Leaf ? leaf : this.#leafAt(this.#leafIndex(leaf.first));
  }

  #leafAt(index: number): Leaf {
    const leaf = this.#leaves[index] as Leaf | PackedLeaf;
    if (leaf instanceof Leaf) return leaf;
    const opened = leaf.open(this.histories);
    this.#leaves[index] = opened;
    return opened;
  }

  /**
   * Records a revision of a key; revisions of one key come in ascending order.
   * @param version 0 for a tombstone
   */
  put(key: string, main: number, sub: number, version: number, created: number, size: number): void {
    const at = this.#leafIndex(key);
    let leaf = this.#leafAt(at);
    let position = leaf.search(key);
    let history = 0;
    let wasLive = false;
    if (position < 0) {
      this.#size++;
      position = ~position;
      if (leaf.count >= LEAF_KEYS_MAX) {
        leaf = this.#halve(at, position, key);
        position = ~leaf.search(key);
      }
      leaf.insert(position, key);
      if (version === 0) leaf.garbage = true;
    } else {
      const oldMain = leaf.main(position);
      const oldSub = leaf.sub(position);
      assert(main > oldMain || (main === oldMain && sub > oldSub), 'key index: a revision goes back');
      wasLive = leaf.version(position) !== 0;
      const mark = oldSub * 2 + (wasLive ? 0 : 1);
      history = this.histories.push(leaf.history(position), oldMain, mark, leaf.size(position));
      leaf.garbage = true;
      leaf.liveBytes -= leaf.liveSize(position);
    }
    if (version !== 0) leaf.liveBytes += size;
    leaf.set(position, main, sub, version, created, size, history);
    leaf.live += (version === 0 ? 0 : 1) - (wasLive ? 1 : 0);
  }

  /**
   * Removes a key. The caller reads and frees its history.
   * @returns false if the leaf was merged into the one before it
   */
  remove(leaf: Leaf, position: number): boolean {
    const index = this.#leafIndex(leaf.key(position));
    assert(this.#leaves[index] === leaf, 'key index: a key is not in its leaf');
    if (leaf.version(position) !== 0) leaf.live--;
    leaf.liveBytes -= leaf.liveSize(position);
    leaf.remove(position);
    this.#size--;
    return this.#keeps(index);
  }

  /** Existing keys of a range. @param max stops after the leaf in which this number is reached */
  entries(key: string, end: string | undefined, max = ALL): KeyEntry[] {
    if (end === undefined) {
      const entry = this.get(key);
      return entry?.isLive ? [entry] : [];
    }
    const found: KeyEntry[] = [];
    let index = this.#leafIndex(key);
    let position = from(this.#leafAt(index).search(key));
    for (; index < this.#leaves.length; index++, position = 0) {
      const leaf = this.#leafAt(index);
      const stop = this.#stopIn(index, leaf, end);
      for (; position < stop && leaf.live > 0; position++)
        if (leaf.version(position) !== 0) found.push(this.#entry(leaf, position, leaf.key(position)));
      if (stop < leaf.count || found.length >= max) break;
    }
    return found;
  }

  /**
   * Walks a slice of a range, and visits its keys that have changed in revision `main` or later.
   * @param budget approximate number of keys to look at
   * @param visit returns false to end the walk at that key
   * @returns the key to continue from; undefined at the end
   */
  walkChanged(
    key: string,
    end: string,
    main: number,
    budget: number,
    visit: (leaf: Leaf, position: number) => boolean,
  ): string | undefined {
    const first = this.#leafIndex(key);
    for (let index = first, left = budget; index < this.#leaves.length; index++, left--) {
      const bound = this.#bounds[index] as string;
      if (index > first && end !== '' && bound >= end) break;
      if (left <= 0) return bound;
      if ((this.#leaves[index] as Leaf | PackedLeaf).mainMax < main) continue;
      const leaf = this.#leafAt(index);
      const stop = this.#stopIn(index, leaf, end);
      for (let position = index === first ? from(leaf.search(key)) : 0; position < stop; position++, left--) {
        if (leaf.main(position) >= main && !visit(leaf, position)) return leaf.key(position);
      }
    }
    return undefined;
  }

  /** Whether a key of a range has changed in revision `main` or later. */
  hasChanged(key: string, end: string, main: number): boolean {
    return this.walkChanged(key, end, main, ALL, () => false) !== undefined;
  }

  /**
   * Visits the changes of a key in order, beginning with the last change below revision `main` if that exists.
   * @param visit returns false to end the walk
   */
  forEachChange(leaf: Leaf, position: number, main: number, visit: (change: KeyChange) => boolean): void {
    if (!this.histories.forEachFrom(leaf.history(position), main, visit)) return;
    const isDelete = leaf.version(position) === 0;
    visit({ main: leaf.main(position), sub: leaf.sub(position), size: leaf.size(position), isDelete });
  }

  /**
   * States in a range at a revision.
   * @param limit number of states to return, 0 for all; `count` includes the rest
   */
  range(key: string, end: string | undefined, revision: number, limit: number): Hits {
    const hits = new Hits();
    if (end === undefined) {
      const state = this.get(key)?.at(revision) ?? null;
      if (state === null) return hits;
      hits.add(state.main, state.sub);
      hits.count = 1;
      return hits;
    }
    this.walk(key, end, revision, limit === 0 ? ALL : limit, ALL, hits);
    return hits;
  }

  count(key: string, end: string | undefined, revision: number): number {
    if (end === undefined) return this.range(key, end, revision, 0).count;
    const hits = new Hits();
    this.walk(key, end, revision, 0, ALL, hits);
    return hits.count;
  }

  /**
   * Counts the keys that exist now in [key, end), the bytes of these keys, and the bytes of their rows. For inner leaves the bytes of the keys
   * are estimated from their mean length.
   */
  measure(key: string, end: string): { count: number; bytes: number; rowBytes: number } {
    const sum = { count: 0, bytes: 0, rowBytes: 0 };
    const first = this.#leafIndex(key);
    const last = end === '' ? this.#leaves.length - 1 : this.#leafIndex(end);
    for (let index = first; index <= last; index++) {
      if (index > first && index < last) {
        const { live, liveBytes, keyBytes, count } = this.#leaves[index] as Leaf | PackedLeaf;
        sum.count += live;
        sum.rowBytes += liveBytes;
        sum.bytes += live === 0 ? 0 : (keyBytes * live) / count;
        continue;
      }
      const leaf = this.#leafAt(index);
      for (let position = from(leaf.search(key)), stop = this.#stopIn(index, leaf, end); position < stop; position++) {
        if (leaf.version(position) === 0) continue;
        sum.count++;
        sum.rowBytes += leaf.size(position);
        sum.bytes += leaf.keyLength(position);
      }
    }
    return sum;
  }

  /** Whether any key exists at a revision. */
  someAt(revision: number): boolean {
    for (const [index, { mainMax, live }] of this.#leaves.entries()) {
      if (revision >= mainMax) {
        if (live > 0) return true;
        continue;
      }
      const hits = new Hits();
      const leaf = this.#leafAt(index);
      this.#gather(leaf, 0, leaf.count, revision, ALL, 0, hits);
      if (hits.count > 0) return true;
    }
    return false;
  }

  /**
   * Returns the leaf with the first key > `key`, if there is one. A walk in slices resumes with this, because keys may change
   * between slices.
   */
  leafAfter(key: string): Leaf | PackedLeaf | undefined {
    const index = this.#leafIndex(key);
    const packed = this.#leaves[index];
    if (packed instanceof PackedLeaf) {
      if (key < packed.first) return packed;
      if (key >= packed.last) return this.#leaves[index + 1];
    }
    const leaf = this.#leafAt(index);
    return leaf.after(key) < leaf.count ? leaf : this.#leaves[index + 1];
  }

  /** Returns the first key that is not below `key`. It may be a deleted one. */
  keyFrom(key: string): string | undefined {
    const index = this.#leafIndex(key);
    const leaf = this.#leafAt(index);
    const position = from(leaf.search(key));
    if (position < leaf.count) return leaf.key(position);
    return index + 1 < this.#leaves.length ? this.#leafAt(index + 1).key(0) : undefined;
  }

  /** The first leaf, whose first key may be ''; undefined if there is no key. */
  get firstLeaf(): Leaf | PackedLeaf | undefined {
    return this.#size === 0 ? undefined : this.#leaves[0];
  }

  /** Asserts that leaves and keys are in order and counts are right. For tests. */
  check(): void {
    let keys = 0;
    let previous: string | undefined;
    for (let i = 0; i < this.#leaves.length; i++) {
      const leaf = this.#leafAt(i);
      const low = this.#bounds[i] as string;
      const high = this.#bounds[i + 1];
      let live = 0;
      let liveBytes = 0;
      assert(leaf.count > 0 || this.#leaves.length === 1, 'key index: empty leaf');
      for (let k = 0; k < leaf.count; k++) {
        const key = leaf.key(k);
        assert(previous === undefined || previous < key, 'key index: keys out of order');
        assert(low <= key && (high === undefined || key < high), 'key index: key out of bounds');
        assert(leaf.search(key) === k, 'key index: key not found in its leaf');
        assert(leaf.main(k) <= leaf.mainMax, 'key index: mainMax too small');
        if (leaf.history(k) !== 0 || leaf.version(k) === 0) assert(leaf.garbage, 'key index: garbage not marked');
        if (leaf.version(k) !== 0) live++;
        liveBytes += leaf.liveSize(k);
        keys++;
        previous = key;
      }
      assert(live === leaf.live, 'key index: live count wrong');
      assert(liveBytes === leaf.liveBytes, 'key index: live bytes wrong');
    }
    assert(keys === this.#size, 'key index: lost keys');
  }

  /**
   * Walks a slice of a range over several keys, and adds its states to `hits`, up to `limit`.
   * @param budget approximate number of keys to look at
   * @param subs only the first `subs` changes of `revision` are visible, which gives the state partway through that transaction
   * @returns the key to continue from; undefined at the end
   */
  walk(
    key: string,
    end: string,
    revision: number,
    limit: number,
    budget: number,
    hits: HitList,
    subs = ALL,
  ): string | undefined {
    const whole = subs === ALL ? revision : revision - 1;
    let index = this.#leafIndex(key);
    let position = from(this.#leafAt(index).search(key));
    let left = budget;
    for (; index < this.#leaves.length; index++, position = 0) {
      const next = this.#leaves[index] as Leaf | PackedLeaf;
      // A whole leaf without newer changes is only counted if it is beyond the limit, or if all its keys are deleted.
      const isCountEnough = (hits.length >= limit || next.live === 0) && whole >= next.mainMax;
      const isPackedAndInRange = next instanceof PackedLeaf && (end === '' || next.last < end);
      if (isCountEnough && isPackedAndInRange && left > 0) {
        hits.count += next.live;
        left--;
        continue;
      }
      const leaf = this.#leafAt(index);
      const { count } = leaf;
      if (left <= 0 && position < count) return leaf.key(position);
      const stop = this.#stopIn(index, leaf, end);
      const isInRange = position === 0 && stop === count;
      if (isCountEnough && isInRange) {
        hits.count += leaf.live;
        left--;
        continue;
      }
      left -= stop - position;
      this.#gather(leaf, position, stop, revision, subs, limit, hits);
      if (stop < count) return undefined;
    }
    return undefined;
  }

  /** Position after the last key of a leaf that is below `end`. The next bound mostly spares a search in the leaf's own memory. */
  #stopIn(index: number, leaf: Leaf, end: string): number {
    const high = this.#bounds[index + 1];
    return end === '' || (high !== undefined && high <= end) ? leaf.count : from(leaf.search(end));
  }

  #gather(
    leaf: Leaf,
    position: number,
    stop: number,
    revision: number,
    subs: number,
    limit: number,
    hits: HitList,
  ): void {
    const { histories } = this;
    for (let i = position; i < stop; i++) {
      let main = leaf.main(i);
      let sub = 0;
      let unit = 0;
      const isNewestVisible = main < revision || (main === revision && leaf.sub(i) < subs);
      if (isNewestVisible) {
        if (leaf.version(i) === 0) continue;
        sub = leaf.sub(i);
      } else {
        unit = histories.find(leaf.history(i), revision, subs);
        if (unit === 0) continue;
        const mark = histories.markAt(unit);
        if ((mark & 1) === 1) continue;
        main = histories.mainAt(unit);
        sub = mark >>> 1;
      }
      hits.count++;
      if (hits.length < limit) hits.add(main, sub, unit === 0 ? leaf.size(i) : histories.sizeAt(unit), leaf, i);
    }
  }

  /** Moves half of a full leaf to a new one. @returns the leaf for `key` */
  #halve(index: number, position: number, key: string): Leaf {
    const leaf = this.#leafAt(index);
    // Start an empty leaf for a key beyond the last, so that keys inserted in order fill their leaves completely.
    if (position === leaf.count && index === this.#leaves.length - 1)
      return this.#addLeaf(index + 1, new Leaf(leaf.keyBytes), key);
    const right = leaf.split(LEAF_KEYS_MAX / 2);
    const bound = right.key(0);
    this.#addLeaf(index + 1, right, bound);
    return key < bound ? leaf : right;
  }

  #addLeaf<T extends Leaf | PackedLeaf>(index: number, leaf: T, bound: string): T {
    this.#leaves.splice(index, 0, leaf);
    this.#bounds.splice(index, 0, bound);
    return leaf;
  }

  /** Removes an empty leaf; merges two neighbours that fit into half a leaf. @returns whether the leaf stays */
  #keeps(index: number): boolean {
    const leaf = this.#leafAt(index);
    if (leaf.count === 0) {
      if (this.#leaves.length === 1) return true;
      this.#leaves.splice(index, 1);
      this.#bounds.splice(index, 1);
      this.#bounds[0] = '';
      return false;
    }
    const left = this.#leaves[index - 1];
    if (left === undefined || left.count + leaf.count > LEAF_KEYS_MAX / 2) return true;
    this.#leafAt(index - 1).join(leaf);
    this.#leaves.splice(index, 1);
    this.#bounds.splice(index, 1);
    return false;
  }

  /** Index of the leaf that holds `key`, or would hold it. */
  #leafIndex(key: string): number {
    const bounds = this.#bounds;
    const near = this.#near;
    // Leaves may have come and gone since, so the bounds of #near are checked.
    if (near < bounds.length && (bounds[near] as string) <= key) {
      if (near + 1 === bounds.length || key < (bounds[near + 1] as string)) return near;
    }
    let low = 0;
    let high = bounds.length;
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if ((bounds[middle] as string) <= key) low = middle;
      else high = middle;
    }
    this.#near = low;
    return low;
  }
}

/** Turns the result of `search` into the first position that is not below the key. */
function from(found: number): number {
  return found < 0 ? ~found : found;
}
