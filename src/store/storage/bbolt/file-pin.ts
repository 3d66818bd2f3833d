import type { KvRow, Timers } from '../../../base/util/interfaces/env.js';
import type { BackendCursor, BackendError, BackendPin, Bucket } from '../backend/index.js';
import { BUCKET_NAMES, Bucket as Buckets } from '../backend/index.js';
import { EMPTY_BYTES, rowBytes } from '../backend/row.js';
import { BboltError } from './errors.js';
import type { BboltReader, FileBucket } from './reader.js';
import { bucketNumber, mustBeReadable } from './schema.js';

/** Raft log position of the state in a database file. An etcd leader sends the position in its MsgSnap. */
export interface FilePosition {
  readonly index: number;
  readonly term: number;
  /** ConfState as JSON. */
  readonly confState: Buffer;
}

/** Maximum rows and bytes to read in one turn, since the reads block the event loop. */
const SLICE_ROWS = 2000;
const SLICE_BYTES = 1 << 20;

/**
 * The state in an etcd database file, as if it were a pinned backend of ours, so that it can be passed on as a snapshot. Rows are
 * checked as they are read.
 */
export class FilePin implements BackendPin {
  readonly index: number;
  readonly term: number;
  readonly confState: Buffer;
  readonly stateHash = -1;
  sizeInUse = EMPTY_BYTES;
  rowCount = 0;
  readonly #timers: Timers;
  readonly #buckets: ReadonlyMap<number, FileBucket>;
  readonly #replaced: ReadonlyMap<Bucket, readonly KvRow[]>;
  readonly #own: readonly KvRow[];

  /**
   * @param replaced rows, in order of their keys, that take the place of whole buckets of the file
   * @throws BboltError for a damaged file
   */
  constructor(
    reader: BboltReader,
    { index, term, confState }: FilePosition,
    timers: Timers,
    replaced: ReadonlyMap<Bucket, readonly KvRow[]> = new Map(),
  ) {
    this.#replaced = replaced;
    this.index = index;
    this.term = term;
    this.confState = confState;
    this.#timers = timers;
    this.#buckets = new Map(reader.buckets().map((bucket) => [bucketNumber(bucket.name), bucket]));
    this.#own = [
      [Buffer.from('confState'), confState],
      [Buffer.from('consistent_index'), be64(index)],
      [Buffer.from('term'), be64(term)],
    ];
  }

  /** Counts the rows. Must be called first. */
  measure(cb: (err: Error | null) => void): void {
    const rows = this.#all();
    const slice = (): void => {
      try {
        for (let i = 0, bytes = 0; i < SLICE_ROWS && bytes < SLICE_BYTES; i++) {
          const next = rows.next();
          if (next.done === true) return cb(null);
          const [key, value] = next.value;
          bytes += value.length;
          this.rowCount++;
          this.sizeInUse += rowBytes(key.length, value.length);
        }
      } catch (err) {
        return cb(err as Error);
      }
      this.#timers.defer(slice);
    };
    this.#timers.defer(slice);
  }

  *#all(): Generator<KvRow> {
    for (let bucket = 1; bucket < BUCKET_NAMES.length; bucket++) yield* this.#rows(bucket as Bucket);
  }

  *#rows(bucket: Bucket): Generator<KvRow> {
    const rows = this.#replaced.get(bucket) ?? this.#buckets.get(bucket)?.rows() ?? [];
    if (bucket !== Buckets.meta) {
      const name = BUCKET_NAMES[bucket] as string;
      for (const row of rows) {
        mustBeReadable(name, row[0], row[1]);
        yield row;
      }
      return;
    }
    const own = new Set(['storageVersion', ...this.#own.map(([key]) => key.toString())]);
    const others = [...rows].filter(([key]) => !own.has(key.toString()));
    for (const [key, value] of others) mustBeReadable('meta', key, value);
    yield* [...others, ...this.#own].sort(([a], [b]) => a.compare(b));
  }

  scan(bucket: Bucket, gte: Buffer, lt: Buffer): BackendCursor {
    const rows = this.#rows(bucket);
    return {
      next: (n, cb) => {
        const out: KvRow[] = [];
        let bytes = 0;
        let failure: BboltError | null = null;
        try {
          for (let next = rows.next(); next.done !== true; next = rows.next()) {
            const [key, value] = next.value;
            if (key.compare(gte) < 0 || key.compare(lt) >= 0) continue;
            bytes += value.length;
            if (out.push(next.value) >= n || bytes >= SLICE_BYTES) break;
          }
        } catch (err) {
          failure = BboltError.from(err);
        }
        this.#timers.defer(() => cb(failure as BackendError | null, out));
      },
      close: () => void rows.return(undefined),
    };
  }

  close(): void {}
}

function be64(n: number): Buffer {
  const out = Buffer.allocUnsafe(8);
  out.writeBigUInt64BE(BigInt(n));
  return out;
}
