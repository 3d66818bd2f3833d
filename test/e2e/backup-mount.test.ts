// @module-tag extended
/** A real member whose backup is on a mount that comes and goes. Each start has a mount namespace and an /etc/fstab of its own. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { noNamespace } from '../support/network/loopback-only.js';
import { freePorts } from '../support/network/ports.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { MemberProcess } from '../support/servers/member-process.js';
import { until } from '../support/time/until.js';
import { skipFor } from '../support/vitest/tiers.js';

const NAMESPACE = skipFor(noNamespace() ?? (existsSync('/etc/fstab') ? undefined : 'it needs an /etc/fstab'));

let dir: string;
let ports: number[];
let member: MemberProcess | undefined;
beforeEach(async () => {
  dir = realpathSync(mkdtempSync(join(tmpdir(), 'keel-mount-')));
  ports = await freePorts(2);
  for (const name of ['share', 'mnt']) mkdirSync(`${dir}/${name}`);
  writeFileSync(`${dir}/fstab`, '');
});
afterEach(async () => {
  await member?.kill9();
  rmSync(dir, { recursive: true, force: true });
});

async function start({ isMounted }: { isMounted: boolean }): Promise<MemberProcess> {
  await member?.kill9();
  rmSync(`${dir}/log`, { force: true });
  const [client, peer] = ports.map((port) => `http://127.0.0.1:${port}`);
  const urls = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--listen-peer-urls=${peer}`];
  const flags = [`--data-dir=${dir}/data`, `--backup-url=file://${dir}/mnt/keel`, ...urls];
  const mounts = `mount --bind "$0/fstab" /etc/fstab${isMounted ? ' && mount --bind "$0/share" "$0/mnt"' : ''}`;
  const wrapper = ['unshare', '-rm', 'sh', '-c', `${mounts} && exec "$@"`, dir];
  member = new MemberProcess({ kind: 'keel', name: 'm', flags, logFile: `${dir}/log`, wrapper });
  member.start();
  return member;
}

const inNamespace = (...command: string[]) =>
  execFileSync('nsenter', ['-t', String(member!.pid), '-U', '-m', '--preserve-credentials', ...command]);
const mount = () => inNamespace('mount', '--bind', `${dir}/share`, `${dir}/mnt`);
const ctl = (...args: string[]) =>
  runKeelctl({ args: [`--endpoints=127.0.0.1:${ports[0]}`, '--command-timeout=60s', ...args] });
const backsUp = () => until(async () => (await ctl('backup', 'now')).code === 0, 'a snapshot is written');

async function expectOnlyTheBackupFails(): Promise<void> {
  expect(await ctl('put', 'key', 'value')).toMatchObject({ code: 0 });
  expect(await ctl('backup', 'now')).toMatchObject({ err: expect.stringContaining(`${dir}/mnt is not mounted`) });
  expect(readdirSync(`${dir}/mnt`)).toEqual([]);
}

test('a mount that vanishes, or is missing at a start, fails the backup and not the member', NAMESPACE, async () => {
  await (await start({ isMounted: true })).ready();
  await backsUp();
  inNamespace('umount', '--lazy', `${dir}/mnt`);
  await expectOnlyTheBackupFails();

  await (await start({ isMounted: false })).ready();
  await expectOnlyTheBackupFails();
  mount();
  await backsUp();
  expect(readdirSync(`${dir}/share/keel/v2`)).toHaveLength(1);

  // The operator gives the mount up, as the error says.
  rmSync(`${dir}/data/member/backup.mount`);
  await (await start({ isMounted: false })).ready();
  await backsUp();
});

test('an empty member founds no cluster while a mount of /etc/fstab hides its backup', NAMESPACE, async () => {
  writeFileSync(`${dir}/fstab`, `server:/share ${dir}/mnt nfs nofail 0 0\n`);
  const empty = await start({ isMounted: false });
  await until(() => /this member waits|ready to serve/.test(empty.log()), 'the member waits or serves');
  expect(empty.log()).toContain(`${dir}/mnt is not mounted`);
  mount();
  await empty.ready();
  await backsUp();
  expect(readdirSync(`${dir}/mnt`)).toEqual([]);
});
