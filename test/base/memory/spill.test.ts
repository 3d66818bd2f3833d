import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RealDisk } from '../../../src/base/env/disk/real-disk.js';
import { SpillFolder } from '../../../src/base/memory/index.js';
import { until } from '../../support/time/until.js';

const BLOCKS = ['first', '', 'third'].map((text) => Buffer.from(text));

function setUp() {
  const dir = mkdtempSync(`${tmpdir()}/keel-spill-`);
  const disk = new RealDisk();
  onTestFinished(async () => {
    await new Promise<void>((done) => disk.stop(done));
    rmSync(dir, { recursive: true, force: true });
  });
  writeFileSync(`${dir}/left-by-a-crash`, '');
  return { dir, disk, folder: new SpillFolder(disk, dir) };
}

test('spilled blocks are read back, and no file stays behind', async () => {
  const { dir, folder } = setUp();
  const file = folder.write(BLOCKS)!;
  expect(BLOCKS.map((_, i) => file.read(i))).toEqual(BLOCKS);
  file.remove();
  await until(() => readdirSync(dir).length === 0);
});

test('a damaged spill file gives an error instead of wrong bytes', () => {
  const { dir, folder } = setUp();
  const file = folder.write(BLOCKS)!;
  writeFileSync(`${dir}/${readdirSync(dir)[0]}`, 'firstthirt');
  expect(() => file.read(2)).toThrow(/is damaged/);
});

test('nothing is spilled to a disk that is nearly full, or that fails', () => {
  const { dir, disk, folder } = setUp();
  vi.spyOn(disk, 'free').mockReturnValueOnce(50);
  expect(folder.write(BLOCKS)).toBe(null);
  writeFileSync(dir, 'a file in the place of the folder');
  expect(folder.write(BLOCKS)).toBe(null);
});
