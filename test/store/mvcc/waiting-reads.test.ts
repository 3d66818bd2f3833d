/** These tests need a file of their own: once other tests have made V8 optimize a generator, it forgets its dead variables. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import type { RangeRequest } from '../../../src/base/wire/index.js';
import { TestStore } from './support/harness.js';
import { put, range } from './support/requests.js';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

test('sorts by value keep no values while they wait for their turn', async () => {
  const subject = new TestStore({ valueCacheBytes: 0, readChunkBytes: 600 });
  for (let i = 0; i < 30; i++) subject.apply((store) => store.applyPut(put(`k${i}`, 'v'.repeat(250))));
  subject.flush();
  const getMany = subject.backend.getMany.bind(subject.backend);
  const fetched: WeakRef<ArrayBufferLike>[] = [];
  subject.backend.getMany = (bucket, keys, cb) =>
    getMany(bucket, keys, (err, rows) => {
      const copies = rows.map((row) => Buffer.alloc(row!.length, row));
      fetched.push(...copies.map(({ buffer }) => new WeakRef(buffer)));
      cb(err, copies);
    });
  for (let i = 0; i < 20; i++)
    subject.store.rangeLater(range({ key: 'k', rangeEnd: 'l', sortTarget: 4, keysOnly: true }), () => {});
  subject.loop.run(100);
  // A WeakRef keeps its target until the end of the turn.
  await new Promise(setImmediate);
  collectGarbage();
  expect(fetched.length).toBeGreaterThan(60);
  // The compiler may keep a few alive. A chunk for each waiting read would be 40 rows.
  expect(fetched.filter((row) => row.deref() !== undefined).length).toBeLessThan(10);
  expect(subject.loop.pending).toBeGreaterThan(0);
});

function liveBufferBytes(): number {
  // V8 frees dead buffers in the background. The second collection waits for that.
  collectGarbage();
  collectGarbage();
  return process.memoryUsage().arrayBuffers;
}

test.each<Partial<RangeRequest>>([{ keysOnly: true }, { limit: 1 }])(
  'many sorts of large values stay within the memory for reads, and all of them end: %j',
  (init) => {
    const readMemoryBytes = 8_000_000;
    const subject = new TestStore({ valueCacheBytes: 0, readMemoryBytes });
    for (let i = 0; i < 8; i++) subject.apply((store) => store.applyPut(put(`k${i}`, `${i}`.repeat(400_000))));
    subject.flush();
    const before = liveBufferBytes();
    const counts: unknown[] = [];
    for (let i = 0; i < 60; i++) {
      const request = range({ key: 'k', rangeEnd: 'l', sortTarget: 4, ...init });
      subject.store.rangeLater(request, (err, result) => counts.push(err ?? (result as { count: number }).count));
    }
    let peak = 0;
    while (subject.loop.pending > 0) {
      subject.loop.run(100);
      peak = Math.max(peak, liveBufferBytes() - before);
    }
    expect(peak).toBeLessThan(readMemoryBytes);
    expect(counts).toEqual(new Array(60).fill(8));
  },
);
