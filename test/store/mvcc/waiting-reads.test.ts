/** This test needs a file of its own: once other tests have made V8 optimize a generator, it forgets its dead variables. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { TestStore } from './support/harness.js';
import { put, range } from './support/requests.js';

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
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  expect(fetched.length).toBeGreaterThan(60);
  // The compiler may keep a few alive. A chunk for each waiting read would be 40 rows.
  expect(fetched.filter((row) => row.deref() !== undefined).length).toBeLessThan(10);
  expect(subject.loop.pending).toBeGreaterThan(0);
});
