// @module-tag extended
/** A backup holds no login token, and Keel 0.12.0, which still writes them, shares its history. */
import { mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { brotliDecompressSync } from 'node:zlib';
import { Decrypter, generateIdentity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { decodeInternalRequest, InternalAuthenticateRequest, InternalKind } from '../../src/base/wire/index.js';
import { parseFile } from '../../src/store/server/backup/layout/layout.js';
import { decodeLogFile } from '../../src/store/server/backup/layout/log-file.js';
import { findProgram, KEEL_PROGRAM } from '../support/programs/binaries.js';
import { runProgram } from '../support/programs/ctl.js';
import { ctl, ctlAt } from '../support/servers/cluster/etcdctl.js';
import type { ClusterOptions } from '../support/servers/cluster/options.js';
import type { Member } from '../support/servers/cluster.js';
import { Cluster } from '../support/servers/cluster.js';
import { PATIENCE_MS } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

const OLD = 'keel-previous';

class Backup {
  readonly dir = mkdtempSync(join(tmpdir(), 'keel-logins-'));
  readonly folder = join(this.dir, 'backup');
  readonly url = pathToFileURL(this.folder).href;
  identity = '';

  constructor() {
    onTestFinished(() => rmSync(this.dir, { recursive: true, force: true }));
  }

  /** Returns each snapshot and each file of the log, after its encryption and compression are undone. */
  async files(): Promise<{ name: string; bytes: Buffer }[]> {
    const names = readdirSync(this.folder, { recursive: true, encoding: 'utf8' });
    const decrypter = new Decrypter();
    if (this.identity) decrypter.addIdentity(this.identity);
    const read = async (name: string) => {
      const stored = readFileSync(join(this.folder, name));
      const bytes = brotliDecompressSync(this.identity ? await decrypter.decrypt(stored) : stored);
      return { name: name.replaceAll('\\', '/'), bytes };
    };
    return Promise.all(
      names.filter((name) => /\.(log|snap)(\.age)?$/.test(name) && !name.includes('.partial')).map(read),
    );
  }

  /** Waits for the first snapshot. Earlier entries are in that snapshot, and in no file of the log. */
  async begun(): Promise<void> {
    await expect.poll(async () => (await this.files()).some(({ name }) => name.includes('.snap'))).toBe(true);
  }

  /** Waits until the backup has the login of a token. @returns the token that its entry there would make */
  async copyOf(token: string): Promise<string> {
    const index = Number(token.split('.')[1]) + 1;
    const find = async () =>
      (await this.files())
        .filter(({ name }) => name.includes('/log/'))
        .flatMap(({ name, bytes }) => decodeLogFile(parseFile({ name, size: 1, modifiedAt: 0 })!, bytes, null))
        .flatMap(({ entries }) => entries)
        .find((entry) => entry.index === index);
    await expect.poll(find).toBeDefined();
    const { kind, body } = decodeInternalRequest((await find())!.data);
    expect(kind).toBe(InternalKind.AUTHENTICATE);
    return `${InternalAuthenticateRequest.decode(body).simpleToken}.${index - 1}`;
  }

  async expectWithout(tokens: readonly string[]): Promise<void> {
    for (const { name, bytes } of await this.files()) {
      for (const token of tokens)
        expect(bytes.includes(token.slice(0, 6)) || bytes.includes(token.slice(10, 16)), name).toBe(false);
    }
  }

  /** Both releases verify the one history, and export the same state from it. */
  async expectOneHistory(): Promise<void> {
    expect(readdirSync(join(this.folder, 'v2'))).toHaveLength(1);
    const states: string[] = [];
    for (const [i, keel] of [KEEL_PROGRAM, findProgram(OLD)!].entries()) {
      const keelutl = async (...args: string[]): Promise<string> => {
        const { code, out, err } = await runProgram(
          process.execPath,
          { args: [join(dirname(realpathSync(keel)), 'keelutl.js'), ...args] },
          60_000,
        );
        expect(code, out + err).toBe(0);
        return out;
      };
      await keelutl('backup', 'verify', this.url);
      await keelutl('backup', 'export', this.url, join(this.dir, `${i}.db`));
      states.push(await keelutl('snapshot', 'status', join(this.dir, `${i}.db`)));
    }
    expect(states[0]).toBe(states[1]);
  }
}

async function start(backup: Backup, options: ClusterOptions): Promise<Cluster> {
  const keelFlags = [`--backup-url=${backup.url}`, ...(options.keelFlags ?? [])];
  const cluster = await Cluster.start({ ...options, users: true, flags: ['--bcrypt-cost=4'], keelFlags });
  onTestFinished(() => cluster.dispose());
  await backup.begun();
  return cluster;
}

async function lead(cluster: Cluster, name: string): Promise<void> {
  const id = (await cluster.statuses(PATIENCE_MS)).get(name)!.memberId;
  const leader = await cluster.leader();
  if (leader !== name) await ctlAt(cluster, cluster.member(leader), 'move-leader', BigInt(id).toString(16));
}

function post({ clientUrl }: Member, path: string, body: object, token = ''): Promise<Response> {
  return fetch(`${clientUrl}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
    headers: token ? { authorization: token } : {},
  });
}

async function logIn(member: Member): Promise<string> {
  const response = await post(member, 'auth/authenticate', { name: 'root', password: 'secret' });
  return ((await response.json()) as { token: string }).token;
}

const works = async (member: Member, token: string): Promise<boolean> =>
  (await post(member, 'kv/range', { key: 'YQ==' }, token)).ok;

test(
  'an upgrade from 0.12.0 and back keeps one history, with no token of this release',
  needs(OLD, 'etcdctl'),
  async () => {
    const backup = new Backup();
    const cluster = await start(backup, { kind: OLD, size: 1 });
    const tokens: string[] = [];
    for (const [round, kind] of ([OLD, 'keel', OLD, 'keel'] as const).entries()) {
      if (round > 0) await cluster.startAs('m1', kind);
      await ctl(cluster, 'put', `key-${round}`, 'value');
      // The login is the last entry, so the next release compares its link with its own log.
      const token = await logIn(cluster.first);
      expect((await backup.copyOf(token)) === token).toBe(kind === OLD);
      if (kind !== OLD) tokens.push(token);
      await cluster.stop('m1');
    }
    await backup.expectWithout(tokens);
    await backup.expectOneHistory();

    const restored = await Cluster.start({ size: 1, keelFlags: ['--auto-rejoin', `--restore-from=${backup.url}`] });
    onTestFinished(() => restored.dispose());
    restored.user = cluster.user;
    expect(await ctl(restored, 'get', 'key-', '--prefix', '--keys-only')).toMatch(/key-0\s+key-1\s+key-2\s+key-3/);
    // A member waits for the index in a token, so the restored log must get past it.
    while (Number((await logIn(restored.first)).split('.')[1]) <= Number(tokens[1]!.split('.')[1]));
    expect(await works(restored.first, tokens[1]!)).toBe(false);
  },
);

test('members of both releases take turns at one history', needs(OLD, 'etcdctl'), async () => {
  const backup = new Backup();
  const cluster = await start(backup, { kinds: [OLD, 'keel', 'keel'] });
  for (const name of ['m1', 'm2', 'm1', 'm3']) {
    await lead(cluster, name);
    await ctl(cluster, 'put', name, 'value');
    await backup.copyOf(await logIn(cluster.member(name)));
  }
  for (const name of cluster.names) await cluster.kill9(name);
  await backup.expectOneHistory();
});

test('an encrypted backup holds no token, also of a login at an etcd', needs('etcd-3.7'), async () => {
  const backup = new Backup();
  backup.identity = await generateIdentity();
  const keelFlags = [`--backup-encrypt-to=${await identityToRecipient(backup.identity)}`];
  const cluster = await start(backup, { kinds: ['keel', 'keel', 'etcd-3.7'], etcd: 'etcd-3.7', keelFlags });
  const members = cluster.names.map((name) => cluster.member(name));
  const tokens = await Promise.all(members.map(logIn));
  for (const token of tokens) {
    const copy = await backup.copyOf(token);
    // No header can carry some control characters, so such a copy is not even sent.
    for (const member of members)
      expect([await works(member, token), await works(member, copy).catch(() => false)]).toEqual([true, false]);
  }
  await backup.expectWithout(tokens);
});
