/**
 * Reads what the kernel's dm-log-writes has recorded, and draws what a disk may hold after a power cut. The format is in
 * drivers/md/dm-log-writes.c. A flush is logged when it ends, right behind the writes that it has made durable. A write with
 * FUA, which is durable when it ends, is logged then. A mark is logged at once.
 */
import assert from 'node:assert/strict';
import { closeSync, openSync, readSync, writeSync } from 'node:fs';
import type { Rng } from '../../../../src/base/util/rng.js';

const MAGIC = 0x6a736677736872n;
const FLAG = { flush: 1, fua: 2, discard: 4, mark: 8 };
const ENTRY_BYTES = 32;
/** A disk writes this much whole or not at all. */
const PAGE_BYTES = 4096;

export interface Write {
  readonly offset: number;
  readonly bytes: Buffer;
}

/** Writes that became durable together. Until then, any part of them may have reached the disk. */
export interface Epoch {
  readonly writes: readonly Write[];
  /** The last mark that was made before the epoch ended. */
  readonly mark: string | undefined;
}

export function readEpochs(path: string): Epoch[] {
  const fd = openSync(path, 'r');
  let position = 0;
  const read = (length: number): Buffer => {
    const bytes = Buffer.alloc(length);
    position += readSync(fd, bytes, 0, length, position);
    return bytes;
  };
  const head = read(ENTRY_BYTES);
  assert.equal(head.readBigUInt64LE(0), MAGIC, `${path} is no log of dm-log-writes`);
  const sectorBytes = head.readUInt32LE(24);
  position = sectorBytes;

  const epochs: Epoch[] = [];
  let writes: Write[] = [];
  let mark: string | undefined;
  for (let left = Number(head.readBigUInt64LE(16)); left > 0; left--) {
    const entry = read(sectorBytes);
    const field = (index: number) => Number(entry.readBigUInt64LE(8 * index));
    const flags = field(2);
    if (flags & FLAG.mark) {
      mark = entry.toString('utf8', ENTRY_BYTES, ENTRY_BYTES + field(3));
      continue;
    }
    assert(!(flags & FLAG.discard), 'the file system has discarded blocks');
    if (field(1) > 0) writes.push({ offset: field(0) * sectorBytes, bytes: read(field(1) * sectorBytes) });
    if (flags & (FLAG.flush | FLAG.fua)) {
      epochs.push({ writes, mark });
      writes = [];
    }
  }
  closeSync(fd);
  epochs.push({ writes, mark });
  return epochs.filter((epoch) => epoch.writes.length > 0);
}

const SURVIVORS = {
  'none of its writes': () => [],
  'some of its writes': (writes, rng) => writes.filter(() => rng.chance(1, 2)),
  'some of its pages': (writes, rng) => writes.flatMap(pagesOf).filter(() => rng.chance(3, 4)),
  'its first pages': (writes, rng) => {
    const pages = writes.flatMap(pagesOf);
    return pages.slice(0, rng.between(1, pages.length));
  },
} satisfies Record<string, (writes: readonly Write[], rng: Rng) => Write[]>;

function pagesOf({ offset, bytes }: Write): Write[] {
  return Array.from({ length: Math.ceil(bytes.length / PAGE_BYTES) }, (_, page) => ({
    offset: offset + page * PAGE_BYTES,
    bytes: bytes.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES),
  }));
}

export interface CrashState {
  readonly description: string;
  /** What has reached the disk, in the order of writing. */
  readonly writes: readonly Write[];
  readonly mark: string | undefined;
}

/** Draws the disk of a power cut shortly before the end of the epoch with this index. */
export function drawCrash(epochs: readonly Epoch[], index: number, rng: Rng): CrashState {
  const { writes, mark } = epochs[index] as Epoch;
  const [kept, survivors] = rng.pick(Object.entries(SURVIVORS));
  return {
    description: `epoch ${index} with ${kept}`,
    writes: [...epochs.slice(0, index).flatMap((epoch) => epoch.writes), ...survivors(writes, rng)],
    mark,
  };
}

export function applyWrites(image: string, writes: readonly Write[]): void {
  const fd = openSync(image, 'r+');
  for (const { offset, bytes } of writes) writeSync(fd, bytes, 0, bytes.length, offset);
  closeSync(fd);
}
