import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest';
import type * as FileLock from '../../../../src/base/env/disk/file-lock.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import { skipFor } from '../../../support/vitest/tiers.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-locks-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const require = createRequire(import.meta.url);
const ADDON = require.resolve('fs-native-extensions');
const realAddon = require.cache[ADDON];
afterEach(() => {
  require.cache[ADDON] = realAddon;
  vi.unstubAllEnvs();
});

function load(hasAddon: boolean) {
  const missing = () => {
    throw new Error('there is no binary for this system');
  };
  return loadWith(hasAddon ? undefined : missing);
}

let copies = 0;

/**
 * Loads a new copy of the module. Vitest's mocks would not reach it in dist/.
 * @param loadAddon takes the place of the native package
 */
async function loadWith(loadAddon?: () => object): Promise<typeof FileLock.lockFile> {
  if (loadAddon) require.cache[ADDON] = Object.create(null, { loaded: { value: true }, exports: { get: loadAddon } });
  const copy = `../../../../src/base/env/disk/file-lock.js?copy=${++copies}`;
  return (await import(copy)).lockFile;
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

describe('on a file system without locks', needsSystem('posix'), () => {
  const path = join(dir, 'no-locks');

  test('the error of the native package names the file and the cause', async () => {
    const text = `Unknown system error -${constants.errno.ENOLCK}`;
    const tryLock = () => {
      throw Object.assign(new Error(text), { code: text });
    };
    const lockFile = await loadWith(() => ({ tryLock }));
    expect(() => lockFile(path, 'exclusive')).toThrow(`cannot lock ${path}: no locks available`);
  });

  test("an error of BusyBox's flock is not taken for the lock of another process", async () => {
    writeFileSync(join(dir, 'flock'), '#!/bin/sh\necho "flock: No locks available" >&2\nexit 1\n', { mode: 0o755 });
    vi.stubEnv('PATH', dir);
    const lockFile = await load(false);
    expect(() => lockFile(path, 'exclusive')).toThrow(`cannot lock ${path}: flock: No locks available`);
  });
});
