import { TextMap } from '../../base/util/collections/text-map.js';
import type { Spool } from './spool.js';

/** Number of repeated hashes whose keys are compared in one pass over the spool. */
const SUSPECTS_MAX = 10_000;

/** Finds a key that occurs twice. A set of all keys could exceed the memory, so only keys with equal hashes are compared. */
export function findDuplicate(spool: Spool): { key: string; firstLine: number; line: number } | null {
  const hashes = new Float64Array(spool.count);
  for (const { key, index } of spool.entries()) hashes[index] = hashOf(key);
  const repeated = hashes.sort().filter((hash, i) => hash === hashes[i + 1]);
  for (let start = 0; start < repeated.length; start += SUSPECTS_MAX) {
    const suspects = new Set(repeated.subarray(start, start + SUSPECTS_MAX));
    const lines = new TextMap<number>();
    for (const { key, line } of spool.entries()) {
      if (!suspects.has(hashOf(key))) continue;
      const firstLine = lines.get(key);
      if (firstLine !== undefined) return { key, firstLine, line };
      lines.set(key, line);
    }
  }
  return null;
}

/** Joins two multiplicative hashes into 52 bits, so that a million keys rarely need a second pass. */
function hashOf(key: string): number {
  let [high, low] = [1, 1];
  for (let i = 0; i < key.length; i++) {
    high = Math.imul(high ^ key.charCodeAt(i), 0x01000193);
    low = Math.imul(low ^ key.charCodeAt(i), 0x9e3779b1);
  }
  return (high >>> 0) * 2 ** 20 + (low >>> 12);
}
