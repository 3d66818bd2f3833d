import { describe, expect, it, vi } from 'vitest';
import { crc32c } from '../../../src/base/util/bytes/crc32c.js';
import { hashRows } from '../../../src/store/mvcc/index.js';
import type { BackendCursor } from '../../../src/store/storage/backend/index.js';
import { BackendError, Bucket } from '../../../src/store/storage/backend/index.js';
import type { TestStore } from './support/harness.js';
import { keyOf, numbers } from './support/indexes.js';
import { answersOf, compact, keyOfRow, rowOf, rowsOf, storeAfter, storeOver, tell } from './support/stories.js';

/** etcd's hash: the CRC-32C of the bucket's name, and of the key and the value of each of these rows. */
function hashOf({ backend }: TestStore, rows: string): number {
  const keys = rows.split(' ').filter(Boolean).map(keyOfRow);
  return crc32c(Buffer.concat([Buffer.from('key'), ...keys.flatMap((key) => [key, backend.get(Bucket.key, key)!])]));
}

const hashKv = (subject: TestStore, revision: number) => answersOf(subject, (cb) => subject.store.hashKv(revision, cb));

/** Starts a hash whose cursor stalls after so many slices. @returns a function that lets it finish */
function stalledHash(subject: TestStore, revision: number, slices = 0): () => unknown[][] {
  const scan = subject.backend.scan.bind(subject.backend);
  let [left, goOn] = [slices, () => {}];
  vi.spyOn(subject.backend, 'scan').mockImplementationOnce((...args): BackendCursor => {
    const cursor = scan(...args);
    const next: BackendCursor['next'] = (n, cb) => {
      if (left-- === 0) goOn = () => cursor.next(n, cb);
      else cursor.next(n, cb);
    };
    return { next, close: () => cursor.close() };
  });
  const answers = hashKv(subject, revision);
  expect(answers).toEqual([]);
  return () => {
    goOn();
    subject.loop.run();
    return answers;
  };
}

describe('HashKV', () => {
  it.each([
    // Story, compact revision, revision that is hashed, rows that count.
    ['a b,c -a a', -1, 5, '2.0 3.0 3.1 4.0t 5.0'],
    ['a b,c -a a', -1, 3, '2.0 3.0 3.1'],
    ['a a b c', 4, 5, '3.0 4.0 5.0'],
    ['a a b c', 4, 4, '3.0 4.0'],
    ['a b a', 3, 4, '3.0 4.0'],
    ['a b a', 3, 3, '2.0 3.0'],
    ['a b -a c', 4, 5, '3.0 5.0'],
    ['a b -a c -c', 5, 6, '3.0 6.0t'],
    ['a,a,b c', 2, 3, '2.1 2.2 3.0'],
    ['a a b -a,-b', 4, 5, '3.0 4.0 5.0t 5.1t'],
  ])('after "%s", compacted at %i, covers at revision %i the rows %s', (story, compactRevision, hashRevision, rows) => {
    const subject = storeAfter(story, { sliceRows: 2, wake: () => {} });
    const revision = subject.store.currentRev;
    const expected = [[null, { hash: hashOf(subject, rows), compactRevision, hashRevision, revision }]];
    compact(subject, compactRevision);
    // The hash is the same before and after the rows are deleted, and for a stopped member.
    expect(hashKv(subject, hashRevision)).toEqual(expected);
    while (subject.store.step());
    expect(hashKv(subject, hashRevision)).toEqual(expected);
    expect(answersOf(subject, (cb) => hashRows(subject.backend, hashRevision, cb))).toEqual(expected);
  });

  it('takes 0 as the current revision, and finds no row below 0', () => {
    const subject = storeAfter('a b');
    compact(subject, 2);
    const facts = { compactRevision: 2, revision: 3 };
    expect(hashKv(subject, 0)).toEqual([[null, { ...facts, hashRevision: 3, hash: hashOf(subject, '2.0 3.0') }]]);
    expect(hashKv(subject, -5)).toEqual([[null, { ...facts, hashRevision: -5, hash: hashOf(subject, '') }]]);
  });

  it.each([
    [2, 'compacted'],
    [5, 'future'],
  ])('refuses revision %i as %s, also for a stopped member', (revision, refusal) => {
    const subject = storeAfter('a b c');
    compact(subject, 3);
    expect(hashKv(subject, revision)).toEqual([[null, refusal]]);
    expect(answersOf(subject, (cb) => hashRows(subject.backend, revision, cb))).toEqual([[null, refusal]]);
  });

  it('passes on a failure of the backend, and closes its cursor', () => {
    const subject = storeAfter('a');
    const [failure, close] = [new BackendError('ERR_IO', 'no disk'), vi.fn()];
    const row: [Buffer, Buffer] = [keyOfRow('2.0'), rowOf({ key: 'a' })];
    subject.backend.scan = () => ({ next: (_, cb) => subject.loop.defer(() => cb(failure, [row])), close });
    expect(hashKv(subject, 0)).toEqual([[failure, null]]);
    expect(close).toHaveBeenCalledTimes(1);
    expect(answersOf(subject, (cb) => hashRows(subject.backend, 0, cb))).toEqual([[failure, null]]);
  });
});

describe('a HashKV that is overtaken', () => {
  it.each([0, 1, 2, 3, 4, 5])('by a compaction after %i rows does not delay it, and keeps its result', (slices) => {
    const subject = storeAfter('a,b,c d,e e f', { sliceRows: 1 });
    compact(subject, 3);
    const hash = hashOf(subject, '2.0 2.1 2.2 3.0 4.0 5.0');
    const finish = stalledHash(subject, 5, slices);
    compact(tell(subject, 'a,b,c,d,e,f'), 6);
    expect(rowsOf(subject)).toBe('6.0 6.1 6.2 6.3 6.4 6.5');
    expect(finish()).toEqual([[null, { hash, compactRevision: 3, hashRevision: 5, revision: 5 }]]);
  });

  it.each([
    ['in the middle of the compact revision', '/a,/b c', 1, '2.0 2.1 3.0'],
    ['before rows of which none counts', '/a /a', 0, '3.0'],
  ])('%s keeps its result', (_, story, slices, rows) => {
    const subject = storeAfter(story, { sliceRows: 1 });
    compact(subject, 2);
    const hash = hashOf(subject, rows);
    const finish = stalledHash(subject, 3, slices);
    compact(tell(subject, '/a,/b,c'), 4);
    expect(finish()).toMatchObject([[null, { hash }]]);
  });

  it('by an earlier compaction leaves out the rows of a key that has left the index meanwhile', () => {
    const subject = storeAfter('a -a b', { wake: () => {} });
    compact(subject, 4);
    const finish = stalledHash(subject, 4);
    while (subject.store.step());
    expect(finish()).toMatchObject([[null, { hash: hashOf(subject, '4.0') }]]);
  });

  it('tells apart the revisions of a store with a long past', () => {
    const far = 2 ** 14;
    const rows = {
      '2.0': 'a',
      '2.1': 'b',
      '3.0': 'c',
      [`${far + 2}.0`]: 'c',
      [`${far + 2}.1`]: 'c',
      [`${far + 3}.0`]: 'a',
    };
    const subject = storeOver((backend) => {
      for (const [name, key] of Object.entries(rows)) backend.put(Bucket.key, keyOfRow(name), rowOf({ key }));
    });
    const hash = hashOf(subject, `2.1 ${far + 2}.1 ${far + 3}.0`);
    subject.apply((store) => store.applyCompact(far + 3));
    const finish = stalledHash(subject, 0);
    compact(tell(subject, 'a,b,c'), far + 4);
    expect(finish()).toMatchObject([[null, { hash }]]);
  });

  it('by two compactions keeps its result in a store of many keys', () => {
    const subs = numbers(0, 600);
    const last = keyOf(599);
    const subject = storeAfter(`${subs.map(keyOf).join()} a ${last} ${last} ${last}`, { sliceRows: 200 });
    compact(subject, 2);
    const hash = hashOf(subject, [...subs.map((sub) => `2.${sub}`), '3.0'].join(' '));
    const finish = stalledHash(subject, 3);
    compact(subject, 5);
    compact(subject, 6);
    expect(finish()).toMatchObject([[null, { hash }]]);
  });

  it.each([true, false])('by a snapshot hashes the new rows, also if it ends before they are loaded: %s', (isEarly) => {
    const [subject, other] = [storeAfter('a'), storeAfter('b c')];
    const finish = stalledHash(subject, 0);
    subject.store.suspend();
    const early = isEarly ? finish() : [];
    expect(early).toEqual([]);
    subject.restore(other.snapshot(subject.loop));
    expect(isEarly ? early : finish()).toMatchObject([[null, { hash: hashOf(other, '2.0 3.0'), revision: 3 }]]);
  });

  it('by a snapshot does not start again in a closed store', () => {
    const subject = storeAfter('a');
    const finish = stalledHash(subject, 0);
    subject.store.suspend();
    subject.store.close();
    expect(finish()).toHaveLength(1);
  });
});
