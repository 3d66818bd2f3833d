/** The files that `keel init` writes. cluster.long.test.ts runs them. */

import { execFileSync, spawnSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { Decrypter, Encrypter, generateX25519Identity, identityToRecipient } from 'age-encryption';
import { compareSync } from 'bcryptjs';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { lockFile } from '../../../../src/base/env/disk/file-lock.js';
import { init } from '../../../../src/cli/keel/init.js';
import { readConfigFile } from '../../../../src/cli/keel/server/config-file.js';
import { serverConfig } from '../../../../src/cli/keel/server/server-config.js';
import { serverFlags } from '../../../../src/cli/keel/server/server-flags.js';
import { KEEL_PROGRAM, onPath, REPO_ROOT } from '../../../support/programs/binaries.js';
import { unpack } from '../../../support/releases/fixtures.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import { extended, skipFor } from '../../../support/vitest/tiers.js';
import { commandsIn, Machines } from './machines.js';

const THREE = ['a=10.0.0.1', 'b=10.0.0.2', 'c=10.0.0.3'];
const BACKUP = ['--backup-url', 's3://bucket/prod'];

let parent: string;
let dir: string;
beforeEach(() => {
  parent = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'keel-init-')));
  dir = join(parent, "it's $a `cluster`");
});
afterEach(() => fs.rmSync(parent, { recursive: true, force: true }));

const run = (...args: string[]) => init([dir, ...args]);
const read = (path: string) => fs.readFileSync(join(dir, path), 'latin1');
const certificate = (name: string) => new X509Certificate(read(`${name}.crt`));
const listOf = (name: string) => read(`member-${name}/members`).match(/^[^#\n].*/gm);
const namesIn = (name: string) => listOf(name)?.map((line) => line.split('=')[0]);
const edit = (path: string, from: string | RegExp, to: string) =>
  fs.writeFileSync(path, fs.readFileSync(path, 'utf8').replace(from, to));

function files(): Record<string, string> {
  const paths = fs.readdirSync(dir, { recursive: true, encoding: 'utf8' }).map((path) => path.replaceAll('\\', '/'));
  return Object.fromEntries(paths.filter((path) => path.includes('/')).map((path) => [path, read(path)]));
}

function changedSince(before: Record<string, string>): string[] {
  const now = files();
  return Object.keys(before)
    .filter((path) => now[path] !== before[path])
    .sort();
}

function runDaysAgo(days: number, ...args: string[]): Promise<string> {
  const then = Date.now() - days * 24 * 3_600_000;
  const clock = vi.spyOn(Date, 'now').mockReturnValue(then);
  return run(...args).finally(() => clock.mockRestore());
}

/** @returns the public key */
async function replaceBackupKey(): Promise<string> {
  const identity = await generateX25519Identity();
  fs.writeFileSync(join(dir, 'operator/backup.key'), identity);
  return identityToRecipient(identity);
}

async function configOf(name: string) {
  const parsed = await readConfigFile(serverFlags, join(dir, `member-${name}`, 'keel.yaml'));
  expect(parsed.notes.filter(({ level }) => level === 'warn')).toEqual([]);
  return serverConfig(parsed);
}

describe('a first run', () => {
  test('gives each member TLS on both ports, compaction, and the public key of the backup', async () => {
    await run(...THREE, ...BACKUP);
    const { member, options } = await configOf('b');
    expect(member).toMatchObject({ name: 'b', membersFile: '/etc/keel/members', autoCompactionRetention: 3_600_000 });
    expect(namesIn('b')).toEqual(['a', 'b', 'c']);
    expect(options).toMatchObject({ clientTls: { clientCertAuth: true }, peerTls: { clientCertAuth: true } });
    expect(options.peerTls?.skipClientSanVerification).toBe(false);

    const encrypter = new Encrypter();
    encrypter.addRecipient(/^backup-encrypt-to: (.*)/m.exec(read('member-b/keel.yaml'))![1]!);
    const decrypter = new Decrypter();
    decrypter.addIdentity(/^AGE.*/m.exec(read('operator/backup.key'))![0]);
    expect(await decrypter.decrypt(await encrypter.encrypt('secret'), 'text')).toBe('secret');
  });

  test("keeps the operator's secrets, and each other's keys, from members and users", async () => {
    await run(...THREE, ...BACKUP, '--user', 'shop');
    const all = Object.entries(files());
    for (const [path, text] of all.filter(([path]) => /\.(key|password)$/.test(path))) {
      const secret = text.split('\n').find((line) => /^[^#-]|^-[^-]/.test(line) || path.endsWith('password'))!;
      expect(all.filter(([, other]) => other.includes(secret)).map(([holder]) => holder)).toEqual([path]);
    }
  });

  test("gives the members the hash of root's password, also after the operator has changed it or taken it away", async () => {
    await run(...THREE);
    const isHashOf = (password: string) => compareSync(password, read('member-c/root.hash').trim());
    expect((await configOf('c')).member.initialRootPasswordFile).toBe('/etc/keel/root.hash');
    expect(isHashOf(read('operator/root.password').trim())).toBe(true);
    fs.writeFileSync(join(dir, 'operator/root.password'), 'my own\n');
    await run();
    fs.rmSync(join(dir, 'operator/root.password'));
    await run();
    expect(isHashOf('my own')).toBe(true);
  });

  const withOpenssl = { ...extended, ...skipFor(!onPath('openssl') && 'no openssl on PATH') };
  test("writes keys in the forms that Java and Apple's keychain read", withOpenssl, async () => {
    await run('a=one', '--user', 'shop');
    for (const path of ['user-shop/client.key', 'operator/root.key']) expect(read(path)).toContain('BEGIN PRIVATE KEY');
    const args = ['pkcs12', '-info', '-nodes', '-passin', 'pass:keel', '-in', join(dir, 'operator/browser.p12')];
    const { stdout, stderr } = spawnSync('openssl', args, { encoding: 'utf8' });
    expect(stderr).toMatch(/MAC: sha1.*Keybag: pbeWithSHA1And3-KeyTripleDES-CBC/s);
    expect(new X509Certificate(stdout).checkPrivateKey(createPrivateKey(stdout))).toBe(true);
  });

  test('lets only the owner read folders and secrets, whatever the umask', needsSystem('posix'), async () => {
    const umask = process.umask(0);
    await run(...THREE, ...BACKUP, '--user', 'shop').finally(() => process.umask(umask));
    const secrets = Object.keys(files()).filter((path) => /\.(key|password|hash|p12)$|s3\.env/.test(path));
    expect(secrets.length).toBeGreaterThan(10);
    for (const path of ['.', ...fs.readdirSync(dir), ...secrets])
      expect(fs.statSync(join(dir, path)).mode & 0o077, path).toBe(0);
  });

  test('signs for the two ports with two CAs, and makes no member a client', async () => {
    await run('root=10.0.0.1', '--user', 'shop');
    const names = ['operator/root', 'user-shop/client', 'member-root/server', 'member-root/peer'];
    const clientsOf = (ca: string) =>
      names.filter((name) => {
        const leaf = certificate(name);
        return leaf.verify(certificate(ca).publicKey) && leaf.keyUsage.includes('1.3.6.1.5.5.7.3.2');
      });
    expect(clientsOf('member-root/ca')).toEqual(['operator/root', 'user-shop/client']);
    expect(clientsOf('member-root/peer-ca')).toEqual(['member-root/peer']);
    expect(names.filter((name) => certificate(name).subject === 'CN=root')).toEqual(['operator/root']);
    const pfx = fs.readFileSync(join(dir, 'operator/browser.p12'));
    expect(() => createSecureContext({ pfx, passphrase: 'keel' })).not.toThrow();
    expect(() => createSecureContext({ pfx, passphrase: 'other' })).toThrow();
  });

  test.each([
    ['no', 'DB-1.Example.com.', 'db-1.example.com', 'DNS:db-1.example.com'],
    ['1e3', '[FD00:0::01]', '[fd00::1]', 'IP Address:FD00:0:0:0:0:0:0:1'],
    ['null', '::ffff:10.0.0.1', '10.0.0.1', 'IP Address:10.0.0.1'],
    ['operator', 'localhost', 'localhost', 'DNS:localhost'],
  ])('takes the member %s at %s', async (name, host, inUrl, inCertificate) => {
    await run(`${name}=${host}`);
    const { member } = await configOf(name);
    expect(member.advertisePeerUrls).toEqual([`https://${inUrl}:2380`]);
    expect(listOf(name)).toEqual([`${name}=https://${inUrl}:2380`]);
    expect(member.name).toBe(name);
    expect(certificate(`member-${name}/server`).subjectAltName).toBe(inCertificate);
  });

  test('lets members of IPv4 and IPv6 connect from addresses that their certificates do not name', async () => {
    await run('a=10.0.0.1', 'b=fd00::2');
    expect((await configOf('a')).options.peerTls?.skipClientSanVerification).toBe(true);
  });

  test('prints commands and variables that a shell reads as they are meant', needsSystem('posix'), async () => {
    const url = "file:///mnt/it's $a `backup` 100%25";
    const commands = commandsIn(await run('a=fd00::1', '--backup-url', url));
    const printing =
      'for name in scp ssh keel keelctl keelutl; do eval "$name() { printf \'%s\\n\' \\"\\$@\\"; }"; done';
    const script = [printing, ...commands, 'pwd', 'echo "$ETCDCTL_KEY"'].join('\n');
    const words = execFileSync('sh', ['-ec', script], { encoding: 'utf8' }).split('\n');
    expect(words).toEqual(expect.arrayContaining([dir, `${dir}/operator/root.key`, url, 'root@[fd00::1]:']));
    expect((await configOf('a')).member.backupUrl).toBe(url);
  });

  test('writes the unit of deploy/systemd, with a memory limit', async () => {
    await run(...THREE);
    const afterTitle = (text: string) => text.slice(text.indexOf('[Unit]'));
    const shipped = fs.readFileSync(join(REPO_ROOT, 'deploy/systemd/keel.service'), 'utf8');
    const unit = afterTitle(read('member-a/keel.service'));
    expect(unit).toMatch(/^MemoryMax=\d+%$/m);
    expect(unit.replace(/^#.*\nMemoryMax=.*\n/m, '')).toBe(afterTitle(shipped));
  });

  const withSystemd = { ...extended, ...skipFor(!onPath('systemd-analyze') && 'no systemd-analyze on PATH') };
  test(
    'writes a drop-in for the backup with which systemd needs neither the mount nor the directory',
    withSystemd,
    async () => {
      await run(...THREE, '--backup-url', "file:///mnt/ä-b/it's 100%25n");
      const unit = join(parent, 'keel.service');
      const text = read('member-a/keel.service').replace('/usr/local/bin/keel', KEEL_PROGRAM);
      fs.writeFileSync(unit, text + read('member-a/backup.conf'), 'latin1');
      const env = { ...process.env, SYSTEMD_LOG_LEVEL: 'debug' };
      const { stdout } = spawnSync('systemd-analyze', ['verify', unit], { env, encoding: 'utf8' });
      expect(stdout).toContain("ReadWritePaths: -/mnt/ä-b/it's 100%n\n");
      expect(stdout).not.toMatch(/(Requires|RequiresMountsFor): \/?mnt/);
      for (const path of ['/mnt', '/mnt/ä-b', "/mnt/ä-b/it's 100%n"]) {
        const mount = String(execFileSync('systemd-escape', ['--path', '--suffix=mount', path])).trim();
        for (const kind of ['Wants', 'After']) expect(stdout).toContain(`${kind}: ${mount} `);
      }
    },
  );
});

describe('a mistake', () => {
  test.each([
    [[], 'has no cluster yet'],
    [['--renew'], 'has no cluster yet'],
    [['10.0.0.1'], 'is not NAME=HOST'],
    [['=10.0.0.1'], "cannot be a member's name"],
    [['../a=10.0.0.1'], "cannot be a member's name"],
    [['a,b=10.0.0.1'], "cannot be a member's name"],
    [['a\n=10.0.0.1'], "cannot be a member's name"],
    [['a='], 'is empty'],
    [['a=https://one'], 'is a URL'],
    [['a=one:2380'], 'has a port'],
    [['a=[::1]:2380'], 'has a port'],
    [['a=10.0.0.256'], 'neither a DNS name nor an IP address'],
    [['a=10.1'], 'neither a DNS name nor an IP address'],
    [['a=*.example.com'], 'neither a DNS name nor an IP address'],
    [['a=-oProxyCommand'], 'neither a DNS name nor an IP address'],
    [['a=one;two'], 'neither a DNS name nor an IP address'],
    [['a=one\n'], 'neither a DNS name nor an IP address'],
    [['a=bücher.example'], 'xn--'],
    [['a=0.0.0.0'], 'not the address of one machine'],
    [['a=::'], 'not the address of one machine'],
    [['a=fe80::1%eth0'], 'needs a zone'],
    [['a=one', 'A=two'], 'two members have the name A'],
    [['a=fd00::1', 'b=fd00:0::01'], 'a and b both have the host fd00::1'],
    [['a=localhost', 'b=10.0.0.2'], 'b cannot reach a'],
    [['a=one', '--user', 'root'], 'root has a certificate already'],
    [['a=one', '--user', 'x/y'], "cannot be a user's name"],
    [['a=one', '--user=ann', '--user=Ann'], 'differ only in case'],
    [['a=one', '--user'], 'flag needs an argument'],
    [['a=one', '--backup-url', '/mnt/backup'], '--backup-url must be file:///DIR or s3://'],
    [['a=one', '--backup-url', 'file:///a%0Ab'], 'control characters'],
    [['a=one', '--backup-url', 'file:///a%ff'], 'not UTF-8'],
    [['a=one', '--backupurl'], 'unknown flag: --backupurl'],
  ])('in %j is named, and nothing is written', async (args, error) => {
    await expect(run(...args)).rejects.toThrow(error);
    expect(fs.readdirSync(parent)).toEqual([]);
  });

  test('in the folder leaves it alone', async () => {
    fs.writeFileSync(join(parent, 'notes'), 'mine');
    await expect(init([parent, ...THREE])).rejects.toThrow('is not empty');
    await expect(init([join(parent, 'notes'), ...THREE])).rejects.toThrow('is a file');
    await expect(init(THREE)).rejects.toThrow('the directory comes first');
    expect(fs.readdirSync(parent)).toEqual(['notes']);
  });

  test.each([
    [['--replace-ca'], 'needs an argument'],
    [['--replace-ca=first'], 'takes the round'],
    [['--replace-ca=2'], 'the next is --replace-ca 1'],
    [['--replace-ca=1', 'd=10.0.0.4'], 'takes no other change'],
    [['--check', '--renew'], '--check only reads'],
    [['a=10.0.0.2'], 'a and b both have the host'],
    [['--remove', 'x'], 'there is no member "x" to remove; the members are a, b, c'],
    [['--remove', 'c', 'c=10.0.0.9'], 'c cannot both stay and be removed'],
    [['--remove', 'c', 'd=10.0.0.3'], 'c and d both have the host'],
    [['--remove=a', '--remove=b', '--remove=c', 'd=10.0.0.4'], 'no member with the data would be left'],
    [['d=10.0.0.4', 'e=10.0.0.1', '--renew'], 'a and e both have the host'],
  ])('in the later run %j changes nothing', async (args, error) => {
    await run(...THREE);
    const before = files();
    await expect(run(...args)).rejects.toThrow(error);
    expect(files()).toEqual(before);
  });
});

describe('a later run', () => {
  test('with the same arguments changes nothing, and prints the same commands', async () => {
    for (const args of [
      [...THREE, ...BACKUP],
      [...THREE, 'd=10.0.0.4'],
      ['--user=shop'],
      ['b=two'],
      ['--remove=c'],
      ['--replace-ca=1'],
    ]) {
      const commands = commandsIn(await run(...args));
      const before = files();
      expect(commandsIn(await run(...args))).toEqual(commands);
      expect(files()).toEqual(before);
    }
  });

  test("adds a machine, keeps the operator's edits, and names them", async () => {
    await run(...THREE, ...BACKUP);
    fs.appendFileSync(join(dir, 'member-a/keel.yaml'), 'quota-backend-bytes: 8GiB\n');
    fs.appendFileSync(join(dir, 'member-b/keel.service'), '# mine\n');
    const before = files();
    const printed = await run('d=10.0.0.4');
    expect(printed).toContain('You have changed "quota-backend-bytes" for other members');
    expect(printed.match(/\w\/install.sh.*/g)).toEqual([
      ...[...'abc'].map((name) => `${name}/install.sh --members`),
      'd/install.sh',
    ]);
    expect(changedSince(before)).toEqual([
      ...[...'abc'].flatMap((name) => [`member-${name}/install.sh`, `member-${name}/members`]),
      'operator/cluster.json',
      'operator/keelctl.env',
    ]);
    const { member } = await configOf('d');
    expect(member).toMatchObject({ backupUrl: BACKUP[1] });
    for (const name of 'abcd') expect(namesIn(name)).toEqual([...'abcd']);
    expect(read('operator/keelctl.env')).toContain('https://10.0.0.4:2379');
  });

  test("lists the peer URL that the operator has put into a member's settings", async () => {
    await run(...THREE);
    edit(join(dir, 'member-b/keel.yaml'), /:2380/g, ':7000');
    await run();
    expect(listOf('a')).toContain('b=https://10.0.0.2:7000');
  });

  test('removes a member from all lists, can take it back, and forgets it with its folder', async () => {
    await run(...THREE);
    const before = files();
    await run('--remove', 'c');
    for (const name of 'abc') expect(namesIn(name)).toEqual(['a', 'b']);
    expect(read('operator/keelctl.env') + (await run('--renew')) + (await run())).not.toContain('10.0.0.3');
    await run(THREE[2]!);
    expect(changedSince(before).filter((path) => !/\.(crt|p12|sh|json)$/.test(path))).toEqual([]);
    await run('--remove', 'c');
    fs.rmSync(join(dir, 'member-c'), { recursive: true });
    await run();
    expect(JSON.stringify(files())).not.toMatch(/member-c|10\.0\.0\.3/);
  });

  test.each([
    ['10.0.0.11', '10.0.0.11', '10.0.0.11', 'IP Address:10.0.0.11'],
    ['fd00::1', '[fd00::1]', '[fd00::1]', 'IP Address:FD00:0:0:0:0:0:0:1'],
    ['one.example', 'one.example', '0.0.0.0', 'DNS:one.example'],
  ])(
    "moves a member to %s, and keeps its keys and the operator's edits",
    async (host, inUrl, listened, inCertificate) => {
      await run(...THREE);
      edit(join(dir, 'member-a/keel.yaml'), 'retention: 0h60m', 'retention: 2h');
      const before = files();
      await run(`a=${host}`);
      expect(await configOf('a')).toMatchObject({
        member: { advertiseClientUrls: [`https://${inUrl}:2379`], autoCompactionRetention: 7_200_000 },
        options: { listenClientUrls: [`https://${listened}:2379`], listenPeerUrls: [`https://${listened}:2380`] },
      });
      expect(listOf('b')).toContain(`a=https://${inUrl}:2380`);
      for (const port of ['server', 'peer']) expect(certificate(`member-a/${port}`).subjectAltName).toBe(inCertificate);
      expect(changedSince(before).filter((path) => /\.(crt|key)$/.test(path))).toEqual([
        'member-a/peer.crt',
        'member-a/server.crt',
      ]);
    },
  );

  test('does not give a new machine the folder of a removed member', async () => {
    await run(...THREE);
    const cluster = JSON.parse(read('operator/cluster.json'));
    cluster.members.pop();
    fs.writeFileSync(join(dir, 'operator/cluster.json'), JSON.stringify(cluster));
    await expect(run('c=10.0.0.9')).rejects.toThrow('member-c is left from an earlier member');
    fs.rmSync(join(dir, 'member-c'), { recursive: true });
    await run('c=10.0.0.9');
    expect(listOf('a')).toContain('c=https://10.0.0.9:2380');
  });

  test('renews every certificate but those of the CAs, and nothing else', async () => {
    await run(...THREE, ...BACKUP, '--user', 'shop');
    const before = files();
    await run('--renew');
    const leaves = Object.keys(before).filter((path) => /(server|peer|root|client|http)\.crt$/.test(path));
    expect(changedSince(before).filter((path) => !path.endsWith('install.sh'))).toEqual(
      [...leaves, 'operator/browser.p12'].sort(),
    );
    for (const name of leaves.map((path) => path.replace('.crt', '')))
      expect(certificate(name).checkPrivateKey(createPrivateKey(read(`${name}.key`)))).toBe(true);
  });

  test("adds a backup, and keeps the backup's key for another URL, even if that file was taken away", async () => {
    await run(...THREE);
    const printed = await run(...BACKUP);
    const publicKey = /age1\w+/.exec(read('operator/backup.key'))![0];
    expect(printed).toContain(`\nbackup-url: "${BACKUP[1]}"\nbackup-encrypt-to: ${publicKey}\n`);
    fs.rmSync(join(dir, 'operator/backup.key'));
    expect(await run('--backup-url', 'file:///mnt/other')).toContain(`backup-encrypt-to: ${publicKey}\n`);
    expect(files()).not.toHaveProperty(['operator/backup.key']);
  });

  test.each(['ca.key', 'peer-ca.key', 'ca.crt'])('does not replace a missing %s', async (name) => {
    await run(...THREE);
    fs.rmSync(join(dir, 'operator', name));
    const before = files();
    await expect(run('d=10.0.0.4')).rejects.toThrow(`${name} is missing. Put it back`);
    expect(files()).toEqual(before);
  });

  test('renews with the first CA in a file, once the operator has put its key in place', async () => {
    await run(...THREE);
    await init([join(parent, 'spare'), 'a=localhost']);
    const spare = (name: string) => fs.readFileSync(join(parent, 'spare/operator', name), 'utf8');
    fs.writeFileSync(join(dir, 'operator/ca.crt'), spare('ca.crt') + read('operator/ca.crt'));
    await expect(run('--renew')).rejects.toThrow('ca.key is not the unencrypted key of');
    fs.writeFileSync(join(dir, 'operator/ca.key'), spare('ca.key'));
    await run('--renew');
    expect(certificate('member-a/server').verify(new X509Certificate(spare('ca.crt')).publicKey)).toBe(true);
  });

  test('completes an interrupted run, whichever file of a member or user is missing', async () => {
    const args = ['a=10.0.0.1', ...BACKUP, '--user', 'shop'];
    fs.mkdirSync(join(dir, '.keel-init-killed'), { recursive: true });
    await run(...args);
    expect(fs.readdirSync(dir).sort()).toEqual(['member-a', 'operator', 'user-shop']);
    const paths = Object.keys(files()).sort();
    for (const path of paths.filter((one) => !one.startsWith('operator/'))) {
      fs.renameSync(join(dir, path), join(dir, `${path}.0123abcd-123-0123abcd.part`));
      await run(...args);
      expect(Object.keys(files()).sort()).toEqual(paths);
      for (const name of ['member-a/server', 'member-a/peer', 'user-shop/client'])
        expect(certificate(name).checkPrivateKey(createPrivateKey(read(`${name}.key`)))).toBe(true);
    }
  });

  test('gives old and new members the key in backup.key, and keeps a second key', async () => {
    await run(...THREE, ...BACKUP);
    edit(join(dir, 'member-a/keel.yaml'), /age1\w+/, '$&,age1second');
    const key = await replaceBackupKey();
    expect(await run('d=10.0.0.4')).toMatch(
      /backup.key has a new key.*changed "backup-encrypt-to".*keelctl backup now/s,
    );
    const keysOf = (name: string) => read(`member-${name}/keel.yaml`).match(/age1\w+/g);
    expect([...'abd'].map(keysOf)).toEqual([[key, 'age1second'], [key], [key]]);
  });

  test.each(['d=10.0.0.4', 'b=10.0.0.9', '--user=shop'])(
    'with %s names the earliest expiry of all certificates',
    async (arg) => {
      await runDaysAgo(330, ...THREE);
      const day = new Date(certificate('member-a/peer').validTo).toISOString().slice(0, 10);
      expect((await run(arg)).match(/\d{4}-\d\d-\d\d/g)).toEqual([day]);
    },
  );

  test('recommends new CAs when a renewal can no longer help', async () => {
    await runDaysAgo(3600, ...THREE);
    expect(await run('--renew')).toContain('Before that day, run keel init again with --replace-ca 1');
  });

  test('gives a user a certificate without a common name, for the JSON gateway', async () => {
    await run(...THREE, '--user=db');
    expect(certificate('user-db/http').subject).toBe('O=db');
    expect(certificate('user-db/http').verify(certificate('member-a/ca').publicKey)).toBe(true);
  });

  test.each([
    ['', () => {}],
    [" after the operator's folder was lost", () => fs.rmSync(join(dir, 'operator'), { recursive: true })],
  ])('replaces the CAs and keys%s, and each round fits the one before', async (loss, lose) => {
    await run(...THREE, ...BACKUP, '--user=shop');
    await run('--remove=c');
    const first = files();
    lose();
    if (loss !== '') await expect(run(...THREE)).rejects.toThrow('Put your copy of operator/ back');
    const pairs = [
      ['member-a/peer-ca', 'member-c/peer'],
      ['member-b/ca', 'user-shop/client'],
      ['user-shop/ca', 'member-a/server'],
    ];
    const trust = (truster: typeof first, holder: typeof first) =>
      pairs.map(([cas, leaf]) =>
        truster[`${cas}.crt`]!.split(/(?=-----BEGIN)/).some((ca) =>
          new X509Certificate(holder[`${leaf}.crt`]!).verify(new X509Certificate(ca).publicKey),
        ),
      );
    for (const round of '112233') {
      const before = files();
      await run('--replace-ca', round);
      expect([...trust(before, files()), ...trust(files(), before)]).not.toContain(false);
    }
    expect(trust(files(), first)).not.toContain(true);
    expect(Object.keys(files()).sort()).toEqual(Object.keys(first).sort());
    const kept = Object.keys(first).filter((path) => /\.(key|password)$/.test(path) && read(path) === first[path]);
    expect(kept.sort()).toEqual(loss === '' ? ['operator/backup.key', 'operator/root.password'] : []);
    expect(namesIn('a')).toEqual(['a', 'b']);
  });

  test('is refused while another one works in the folder', async () => {
    await run(...THREE);
    const unlock = lockFile(join(dir, 'operator/lock'), 'exclusive')!;
    await expect(run('--renew').finally(unlock)).rejects.toThrow('another keel init is working');
  });
});

describe('install.sh', { ...extended, ...needsSystem('linux') }, () => {
  test("keeps the machine's edited files, and refuses another member's machine", async () => {
    const machines = new Machines({ startsMembers: false });
    try {
      const install = (member: string, option = '') =>
        machines.run([`scp -rp ${member} root@one:`, `ssh root@one sh ${member.split('/')[1]}/install.sh ${option}`]);
      for (const name of ['ours', 'theirs']) await init([join(machines.dir, name), ...THREE]);
      await expect(install('ours/member-a', '--renew')).rejects.toThrow('is not installed on this machine');
      await install('ours/member-a');
      const config = machines.pathOn('one', 'etc/keel/keel.yaml');
      fs.writeFileSync(config, 'edited');
      expect(await install('ours/member-a')).toMatch(/kept .*keel.yaml, which differs/);
      await install('ours/member-a', '--renew');
      for (const other of ['ours/member-b', 'theirs/member-a'])
        await expect(install(other)).rejects.toThrow('this machine has the member a of');
      expect(fs.readFileSync(config, 'utf8')).toBe('edited');
      const key = fs.readFileSync(machines.pathOn('one', 'etc/keel/peer.key'));
      expect(key).toEqual(fs.readFileSync(join(machines.dir, 'ours/member-a/peer.key')));
    } finally {
      machines.close();
    }
  });

  test('refuses an older list, expired certificates and a skipped round', async () => {
    const machines = new Machines({ startsMembers: false });
    try {
      dir = join(machines.dir, 'prod');
      const install = (option = '') =>
        machines.run(['scp -rp prod/member-a root@one:', `ssh root@one sh member-a/install.sh ${option}`]);
      await runDaysAgo(400, ...THREE);
      await expect(install()).rejects.toThrow('have expired');
      await run('--renew');
      await machines.run(['cp -Rp prod/operator safe']);
      await run('d=10.0.0.4');
      await install();
      await machines.run(['rm -r prod/*', 'mv safe prod/operator']);
      expect(await run('--remove=c')).toContain('keelctl member list');
      await expect(install('--members')).rejects.toThrow(/older copy.*d=https:..10.0.0.4/s);
      await run(THREE[2]!, 'd=10.0.0.4');
      await install('--members');
      for (const round of '12') await run('--replace-ca', round);
      await expect(install('--renew')).rejects.toThrow('does not trust the CA');
      await install();
      expect(fs.readFileSync(machines.pathOn('one', 'etc/keel/ca.crt'), 'utf8')).toBe(read('operator/ca.crt'));
    } finally {
      machines.close();
    }
  });

  test(
    "brings the files of Keel 0.5.0 up to date, follows each new host, and keeps the machine's edits",
    extended,
    async () => {
      const machines = new Machines({ startsMembers: false });
      try {
        dir = join(machines.dir, 'prod');
        const config = machines.pathOn('one', 'etc/keel/keel.yaml');
        const install = (option = '') =>
          machines.run(['scp -rp prod/member-a root@one:', `ssh root@one sh member-a/install.sh ${option}`]);
        const expectSameEdits = () => {
          const copied = fs.readFileSync(machines.pathOn('one', 'root/member-a/keel.yaml'), 'utf8');
          expect(fs.readFileSync(config, 'utf8')).toBe(copied.replace('retention: 1h', 'retention: 2h'));
        };
        // The certificates of the fixture are valid at its time.
        const { at } = unpack('0.5.0', machines.dir);
        const clock = vi.spyOn(Date, 'now').mockReturnValue(at);
        onTestFinished(() => clock.mockRestore());
        fs.writeFileSync(join(machines.dir, 'sbin/date'), `#!/bin/sh\necho ${Math.floor(at / 1000)}\n`, {
          mode: 0o755,
        });
        await install();
        edit(config, 'retention: 1h', 'retention: 2h');
        const key = createPrivateKey(read('user-shop/client.key'));

        expect(await run('--user', 'shop')).toContain('member-a/install.sh --members');
        expect(read('user-shop/client.key')).toBe(key.export({ type: 'pkcs8', format: 'pem' }));
        for (const name of 'ab')
          expect((await configOf(name)).member).toMatchObject({
            membersFile: '/etc/keel/members',
            initialClusterState: 'new',
          });
        expect(namesIn('a')).toEqual(['a', 'b']);
        fs.writeFileSync(join(machines.dir, 'bin/keel'), '#!/bin/sh\necho --data-dir\n');
        await expect(install('--members')).rejects.toThrow('too old for these files');
        machines.installKeel();
        await install('--members');
        expectSameEdits();

        const unit = fs.readFileSync(machines.pathOn('one', 'etc/systemd/system/keel.service'), 'utf8');
        expect(unit).toBe(fs.readFileSync(machines.pathOn('one', 'root/member-a/keel.service'), 'utf8'));
        expect(unit.match(/TimeoutStopSec.*/g)).toEqual(['TimeoutStopSec=240']);

        await replaceBackupKey();
        await run('a=10.9.9.9');
        await expect(install('--renew')).rejects.toThrow('a has another host now');
        for (const host of ['fd00::1', 'one.example']) {
          await run(`a=${host}`);
          await install();
          expectSameEdits();
        }
      } finally {
        machines.close();
      }
    },
  );
});

test('a new cluster compacts adaptively, and a cluster with the fixed hour of 0.6.0 keeps it, also on a new member', async () => {
  await run(...THREE);
  for (const name of ['a', 'b', 'c']) {
    expect((await configOf(name)).member.compactNearQuota).toBe(true);
    edit(join(dir, `member-${name}/keel.yaml`), 'adaptive-compaction: true', '');
    edit(join(dir, `member-${name}/keel.yaml`), 'retention: 0h60m', 'retention: 1h');
  }
  await run('d=10.0.0.44');
  for (const name of ['a', 'd']) {
    expect((await configOf(name)).member).toMatchObject({
      compactNearQuota: false,
      autoCompactionRetention: 3_600_000,
    });
  }
});
