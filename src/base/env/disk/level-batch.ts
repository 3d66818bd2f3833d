import type { ClassicLevel } from 'classic-level';
import type { KvBatch } from '../../util/interfaces/env.js';

/** A native batch keeps the memory of its largest content, so a member reuses only those that have stayed this small. */
const REUSED_BYTES_MAX = 256 << 10;

/** The methods with which classic-level implements abstract-level's chained batch. Unlike the public ones, they work after a write. */
interface NativeBatch {
  _put(key: Buffer, value: Buffer): void;
  _del(key: Buffer): void;
  _clear(): void;
  _write(options: { sync: boolean }): Promise<void>;
  close(): Promise<void>;
}

interface LevelBatch extends Pick<KvBatch, 'put' | 'del'> {
  write(options: { sync: boolean }): Promise<void>;
}

/**
 * Makes the batches of a store, and reuses their native memory. V8 does not count that memory, and only a full garbage collection frees it.
 * A load of gigabytes makes too little garbage to start one.
 */
export class LevelBatches {
  readonly #db: ClassicLevel<Buffer, Buffer>;
  readonly #free: NativeBatch[] = [];

  constructor(db: ClassicLevel<Buffer, Buffer>) {
    this.#db = db;
  }

  /** @param isBulk reuses the memory however large it has become */
  create(isBulk: boolean): LevelBatch {
    const batch = this.#free.pop() ?? (this.#db.batch() as unknown as NativeBatch);
    let bytes = 0;
    return {
      put: (key, value) => {
        bytes += key.length + value.length;
        batch._put(key, value);
      },
      del: (key) => {
        bytes += key.length;
        batch._del(key);
      },
      write: async (options) => {
        // The binding does not check this, and would crash the process.
        if (this.#db.status !== 'open') throw new Error('the store is closed');
        await batch._write(options);
        batch._clear();
        if (isBulk || bytes <= REUSED_BYTES_MAX) this.#free.push(batch);
        else await batch.close();
      },
    };
  }
}
