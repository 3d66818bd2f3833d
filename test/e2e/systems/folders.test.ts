import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { fileNames } from '../../../src/base/util/files/file-names.js';
import { ListenError, nullLogger, startMember } from '../../../src/index.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { needsSystem } from '../../support/vitest/systems.js';

const dir = fs.mkdtempSync(join(tmpdir(), 'keel-folders-'));
afterAll(() => fs.rmSync(dir, { recursive: true }));

const failure = (code: string): Error => Object.assign(new Error(code), { code });

/** Windows' rules: a flush needs a handle that may write. `flush` is the file system's answer then. */
function windows(flush: () => void): { calls: string[]; names: ReturnType<typeof fileNames> } {
  const calls: string[] = [];
  const system = {
    openSync: (_: string, flags: string) => (flags === 'r' ? 3 : 4),
    fsyncSync(fd: number) {
      if (fd === 3) throw failure('EPERM');
      flush();
      calls.push('flushed');
    },
    closeSync: () => calls.push('closed'),
  };
  return { calls, names: fileNames(system as never, true) };
}

test('on Windows a folder is flushed through a handle that may write', () => {
  const { calls, names } = windows(() => {});
  names.syncFolder('data');
  expect(calls).toEqual(['flushed', 'closed']);
});

test('on Windows a file system that flushes no folders is accepted, and a failing disk is not', () => {
  const failing = (code: string) =>
    windows(() => {
      throw failure(code);
    });
  const share = failing('EISDIR');
  share.names.syncFolder('data');
  expect(share.calls).toEqual(['closed']);
  expect(() => failing('EIO').names.syncFolder('data')).toThrow('EIO');
});

test('a rename waits for a program that has the file open, on Windows alone', () => {
  let tries = 0;
  const renameSync = (): void => {
    if (++tries % 4 !== 0) throw failure('EPERM');
  };
  fileNames({ renameSync } as never, true).rename('a', 'b');
  expect(tries).toBe(4);
  expect(() => fileNames({ renameSync } as never, false).rename('a', 'b')).toThrow('EPERM');
});

test('a member starts and restarts below a folder that cannot be listed', needsSystem('posix'), async () => {
  const hidden = join(dir, 'hidden');
  fs.mkdirSync(hidden);
  fs.chmodSync(dir, 0o711);
  fs.chmodSync(hidden, 0o333);
  const program = `
      import { nullLogger, startMember } from '${pathToFileURL(join(REPO_ROOT, 'dist', 'index.js'))}';
      const run = async (dataDir) => {
        const keel = await startMember({ config: { dataDir }, listenPeerUrls: [], listenClientUrls: [], logger: nullLogger });
        await keel.ready;
        await keel.stop();
      };
      // Root may list any folder.
      if (process.getuid() === 0) process.setuid(65534);
      for (const dataDir of ['data', 'data', 'a/b/data']) await run(${JSON.stringify(hidden)} + '/' + dataDir);
      console.log('served');`;
  const ran = promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
  const { stdout } = await ran.finally(() => fs.chmodSync(hidden, 0o700));
  expect(stdout).toBe('served\n');
});

test('a unix socket that the system cannot create is refused with the remedy', async () => {
  const listenClientUrls = [`unix://${join(dir, 'x'.repeat(110))}`];
  const config = { dataDir: join(dir, 'socket') };
  const started = startMember({ config, listenClientUrls, listenPeerUrls: [], logger: nullLogger });
  await expect(started).rejects.toThrow(ListenError);
  await expect(started).rejects.toThrow(/use a shorter or a relative one|use an http URL/);
});
