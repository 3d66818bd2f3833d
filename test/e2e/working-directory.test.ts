// @module-tag extended
/** The programs and an embedded member, whose working directory is deleted or renamed. */
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { freePorts } from '../support/network/ports.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { runKeelctl, runProgram } from '../support/programs/ctl.js';
import { MemberProcess } from '../support/servers/member-process.js';
import { until } from '../support/time/until.js';
import { Authority } from '../support/tls/certificates.js';
import { needsSystem } from '../support/vitest/systems.js';
import { skipFor } from '../support/vitest/tiers.js';

let dir: string;
let member: MemberProcess | undefined;
beforeEach(() => {
  dir = realpathSync(mkdtempSync(join(tmpdir(), 'keel-cwd-')));
});
afterEach(async () => {
  await member?.kill9();
  rmSync(dir, { recursive: true, force: true });
});

/** Arguments of `sh` that run a command in the new directory `release`, which is deleted first if `isDeleted`. */
function inRelease(isDeleted: boolean): string[] {
  const script = `mkdir -p "$0" && cd "$0" && ${isDeleted ? 'rmdir "$0" && ' : ''}exec "$@"`;
  return ['-c', script, `${dir}/release`];
}

function runWithoutDirectory(program: string, ...args: string[]) {
  const command = [process.execPath, join(REPO_ROOT, 'dist', 'cli', `${program}.js`), ...args];
  return runProgram('sh', { args: [...inRelease(true), ...command] });
}

/** @returns the port for clients */
async function start(isDeleted: boolean, scheme: string, ...more: string[]): Promise<number> {
  const [port, peer] = await freePorts(2);
  const url = `${scheme}://127.0.0.1:${port}`;
  const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
  const flags = [...urls, `--listen-peer-urls=http://127.0.0.1:${peer}`, ...more];
  const wrapper = ['sh', ...inRelease(isDeleted)];
  member = new MemberProcess({ kind: 'keel', name: 'm', flags, logFile: `${dir}/log`, wrapper });
  member.start();
  await member.ready();
  return port!;
}

function nameInCertificate(port: number): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false }, () => {
      resolve(socket.getPeerCertificate().subject.CN);
      socket.destroy();
    }).on('error', reject);
  });
}

describe('a member with a relative data directory', needsSystem('linux'), () => {
  test('goes on when its working directory is renamed, and still notices when its data is moved', async () => {
    const port = await start(false, 'http', '--data-dir=data');
    const put = (value: string) =>
      runKeelctl({ args: [`--endpoints=127.0.0.1:${port}`, '--command-timeout=60s', 'put', 'key', value] });
    renameSync(`${dir}/release`, `${dir}/renamed`);
    // The member compares its paths within this time.
    await sleep(2000);
    expect(await put('x'.repeat(5000))).toMatchObject({ code: 0 });
    expect(member!.log()).not.toContain('has lost its data directory');
    expect(existsSync(`${dir}/release`)).toBe(false);

    renameSync(`${dir}/renamed/data`, `${dir}/renamed/aside`);
    await until(() => member!.log().includes('has lost its data directory'));
    renameSync(`${dir}/renamed/aside`, `${dir}/renamed/data`);
    await until(async () => (await put('again')).code === 0);
  });
});

const canHideProc = spawnSync('unshare', ['-rm', 'mount', '-t', 'tmpfs', 'none', '/proc']).status === 0;
const withoutProc = skipFor(!canHideProc && 'it needs a mount namespace of its own');

test('a member starts without /proc, where Node does not know its own path', withoutProc, async () => {
  const [port, peer] = await freePorts(2);
  const url = `http://127.0.0.1:${port}`;
  const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
  const flags = [...urls, `--listen-peer-urls=http://127.0.0.1:${peer}`, `--data-dir=${dir}/data`];
  const script = 'mount -t tmpfs none /proc && PATH="$(dirname "$1"):$PATH" && shift && exec node "$@"';
  const wrapper = ['unshare', '-rm', 'sh', '-c', script, '-'];
  member = new MemberProcess({ kind: 'keel', name: 'm', flags, logFile: `${dir}/log`, wrapper });
  member.start();
  await member.ready();
  expect(await runKeelctl({ args: [`--endpoints=${url}`, '--command-timeout=60s', 'put', 'k', 'v'] })).toMatchObject({
    code: 0,
  });
});

describe('without a working directory', needsSystem('linux'), () => {
  test.each(['before', 'after'])(
    'a member checks passwords, loads new certificates and writes its backup, if the directory is deleted %s its start',
    async (when) => {
      const ca = Authority.make('ca', `${dir}/certs`);
      ca.issue('m', { commonName: 'old', hosts: ['127.0.0.1'] });
      mkdirSync(`${dir}/backup`);
      const files = [
        '--data-dir=../data',
        '--wal-dir=../wal',
        '--cert-file=../certs/m.pem',
        '--key-file=../certs/m.key',
      ];
      const port = await start(when === 'before', 'https', ...files, `--backup-url=file://${dir}/backup`);
      rmSync(`${dir}/release`, { recursive: true, force: true });
      const ctl = (...args: string[]) =>
        runKeelctl({ args: [`--endpoints=https://127.0.0.1:${port}`, `--cacert=${ca.caFile}`, ...args] });
      for (const command of [
        'user add root:secret',
        'user grant-role root root',
        'auth enable',
        '--user=root:secret put k v',
      ])
        expect(await ctl('--command-timeout=60s', '--dial-timeout=60s', ...command.split(' '))).toMatchObject({
          code: 0,
        });
      ca.issue('m', { commonName: 'new', hosts: ['127.0.0.1'] });
      await until(async () => (await nameInCertificate(port)) === 'new', 'the member serves the new certificate');
      await until(() => readdirSync(`${dir}/backup`).length > 0, 'the member writes its backup');
      expect(readdirSync(dir).sort()).toEqual(['backup', 'certs', 'data', 'log', 'wal']);
    },
  );

  test('the commands save, restore and defragment, with relative and absolute paths', async () => {
    const ctl = [
      `--endpoints=127.0.0.1:${await start(true, 'http', `--data-dir=${dir}/data`)}`,
      '--command-timeout=60s',
    ];
    const succeeds = async (program: string, ...args: string[]) =>
      expect(await runWithoutDirectory(program, ...args)).toMatchObject({ code: 0 });
    await succeeds('keelctl', ...ctl, 'put', 'key', 'value');
    await succeeds('keelctl', ...ctl, 'snapshot', 'save', '../saved.db');
    await member!.stop();
    await succeeds('keelutl', 'snapshot', 'restore', '../saved.db', '--data-dir=../relative');
    await succeeds('keelutl', 'snapshot', 'restore', `${dir}/saved.db`, `--data-dir=${dir}/absolute`);
    await succeeds('keelutl', 'defrag', '--data-dir=../absolute');
    const port = await start(true, 'http', '--data-dir=../relative');
    const args = [`--endpoints=127.0.0.1:${port}`, '--command-timeout=60s', 'get', 'key'];
    expect((await runWithoutDirectory('keelctl', ...args)).out).toBe('key\nvalue\n');
  });

  test('a restore into the deleted directory itself fails, and names the path', async () => {
    const port = await start(true, 'http', `--data-dir=${dir}/data`);
    await runKeelctl({ args: [`--endpoints=127.0.0.1:${port}`, 'snapshot', 'save', `${dir}/saved.db`] });
    const restore = await runWithoutDirectory('keelutl', 'snapshot', 'restore', '../saved.db', '--data-dir=inside');
    expect(restore).toMatchObject({
      code: 1,
      err: expect.stringMatching(/inside.*no such file or directory|ENOENT.*inside/),
    });
    expect(existsSync(`${dir}/release`)).toBe(false);
  });

  test("an embedded member checks passwords, and leaves its program's working directory as it is", async () => {
    const keel = JSON.stringify(pathToFileURL(join(REPO_ROOT, 'dist', 'index.js')));
    const program = `
      import { readlinkSync, rmdirSync } from 'node:fs';
      import { nullLogger, startMember } from ${keel};
      rmdirSync(${JSON.stringify(`${dir}/release`)});
      const config = { dataDir: ${JSON.stringify(`${dir}/data`)} };
      const urls = { listenClientUrls: ['http://127.0.0.1:0'], listenPeerUrls: [] };
      const keel = await startMember({ config, ...urls, logger: nullLogger });
      await keel.ready;
      const body = JSON.stringify({ name: 'ann', password: 'secret' });
      const { status } = await fetch(keel.clientUrls[0] + '/v3/auth/user/add', { method: 'POST', body });
      await keel.stop();
      console.log(status, readlinkSync('/proc/self/cwd'));`;
    writeFileSync(`${dir}/program.mjs`, program);
    const result = await runProgram('sh', { args: [...inRelease(false), process.execPath, `${dir}/program.mjs`] });
    expect(result).toMatchObject({ code: 0, out: `200 ${dir}/release (deleted)\n` });
  });
});
