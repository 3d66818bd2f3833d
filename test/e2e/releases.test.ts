// @module-tag extended
/** What each earlier release has written opens whole in this one. The real etcdctl is the judge. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { KEEL_VERSION } from '../../src/index.js';
import type { Program } from '../support/programs/binaries.js';
import { findProgram, KEEL_PROGRAM, REPO_ROOT } from '../support/programs/binaries.js';
import { runEtcdctl, runProgram } from '../support/programs/ctl.js';
import { runKeelutl } from '../support/programs/utl.js';
import { Cluster } from '../support/servers/cluster.js';
import { until } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

/** The manual's table lists the releases, so none can be forgotten here. */
const VERSIONS = readFileSync(join(REPO_ROOT, 'docs/store/versions.md'), 'utf8')
  .match(/(?<=^\| )\d+\.\d+\.\d+/gm)!
  .filter((version) => version !== KEEL_VERSION);

const isAtLeast = (version: string, first: string): boolean => VERSIONS.indexOf(version) <= VERSIONS.indexOf(first);

function tempFolder(): string {
  const dir = mkdtempSync(join(tmpdir(), 'keel-releases-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

async function etcdctl({ endpoints }: Cluster, line: string, stdin: Buffer | string = ''): Promise<string> {
  const { code, out, err } = await runEtcdctl({
    args: [`--endpoints=${endpoints}`, '--command-timeout=30s', ...line.split(' ')],
    stdin,
  });
  expect(code, err).toBe(0);
  return out;
}

/** Writes some of everything that a store holds, up to revision 7. */
async function fill(cluster: Cluster): Promise<void> {
  const lease = (await etcdctl(cluster, 'lease grant 3600')).split(' ')[1];
  const users = ['user add ann:pw', 'role add app', 'role grant-permission app read a z', 'user grant-role ann app'];
  const keys = [
    'put a 1',
    'put a 2',
    'compact 3 --physical',
    'put gone 1',
    'del gone',
    `put leased 1 --lease=${lease}`,
  ];
  for (const line of [...users, ...keys]) await etcdctl(cluster, line);
  await etcdctl(cluster, 'put large', randomBytes(300_000));
}

async function contentOf(cluster: Cluster): Promise<unknown[]> {
  const keysAt = async (revision: number) =>
    JSON.parse(await etcdctl(cluster, `get a z --rev=${revision} -w json`)).kvs;
  const others = ['lease list', 'user get ann', 'role get app'].map((line) => etcdctl(cluster, line));
  return Promise.all([keysAt(0), keysAt(4), ...others]);
}

for (const version of VERSIONS) {
  const release = `keel-${version}` as Program;
  const hasBackups = isAtLeast(version, '0.3.0');

  describe(`Keel ${version}`, { ...needs(release, 'etcdctl'), timeout: 300_000 }, () => {
    test(`its data directory opens after a crash${hasBackups ? ', and its backup restores' : ''}`, async () => {
      const dir = tempFolder();
      const url = pathToFileURL(join(dir, 'backup')).href;
      const flags = ['--bcrypt-cost=4', ...(hasBackups ? [`--backup-url=${url}`] : [])];
      const cluster = await Cluster.start({ kind: 'keel', size: 1, program: findProgram(release), flags });
      onTestFinished(() => cluster.dispose());
      const backedUp = (revision: number) =>
        until(
          async () =>
            !hasBackups ||
            (await runKeelutl(['backup', 'list', url, '-w', 'json'])).out.includes(`"lastRevision":${revision},`),
        );
      await backedUp(1);
      await fill(cluster);
      await backedUp(7);
      // A clean stop moves these writes into the store, and the crash leaves the next one in the log.
      await cluster.stop('m1');
      await cluster.restart('m1');
      const backupContent = await contentOf(cluster);
      await etcdctl(cluster, 'put last 1');
      const content = await contentOf(cluster);
      await cluster.kill9('m1');

      const member = cluster.member('m1');
      if (hasBackups) await expectRestored(url, join(dir, 'export.db'), backupContent);
      member.process.spec.program = KEEL_PROGRAM;
      await cluster.restart('m1');
      expect(await contentOf(cluster)).toEqual(content);
      await etcdctl(cluster, 'put after 1');
    });

    if (!isAtLeast(version, '0.5.0')) return;
    test('its folder of keel init takes another member and user, and keeps its CAs and secrets', async () => {
      const dir = join(tempFolder(), 'prod');
      const init = async (program: string, line: string): Promise<void> => {
        const { code, err } = await runProgram(
          process.execPath,
          { args: [program, 'init', dir, ...line.split(' ')] },
          120_000,
        );
        expect(code, err).toBe(0);
      };
      const read = (name: string): string => readFileSync(join(dir, name), 'utf8');
      await init(findProgram(release)!, 'a=127.0.0.1 --user shop --backup-url file:///backup');
      const kept = readdirSync(dir, { recursive: true, encoding: 'utf8' }).filter((name) =>
        /\.crt$|password|backup\.key$/.test(name),
      );
      const before = kept.map(read);
      await init(KEEL_PROGRAM, 'b=127.0.0.2 --user blog');
      expect(kept.map(read)).toEqual(before);
      expect(read('member-b/peer-ca.crt')).toBe(before[kept.indexOf(join('member-a', 'peer-ca.crt'))]);
      expect(read('member-b/keel.yaml')).toContain(/^backup-encrypt-to: .+/m.exec(read('member-a/keel.yaml'))![0]);
      expect(read('user-blog/client.crt')).toContain('BEGIN CERTIFICATE');
    });
  });
}

async function expectRestored(url: string, file: string, content: unknown[]): Promise<void> {
  const cluster = await Cluster.create({ kind: 'keel', size: 1 });
  onTestFinished(() => cluster.dispose());
  const { dataDir, peerPort } = cluster.member('m1');
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  const identity = ['--name=m1', `--initial-cluster=m1=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  expect(await runKeelutl(['backup', 'export', url, file, '--revision=7'])).toMatchObject({ code: 0 });
  expect(await runKeelutl(['snapshot', 'restore', file, `--data-dir=${dataDir}`, ...identity])).toMatchObject({
    code: 0,
  });
  await cluster.restart('m1');
  expect(await contentOf(cluster)).toEqual(content);
}
