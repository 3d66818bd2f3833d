// @module-tag extended

/** Changes of the machines, by the commands that `keel init` prints. The tests of a group build on each other. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { takeAddresses } from '../../../support/network/fixed-addresses.js';
import { etcdctlBinary } from '../../../support/programs/binaries.js';
import { until } from '../../../support/time/until.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import { needs } from '../../../support/vitest/tiers.js';
import { commandsIn, Machines } from './machines.js';

const OPTIONS = { ...needsSystem('loopback'), ...needs('etcdctl'), timeout: 600_000 };
const host = (n: number) => `127.75.1.${n}`;

let machines: Machines;
let written: number;

function useMachines(): void {
  takeAddresses(host(1));
  beforeAll(() => {
    machines = new Machines();
    written = 0;
  });
  afterAll(() => machines.close());
}

const LONG_TIMEOUT = 'export ETCDCTL_COMMAND_TIMEOUT=20s';
const commandsOf = async (args: string) => [
  LONG_TIMEOUT,
  ...commandsIn(await machines.run([`keel init prod ${args}`])),
];
const init = async (args: string) => machines.run(await commandsOf(args));
const etcdctl = (args: string, variables = '') =>
  machines.run(['. prod/operator/keelctl.env', LONG_TIMEOUT, `${variables} ${etcdctlBinary()} ${args}`]);

/** Checks that exactly these members vote, and that each of them has authentication on and the keys of all earlier checks. */
async function expectMembers(hosts: Record<string, number>): Promise<void> {
  const wanted = Object.entries(hosts).map(
    ([name, n]) => `${name}, https://${host(n)}:2380, https://${host(n)}:2379, false`,
  );
  const listed = async () =>
    (await etcdctl('member list'))
      .trim()
      .replace(/^\w+, started, /gm, '')
      .split('\n')
      .sort();
  await expect.poll(listed, { interval: 500 }).toEqual(wanted);
  await etcdctl(`put key/${written++} value`);
  for (const n of Object.values(hosts)) {
    const endpoint = `ETCDCTL_ENDPOINTS=https://${host(n)}:2379`;
    expect(await etcdctl('get --prefix key/ --print-value-only', endpoint)).toBe('value\n'.repeat(written));
    expect(await etcdctl('auth status', endpoint)).toContain('Authentication Status: true');
  }
}

/** Installs the first machine again with an empty disk, while the second and third are frozen. */
async function reinstallInIsolation(): Promise<void> {
  await machines.wipe(host(1));
  for (const n of [2, 3]) machines.signal(host(n), 'SIGSTOP');
  const commands = await commandsOf(`a=${host(1)}`);
  await machines.run(commands.filter((command) => !/^(until|keel init) /.test(command)));
  const log = () => readFileSync(machines.pathOn(host(1), 'log'), 'utf8');
  await until(() => /this member waits|ready to serve/.test(log()));
  expect(log()).not.toContain('ready to serve');
  for (const n of [2, 3]) machines.signal(host(n), 'SIGCONT');
  await machines.run(commands.filter((command) => !command.startsWith('scp')));
}

describe('the machines of keel init', OPTIONS, () => {
  useMachines();

  test('grow from one to three', async () => {
    await init(`a=${host(1)}`);
    await expectMembers({ a: 1 });
    await init(`b=${host(2)} c=${host(3)}`);
    await expectMembers({ a: 1, b: 2, c: 3 });
  });

  test('take the first one back after it was installed again', async () => {
    await reinstallInIsolation();
    await expectMembers({ a: 1, b: 2, c: 3 });
  });

  test('replace one that is gone, under a new name', async () => {
    await machines.wipe(host(3));
    const commands = await commandsOf(`--remove c d=${host(4)}`);
    await machines.run(commands.filter((command) => !command.includes(`ssh root@${host(3)}`)));
    await expectMembers({ a: 1, b: 2, d: 4 });
  });

  test('replace one that is gone, under its old name', async () => {
    await machines.wipe(host(4));
    await init(`d=${host(5)}`);
    await expectMembers({ a: 1, b: 2, d: 5 });
  });

  test('follow one to a new address', async () => {
    machines.addAddress(host(2), host(6));
    await init(`b=${host(6)}`);
    await expectMembers({ a: 1, b: 6, d: 5 });
  });

  test('all move to new addresses at once', async () => {
    for (const n of [1, 6, 5]) machines.signal(host(n), 'SIGKILL');
    for (const n of [1, 6, 5]) machines.addAddress(host(n), host(10 + n));
    await init(`a=${host(11)} b=${host(16)} d=${host(15)}`);
    await expectMembers({ a: 11, b: 16, d: 15 });
  });

  test('shrink from three to one, and take a removed one back with its old data', async () => {
    await init('--remove a --remove d');
    await expectMembers({ b: 16 });
    await init(`a=${host(11)}`);
    await expectMembers({ a: 11, b: 16 });
  });
});
