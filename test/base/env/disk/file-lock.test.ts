import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test, vi } from 'vitest';
import { skipFor } from '../../../support/tiers.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-locks-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

async function load(hasAddon: boolean) {
  vi.resetModules();
  const missing = () => () => {
    throw new Error('there is no binary for this system');
  };
  if (!hasAddon) vi.doMock('node:module', () => ({ createRequire: missing }));
  const { lockFile } = await import('../../../../src/base/env/disk/file-lock.js');
  vi.doUnmock('node:module');
  return lockFile;
}

for (const hasAddon of [true, false]) {
  const problem = !hasAddon && spawnSync('flock', ['--help']).error ? 'the program flock is missing' : undefined;

  describe(`a lock ${hasAddon ? 'of the native package' : 'of the program flock'}`, skipFor(problem), () => {
    test('keeps others out until it is released, even after its process has read the file', async () => {
      const [lockFile, path] = [await load(hasAddon), join(dir, `exclusive-${hasAddon}`)];
      const unlock = lockFile(path, 'exclusive');
      if (process.platform !== 'win32') readFileSync(path);
      expect([lockFile(path, 'exclusive'), lockFile(path, 'shared')]).toEqual([null, null]);
      unlock?.();
      const readers = [lockFile(path, 'shared'), lockFile(path, 'shared')];
      expect([...readers.map((reader) => reader !== null), lockFile(path, 'exclusive')]).toEqual([true, true, null]);
      for (const reader of readers) reader?.();
    });

    test('does not create a file if it is shared', async () => {
      const [lockFile, path] = [await load(hasAddon), join(dir, 'missing')];
      expect([lockFile(path, 'shared') !== null, existsSync(path)]).toEqual([true, false]);
    });
  });
}
