import { TextMap } from '../../../base/util/collections/text-map.js';
import type { KvBatch } from '../../../base/util/interfaces/env.js';
import { BUCKET_MAX } from './bucket.js';
import { RowWriter } from './row.js';
import { Run } from './run.js';

/** A row that is not in the store yet; `value` is null for a deletion. */
export interface LayerRow {
  /** The key's bytes as a latin1 string, which sorts as the bytes do. */
  readonly id: string;
  readonly value: Buffer | null;
}

/** Approximate memory of a row besides its bytes, for the limit on the overlay. */
const ROW_MEMORY = 200;

/**
 * The rows written since the last flush began, or the rows of the flush in flight. The last write to a row wins.
 *
 * Revisions arrive in order and are appended to a run, which is searched by bisection. Rows out of order (deletions of
 * a compaction, small tables) are in a Map, sorted when a scan needs them.
 */
export class Layer {
  /** Approximate bytes in memory. */
  bytes = 0;
  rowCount = 0;
  readonly #buckets: (BucketRows | undefined)[] = new Array(BUCKET_MAX + 1).fill(undefined);

  /** Returns a row's value, null if the row is deleted, or undefined if this layer does not have it. */
  find(bucket: number, key: Buffer): Buffer | null | undefined {
    const b = this.#buckets[bucket];
    if (b === undefined) return undefined;
    const position = positionIn(b.run, key);
    if (position >= 0) return b.run.value(position);
    return b.rest.size === 0 ? undefined : b.rest.get(key.toString('latin1'))?.value;
  }

  /**
   * Writes or deletes a row. Copies key and value.
   * @param crc rowCrc as a signed number; for a deletion, the bytes of the deleted value
   */
  set(bucket: number, key: Buffer, value: Buffer | null, crc: number): void {
    let b = this.#buckets[bucket];
    if (b === undefined) b = this.#buckets[bucket] = { run: new Run(), rest: new TextMap(), sorted: null };
    const { run, rest } = b;
    const valueBytes = value === null ? 0 : value.length;
    if (run.count === 0 || run.compare(run.count - 1, key) < 0) {
      // A row is in `run` or in `rest`, never in both.
      if (rest.size === 0 || !rest.has(key.toString('latin1'))) {
        run.push(bucket, key, value, crc);
        this.#added(key.length + valueBytes);
        return;
      }
    } else {
      const position = positionIn(run, key);
      if (position >= 0) {
        this.bytes += valueBytes;
        run.replace(position, bucket, key, value, crc);
        return;
      }
    }
    const id = key.toString('latin1');
    const old = rest.get(id);
    rest.set(id, { id, value: value === null ? null : Buffer.from(value), crc });
    b.sorted = null;
    if (old === undefined) this.#added(key.length + valueBytes);
    else this.bytes += valueBytes - (old.value === null ? 0 : old.value.length);
  }

  #added(bytes: number): void {
    this.rowCount++;
    this.bytes += bytes + ROW_MEMORY;
  }

  /** Copies the rows with gte <= key < lt, in order, so that later writes do not change them. */
  range(bucket: number, gte: Buffer, lt: Buffer): LayerRow[] {
    const b = this.#buckets[bucket];
    if (b === undefined) return [];
    const { run } = b;
    const out: LayerRow[] = [];
    const stop = run.lowerBound(lt);
    for (let i = run.lowerBound(gte); i < stop; i++) out.push({ id: run.id(i), value: run.value(i) });
    const rest = sortedRest(b);
    if (rest.length === 0) return out;
    const [from, to] = [gte.toString('latin1'), lt.toString('latin1')];
    return mergeRuns(
      out,
      rest.filter(({ id }) => id >= from && id < to),
    );
  }

  /** Returns all rows by bucket. The layer must not change while they are read. */
  lists(): RowList[] {
    const out: RowList[] = [];
    for (let bucket = 0; bucket <= BUCKET_MAX; bucket++) {
      const b = this.#buckets[bucket];
      if (b === undefined) continue;
      if (b.run.count > 0) out.push(b.run);
      if (b.rest.size > 0) out.push(new Rest(bucket, sortedRest(b)));
    }
    return out;
  }
}

/** Rows of one bucket for a flush. */
export interface RowList {
  readonly count: number;
  /** Adds a row to a store's batch. @returns the row's size in bytes */
  addTo(position: number, batch: KvBatch): number;
}

interface RestRow extends LayerRow {
  readonly crc: number;
}

interface BucketRows {
  readonly run: Run;
  /** Rows that arrived out of order. None of them is also in `run`. */
  readonly rest: TextMap<RestRow>;
  /** `rest` sorted by key; null until a scan needs it. */
  sorted: RestRow[] | null;
}

class Rest implements RowList {
  readonly count: number;
  readonly #bucket: number;
  readonly #rows: readonly RestRow[];
  readonly #writer = new RowWriter();

  constructor(bucket: number, rows: readonly RestRow[]) {
    this.count = rows.length;
    this.#bucket = bucket;
    this.#rows = rows;
  }

  addTo(position: number, batch: KvBatch): number {
    const { id, value, crc } = this.#rows[position] as RestRow;
    const writer = this.#writer;
    if (value === null) {
      writer.setKey(this.#bucket, id);
      batch.del(writer.key, crc);
      return id.length;
    }
    writer.set(this.#bucket, id, value, crc);
    batch.put(writer.key, writer.value);
    return id.length + value.length;
  }
}

/** Finds a key's position, or -1. */
function positionIn(run: Run, key: Buffer): number {
  // Skip the search for a key outside the run. Most keys are outside: new revisions come after the run, and old revisions before it.
  if (run.count === 0 || run.compare(run.count - 1, key) < 0 || run.compare(0, key) > 0) return -1;
  const position = run.lowerBound(key);
  return run.compare(position, key) === 0 ? position : -1;
}

function sortedRest(b: BucketRows): RestRow[] {
  b.sorted ??= [...b.rest.values()].sort(byId);
  return b.sorted;
}

function byId(a: LayerRow, b: LayerRow): number {
  return a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
}

/** Merges two sorted lists; `newer` wins where both have a row. */
export function mergeRuns(newer: LayerRow[], older: LayerRow[]): LayerRow[] {
  if (older.length === 0) return newer;
  if (newer.length === 0) return older;
  const out: LayerRow[] = [];
  let i = 0;
  let j = 0;
  while (i < newer.length && j < older.length) {
    const a = newer[i]!;
    const b = older[j]!;
    if (a.id < b.id) {
      out.push(a);
      i++;
    } else {
      if (a.id > b.id) out.push(b);
      j++;
    }
  }
  while (i < newer.length) out.push(newer[i++]!);
  while (j < older.length) out.push(older[j++]!);
  return out;
}
