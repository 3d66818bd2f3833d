import { describe, expect, it } from 'vitest';
import { Fetch } from '../../../../src/store/mvcc/read/fetch.js';
import { opDel, opPut } from '../support/requests.js';
import { keysOf, ObservedStore, VALUE } from './support/observed-store.js';

/** Revisions 2 and 3 are on the disk, and revisions 4 and 5 in memory. A put has 98 bytes, a tombstone 6. */
function written(): ObservedStore {
  const subject = new ObservedStore({ valueCacheBytes: 10_000 }).fill(3).write(opDel('k000')).toDisk();
  return subject.write(opPut('k003', VALUE)).write(opDel('k001'));
}

function fetchOf(subject: ObservedStore, ...chunks: number[][]): Fetch {
  const wanted = new Fetch(subject.space);
  for (const chunk of chunks) wanted.add(Float64Array.from(chunk));
  return wanted;
}

function complete(subject: ObservedStore, wanted: Fetch, fillCache = false): unknown[] {
  const told: unknown[] = [];
  wanted.complete(subject.disk, { fillCache }, (err) => told.push(err));
  subject.loop.run();
  return told;
}

describe('a fetch of rows', () => {
  it('asks the backend only for the rows that are not in memory, and keeps the order of its chunks', () => {
    const subject = written();
    const wanted = fetchOf(subject, [2, 2, 98, 4, 0, 98], [5, 0, -6, 3, 0, -6, 2, 1, 98]);
    expect(wanted.isComplete).toBe(false);
    expect(complete(subject, wanted)).toEqual([null]);
    expect(keysOf(wanted.rows)).toEqual(['k002', 'k003', 'k001', 'k000', 'k001']);
    expect(subject.disk.fetches).toEqual([[2, 3, 2]]);
  });

  it.each([true, false])('adds its rows to the cache only if it is told to: %s', (fillCache) => {
    const subject = written();
    complete(subject, fetchOf(subject, [2, 1, 98, 2, 2, 98]), fillCache);
    expect(fetchOf(subject, [2, 2, 98, 2, 1, 98]).isComplete).toBe(fillCache);
  });

  it('passes an error of the disk on', () => {
    const subject = written();
    const failure = subject.disk.fail();
    expect(complete(subject, fetchOf(subject, [2, 1, 98]))).toEqual([failure]);
  });

  it('stops the member if a row is missing, and names its revision', () => {
    const subject = written();
    expect(() => complete(subject, fetchOf(subject, [2, 9, 98]))).toThrow(
      'no row at revision 00000000000000025f0000000000000009',
    );
  });

  it.each([
    ['in memory', 4],
    ['on the disk', 2],
  ])('stops the member if a row %s has another size than the response has announced', (_, main) => {
    const subject = written();
    expect(() => complete(subject, fetchOf(subject, [main, 0, 97]))).toThrow('a row differs in size');
  });
});
