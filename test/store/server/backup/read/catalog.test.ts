import { describe, expect, test } from 'vitest';
import { Catalog, readCatalog, readCatalogs, visitFiles } from '../../../../../src/store/server/backup/read/catalog.js';
import type { TestFile } from '../files.js';
import { HISTORY, log, namesOf, snapshot, span } from '../files.js';
import { Machine } from '../machine.js';

/** Reads files such as `4 5-6 r9-10 7-8!`: a snapshot, a file of the log, a resumed one, and a damaged one. */
function catalogOf(text: string): Catalog {
  const catalog = new Catalog('h');
  for (const name of text.split(' ')) {
    const [first, last] = name.match(/\d+/g)!.map(Number) as [number, number?];
    const file = last === undefined ? snapshot(first) : log(first, last, { isResumed: name.startsWith('r') });
    catalog.add({ ...file, name }, name.endsWith('!') ? `${name} is damaged` : undefined);
  }
  return catalog;
}

test.each([
  ['0', '0..0'],
  ['4 5-6 7-8', '4..8'],
  ['3-4 4 5-6', '4..6'],
  ['4 4 5-6 6 7-8', '4..8'],
  ['4 5-6 5-6 6-9', '4..9'],
  ['4 5-6 8-9', '4..6'],
  ['4 5-6! 7-8', '4..4'],
  ['4! 5-6 6 7-8', '6..8'],
  ['4 5-6 9 10-11', '4..6 9..11'],
  ['4 6 7 5-8', '4..8'],
  ['1 4 6 5-8', '1..1 4..8'],
  ['5-6', ''],
])('the files %s can restore the entries %j', (files, expected) => {
  const ranges = catalogOf(files).ranges.map(({ from, to }) => `${from.index}..${to.index}`);
  expect(ranges.join(' ')).toBe(expected);
});

describe('a history', () => {
  test.each([
    '4',
    '4 5-6 7-8',
    '1-2 4 5-6',
    '4 5-6 r9-10 10',
    '4 5-6 8 r9-10',
    '4 7-8 5-9',
    '4 5-5 7-7 9-9 6-10',
    '4 5-6 6-7 8-9',
    '4 r7-8 8-9 9',
    '4 7-8 r7-9 9',
    '4 r7-8 7-9 9',
    '4 8-8 r7-9 9',
    '4 r7-8 5-9',
    '4 7-8 8 r6-9',
    '4 r9-9 9 7-12',
  ])('with the files %s has no problem', (files) => {
    expect(catalogOf(files).problems).toEqual([]);
  });

  test.each([
    ['5-6', 'h has no snapshot: it was deleted, or the first one is not complete yet'],
    ['4 5-6! 7-8', '5-6! is damaged'],
    ['4 6-7', 'the log from entry 5 to 5 is missing, between 4 and 6-7'],
    ['4 5-6 9-10 11-12 12', 'the log from entry 7 to 8 is missing, between 5-6 and 9-10'],
    ['3-4 4 7-8 8', 'the log from entry 5 to 6 is missing, between 4 and 7-8'],
    ['4 7-8 r9-10 10', 'the log from entry 5 to 6 is missing, between 4 and 7-8'],
    ['4 5-6 r9-10 11-12', 'the log up to 11-12 follows a gap, and no snapshot after that gap is complete'],
    ['2 4 r6-7', 'the log up to r6-7 follows a gap, and no snapshot after that gap is complete'],
  ])('with the files %s has the problem: %s', (files, problem) => {
    expect(catalogOf(files).problems).toEqual([problem]);
  });

  test('counts a file whose size is wrong as damaged, names 100 such files, and counts the others', () => {
    const catalog = catalogOf('4');
    const file = { ...log(5, 5), name: 'f', size: 0, sum: null };
    for (const _ of span(1, 102)) catalog.add(file);
    expect(catalog.problems).toEqual([...Array(100).fill('f is empty'), '2 more files cannot be used']);
    expect([catalog.damagedFiles, catalog.ranges[0]!.to.index]).toEqual([102, 4]);
  });

  test('says what can be restored', () => {
    expect(catalogOf('5-6').restorableText).toBe('Nothing can be restored.');
    expect(catalogOf('1 2-3 5').restorableText.split('\n')).toEqual([
      'These can be restored:',
      '  revisions 101 to 103, from 1970-01-01T00:00:10.000Z to 1970-01-01T00:00:30.000Z',
      '  revisions 105 to 105, from 1970-01-01T00:00:50.000Z to 1970-01-01T00:00:50.000Z',
    ]);
  });
});

describe('in a destination', () => {
  function setUp(...files: TestFile[]) {
    const machine = new Machine();
    machine.objects.add(...files);
    return { machine, objects: machine.objects };
  }

  test('the files are visited in the order of the log, a snapshot after the files that end at its entry', () => {
    const files = [snapshot(1), snapshot(2), log(2, 4), snapshot(4), log(5, 6), snapshot(7), snapshot(8)];
    const { machine, objects } = setUp(...files);
    const visited: string[] = [];
    machine.run(visitFiles(objects, HISTORY, ({ name }) => visited.push(name)));
    expect(visited).toEqual(namesOf(files));
  });

  test('a catalog counts the files and bytes, and takes the damage that is known', () => {
    const [base, first, last] = [snapshot(4), log(5, 6), log(7, 8)];
    const { machine, objects } = setUp(base, first, last);
    expect(machine.run(readCatalog(objects, HISTORY, new Map([[last.name, 'rotten']])))).toMatchObject({
      history: HISTORY,
      snapshots: [{ name: base.name }],
      newest: { name: last.name },
      logFiles: 2,
      bytes: base.size + first.size + last.size,
      problems: ['rotten'],
    });
  });

  test('each history with files has a catalog, unless only one is asked for', () => {
    const { machine, objects } = setUp(snapshot(1, { history: 'b' }), log(1, 2, { history: 'a' }));
    objects.set('v2/c/pulse');
    const histories = (only?: string) => machine.run(readCatalogs(objects, only)).map(({ history }) => history);
    expect(histories()).toEqual(['a', 'b']);
    expect(histories('b')).toEqual(['b']);
    expect(histories('d')).toEqual([]);
  });
});
