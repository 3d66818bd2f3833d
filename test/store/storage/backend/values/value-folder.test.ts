import { describe, expect, test } from 'vitest';
import { discardStore, ValueFolder } from '../../../../../src/store/storage/backend/values/value-folder.js';
import { b, DIR, failure, Outcomes, Rig, STORE, text } from '../rig.js';
import { entry, pathOf } from './value-rig.js';

/** Creates a folder with the files 1 and 2, of six bytes each. */
function setUp() {
  const rig = new Rig();
  rig.writeFile(pathOf(1), b('abcdef'));
  rig.writeFile(pathOf(2), b('ghijkl'));
  const folder = new ValueFolder(rig.env, STORE, [entry(1, 0, 1, 6), entry(2, 2, 3, 6)]);
  return { rig, folder, told: new Outcomes() };
}

const at = (file: number, offset: number, length: number) => ({ file, offset, length });
const OTHER_NAMES = ['000009.ldb', '000009.val.bak', 'old9.val'];

describe('a folder of value files', () => {
  test.each([
    [5, `${STORE}/000001.val has 5 of 6 bytes`],
    [0, `${STORE}/000001.val has 0 of 6 bytes`],
    [-1, `${STORE}/000001.val is gone`],
  ])('is refused if a file of six bytes has the size %i', (size, words) => {
    const rig = new Rig();
    rig.disk.mkdirp(STORE);
    if (size >= 0) rig.writeFile(pathOf(1), Buffer.alloc(size));
    expect(() => new ValueFolder(rig.env, STORE, [entry(1, 0, 1, 6)])).toThrow(failure('ERR_CORRUPT', words));
  });

  test('is not taken for damaged if the whole folder was moved while the store was opened', () => {
    const rig = new Rig();
    const open = () => new ValueFolder(rig.env, STORE, [entry(1, 0, 1, 6)]);
    expect(open).toThrow(failure('ERR_IO', `${STORE} was deleted or moved`));
  });

  test('numbers new files above all value files, and removes no file of another kind', () => {
    const rig = new Rig();
    for (const name of ['000002.val', '000007.val', ...OTHER_NAMES]) rig.writeFile(`${STORE}/${name}`, b('x'));
    const folder = new ValueFolder(rig.env, STORE, []);
    folder.keepOnly([]);
    expect([folder.create(), folder.create()]).toEqual([8, 9]);
    expect(rig.disk.list(STORE)).toEqual(OTHER_NAMES);
  });

  test('has the bytes of an append once they are durable, and not after a failed one', () => {
    const { rig, folder } = setUp();
    const file = folder.create();
    folder.append(file, 0, [b('ab'), b('c')], () => {});
    expect(folder.has(at(file, 0, 1))).toBe(false);
    rig.pass();
    rig.fail('append');
    expect(() => rig.wait<number>((cb) => folder.append(file, 3, [b('d')], cb))).toThrow(failure('EIO'));
    expect([at(file, 1, 2), at(file, 1, 3), at(9, 0, 1)].map((pointer) => folder.has(pointer))).toEqual([
      true,
      false,
      false,
    ]);
  });

  test('appends only at the end of a file that is not sealed', () => {
    const { rig, folder } = setUp();
    const file = folder.create();
    expect(() => folder.append(file, 1, [b('a')], () => {})).toThrow(`an append at 1 to ${pathOf(3)}`);
    folder.seal(file);
    expect(() => folder.append(file, 0, [b('a')], () => {})).toThrow(`an append at 0 to ${pathOf(3)}`);
    expect(rig.descriptors).toEqual([]);
  });

  test('reads values into the memory that it is given, with one read for those that follow each other', () => {
    const { rig, folder } = setUp();
    const memory = Buffer.alloc(8, '.');
    const pointers = [at(1, 0, 1), at(1, 1, 2), at(1, 4, 1), at(2, 5, 1)];
    expect(rig.wait<Buffer[]>((cb) => folder.read(pointers, cb, memory)).map(text)).toEqual(['a', 'bc', 'e', 'l']);
    expect([text(memory), rig.calls]).toEqual(['abcel...', ['read 1 0+3', 'read 1 4+1', 'read 2 5+1']]);
    expect(text(folder.readSync(at(2, 1, 2)))).toBe('hi');
  });

  test('returns only the bytes that a shortened file still has', () => {
    const { rig, folder } = setUp();
    rig.writeFile(pathOf(1), b('abc'));
    const pointers = [at(1, 0, 2), at(1, 2, 2), at(1, 4, 2)];
    expect(rig.wait<Buffer[]>((cb) => folder.read(pointers, cb)).map(text)).toEqual(['ab', 'c', '']);
  });

  test('answers once and without values if one of several reads fails', () => {
    const { rig, folder } = setUp();
    const answers: unknown[] = [];
    rig.fail('read');
    folder.read([at(1, 0, 1), at(2, 0, 1)], (...answer) => answers.push(answer));
    rig.pass();
    expect(answers).toEqual([[failure('EIO'), []]]);
  });

  test('calls a pointer to bytes that it lacks damage', () => {
    const { rig, folder } = setUp();
    const damage = failure(
      'ERR_CORRUPT',
      `a row points to 2 bytes at 5 of ${pathOf(2)}, which the store does not have`,
    );
    expect(() => folder.readSync(at(2, 5, 2))).toThrow(damage);
    const answers: unknown[] = [];
    folder.read([at(1, 0, 1), at(2, 5, 2)], (...answer) => answers.push(answer));
    expect(answers).toEqual([]);
    rig.pass();
    expect([answers, rig.calls]).toEqual([[[damage, []]], []]);
  });
});

describe('bytes that are given up', () => {
  test('go one cut at a time, and pointers to them are refused from then on', () => {
    const { rig, folder, told } = setUp();
    rig.wait<Buffer[]>((cb) => folder.read([at(1, 0, 1)], cb));
    folder.whenCut(told.of('idle'));
    folder.retire([{ number: 1, size: 4, until: 0 }]);
    folder.retire([{ number: 1, size: 0, until: 0 }]);
    folder.whenCut(told.of('cut'));
    expect([rig.take('shorten', 'discard'), told.list]).toEqual([['shorten 1 4'], ['idle']]);
    expect([folder.has(at(1, 0, 4)), folder.has(at(1, 0, 5))]).toEqual([true, false]);
    rig.pass();
    expect(rig.calls).toEqual(['discard 1']);
    expect(told.list).toEqual(['idle', 'cut']);
    expect(rig.descriptors).toEqual([]);
    expect(folder.has(at(1, 0, 0))).toBe(false);
  });

  test('stay for the readers that began during the life of their file, and for no others', () => {
    const { rig, folder } = setUp();
    const early = folder.readers.hold();
    const file = folder.create();
    rig.wait<number>((cb) => folder.append(file, 0, [b('new')], cb));
    folder.seal(file);
    folder.publish(file);
    const until = folder.readers.mark();
    folder.readers.holdForSnapshot();
    folder.retire([1, file].map((number) => ({ number, size: 0, until })));
    rig.pass();
    expect(rig.disk.list(STORE)).toEqual(['000001.val', '000002.val']);
    folder.readers.release(early);
    rig.pass();
    expect(rig.disk.list(STORE)).toEqual(['000002.val']);
  });

  test('must lie within a sealed file', () => {
    const cut = (folder: ValueFolder, number: number, size: number) => folder.retire([{ number, size, until: 0 }]);
    const { folder } = setUp();
    expect(() => cut(folder, folder.create(), 0)).toThrow(`${pathOf(3)} of 0 bytes is cut to 0`);
    expect(() => cut(setUp().folder, 1, 7)).toThrow(`${pathOf(1)} of 6 bytes is cut to 7`);
    expect(() => cut(setUp().folder, 1, 6)).not.toThrow();
  });
});

test('a file counts as held for a snapshot or a late reader, whose end is announced, but not for a short read', () => {
  const { rig, folder, told } = setUp();
  const { readers } = folder;
  folder.onReleased = told.of('released');
  const [short] = [readers.hold(), readers.mark()];
  expect(folder.isHeld(1)).toBe(false);
  const snapshot = readers.holdForSnapshot();
  expect([folder.isHeld(1), folder.isHeld(folder.create())]).toEqual([true, false]);
  readers.release(short);
  expect(told.list).toEqual([]);
  readers.release(snapshot);
  const slow = readers.hold();
  readers.wait(readers.mark(), () => {});
  rig.pass(1000);
  expect(folder.isHeld(1)).toBe(true);
  readers.release(slow);
  expect([folder.isHeld(1), told.list]).toEqual([false, ['released', 'released']]);
});

test('the close of a folder waits for its readers and its cuts, and closes every file', () => {
  const { rig, folder, told } = setUp();
  folder.create();
  rig.wait<Buffer[]>((cb) => folder.read([at(2, 0, 1)], cb));
  const reader = folder.readers.hold();
  folder.retire([{ number: 1, size: 0, until: folder.readers.mark() }]);
  folder.close(told.of('closed'));
  rig.pass();
  folder.readers.release(reader);
  expect([told.list, rig.descriptors]).toEqual([[], [3, 2]]);
  rig.pass();
  expect([told.list, rig.descriptors]).toEqual([['closed'], []]);
});

test('a discarded store loses its value files one by one in the background, and then its folder', () => {
  const { rig, told } = setUp();
  for (const name of OTHER_NAMES) rig.writeFile(`${STORE}/${name}`, b('x'));
  discardStore(rig.disk, STORE, told.of('discarded'));
  expect(rig.calls).toHaveLength(1);
  expect(rig.disk.list(STORE)).toHaveLength(5);
  expect(told.list).toEqual([]);
  rig.pass();
  expect(rig.calls.sort()).toEqual(['discard 1', 'discard 2']);
  expect(rig.disk.list(DIR)).toEqual([]);
  expect(told.list).toEqual(['discarded']);
});
