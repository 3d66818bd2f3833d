import { rowBytes } from '../storage/backend/index.js';
import type { Keyspace } from './keyspace.js';
import { REVISION_BYTES } from './revision.js';
import type { Skips } from './skips.js';
import type { Slices } from './slices.js';

/** Old revisions that one slice looks at. A key counts as KEY_COST revisions. */
const SLICE_REVISIONS = 50_000;
const KEY_COST = 10;
/** Buckets for each doubling of the distance from the newest revision. A bucket then spans 2% of its distance. */
const BUCKETS_PER_DOUBLING = 32;

/** A histogram of the bytes that a compaction would free, by the revision of that compaction. */
export class HistorySizes {
  /** The store's revision and size when the measurement began. Later writes are not counted. */
  readonly revision: number;
  readonly databaseBytes: number;
  /** Bytes that a compaction at `revision` would free. */
  bytes = 0;
  readonly #compactRev: number;
  readonly #skips: Skips;
  /** The newest first, with holes. Each has the highest revision that was added to it. */
  readonly #buckets: ({ revision: number; bytes: number } | undefined)[] = [];

  constructor({ currentRev, compactRev, skips, backend }: Keyspace) {
    this.revision = currentRev;
    this.databaseBytes = backend.sizeInUse;
    this.#compactRev = compactRev;
    this.#skips = skips;
  }

  /** @param freedAt the lowest revision at which a compaction deletes the row */
  addRow(freedAt: number, valueBytes: number): void {
    if (freedAt > this.revision || freedAt <= this.#compactRev) return;
    const bytes = rowBytes(REVISION_BYTES, valueBytes);
    const at = Math.floor(BUCKETS_PER_DOUBLING * Math.log2(1 + this.#skips.distance(freedAt, this.revision)));
    const bucket = (this.#buckets[at] ??= { revision: 0, bytes: 0 });
    bucket.revision = Math.max(bucket.revision, freedAt);
    bucket.bytes += bytes;
    this.bytes += bytes;
  }

  /** Returns the parts of the history. A compaction at a part's revision frees that part and all parts before it. */
  oldestFirst(): readonly Readonly<{ revision: number; bytes: number }>[] {
    return this.#buckets.filter((bucket) => bucket !== undefined).reverse();
  }
}

/** Measures the history from the index alone. Writes may come between the slices, but no step of a compaction. */
export function* measureHistory(space: Keyspace): Slices<HistorySizes> {
  const { index } = space;
  const { histories } = index;
  const sizes = new HistorySizes(space);
  let work = 0;
  const endsSlice = (cost: number): boolean => {
    work += cost;
    if (work < SLICE_REVISIONS) return false;
    work = 0;
    return true;
  };
  for (let after = '', next = index.leafAfter(after); next !== undefined; next = index.leafAfter(after)) {
    // Copy what is needed of the leaf, since a write may split it between two slices.
    const keys = [];
    if (next.garbage) {
      const leaf = index.open(next);
      for (let at = leaf.after(after); at < leaf.count; at++) {
        if (leaf.version(at) === 0) sizes.addRow(leaf.main(at) + 1, leaf.size(at));
        if (leaf.history(at) !== 0) keys.push({ main: leaf.main(at), spans: histories.spans(leaf.history(at)) });
      }
    }
    after = next.last;
    if (endsSlice(KEY_COST * (next.garbage ? next.count : 1))) yield;
    for (const { main, spans } of keys) {
      let replacedAt = main;
      for (const { from, to } of spans) {
        for (let unit = to - 1; unit >= from; unit--) {
          const change = histories.changeAt(unit);
          sizes.addRow(change.isDelete ? change.main + 1 : replacedAt, change.size);
          replacedAt = change.main;
        }
        if (endsSlice(to - from)) yield;
      }
    }
  }
  return sizes;
}
