import { describe, expect, it, vi } from 'vitest';
import type { MvccOptions, MvccStore } from '../../../src/store/mvcc/index.js';
import { openMvcc } from '../../../src/store/mvcc/index.js';
import type { Backend } from '../../../src/store/storage/backend/index.js';
import { BackendError, Bucket } from '../../../src/store/storage/backend/index.js';
import type { TestStore } from './support/harness.js';
import { put } from './support/requests.js';
import type { Checkpoint } from './support/stories.js';
import {
  answersOf,
  compact,
  contentOf,
  keyOfRow,
  nameOfRow,
  restart,
  rowOf,
  rowsOf,
  sourceOf,
  storeAfter,
  storeOver,
  takeCheckpoint,
  tell,
} from './support/stories.js';

/** Opens another store over the same backend. @returns the arguments of each callback */
const opened = (subject: TestStore, options: MvccOptions = {}) =>
  answersOf(subject, (cb) => openMvcc(subject.backend, options, cb)) as [unknown, MvccStore][];

/** The store's numbers as a plain object, since a failed assertion cannot print the store itself. */
function numbersOf({ store: { currentRev, compactRev, newRows, keyCount } }: TestStore): object {
  return { currentRev, compactRev, newRows, keyCount };
}

/** Lists the rows that are deleted from now on. A row whose size the backend has to look up ends with `?`. */
function deletionsOf({ backend }: TestStore): string[] {
  const [names, del] = [[] as string[], backend.del.bind(backend)];
  backend.del = (bucket, key, size) => {
    names.push(`${nameOfRow(key)}${size === -1 ? '?' : ''}`);
    del(bucket, key, size);
  };
  return names;
}

describe('a store that is loaded from its rows', () => {
  it('has all revisions and goes on with the versions of its keys', () => {
    const subject = storeAfter('a=1,b=1 a=2 -b c=1', { sliceRows: 2 });
    restart(subject);
    expect([2, 3, 4, 5].map((at) => contentOf(subject, at))).toEqual(['a=1 b=1', 'a=2 b=1', 'a=2', 'a=2 c=1']);
    expect(numbersOf(subject)).toMatchObject({ currentRev: 5, compactRev: -1, newRows: 5, keyCount: 2 });
    expect(tell(subject, 'a').backend.get(Bucket.key, keyOfRow('6.0'))).toEqual(
      rowOf({ key: 'a', createRevision: 2, modRevision: 6, version: 3 }),
    );
  });

  it('hands over the leases of its live keys, once', () => {
    const subject = storeAfter('');
    subject.apply((_, lessor) => lessor.grant(7n, 60));
    for (const key of 'abc') subject.apply((store) => store.applyPut(put(key, '', { lease: 7n })));
    const [[, store]] = opened(tell(subject, 'b -c d')) as [[unknown, MvccStore]];
    expect([...store.attachments()]).toEqual([['a', 7n]]);
    expect(store.attachments().size).toBe(0);
  });

  it.each([
    [{ scheduledCompactRev: 9 }, 9, false],
    [{ scheduledCompactRev: 9, finishedCompactRev: 4 }, 9, false],
    [{ scheduledCompactRev: 9, finishedCompactRev: 9 }, 9, true],
    [{ finishedCompactRev: 9 }, 9, true],
    [{ scheduledCompactRev: 0 }, 0, false],
  ])('with the marks %o is compacted at %i, and has finished that: %s', (marks, compactRev, isFinished) => {
    const { store } = storeOver(
      (backend) => {
        backend.put(Bucket.key, keyOfRow('2.0'), rowOf({ key: 'a' }));
        for (const [key, at] of Object.entries(marks)) backend.put(Bucket.meta, Buffer.from(key), keyOfRow(`${at}.0`));
      },
      { wake: () => {} },
    );
    const done = vi.fn();
    store.onCompacted(done);
    expect([store.compactRev, store.currentRev]).toEqual([compactRev, Math.max(2, compactRev)]);
    expect(done).toHaveBeenCalledTimes(isFinished ? 1 : 0);
  });

  it('keeps through a compaction the empty row with which a restore has raised the revision', () => {
    const subject = storeOver((backend) => backend.put(Bucket.key, keyOfRow('50.0'), Buffer.alloc(0)));
    compact(tell(subject, 'a a'), 52);
    expect([rowsOf(subject), contentOf(subject)]).toEqual(['50.0 52.0', 'a']);
  });

  it('knows the sizes of the rows that its first compaction deletes', () => {
    const subject = storeAfter('/a /a');
    restart(subject);
    const deletions = deletionsOf(subject);
    compact(subject, 3);
    expect(deletions).toEqual(['2.0']);
  });

  describe.each([false, true])('with a checkpoint: %s,', (hasCheckpoint) => {
    it.each(['marks', 'rows'])('does not open if its %s cannot be read', (what) => {
      const subject = storeAfter('a');
      const checkpoint = takeCheckpoint(subject, () => tell(subject, 'a'));
      const { defer } = subject.loop;
      const failure = new BackendError('ERR_CORRUPT', 'damaged');
      const row: [Buffer, Buffer] = [keyOfRow('9.0'), rowOf({ key: 'b' })];
      const broken: Partial<Backend> =
        what === 'marks'
          ? { getMany: (_bucket, _keys, cb) => defer(() => cb(failure, [])) }
          : { scan: () => ({ next: (_, cb) => defer(() => cb(failure, [row])), close: () => {} }) };
      Object.assign(subject.backend, broken);
      const refusals: string[] = [];
      const answers = opened(subject, { checkpoint: hasCheckpoint ? sourceOf(checkpoint, defer, refusals) : null });
      expect([answers, refusals]).toEqual([[[failure, null]], []]);
    });
  });
});

describe('a store that is loaded with a checkpoint', () => {
  it('reads only the rows above it', () => {
    const subject = storeAfter('a=1 b=1 a=2');
    const checkpoint = takeCheckpoint(subject, () => tell(subject, 'b=2'));
    expect(restart(tell(subject, '-a'), checkpoint)).toEqual([]);
    expect(numbersOf(subject)).toMatchObject({ currentRev: 6, newRows: 2 });
    expect([3, 4, 5, 6].map((at) => contentOf(subject, at))).toEqual(['a=1 b=1', 'a=2 b=1', 'a=2 b=2', 'b=2']);
  });

  it('has its revision if no row follows', () => {
    const subject = storeAfter('a b');
    restart(subject, takeCheckpoint(subject));
    expect(numbersOf(subject)).toMatchObject({ currentRev: 3, newRows: 0 });
  });

  it.each<[string, (checkpoint: Checkpoint) => Partial<Checkpoint>]>([
    ['it is ahead of the store', () => ({ compacted: 2 })],
    ['it is damaged', ({ blocks }) => ({ blocks: [...blocks, null] })],
    ['rows after it are missing', () => ({ revision: 4 })],
  ])('reads all rows instead if %s', (why, change) => {
    const subject = storeAfter('a=1 b=1');
    const checkpoint = takeCheckpoint(subject, () => tell(subject, 'a=2'));
    expect(restart(subject, { ...checkpoint, ...change(checkpoint) })).toEqual([why]);
    expect([contentOf(subject), subject.store.newRows]).toEqual(['a=2 b=1', 3]);
  });

  it('does not delete again what was compacted since, and knows the sizes of the other rows', () => {
    const subject = storeAfter('/a /a /a /b');
    const checkpoint = sourceOf(takeCheckpoint(subject), subject.loop.defer, []);
    compact(subject, 3);
    const deletions = deletionsOf(subject);
    const [, store] = opened(subject, { checkpoint })[0]!;
    store.applyCompact(5);
    while (store.step());
    expect(deletions).toEqual(['3.0']);
  });

  it('keeps a key deleted whose deletion was compacted since, until a newer checkpoint knows of it', () => {
    const subject = storeAfter('a b');
    const checkpoint = takeCheckpoint(subject);
    compact(tell(subject, '-a c'), 5);
    for (let n = 0; n < 2; n++) {
      restart(subject, checkpoint);
      expect([rowsOf(subject), contentOf(subject)]).toEqual(['3.0 4.0t 5.0', 'b c']);
    }
    takeCheckpoint(subject);
    expect(rowsOf(subject)).toBe('3.0 5.0');
  });

  it.each([
    ['before', false],
    ['after', true],
  ])('deletes the tombstones that waited for it, also after a crash %s their removal', (_, wasRemoved) => {
    const subject = storeAfter('a b');
    takeCheckpoint(subject);
    compact(tell(subject, '-a c'), 5);
    const checkpoint = takeCheckpoint(subject);
    if (wasRemoved) subject.loop.run();
    Object.assign(subject.options, { wake: () => {} });
    restart(subject, checkpoint);
    const deletions = deletionsOf(subject);
    while (subject.store.step());
    expect([deletions, rowsOf(subject)]).toEqual([['4.0t?'], '3.0 5.0']);
  });

  it('lets the backend look up the sizes of rows only while it repeats an interrupted compaction', () => {
    const subject = storeAfter('a a a a', { wake: () => {}, compactionSliceRows: 2 });
    const checkpoint = takeCheckpoint(subject);
    compact(subject, 4);
    subject.store.step();
    restart(subject, checkpoint);
    const deletions = deletionsOf(subject);
    while (subject.store.step());
    compact(subject, 5);
    while (subject.store.step());
    expect([deletions, rowsOf(subject)]).toEqual([['2.0?', '3.0?', '4.0'], '5.0']);
  });
});

it('a snapshot whose rows were indexed as they arrived is not read again', () => {
  const [subject, other] = [storeAfter(''), storeAfter('a=1 b=1 -a')];
  const preload = subject.store.preload();
  for (const key of rowsOf(other).split(' ').map(keyOfRow)) {
    const value = other.backend.get(Bucket.key, key)!;
    subject.backend.put(Bucket.key, key, value);
    preload.add(key, value);
  }
  subject.backend.put(Bucket.meta, Buffer.from('scheduledCompactRev'), keyOfRow('2.0'));
  const scan = vi.spyOn(subject.backend, 'scan');
  expect(answersOf(subject, (cb) => subject.store.restore(subject.backend, cb, preload))).toEqual([[null]]);
  expect(scan).not.toHaveBeenCalled();
  expect(numbersOf(subject)).toMatchObject({ currentRev: 4, compactRev: 2, newRows: 3 });
  expect([contentOf(subject, 3), contentOf(subject)]).toEqual(['a=1 b=1', 'b=1']);
});
