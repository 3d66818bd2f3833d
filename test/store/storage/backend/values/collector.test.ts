import { describe, expect, test } from 'vitest';
import type { Call } from '../rig.js';
import { b, failure, ioError, Outcomes, range } from '../rig.js';
import { entry, keyOf, pathOf, REVISIONS, ValueRig } from './value-rig.js';

const CHANGES: Call[] = ['append', 'write', 'compact', 'shorten', 'discard'];

describe('a collection', () => {
  test('leaves a file alone while less than a third of it is dead', () => {
    const rig = new ValueRig([7]);
    rig.delete([0, 1]);
    rig.collect();
    expect(rig.calls).toEqual([]);
    expect(rig.log).toEqual([]);
    expect(rig.timers.size).toBe(0);
  });

  test('removes dead files without a copy, once the new catalog is in a table', () => {
    const rig = new ValueRig([2, 2, 2, 2]);
    rig.delete([0, 1, 2, 3, 6, 7]);
    rig.setFree(0);
    rig.collect();
    expect(rig.take(...CHANGES)).toEqual(['write', 'write', 'compact log', 'discard 1', 'discard 2', 'discard 4']);
    expect(rig.files).toEqual({ 3: [4, 5] });
    expect(rig.catalog).toEqual([entry(3, 4, 5, 2000)]);
    expect(rig.batches.at(-1)!.sync).toBe(true);
  });

  test('cuts a dead end off without a copy', () => {
    const rig = new ValueRig([6]);
    rig.delete([4, 5]);
    rig.collect();
    expect(rig.take(...CHANGES)).toEqual(['write', 'compact log', 'shorten 1 4000']);
    expect([rig.catalog, rig.numbers()]).toEqual([[entry(1, 0, 3, 4000)], range(0, 4)]);
  });

  test('copies the live values of a sparse file, a sixteenth of a full file in each write', () => {
    const rig = new ValueRig([9], 32_000);
    rig.delete([0, 2, 3, 8]);
    rig.collect();
    const appends = ['append 2 0+2000', 'append 2 2000+2000', 'append 2 4000+1000'];
    expect(rig.take(...CHANGES)).toEqual([...appends, 'write', 'compact log', 'discard 1']);
    expect(rig.descriptors).toEqual([]);
    expect([rig.catalog, rig.numbers()]).toEqual([[entry(2, 1, 7, 5000)], [1, 4, 5, 6, 7]]);
  });

  test('copies sparse neighbours into one file', () => {
    const rig = new ValueRig([2, 3, 3, 2]);
    rig.delete([2, 5, 6]);
    rig.collect();
    expect(rig.files).toEqual({ 1: [0, 1], 4: [8, 9], 5: [3, 4, 7] });
    expect(rig.catalog).toEqual([entry(1, 0, 1, 2000), entry(5, 3, 7, 3000), entry(4, 8, 9, 2000)]);
    expect(rig.numbers()).toEqual([0, 1, 3, 4, 7, 8, 9]);
  });

  test('frees the space of dead files before it begins a copy', () => {
    const rig = new ValueRig([2, 2, 2]);
    rig.delete([0, 4, 5]);
    rig.collect();
    expect(rig.take('append', 'discard')).toEqual(['discard 3', 'append 4 0+1000', 'discard 1']);
  });

  test('does not bring back a row that is deleted or overwritten while its value is copied', () => {
    const rig = new ValueRig([12], 160_000);
    rig.delete([0, 1, 2, 3]);
    const release = rig.hold('append');
    rig.store.collect(() => {});
    rig.pass();
    const batch = rig.store.newBatch();
    batch.del(keyOf(5), 996);
    batch.put(keyOf(7), b('small'));
    rig.wait<number>((cb) => batch.write({ sync: true }, cb));
    release();
    rig.pass();
    expect(rig.numbers()).toEqual([4, 6, -1, 8, 9, 10, 11]);
    expect(rig.store.getSync(keyOf(7))).toEqual(b('small'));
    expect(rig.catalog).toEqual([entry(2, 4, 11, 8000, 2000)]);
  });

  test('ends the file that takes new values before it copies that file', () => {
    const rig = new ValueRig();
    rig.put([0, 1, 2]);
    rig.delete([0]);
    const release = rig.hold('append');
    rig.store.collect(() => {});
    rig.pass();
    rig.put([3]);
    release();
    rig.pass();
    expect([rig.files, rig.numbers()]).toEqual([{ 2: [1, 2], 3: [3] }, [1, 2, 3]]);
  });

  test('lets the newest file grow while it works on another', () => {
    const rig = new ValueRig([2]);
    rig.put([2, 3]);
    rig.delete([0, 1]);
    rig.collect();
    rig.put([4]);
    expect(rig.files).toEqual({ 2: [2, 3, 4] });
  });

  test('that is asked for during another one runs after it, and both callers hear of the end', () => {
    const [rig, told] = [new ValueRig([2, 2]), new Outcomes()];
    rig.delete([0]);
    const release = rig.hold('append');
    rig.store.collect(told.of('first'));
    rig.pass();
    rig.delete([2]);
    rig.store.collect(told.of('second'));
    rig.pass();
    expect([told.list, rig.calls]).toEqual([[], []]);
    release();
    rig.pass();
    expect([told.list, rig.files]).toEqual([['first', 'second'], { 3: [1], 4: [3] }]);
  });

  test('sees a deletion that is written just after it has found nothing to do', () => {
    const rig = new ValueRig([2]);
    rig.delete([]);
    rig.store.collect(() => {});
    rig.world.step();
    rig.write([], [0, 1], () => {});
    rig.collect();
    expect(rig.files).toEqual({});
  });

  test('begins with the first write after an open, for the deletions of the process before', () => {
    const rig = new ValueRig([2]);
    rig.delete([0, 1]);
    rig.close(rig.store);
    rig.openValues();
    rig.store.snapshot().close();
    rig.pass();
    expect(rig.files, 'a store that is only read frees nothing').toEqual({ 1: [0, 1] });
    rig.put([]);
    rig.pass();
    expect(rig.files).toEqual({});
  });

  test('merges small files when a new file makes them too many', () => {
    const rig = new ValueRig(new Array(16).fill(1), 1e6);
    rig.delete([]);
    rig.put([16]);
    rig.pass();
    expect([rig.files, rig.numbers()]).toEqual([{ 18: range(0, 17) }, range(0, 17)]);
  });
});

describe('a collection beside a reader', () => {
  test('waits for a scan that ends within a second', () => {
    const [rig, told] = [new ValueRig([2]), new Outcomes()];
    const scan = rig.store.scan(REVISIONS);
    rig.delete([0, 1]);
    rig.store.collect(told.of('collected'));
    rig.pass(900);
    expect([told.list, rig.files]).toEqual([[], { 1: [0, 1] }]);
    scan.close();
    rig.pass();
    expect([told.list, rig.files]).toEqual([['collected'], {}]);
  });

  test('waits for a scan that began between two of its steps', () => {
    const [rig, told] = [new ValueRig([1, 1, 1, 1, 1]), new Outcomes()];
    rig.delete([0, 2, 4]);
    const release = rig.hold('write', 2);
    rig.store.collect(told.of('collected'));
    rig.pass();
    const scan = rig.store.scan(REVISIONS);
    release();
    rig.pass();
    expect([told.list, Object.keys(rig.files)]).toEqual([[], ['2', '4', '5']]);
    scan.close();
    rig.pass();
    expect([told.list, Object.keys(rig.files)]).toEqual([['collected'], ['2', '4']]);
  });

  test('copies a half-dead file only after a snapshot has ended, and stops that file from growing', () => {
    const rig = new ValueRig([2, 2]);
    rig.put([4, 5]);
    const snapshot = rig.store.snapshot();
    rig.delete([4]);
    rig.collect();
    rig.put([6]);
    rig.pass();
    expect(rig.files).toMatchObject({ 3: [4, 5], 4: [6] });
    snapshot.close();
    rig.pass();
    expect(rig.files).toEqual({ 1: [0, 1], 2: [2, 3], 4: [6], 5: [5] });
  });

  test('keeps a copy for a snapshot that points to it', () => {
    const rig = new ValueRig([2]);
    rig.delete([0]);
    rig.collect();
    const snapshot = rig.store.snapshot();
    rig.delete([1]);
    rig.collect();
    expect(rig.numbers(snapshot)).toEqual([1]);
  });
});

describe('a collection on a disk with little room', () => {
  /** Free space of which a step may take so many bytes: half of it, less one block. */
  const roomFor = (bytes: number, share = 2) => share * (bytes + 4096);

  test('copies a file whole if that takes half of the free space', () => {
    const rig = new ValueRig([3, 3]);
    rig.delete([0, 1, 3]);
    rig.setFree(roomFor(3000));
    rig.collect();
    expect(rig.files).toEqual({ 3: [2, 4, 5] });
  });

  test('copies a larger file from its end, and cuts it behind the rest', () => {
    const rig = new ValueRig([9]);
    rig.delete([0, 1, 2, 3]);
    rig.setFree(roomFor(2000));
    rig.collect();
    expect(rig.take('shorten', 'discard')).toEqual(['shorten 1 7000', 'shorten 1 5000', 'discard 1']);
    expect([rig.files, rig.numbers()]).toEqual([{ 2: [7, 8], 3: [5, 6], 4: [4] }, range(4, 9)]);
  });

  test('leaves the neighbours out if only the deadest file fits', () => {
    const rig = new ValueRig([3, 3]);
    rig.delete([0, 1, 3]);
    rig.setFree(roomFor(2000));
    rig.collect();
    expect([rig.files, rig.numbers()]).toEqual([{ 3: [2], 4: [4, 5] }, [2, 4, 5]]);
  });

  test('cuts a dead end off first, which may make room for the copy', () => {
    const rig = new ValueRig([6]);
    rig.delete([0, 2, 3, 4, 5]);
    rig.setFree(roomFor(0));
    rig.collect();
    expect(rig.take('append', 'shorten')).toEqual(['shorten 1 2000', 'append 2 0+1000']);
  });

  test('returns to a file that did not fit, once another has given space back', () => {
    const rig = new ValueRig([4, 1, 6]);
    rig.delete([0, 1, 2, 8, 9, 10]);
    rig.setFree(roomFor(0));
    rig.collect();
    expect(rig.files).toEqual({ 2: [4], 3: [5, 6, 7], 4: [3] });
  });

  test.each([
    ['copies', roomFor(2000, 16), ['1', '2']],
    ['does not copy', roomFor(2000, 16) - 16, ['1']],
  ])('%s a file that a snapshot keeps with %i bytes free, of which it may take a sixteenth', (_, free, files) => {
    const rig = new ValueRig([6]);
    rig.store.snapshot();
    rig.delete([0, 1, 2, 3]);
    rig.setFree(free);
    rig.store.collect(() => {});
    rig.pass();
    expect(Object.keys(rig.files)).toEqual(files);
  });

  test('takes only a sixteenth if a snapshot keeps one of several files', () => {
    const rig = new ValueRig([6]);
    rig.store.snapshot();
    rig.put([6, 7]);
    rig.delete([0, 1, 2, 3, 6]);
    rig.setFree(roomFor(3000));
    expect(() => rig.collect()).toThrow('the disk is too full');
    expect(rig.files).toEqual({ 1: range(0, 6), 3: [7] });
  });

  test('does not merge a part of the small files, nor cut one of them', () => {
    const rig = new ValueRig(new Array(17).fill(4), 1e6);
    rig.setFree(roomFor(5000));
    rig.delete([3]);
    expect(() => rig.collect()).toThrow('the disk is too full');
    expect(rig.take(...CHANGES)).toEqual([]);
  });

  test('fails if no value fits, warns once, and tries again every five seconds', () => {
    const rig = new ValueRig([2, 2]);
    rig.delete([0]);
    rig.setFree(roomFor(999));
    const words = 'the disk is too full to copy the values of a value file; free some space on it';
    expect(() => rig.collect()).toThrow(failure('ERR_IO', words));
    expect(rig.log).toHaveLength(1);
    rig.pass(6000);
    const fields = { caller: 'store/storage/backend/values/collector.ts', error: `backend: ${words}` };
    expect(rig.log).toEqual([{ level: 'warn', msg: 'backend could not reclaim space, and will try again', fields }]);
    rig.setFree(1e6);
    rig.pass(3900);
    expect(rig.files).toEqual({ 1: [0, 1], 2: [2, 3] });
    rig.pass(200);
    expect([rig.files, rig.timers.size]).toEqual([{ 2: [2, 3], 3: [1] }, 0]);

    rig.delete([2]);
    rig.setFree(0);
    for (let i = 0; i < 2; i++) {
      expect(() => rig.collect()).toThrow(words);
      expect([rig.log.length, rig.timers.size], 'a failure after a success is new').toEqual([2, 1]);
    }
    rig.close(rig.store);
    expect(rig.timers.size).toBe(0);
  });
});

describe('a collection that fails', () => {
  test.each<[string, (rig: ValueRig) => void]>([
    ['the search for live rows', (rig) => rig.fail('next')],
    ['the end of that search', (rig) => rig.fail('next', 1)],
    ['a read of values', (rig) => rig.fail('read', 1)],
    ['a write of copies', (rig) => rig.fail('append', 1)],
    ['the last look at the pointers', (rig) => rig.fail('getMany')],
    [
      'the question for free space',
      (rig) => {
        rig.disk.free = () => {
          throw ioError('EIO');
        };
      },
    ],
  ])('at %s leaves the rows as they were and no copy, and succeeds later', (_, inject) => {
    const rig = new ValueRig([3]);
    rig.delete([0]);
    inject(rig);
    expect(() => rig.collect()).toThrow(failure('EIO'));
    rig.pass();
    expect([rig.files, rig.numbers()]).toEqual([{ 1: [0, 1, 2] }, [1, 2]]);
    rig.setFree(1e6);
    rig.pass(5100);
    expect([Object.values(rig.files), rig.numbers()]).toEqual([[[1, 2]], [1, 2]]);
    rig.close(rig.store);
    expect(rig.descriptors).toEqual([]);
  });

  test('at the last look at the pointers of a file that it only cuts leaves that file whole', () => {
    const rig = new ValueRig([2]);
    rig.delete([1]);
    rig.fail('getMany');
    expect(() => rig.collect()).toThrow(failure('EIO'));
    expect(rig.files).toEqual({ 1: [0, 1] });
  });

  test('at the write of the new pointers keeps both files, since either may be in use after a crash', () => {
    const rig = new ValueRig([2]);
    rig.delete([0]);
    rig.fail('write');
    expect(() => rig.collect()).toThrow(failure('EIO'));
    rig.take();
    expect(() => rig.collect()).toThrow(failure('EIO'));
    expect([rig.calls, rig.files]).toEqual([[], { 1: [0, 1], 2: [1] }]);
  });

  test('to move the new pointers to a table keeps the old file until that succeeds', () => {
    const rig = new ValueRig([2]);
    rig.delete([0]);
    for (const after of [0, 1]) rig.fail('compact', after);
    expect(() => rig.collect()).toThrow(failure('EIO'));
    expect(rig.files).toEqual({ 1: [0, 1], 2: [1] });
    rig.collect();
    expect(rig.files).toEqual({ 2: [1] });
  });

  test('still frees the space of its earlier steps', () => {
    const rig = new ValueRig([1, 1, 1]);
    rig.delete([0, 2]);
    rig.fail('next', 1);
    expect(() => rig.collect()).toThrow(failure('EIO'));
    expect(rig.files).toEqual({ 2: [1], 3: [2] });
  });

  test('because a file has lost its end reports damage', () => {
    const rig = new ValueRig([2]);
    rig.delete([0]);
    rig.disk.open(pathOf(1), { create: false }).truncateSync(1999);
    expect(() => rig.collect()).toThrow(failure('ERR_CORRUPT', 'a value file has lost its end'));
  });

  test('because the store is closed stops after the write in flight, removes its copy and does not warn', () => {
    const [rig, told] = [new ValueRig([3]), new Outcomes()];
    rig.delete([0]);
    const release = rig.hold('append');
    rig.store.collect(told.of('collected'));
    rig.pass();
    rig.store.close(told.of('closed'));
    rig.pass();
    release();
    rig.pass();
    expect(told.list).toEqual(['collected ERR_CLOSED', 'closed']);
    expect(rig.take('append', 'discard')).toEqual(['append 2 0+1000', 'discard 2']);
    expect(rig.log).toEqual([]);
    expect(rig.timers.size).toBe(0);
    expect(rig.descriptors).toEqual([]);
  });

  test('during the close does not use LevelDB again when it is asked for after the close', () => {
    const rig = new ValueRig([2]);
    rig.delete([0, 1]);
    const release = rig.hold('write');
    rig.store.collect(() => {});
    rig.pass();
    rig.store.close(() => {});
    rig.fail('compact');
    release();
    rig.pass();
    rig.take();
    expect(() => rig.collect()).toThrow(failure('ERR_CLOSED', 'backend: closed'));
    expect(rig.calls).toEqual([]);
  });
});
