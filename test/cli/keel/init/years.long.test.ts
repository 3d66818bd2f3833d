/**
 * Draws years of a folder. The operator runs the printed commands of each change, but is sometimes called away in between, or works with
 * an older copy. Whenever `--check` reports success, etcdctl and keelutl must agree. When a change is complete, it must report success.
 */
import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { init } from '../../../../src/cli/keel/init.js';
import type { CheckReport } from '../../../../src/tools/init/check/index.js';
import { check } from '../../../../src/tools/init/check/index.js';
import { takeAddresses } from '../../../support/network/fixed-addresses.js';
import { etcdctlBinary, findProgram } from '../../../support/programs/binaries.js';
import { until } from '../../../support/time/until.js';
import { parameters } from '../../../support/vitest/fc.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import { needs } from '../../../support/vitest/tiers.js';
import { commandsIn, Machines } from './machines.js';

const OPTIONS = { ...needsSystem('loopback'), ...needs('etcdctl', 'keel-previous'), timeout: 1_800_000 };
const DAY_MS = 24 * 3_600_000;
const host = (n: number) => `127.75.2.${n}`;
const machine = (n: number) => `m${n}=${host(n)}`;

let machines: Machines;
let members: number[];
let users: string[];
let written: number;

const path = (file = '') => join(machines.dir, 'prod', file);
const backupUrl = () => `file://${machines.dir}/backup`;
const asRoot = (...commands: string[]) =>
  machines.run([
    `cd ${path()}`,
    '. operator/keelctl.env',
    'export ETCDCTL_COMMAND_TIMEOUT=30s',
    ...commands.map((command) => command.replace(' --command-timeout 10m', '')),
  ]);
const etcdctl = (args: string, variables = '') => asRoot(`${variables} ${etcdctlBinary()} ${args}`);

/** Returns the printed commands without the last one, which is the check. */
async function commandsOf(args: string[], daysAgo = 0): Promise<string[]> {
  const then = Date.now() - daysAgo * DAY_MS;
  const clock = vi.spyOn(Date, 'now').mockReturnValue(then);
  const commands = commandsIn(await init([path(), ...args]).finally(() => clock.mockRestore()));
  expect(commands.pop()).toBe('keel init . --check');
  // etcdctl starts faster, and these commands poll.
  return commands.map((command) => command.replace(/keelctl(?= endpoint| member)/g, etcdctlBinary()!));
}

async function checkByCommand(): Promise<CheckReport> {
  const [json, exit] = (await machines.run(['keel init prod --check -w json; echo $?'])).split('\n');
  const report: CheckReport = JSON.parse(json!);
  expect(Number(exit)).toBe({ ok: 0, failed: 1, unknown: 3 }[report.status]);
  return report;
}

const problemsIn = ({ findings }: CheckReport) =>
  findings
    .flatMap(({ status, subject, message }) => (status === 'ok' ? [] : `${status} ${subject}: ${message}`))
    .join('\n');

/** Fails if the check reports success although something is wrong. @returns the problems that it reports */
async function judge(): Promise<string> {
  const report = await check(path());
  if (report.status !== 'ok') return problemsIn(report);
  const voters = (await etcdctl('member list')).match(/(?<=started, m)\d+(?=, .*false)/g);
  expect(new Set(voters?.map(Number))).toEqual(new Set(members));
  const publicKey = await identityToRecipient(/^AGE.*/m.exec(readFileSync(path('operator/backup.key'), 'utf8'))![0]);
  for (const n of members) {
    const file = (name: string) => readFileSync(machines.pathOn(host(n), `etc/keel/${name}`), 'utf8');
    expect(await etcdctl('get count --print-value-only', `ETCDCTL_ENDPOINTS=https://${host(n)}:2379`)).toBe(
      `${written}\n`,
    );
    expect(file('keel.yaml')).toContain(publicKey);
    expect(Date.parse(report.earliestExpiry!)).toBeLessThanOrEqual(
      Date.parse(new X509Certificate(file('peer.crt')).validTo),
    );
  }
  const { header } = JSON.parse(await etcdctl('del count -w json'));
  await asRoot(
    `keelutl backup restore-keys ${backupUrl()} --identity operator/backup.key --prefix count --revision ${header.revision - 1}`,
  );
  expect(await etcdctl('get count --print-value-only')).toBe(`${written}\n`);
  return '';
}

async function expectWell(): Promise<void> {
  await etcdctl(`put count ${++written}`);
  expect(await judge()).toBe('');
  for (const user of users)
    await etcdctl(`get ${user}/key`, `ETCDCTL_CERT=user-${user}/client.crt ETCDCTL_KEY=user-${user}/client.key`);
}

/** @param pause chooses the command before which the operator is called away */
async function change(args: string[], pause?: number): Promise<void> {
  const commands = (await commandsOf(args)).slice(2);
  if (pause !== undefined) {
    await asRoot(...commands.splice(0, pause % commands.length));
    await judge();
  }
  await asRoot(...commands);
  await expectWell();
}

async function replaceCas(pause: number): Promise<void> {
  for (const round of [1, 2, 3])
    await change(['--replace-ca', `${round}`], pause % 3 === round - 1 ? pause >> 2 : undefined);
  await expect(
    etcdctl(
      'get count',
      'ETCDCTL_COMMAND_TIMEOUT=3s ETCDCTL_CERT=../older/operator/root.crt ETCDCTL_KEY=../older/operator/root.key',
    ),
  ).rejects.toThrow();
}

/** Puts back the copy from before the last change. Its commands must not harm the cluster, and its check must object. */
async function tryOlderCopy(objection: RegExp): Promise<void> {
  await machines.run(['mv prod current', 'cp -Rp older prod']);
  const installs = (await commandsOf([])).filter((command) => members.some((n) => command.includes(`@${host(n)} `)));
  await asRoot(...installs.map((command) => `${command} || true`));
  expect(await judge()).toMatch(objection);
  await machines.run(['rm -r prod', 'mv current prod']);
  await expectWell();
}

const EVENTS: Record<string, (pause: number) => Promise<void>> = {
  async machine(pause) {
    const added = Math.max(...members) + 1;
    const [removed] = members.splice(pause % members.length, 1, added);
    await change(['--remove', `m${removed}`, machine(added)], pause);
    await tryOlderCopy(/failed members: .* which the directory lacks/);
  },
  async user() {
    users.push(`user${written}`);
    await change(['--user', users.at(-1)!]);
  },
  async renewal(pause) {
    // The members' clocks cannot be set forward, so a year passes by giving them certificates that are almost a year old.
    await asRoot(...(await commandsOf(['--renew'], 350)));
    expect(await judge()).toMatch(/^failed certificates: .*--renew\.$/);
    await change(['--renew'], pause);
  },
  async key(pause) {
    writeFileSync(path('operator/backup.key'), await generateX25519Identity());
    await change([], pause);
    await tryOlderCopy(/does not encrypt to the key.*cannot be restored/s);
  },
  async ca(pause) {
    await replaceCas(pause);
    await tryOlderCopy(/unknown members/);
  },
  async loss(pause) {
    await machines.run(['rm -r prod/operator']);
    await replaceCas(pause);
    const logIn = (dir: string) => etcdctl(`--user "root:$(cat ../${dir}/operator/root.password)" get count`);
    await logIn('prod');
    await expect(logIn('older')).rejects.toThrow('authentication failed');
  },
};

describe('keel init --check', OPTIONS, () => {
  takeAddresses(host(1));
  beforeEach(() => {
    machines = new Machines();
    users = [];
    written = 0;
  });
  afterEach(() => machines.close());

  test('checks a member of the previous release, changes nothing, and calls unknown what it cannot see', async () => {
    members = [1];
    machines.installKeel(findProgram('keel-previous')!);
    await asRoot(...commandsIn(await machines.run([`keel init prod ${machine(1)} --backup-url ${backupUrl()}`])));
    machines.installKeel();
    const state = async () => [
      await asRoot('cksum */*'),
      await etcdctl('endpoint hashkv'),
      await etcdctl('auth status'),
    ];
    const before = await state();
    await expect.poll(judge).toBe('');
    expect(await state()).toEqual(before);
    await asRoot(`ssh root@${host(1)} systemctl restart keel`);
    await change([]);

    await asRoot('mv operator/backup.key ..');
    await etcdctl('auth disable');
    expect(problemsIn(await checkByCommand())).toMatch(
      /^failed authentication: .*\nunknown backup: .*backup.key is missing.*$/,
    );
    await asRoot('mv ../backup.key operator');
    await machines.wipe(host(1));
    const { findings, earliestExpiry } = await checkByCommand();
    expect([new Set(findings.map(({ status }) => status)), earliestExpiry]).toEqual([new Set(['unknown']), null]);
  });

  test('objects to a change that is half done, and to a member that has lost its data', async () => {
    members = [1];
    await change([machine(1), '--backup-url', backupUrl()]);
    await asRoot('mv operator/root.password ..', 'echo another >operator/root.password');
    expect(await judge()).toMatch(/^failed authentication: Root's password/);
    await asRoot('mv ../root.password operator');

    const keyFile = path('operator/backup.key');
    writeFileSync(keyFile, `${await generateX25519Identity()}\n${readFileSync(keyFile)}`);
    await asRoot(...(await commandsOf([])).filter((command) => !command.includes('backup now')));
    expect(await judge()).toMatch(/^failed backup: .*keelctl backup now/);
    await asRoot('keelctl backup now');
    await expectWell();

    await machines.wipe(host(1));
    await asRoot(...(await commandsOf([])).filter((command) => command.includes('install.sh')));
    await until(() => readFileSync(machines.pathOn(host(1), 'log'), 'utf8').includes('the backup has the keys'));
    expect(problemsIn(await check(path()))).toMatch(/^unknown backup: No member serves/m);
  });

  const { seed = Date.now() % 1_000_000 } = parameters({});
  test(`is right through the years of a folder (KEEL_FC_SEED=${seed})`, async () => {
    const names = Object.keys(EVENTS);
    const [events = []] = fc.sample(fc.shuffledSubarray(names, { minLength: names.length }), { seed, numRuns: 1 });
    const pauses = fc.sample(fc.nat(1000), { seed, numRuns: events.length });
    members = [1, 2, 3];
    await asRoot(...(await commandsOf([...members.map(machine), '--backup-url', backupUrl()], 200)));
    await expectWell();
    for (const [i, event] of events.entries()) {
      await machines.run(['rm -rf older', 'cp -Rp prod older']);
      await EVENTS[event]!(pauses[i]!);
    }
  });
});
