import { describe, expect, test } from 'vitest';
import type { Task } from '../../../../../src/base/util/time/task.js';
import {
  firstObject,
  Listing,
  LogListing,
  listHistories,
  listSnapshots,
} from '../../../../../src/store/server/backup/layout/listing.js';
import { BackupLogReader } from '../../../../../src/store/server/backup/read/log-reader.js';
import { HISTORY, log, namesOf, snapshot, span } from '../files.js';
import { Machine } from '../machine.js';

function* all<T>(list: { next(): Task<T | null> }): Task<T[]> {
  const items: T[] = [];
  for (let item = yield* list.next(); item !== null && items.length < 20_000; item = yield* list.next())
    items.push(item);
  return items;
}

test('a list that is longer than a page of 10,000 names goes on after the last name of the page', () => {
  const machine = new Machine();
  const pages: unknown[] = [];
  const object = (name: string) => ({ name, size: 0, modifiedAt: 0 });
  machine.objects.list = (_, done, page) => {
    const isFirst = pages.push(page) === 1;
    done(null, isFirst ? [...Array(9999).fill(object('a')), object('b')] : [object('c')]);
  };
  const objects = machine.run(all(new Listing(machine.objects, '')));
  expect([objects.length, ...namesOf(objects.slice(-3))]).toEqual([10_001, 'a', 'b', 'c']);
  expect(pages).toEqual(['', 'b'].map((after) => ({ after, limit: 10_000 })));
});

test('the first object with a prefix is found, and also the first one after a name', () => {
  const machine = new Machine();
  for (const name of ['1/a', '2/a', '2/b']) machine.objects.set(name);
  const first = (after?: string) => machine.run(firstObject(machine.objects, '2/', after))?.name;
  expect(first()).toBe('2/a');
  expect(first('2/a')).toBe('2/b');
  expect(first('2/b')).toBeUndefined();
});

describe('the files of a history', () => {
  function setUp() {
    const machine = new Machine();
    const logs = [log(1, 2, { layout: 1 }), log(3, 4), log(5, 6), log(5, 6, { layout: 1 }), log(7, 8, { layout: 1 })];
    const snapshots = [snapshot(1), snapshot(2, { layout: 1 })];
    machine.objects.add(...logs, ...snapshots, log(1, 3, { history: 'other' }));
    machine.objects.set(`v2/${HISTORY}/log/0000000000000005-stray`);
    const list = (index?: number, layouts?: number[]) =>
      namesOf(machine.run(all(new LogListing(machine.objects, HISTORY, index, layouts))));
    return { machine, logs: namesOf(logs), snapshots: namesOf(snapshots), list };
  }

  test('are listed in the order of the log across both layouts, the newer layout first', () => {
    const { machine, logs, snapshots, list } = setUp();
    expect(list()).toEqual(logs);
    expect(machine.objects.calls).toHaveLength(2);
    expect(namesOf(machine.run(listSnapshots(machine.objects, HISTORY)))).toEqual(snapshots);
  });

  test('can be listed from an entry on, and for one layout', () => {
    const { logs, list } = setUp();
    expect(list(4)).toEqual(logs.slice(1));
    expect(list(0, [2])).toEqual(logs.slice(1, 3));
  });
});

describe('the histories of a destination', () => {
  test('are listed once each, oldest first, with one request for each', () => {
    const machine = new Machine();
    const names = [
      'v1/b/log/1',
      'v1/b/log/2',
      'v1/c/x',
      'v2/a/pulse',
      'v2/b',
      'v2/b/pulse',
      'v2/b1/x',
      'v2/d',
      'v2/d-1/x',
      'x/e/f',
    ];
    for (const name of names) machine.objects.set(name);
    expect(machine.run(listHistories(machine.objects))).toEqual(['a', 'b', 'b1', 'c', 'd-1']);
    expect(machine.objects.count(/list v1/)).toBe(3);
  });

  test('are refused if there are files of a newer layout', () => {
    const machine = new Machine();
    machine.objects.set('v3/a/pulse');
    expect(() => machine.run(listHistories(machine.objects))).toThrow('layout version 3; read it with a newer keelutl');
  });
});

describe('the reader of the log', () => {
  function setUp(count: number, size = 1) {
    const machine = new Machine();
    const file = log(1, 1);
    const files = span(1, count).map((i) => ({ ...file, name: `f${i}`, size, sum: null }));
    for (const { name } of files) machine.objects.set(name, Buffer.from('x'));
    // biome-ignore lint/correctness/useYield: this list never has to wait
    function* next() {
      return files.shift() ?? null;
    }
    const reader = new BackupLogReader(machine.objects, { next } as never);
    return { machine, reader, reads: () => machine.objects.count(/^read/) };
  }

  test('reads files ahead of their use, and each of them once', () => {
    const { machine, reader, reads } = setUp(100);
    machine.run(reader.next());
    expect(reads()).toBeGreaterThan(10);
    expect(machine.run(all(reader))).toHaveLength(99);
    expect(reads()).toBe(100);
  });

  test('reads only a few large files ahead, and gives all of them', () => {
    const { machine, reader, reads } = setUp(9, 4 << 20);
    machine.run(reader.next());
    expect(reads()).toBeLessThan(4);
    expect(machine.run(all(reader))).toHaveLength(8);
  });
});
