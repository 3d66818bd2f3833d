import type { SpillFolder } from '../../../base/memory/index.js';
import { rowFieldBytes } from '../../../base/wire/key-value.js';

/** Rows that are fetched together. Each row is three numbers: its main revision, its sub revision and its size. */
export type RowChunk = Float64Array;
export const STRIDE = 3;
/** Memory of an array element and a Buffer, in addition to a row's bytes. */
export const ROW_BYTES = 100;
/** Maximum bytes of rows in one response: etcd's largest gRPC message, minus room for the other fields. */
export const MESSAGE_BYTES_MAX = 2 ** 31 - (1 << 20);

export interface ReadLimits {
  /** Budget of all reads, in bytes. */
  readonly readMemoryBytes: number;
  /** Memory above which a single read is refused, in bytes. */
  readonly oneReadBytesMax: number;
  /** Approximate number of keys that one turn looks at, and so of rows in a chunk. */
  readonly readSliceKeys: number;
  /** Size limit of a chunk, in bytes, which a chunk exceeds by one row at most. A read of at most this size counts as small. */
  readonly readChunkBytes: number;
  readonly spill: Pick<SpillFolder, 'write'> | null;
}

export interface StoredRow {
  readonly main: number;
  readonly sub: number;
  readonly storedBytes: number;
}

export interface PlannedRow extends StoredRow {
  /** Size of the row in the response, which with keys_only lacks the value. */
  readonly bytes: number;
  /** The row encoded for the response, or null if it must be fetched. */
  readonly ready: Buffer | null;
}

export function chunkOf(rows: readonly StoredRow[]): RowChunk {
  const chunk = new Float64Array(rows.length * STRIDE);
  let at = 0;
  for (const { main, sub, storedBytes } of rows) {
    chunk[at++] = main;
    chunk[at++] = sub;
    chunk[at++] = storedBytes;
  }
  return chunk;
}

/** Cuts the rows of one slice into chunks. */
export function cutChunks(rows: Float64Array, { readChunkBytes }: ReadLimits): RowChunk[] {
  const chunks: RowChunk[] = [];
  for (let start = 0, at = 0; at < rows.length; start = at) {
    for (let bytes = 0; at < rows.length && bytes < readChunkBytes; at += STRIDE) bytes += rowFieldBytes(rows[at + 2]!);
    chunks.push(rows.subarray(start, at));
  }
  return chunks;
}

/** Makes chunks of the rows at these positions of a table, in the order of the positions. */
export function* gatherChunks(
  rows: Float64Array,
  positions: ArrayLike<number>,
  limits: ReadLimits,
): Generator<RowChunk> {
  for (let from = 0; from < positions.length; from += limits.readSliceKeys) {
    const slice = new Float64Array(Math.min(limits.readSliceKeys, positions.length - from) * STRIDE);
    for (let i = from, at = 0; at < slice.length; i++)
      for (let k = 0; k < STRIDE; k++) slice[at++] = rows[positions[i]! * STRIDE + k]!;
    yield* cutChunks(slice, limits);
  }
}

export function sumOf<T>(items: readonly T[], of: (item: T) => number): number {
  let sum = 0;
  for (const item of items) sum += of(item);
  return sum;
}
