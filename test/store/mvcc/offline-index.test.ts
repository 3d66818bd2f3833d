import { expect, test } from 'vitest';
import { encodeKeyValue } from '../../../src/base/wire/key-value.js';
import { encodeRevision, OfflineIndex } from '../../../src/store/mvcc/index.js';

test.each([
  { mebibytes: 40, of: 'keys', isKept: true },
  { mebibytes: 70, of: 'keys', isKept: false },
  { mebibytes: 40, of: 'keys with a lease', isKept: false },
  { mebibytes: 70, of: 'values', isKept: true },
])('a restore of $mebibytes MiB of $of keeps its index: $isKept', ({ mebibytes, of, isKept }) => {
  const index = new OfflineIndex(undefined);
  const lease = of === 'keys with a lease' ? 1n : 0n;
  const value = Buffer.alloc(of === 'values' ? 4096 : 0);
  for (let revision = 2; revision < 256 * mebibytes; revision++) {
    const key = `${100_000 + revision}`.padEnd(4096 - value.length);
    const kv = { key, createRevision: revision, modRevision: revision, version: 1, lease, value };
    index.add(encodeRevision(revision, 0), Buffer.from(encodeKeyValue(kv)));
  }
  expect(index.checkpoint() !== null).toBe(isKept);
});
