import type { BatchOperation, ClassicLevel } from 'classic-level';
import type { KvBatch } from '../../util/interfaces/env.js';

type Level = ClassicLevel<Buffer, Buffer>;

interface LevelBatch extends Pick<KvBatch, 'put' | 'del'> {
  write(options: { sync: boolean }): Promise<void>;
}

/** Copies each row at once into memory that V8 does not count, and that only a full garbage collection frees. */
export function chainedBatch(db: Level): LevelBatch {
  const batch = db.batch();
  return {
    put: (key, value) => void batch.put(key, value),
    del: (key) => void batch.del(key),
    write: (options) => batch.write(options),
  };
}

/** Hands all rows over at the write, which frees their copy. A load of gigabytes makes too little garbage to free chained batches. */
export function listedBatch(db: Level): LevelBatch {
  const rows: BatchOperation<Level, Buffer, Buffer>[] = [];
  return {
    put: (key, value, isKept) =>
      void rows.push(
        isKept ? { type: 'put', key, value } : { type: 'put', key: Buffer.from(key), value: Buffer.from(value) },
      ),
    del: (key) => void rows.push({ type: 'del', key: Buffer.from(key) }),
    write: (options) => db.batch(rows, options),
  };
}
