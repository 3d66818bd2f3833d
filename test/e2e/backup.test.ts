/** The whole way of a backup: three members under load, encryption, a real S3 server, and a restore into Keel and into etcd. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { Writers } from '../support/clients/writers.js';
import { describeIsolated, isIsolated } from '../support/network/isolated.js';
import { findProgram, KEEL_PROGRAM } from '../support/programs/binaries.js';
import { runKeelctl, runProgram } from '../support/programs/ctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { ApiServer } from '../support/servers/kube-apiserver.js';
import { sleep } from '../support/servers/member-process.js';
import { ACCESS_KEY, BUCKET, SECRET_KEY, startSeaweedfs } from '../support/servers/seaweedfs.js';
import { untilPasses } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

const URL = `s3://${BUCKET}/cluster`;
const WAIT = { timeout: 120_000, interval: 100 };
const KEELUTL = join(dirname(KEEL_PROGRAM), 'keelutl.js');

const SECRETS = '/api/v1/namespaces/kube-system/secrets';
const SECRET = { metadata: { name: 's' }, data: { password: 'aHVudGVyMg==' } };

async function withApiServer(cluster: Cluster, work: (api: ApiServer) => Promise<void>): Promise<void> {
  const api = await ApiServer.start(cluster.endpoints, ['--etcd-compaction-interval=0']);
  await work(api).finally(() => api.stop());
}

async function ctl(cluster: Cluster, ...args: string[]): Promise<string> {
  const endpoints = cluster.endpoints.join(',');
  const { code, out, err } = await runKeelctl({ args: ['--endpoints', endpoints, '--command-timeout=60s', ...args] });
  expect(code, err).toBe(0);
  return out;
}

async function stateOf(cluster: Cluster) {
  const hash = await cluster.client('m1').hashKv(0, 60_000);
  expect(hash.ok).toBe(true);
  const [users, roles] = [await ctl(cluster, 'user', 'list'), await ctl(cluster, 'role', 'list')];
  // The list also has the leases of kube-apiserver, which may end at any time, and its order is that of their expiry.
  const lease = /"lease":(\d+)/.exec(await ctl(cluster, 'get', '/leased', '-w', 'json'))![1]!;
  return {
    hash,
    users,
    roles,
    lease,
    hasLease: (await ctl(cluster, 'lease', 'list')).includes(BigInt(lease).toString(16)),
  };
}

/** @returns a folder that lasts as long as the test, and the URL of a backup in it */
function backupFolder(): { dir: string; url: string } {
  const dir = mkdtempSync(join(tmpdir(), 'keel-backup-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return { dir, url: pathToFileURL(join(dir, 'backup')).href };
}

function backedUp(cluster: Cluster, revision: number): Promise<void> {
  return untilPasses(async () => {
    const metrics = await (await fetch(`http://${cluster.member(await cluster.leader()).endpoint}/metrics`)).text();
    expect(Number(/^keel_backup_revision (\d+)$/m.exec(metrics)?.[1])).toBeGreaterThanOrEqual(revision);
  }, WAIT);
}

/** Writes through every member until `stop` is called. */
function startLoad(cluster: Cluster): Writers {
  const names = [...cluster.names, ...cluster.names];
  const put = async (i: number, writer: number) => {
    const [key, value] = [`/app/${writer}/${i % 50}`, String(i).padEnd(i % 20 === 0 ? 6000 : 100)];
    const { ok } = await cluster.client(names[writer]!).run({ kind: 'put', key, value, lease: '0' } as never, 10_000);
    if (!ok) await sleep(50);
    return ok ? key : undefined;
  };
  const load = new Writers(put, { count: names.length });
  onTestFinished(() => load.stop());
  return load;
}

describeIsolated(import.meta.url, 'a backup in S3', needs('weed', 'etcd-3.7', 'kube-apiserver'), () => {
  test('has the state before a deletion when two leaders were killed and all members are gone', {
    timeout: 800_000,
  }, async () => {
    const s3 = await startSeaweedfs();
    onTestFinished(() => s3.stop());
    const dir = mkdtempSync(join(tmpdir(), 'keel-backup-'));
    onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
    const run = async (program: string, ...args: string[]): Promise<string> => {
      const { code, out, err } = await runProgram(program, { args, env: s3.env }, 180_000);
      expect(code, err).toBe(0);
      return out;
    };
    const keelutl = (...args: string[]) => run(process.execPath, KEELUTL, ...args);
    const identity = await generateIdentity();
    const key = join(dir, 'key');
    writeFileSync(key, identity);
    const cluster = await Cluster.start({
      kind: 'keel',
      keelFlags: ['--backup-url', URL, '--backup-encrypt-to', await identityToRecipient(identity)],
      env: s3.env,
      electionMs: 2000,
      lossyDisk: true,
    });
    onTestFinished(() => cluster.dispose());
    await backedUp(cluster, 1);
    await withApiServer(cluster, async (api) => expect((await api.call('POST', SECRETS, SECRET)).status).toBe(201));

    const load = startLoad(cluster);
    await ctl(cluster, 'role', 'add', 'reader');
    await ctl(cluster, 'user', 'add', 'ada:secret');
    await ctl(
      cluster,
      'put',
      '/leased',
      'x',
      `--lease=${(await ctl(cluster, 'lease', 'grant', '3600')).split(' ')[1]}`,
    );
    await load.waitForMore(300, WAIT.timeout);
    await ctl(cluster, 'compaction', '100', '--physical');
    const logs: string[] = [];
    for (let i = 0; i < 2; i++) {
      const leader = await cluster.leader();
      await cluster.kill9(leader);
      logs.push(cluster.member(leader).process.log());
      await load.waitForMore(300, WAIT.timeout);
      await cluster.restart(leader);
    }
    await load.stop();
    // A put that failed may still be applied, but not after a later write through the same member.
    for (const { name } of cluster.members) {
      const put = () =>
        cluster.client(name).run({ kind: 'put', key: '/last', value: name, lease: '0' } as never, 60_000);
      await untilPasses(async () => expect((await put()).ok).toBe(true), WAIT);
    }
    const revision = await cluster.converged();
    const time = new Date();
    const recorded = await stateOf(cluster);
    expect(recorded.hasLease).toBe(true);
    await ctl(cluster, 'del', '--prefix', '/app/');
    await backedUp(cluster, revision + 1);
    logs.push(...cluster.members.map((member) => member.process.log()));
    await cluster.dispose();

    for (const secret of [ACCESS_KEY, SECRET_KEY]) expect(logs.join()).not.toContain(secret);
    expect(await keelutl('backup', 'verify', URL, '-i', key)).toContain(`revisions 1 to ${revision + 1},`);
    const file = join(dir, 'before.db');
    expect(await keelutl('backup', 'export', URL, file, '-i', key, '--time', time.toISOString())).toContain(
      `revision ${revision} `,
    );
    for (const kind of ['keel', 'etcd'] as const) {
      const restored = await Cluster.create({ kind, etcd: 'etcd-3.7', size: 1 });
      onTestFinished(() => restored.dispose());
      const { dataDir, peerPort } = restored.member('m1');
      const peer = `http://127.0.0.1:${peerPort}`;
      const args = [
        'snapshot',
        'restore',
        file,
        `--data-dir=${dataDir}`,
        '--name=m1',
        `--initial-cluster=m1=${peer}`,
        `--initial-advertise-peer-urls=${peer}`,
      ];
      await (kind === 'keel' ? keelutl(...args) : run(join(dirname(findProgram('etcd-3.7')!), 'etcdutl'), ...args));
      await restored.restart('m1');
      expect(await stateOf(restored), kind).toEqual(recorded);
      if (kind === 'etcd') continue;
      await withApiServer(restored, async (api) =>
        expect((await api.call('GET', `${SECRETS}/s`)).body).toMatchObject(SECRET),
      );
    }
  });
});

// The group above runs this file again in a network namespace, where this test need not be repeated.
if (!isIsolated()) {
  test(
    'a rolling upgrade from the previous release leaves no gap, and the old files give the same hash as before',
    { ...needs('keel-previous'), timeout: 400_000 },
    () => upgradeFrom(findProgram('keel-previous')!),
  );

  async function upgradeFrom(old: string): Promise<void> {
    const { dir, url } = backupFolder();
    const run = async (keelutl: string, ...args: string[]): Promise<string> => {
      const { code, out, err } = await runProgram(process.execPath, { args: [keelutl, ...args] }, 120_000);
      expect(code, err).toBe(0);
      return out;
    };
    const hashOf = async (keelutl: string, revision: number, name: string): Promise<string> => {
      await run(keelutl, 'backup', 'export', url, join(dir, name), `--revision=${revision}`);
      return run(KEELUTL, 'hashkv', join(dir, name));
    };
    const cluster = await Cluster.create({ kind: 'keel', keelFlags: ['--backup-url', url], electionMs: 2000 });
    onTestFinished(() => cluster.dispose());
    for (const { process } of cluster.members) process.spec.program = old;
    await cluster.restart('m1', 'm2', 'm3');
    const put = async () => JSON.parse(await ctl(cluster, 'put', 'k', 'v', '-w', 'json')).header.revision as number;
    await backedUp(cluster, 1);
    const before = await put();
    await backedUp(cluster, before);
    const recorded = await hashOf(`${old}utl`, before, 'old.db');

    const load = startLoad(cluster);
    // The leader goes second, so that an old member leads a new one, and maybe the other way round.
    const leader = await cluster.leader();
    const [first, last] = cluster.members.filter(({ name }) => name !== leader);
    for (const member of [first!, cluster.member(leader), last!]) {
      await cluster.stop(member.name);
      member.process.spec.program = KEEL_PROGRAM;
      await cluster.restart(member.name);
    }
    await load.stop();
    const after = await put();
    await backedUp(cluster, after);
    await cluster.dispose();
    expect(await run(KEELUTL, 'backup', 'verify', url)).toMatch(
      /^history \S+: no file .*\n.*\n {2}revisions 1 to \d+, .*\n$/,
    );
    expect(await hashOf(KEELUTL, before, 'new.db')).toBe(recorded);
    expect(await run(KEELUTL, 'backup', 'export', url, join(dir, 'last.db'), `--revision=${after}`)).toContain(
      `revision ${after} `,
    );
  }
}
