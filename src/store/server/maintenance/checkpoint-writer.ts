import { crc32c } from '../../../base/util/bytes/crc32c.js';
import type { DiskFile, Env } from '../../../base/util/interfaces/env.js';
import type { CheckpointWalk, MvccStore } from '../../mvcc/index.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import type { CheckpointHeader } from './checkpoint-file.js';
import { BLOCKS_AT, FRAME_BYTES, frameHead } from './checkpoint-file.js';

/** Bytes encoded, written and synced at a time. Small, since writes of the log wait in the same disk queue. */
const SLICE_BYTES = 64 << 10;
/** A slice grows with the number of rows written since the previous slice, so that the walk outruns any load. */
const SLICE_BYTES_PER_ROW = 512;
const SLICE_BYTES_MAX = 512 << 10;
const SLICE_PAUSE_MS = 5;

type Written = Omit<CheckpointHeader, 'store'>;

/** Writes the blocks of a checkpoint, in slices. */
export class CheckpointWriter {
  readonly #env: Env;
  readonly #file: DiskFile;
  readonly #walk: CheckpointWalk;
  readonly #mvcc: MvccStore;
  readonly #backend: StoredBackend;
  readonly #cb: (written: Written | null, problem: string | null) => void;
  /** Offset of the current block's frame. */
  #at = BLOCKS_AT;
  #block: Buffer = Buffer.alloc(0);
  /** Bytes of #block that are written, and their CRC. */
  #written = 0;
  #crc = 0;
  #rowsBefore: number;

  constructor(
    env: Env,
    file: DiskFile,
    walk: CheckpointWalk,
    mvcc: MvccStore,
    backend: StoredBackend,
    cb: (written: Written | null, problem: string | null) => void,
  ) {
    this.#env = env;
    this.#file = file;
    this.#walk = walk;
    this.#mvcc = mvcc;
    this.#backend = backend;
    this.#cb = cb;
    this.#rowsBefore = mvcc.newRows;
  }

  next(): void {
    if (this.#mvcc.closed || this.#walk.abandoned) return this.#fail(null);
    const rows = this.#mvcc.newRows - this.#rowsBefore;
    this.#rowsBefore += rows;
    const bytes = Math.min(SLICE_BYTES_MAX, SLICE_BYTES + rows * SLICE_BYTES_PER_ROW);
    if (this.#written === this.#block.length) {
      const block = this.#walk.next(bytes);
      if (block === null) return this.#flush();
      this.#block = block;
      this.#written = 0;
      this.#crc = 0;
      if (block.length === 0) return this.#pause();
    }
    // Write up to twice `bytes`, since most blocks are a little longer than requested.
    this.#write(this.#block.subarray(this.#written, this.#written + 2 * bytes));
    this.#file.sync((err) => (err === null ? this.#pause() : this.#fail(err.message)));
  }

  #write(chunk: Buffer): void {
    this.#file.write(this.#at + FRAME_BYTES + this.#written, [chunk]);
    this.#crc = crc32c(chunk, this.#crc);
    this.#written += chunk.length;
    if (this.#written < this.#block.length) return;
    this.#file.write(this.#at, [frameHead(this.#written, this.#crc)]);
    this.#at += FRAME_BYTES + this.#written;
  }

  #pause(): void {
    this.#env.timers.set(SLICE_PAUSE_MS, () => this.next());
  }

  /** Flushes the store, which must hold every row that the checkpoint covers. */
  #flush(): void {
    const { appliedIndex: applied, appliedTerm: term } = this.#backend;
    this.#walk.close();
    this.#backend.flush((err) => {
      if (err !== null || this.#walk.abandoned || this.#mvcc.closed) return this.#fail(null);
      const { revision, compacted } = this.#walk;
      this.#cb({ applied, term, revision, compacted, bytes: this.#at - BLOCKS_AT }, null);
    });
  }

  #fail(problem: string | null): void {
    this.#walk.close();
    this.#file.close();
    this.#cb(null, problem);
  }
}
