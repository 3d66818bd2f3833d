/** The life of a cluster, by the commands that `keel init` prints and those of the manual. The tests build on each other. */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KeelClient } from '../../../../src/client/index.js';
import { runbookCommands } from '../../../suites/guest/manual/page.js';
import { Browser } from '../../../support/clients/browser.js';
import { takeAddresses } from '../../../support/network/fixed-addresses.js';
import { etcdctlBinary } from '../../../support/programs/binaries.js';
import { until } from '../../../support/time/until.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import { needs } from '../../../support/vitest/tiers.js';
import { commandsIn, Machines, withMachinePaths } from './machines.js';

const HOSTS = { a: '127.75.0.1', no: '127.75.0.2', root: '127.75.0.3', d: '127.75.0.4' };
const OPTIONS = { ...needsSystem('loopback'), ...needs('etcdctl', 'chromium'), timeout: 300_000 };

describe('a cluster of keel init', OPTIONS, () => {
  takeAddresses(HOSTS.a);
  let machines: Machines;
  beforeAll(() => {
    machines = new Machines();
  });
  afterAll(() => machines.close());

  const backupUrl = () => `'file://${machines.dir}/our backup'`;
  const path = (file: string) => join(machines.dir, 'our cluster', file);
  const read = (file: string) => readFileSync(path(file));
  const pairOf = (name: string) => ({ cert: read(`${name}.crt`), key: read(`${name}.key`) });
  const init = async (args: string) =>
    machines.run(commandsIn(await machines.run([`keel init 'our cluster' ${args}`])));
  const asRoot = (...commands: string[]) => machines.run(["cd 'our cluster'", '. operator/keelctl.env', ...commands]);
  const untilHealthy = () => asRoot('until keelctl endpoint health; do sleep 1; done');
  const etcdctl = (args: string) => asRoot(`${etcdctlBinary()} --command-timeout 30s ${args}`);

  /** @returns the serial number of the server's certificate, if the server answers a caller with this one */
  function serialAt(host: string, port: number, name: string): Promise<string> {
    const ca = [read('operator/ca.crt'), read('operator/peer-ca.crt')];
    return new Promise((resolve, reject) => {
      get({ host, port, path: '/version', ca, ...pairOf(name), agent: false }, (response) => {
        resolve((response.socket as TLSSocket).getPeerCertificate().serialNumber);
        response.resume();
      }).on('error', reject);
    });
  }

  test('starts with TLS, users and an encrypted backup', async () => {
    const output = await init(`a=${HOSTS.a} no=${HOSTS.no} root=${HOSTS.root} --backup-url ${backupUrl()}`);
    expect(output).toContain('Authentication Status: true');
    expect(output).toContain('no file is missing or damaged');
    await expect(asRoot(`keelutl backup export ${backupUrl()} plain.db`)).rejects.toThrow('--identity');
    expect(readFileSync(machines.pathOn(HOSTS.a, 'log'), 'utf8')).not.toMatch(/unknown key|deprecated|rejected conn/);
    expect((await fetch(`http://${HOSTS.a}:2381/readyz`)).status).toBe(200);
  });

  test('serves etcdctl as root, and as a user within its prefix', async () => {
    expect(await etcdctl('put greeting hello')).toBe('OK\n');
    await init('--user shop');
    const asShop = (args: string) =>
      asRoot(`ETCDCTL_CERT=user-shop/client.crt ETCDCTL_KEY=user-shop/client.key ${etcdctlBinary()} ${args}`);
    expect(await asShop('--command-timeout 30s put shop/cart full')).toBe('OK\n');
    await expect(asShop('--command-timeout 30s get greeting')).rejects.toThrow('permission denied');
  });

  test("opens the peer port only to a member's certificate, and the client port only to a client's", async () => {
    const names = ['operator/root', 'user-shop/client', 'member-root/server', 'member-root/peer'];
    const admitted = async (port: number) => {
      const results = await Promise.allSettled(names.map((name) => serialAt(HOSTS.a, port, name)));
      return names.filter((_, i) => results[i]!.status === 'fulfilled');
    };
    expect(await admitted(2379)).toEqual(['operator/root', 'user-shop/client']);
    expect(await admitted(2380)).toEqual(['member-root/peer']);
  });

  test.each([
    ['browser.p12', () => ({ pfx: read('operator/browser.p12'), passphrase: 'keel' })],
    ["a user's certificate", () => pairOf('user-shop/client')],
  ])('shows its keys and members after a login, in a browser with %s', async (_, certificate) => {
    const origins = Object.values(HOSTS).map((host) => `https://${host}:2379`);
    const browser = await Browser.start(origins.map((origin) => ({ origin, ...certificate() })));
    try {
      const page = await browser.open(`${origins[0]}/ui/`);
      await page.fill('[name=name]', 'root');
      await page.fill('[name=password]', String(read('operator/root.password')).trim());
      await page.keyboard.press('Enter');
      await page.getByText('greeting').first().waitFor();
      await until(async () => (await page.getByRole('cell', { name: 'Follower' }).count()) === 2);
      expect(browser.errors).toEqual([]);
    } finally {
      await browser.close();
    }
  });

  test("saves a snapshot in the operator's shell", async () => {
    expect(await asRoot('keelctl snapshot save saved.db')).toContain('Snapshot saved at saved.db');
  });

  test('gets a fourth voter', async () => {
    await init(`d=${HOSTS.d}`);
    expect((await etcdctl('member list')).match(/, started, .*, false$/gm)).toHaveLength(4);
  });

  test('renews all certificates under load, without a restart or a failed write', async () => {
    const pids = () => Object.values(HOSTS).map((host) => readFileSync(machines.pathOn(host, 'pid'), 'utf8'));
    const serialOf = (name: string) => new X509Certificate(read(`${name}.crt`)).serialNumber;
    const ofMembers = Object.keys(HOSTS).flatMap((name) => [`member-${name}/server`, `member-${name}/peer`]);
    const all = ['operator/root', 'user-shop/client', ...ofMembers];
    const pidsBefore = pids();
    const serialsBefore = all.map(serialOf);
    const tls = { ca: read('user-shop/ca.crt'), ...pairOf('user-shop/client') };
    const endpoints = Object.values(HOSTS).map((host) => `https://${host}:2379`);

    let written = 0;
    let isRenewed = false;
    const load = async () => {
      while (!isRenewed) {
        // Each new client makes a handshake, with the certificate from before the renewal.
        const client = new KeelClient({ endpoints: [endpoints[written % endpoints.length]!], tls });
        try {
          for (let i = 0; i < 25; i++) await client.put(`shop/load/${written++}`, 'value');
        } finally {
          await client.close();
        }
      }
    };
    await Promise.all([load(), init('--renew').finally(() => (isRenewed = true))]);

    expect(await etcdctl('get --prefix shop/load/ --count-only -w fields')).toContain(`"Count" : ${written}\n`);
    expect(all.map(serialOf).filter((serial) => serialsBefore.includes(serial))).toEqual([]);
    for (const [name, host] of Object.entries(HOSTS)) {
      expect(await serialAt(host, 2379, 'user-shop/client')).toBe(serialOf(`member-${name}/server`));
      expect(await serialAt(host, 2380, 'member-a/peer')).toBe(serialOf(`member-${name}/peer`));
    }
    expect(pids()).toEqual(pidsBefore);
  });

  function followRunbook(heading: string, hosts: readonly string[]): Promise<string> {
    const commands = runbookCommands(heading, 'Machines').map((block) =>
      withMachinePaths(block)
        .replace(/^HOSTS=.*/m, `HOSTS='${hosts.join(' ')}'`)
        .replace('10.0.0.1', HOSTS.a)
        .replaceAll('10.0.0.3', HOSTS.d)
        .replaceAll('member-c', 'member-d')
        .replace('before-TIME', '$(ls -d before-* | head -1)')
        .replace('s3://backups/prod', backupUrl()),
    );
    return asRoot(...commands);
  }

  test("is restored from its backup by the manual's commands, with its users", async () => {
    await etcdctl('put greeting last');
    await asRoot('keelctl backup now --command-timeout 60s');
    const output = await followRunbook('Restoring a backup', Object.values(HOSTS));

    expect(output.match(/_current_revision 1\d{9}$/gm)).toHaveLength(4);
    expect(output.match(/_keys_total \d+$/gm)).toHaveLength(4);
    expect(output).toMatch(/Z: restored from file:.*, revision \d+ of .* in the history /);
    for (const host of Object.values(HOSTS))
      expect(readFileSync(machines.pathOn(host, 'log'), 'utf8')).not.toContain('no effect');
    expect(await etcdctl('get greeting')).toBe('greeting\nlast\n');
    expect(await etcdctl('user list')).toBe('root\nshop\n');
    const { header } = JSON.parse(await etcdctl('get greeting -w json'));
    expect(header.revision).toBeGreaterThan(1_000_000_000);
    expect(existsSync(machines.pathOn(HOSTS.a, 'etc/keel/backup.key'))).toBe(false);
  });

  test("undoes that restore by the manual's commands", async () => {
    await etcdctl('put greeting restored');
    await followRunbook('Undoing a recovery', Object.values(HOSTS));
    await untilHealthy();
    expect(await etcdctl('get greeting')).toBe('greeting\nlast\n');
  });

  test("replaces a member by the manual's commands", async () => {
    const idOfD = async () => /^\w+(?=, started, d, .*, false$)/m.exec(await etcdctl('member list'))![0];
    const before = await idOfD();
    await followRunbook('A member is dead', Object.values(HOSTS));
    await untilHealthy();
    expect(await idOfD()).not.toBe(before);
  });

  test("gets its quorum back by the manual's commands, after two of four machines are lost", async () => {
    await etcdctl('put greeting survives');
    await asRoot(`ETCDCTL_ENDPOINTS=https://${HOSTS.a}:2379 keelctl get greeting`);
    const lost = ['root', 'd'] as const;
    for (const name of lost) await machines.wipe(HOSTS[name]);

    const output = await followRunbook('The quorum is lost', [HOSTS.a, HOSTS.no]);
    expect(output.match(/^keel_raft_last_(term|index) /gm)).toHaveLength(4);
    expect(output).toContain('forced from the data of member a');
    for (const name of lost)
      await asRoot(
        `scp -rp member-${name} root@${HOSTS[name]}:`,
        `ssh root@${HOSTS[name]} sh member-${name}/install.sh`,
      );
    await untilHealthy();

    expect(await etcdctl('get greeting')).toBe('greeting\nsurvives\n');
    expect((await etcdctl('member list')).match(/, started, .*, false$/gm)).toHaveLength(4);
  });
});
