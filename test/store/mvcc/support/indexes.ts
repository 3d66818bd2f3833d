import { TextMap } from '../../../../src/base/util/collections/text-map.js';
import { CheckpointReader, CheckpointWalk } from '../../../../src/store/mvcc/keys/checkpoint.js';
import { Keyspace } from '../../../../src/store/mvcc/keyspace.js';
import { MemoryBackend } from '../../../../src/store/storage/backend/index.js';

/** Key number `n`, of five bytes. The keys sort like their numbers. */
export const keyOf = (n: number): string => `k${String(n).padStart(4, '0')}`;

/** Content without rows, for tests of the index alone. Key `n` is created at revision n + 2, and 256 keys fill a leaf. */
export function spaceOf(keyCount = 0): Keyspace {
  const space = new Keyspace(new MemoryBackend(() => {}), 0);
  for (let n = 0; n < keyCount; n++) space.index.put(keyOf(n), n + 2, 0, 1, n + 2, 10);
  space.currentRev = keyCount + 1;
  return space;
}

/** Copies the remaining blocks of a walk, empty ones included. */
export function blocksOf(walk: CheckpointWalk, bytes = 1 << 15): Buffer[] {
  const blocks: Buffer[] = [];
  for (let block = walk.next(bytes); block !== null; block = walk.next(bytes)) blocks.push(Buffer.from(block));
  return blocks;
}

/** The content as a restart reads it from a checkpoint at `revision`. All its leaves are still packed. */
export function restarted(space: Keyspace, revision = 2 ** 40): Keyspace {
  space.currentRev = revision;
  const copy = spaceOf();
  copy.currentRev = revision;
  const reader = new CheckpointReader(copy, new TextMap(), revision);
  for (const block of blocksOf(new CheckpointWalk(space, null, () => {}))) reader.add(block);
  return copy;
}

/** The numbers from `from` up to `to`, which is excluded. */
export function numbers(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, i) => from + i);
}
