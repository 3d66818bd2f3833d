import { describe, expect, test } from 'vitest';
import { readCatalog } from '../../../../../src/store/server/backup/read/catalog.js';
import { verifyHistory } from '../../../../../src/store/server/backup/read/verify.js';
import type { TestFile } from '../files.js';
import { HISTORY, log, snapshot } from '../files.js';
import { Machine } from '../machine.js';

function setUp(...files: TestFile[]) {
  const machine = new Machine();
  const { objects: store, env } = machine;
  store.add(...files);
  const verify = (...identities: string[]) => {
    let bytes = 0;
    const listed = machine.run(readCatalog(store, HISTORY));
    const archive = { store, packer: env.packer, identities };
    const { checked, unopenedFiles } = machine.run(verifyHistory(archive, listed, (more) => (bytes += more)));
    const ranges = checked.ranges.map(({ from, to }) => `${from.index}..${to.index}`).join(' ');
    return { problems: checked.problems, ranges, newest: checked.newest?.name, unopenedFiles, bytes };
  };
  return { store, verify };
}

test('an intact history has no problems, and all its bytes are counted', () => {
  const files = [snapshot(2, { layout: 1 }), log(3, 4, { layout: 1 }), snapshot(5), log(4, 6), log(7, 8), snapshot(8)];
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  const newest = files.at(-1)!.name;
  expect(setUp(...files).verify()).toEqual({ problems: [], ranges: '2..8', newest, unopenedFiles: 0, bytes });
});

test('files with a right sum and a wrong content are named, and leave the ranges', () => {
  const plain = Buffer.from('rubbish');
  const [badLog, badSnapshot] = [log(5, 6, { plain }), snapshot(9, { plain })];
  expect(setUp(snapshot(2), log(3, 4), badLog, snapshot(6), log(7, 8), badSnapshot).verify()).toMatchObject({
    problems: [expect.stringContaining(`${badLog.name} fails its checksum`), `${badSnapshot.name} is cut short`],
    ranges: '2..4 6..8',
  });
});

test.each([
  ['the snapshot', 3],
  ['the file', 5],
])('a file of a copy of the cluster is found, since it does not continue %s before it', (_, first) => {
  const foreign = log(first, 6, { linkBefore: 99 });
  const { problems } = setUp(snapshot(2), log(3, 4), foreign).verify();
  expect(problems).toEqual([expect.stringContaining(`${foreign.name} does not continue the files before it`)]);
});

test('a file after a gap is not compared with the files before the gap', () => {
  const { verify } = setUp(snapshot(2), log(3, 4), snapshot(6), log(7, 8, { isResumed: true }));
  expect(verify()).toMatchObject({ problems: [], ranges: '2..4 6..8' });
});

test('a failure of the destination ends the check, and is not blamed on a file', () => {
  const { store, verify } = setUp(snapshot(2));
  store.disturb(/^read/, new Error('no answer'));
  expect(verify).toThrow('no answer');
});

describe('encrypted files', () => {
  test('are opened with their key, and otherwise checked by their sums', () => {
    const file = log(3, 4, { key: 'k' });
    const { store, verify } = setUp(snapshot(2, { key: 'k' }), file, log(5, 6));
    expect(verify('k')).toMatchObject({ problems: [], unopenedFiles: 0, ranges: '2..6' });
    expect(verify()).toMatchObject({ problems: [], unopenedFiles: 2, ranges: '2..6' });
    store.flip(file.name);
    expect(verify().problems).toEqual([`${file.name} fails its checksum`]);
  });

  test('need their key if the sum is lost', () => {
    const file = snapshot(2, { key: 'k' });
    const { verify } = setUp({ ...file, sumName: null });
    expect(verify('k').problems).toEqual([]);
    expect(verify().problems).toEqual([`${file.name} has lost its .sum file, so only --identity can check it`]);
  });
});
