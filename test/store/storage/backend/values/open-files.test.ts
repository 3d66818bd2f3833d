import { describe, expect, test } from 'vitest';
import { OpenFiles } from '../../../../../src/store/storage/backend/values/open-files.js';
import { Rig, range } from '../rig.js';
import { pathOf } from './value-rig.js';

/** Creates the files 1 to 34. Each has one byte, its number. */
function setUp() {
  const rig = new Rig();
  for (const n of range(1, 35)) rig.writeFile(pathOf(n), Buffer.of(n));
  const files = new OpenFiles(rig.disk);
  const found: number[] = [];
  const read = (numbers: number[]): void => {
    for (const n of numbers) {
      const into = Buffer.alloc(2);
      files.read(pathOf(n), 0, into, (_, count) => found.push(...into.subarray(0, count)));
    }
  };
  return { rig, files, found, read };
}

describe('open value files', () => {
  test('are at most 32, and further reads wait their turn', () => {
    const { rig, found, read } = setUp();
    read(range(1, 35));
    expect([rig.descriptors, rig.calls.length]).toEqual([range(1, 33), 32]);
    rig.pass();
    expect([found, rig.descriptors]).toEqual([range(1, 35), range(3, 35)]);
  });

  test('make room by closing the idle file that was used least recently', () => {
    const { rig, read } = setUp();
    rig.hold('read');
    read([...range(1, 33), 2]);
    rig.pass();
    read([33]);
    expect(rig.descriptors).toEqual([1, 2, ...range(4, 34)]);
  });

  test('can be closed by name or all together, but not during a read', () => {
    const { rig, files, read } = setUp();
    read([1, 2, 3]);
    expect(() => files.close(pathOf(1))).toThrow(`${pathOf(1)} is closed during a read`);
    rig.pass();
    for (const n of [2, 2, 9]) files.close(pathOf(n));
    expect(rig.descriptors).toEqual([1, 3]);
    files.closeAll();
    expect(rig.descriptors).toEqual([]);
  });
});
