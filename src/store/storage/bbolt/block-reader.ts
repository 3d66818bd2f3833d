import type { Disk } from '../../../base/util/interfaces/env.js';
import type { RandomRead } from './reader.js';

/** Reads a file in blocks of at least `blockBytes`, since the neighbours of a page are often used soon. */
export function blockReader(disk: Disk, path: string, blockBytes: number): RandomRead {
  let start = 0;
  let block: Buffer = Buffer.alloc(0);
  return {
    size: disk.size(path),
    read: (offset, length) => {
      if (offset < start || offset + length > start + block.length) {
        start = offset;
        block = disk.read(path, offset, Math.max(length, blockBytes));
      }
      return block.subarray(offset - start, offset - start + length);
    },
  };
}
