/** An error of the operating system names its file and its cause. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { RealDisk } from '../../../src/base/env/disk/real-disk.js';
import { findProgram, KEEL_PROGRAM } from '../../support/programs/binaries.js';
import { runProgram } from '../../support/programs/run-program.js';
import { Cluster } from '../../support/servers/cluster.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { needs } from '../../support/vitest/tiers.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-system-errors-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

describe('the disk', needsSystem('linux'), () => {
  const FULL = { code: 'ENOSPC', message: "ENOSPC: no space left on device, write '/dev/full'" };

  test('names the file of a failed write, also to another file that depends on it', async () => {
    const disk = new RealDisk();
    const [full, other] = [disk.open('/dev/full', { create: false }), disk.open(join(dir, 'other'), { create: true })];
    expect(() => full.writeSync(0, Buffer.from('a'))).toThrow(FULL.message);
    full.write(0, [Buffer.from('a')]);
    other.after(full);
    for (const file of [full, other]) expect(await new Promise((done) => file.close(done))).toMatchObject(FULL);
    await new Promise<void>((done) => disk.stop(done));
  });

  test('names the file of a failed read', async () => {
    const message = `EISDIR: illegal operation on a directory, read '${dir}'`;
    const read = new Promise((done) => new RealDisk().openBulk(dir).read(0, Buffer.alloc(1), done));
    expect(await read).toMatchObject({ message });
  });
});

/** Returns variables under which a function of the C library always fails with this error. */
function failing(call: string, errno: string): Record<string, string> {
  const library = join(dir, `${call}-${errno}.so`);
  writeFileSync(`${library}.c`, `#include <errno.h>\nint ${call}() { errno = ${errno}; return -1; }\n`);
  execFileSync(findProgram('cc')!, ['-shared', '-fPIC', '-o', library, `${library}.c`]);
  return { LD_PRELOAD: library, UV_USE_IO_URING: '0' };
}

describe('a code that Node knows only by its number', { ...needs('cc'), ...needsSystem('linux') }, () => {
  test.each([
    ['fsync', 'EUCLEAN', 'structure needs cleaning'],
    ['mkdir', 'ESTALE', 'stale file handle'],
  ])('is explained by a member whose %s fails with %s', async (call, errno, cause) => {
    const urls = ['listen-peer', 'listen-client', 'advertise-client'].map((it) => `--${it}-urls=http://127.0.0.1:0`);
    const args = [KEEL_PROGRAM, 'server', `--data-dir=${join(dir, call)}`, ...urls];
    const { code, err } = await runProgram(process.execPath, { args, env: failing(call, errno) });
    expect(err).toContain(`${errno}: ${cause}, ${call} '${dir}`);
    expect(code).toBe(1);
  });

  test('is explained by keelctl when it saves a snapshot', async () => {
    await using cluster = await Cluster.start({ size: 1 });
    const file = join(dir, 'snapshot.db');
    const args = [
      join(dirname(KEEL_PROGRAM), 'keelctl.js'),
      `--endpoints=${cluster.endpoints}`,
      'snapshot',
      'save',
      file,
    ];
    const { err } = await runProgram(process.execPath, { args, env: failing('fsync', 'EDQUOT') });
    expect(err).toContain(`cannot write ${file}: disk quota exceeded`);
  });
});
