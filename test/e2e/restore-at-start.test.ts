/** --restore-from with real processes that are confined as in a pod, a real S3 server, encryption, and etcd's own client. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { keyAt, repeat, valueAt } from '../support/memory/data.js';
import { anonymousMiB } from '../support/memory/gauge.js';
import { toldOfLimit } from '../support/memory/limit-files.js';
import { describeIsolated } from '../support/network/isolated.js';
import { findProgram } from '../support/programs/binaries.js';
import { runProgram } from '../support/programs/ctl.js';
import { Etcdctl } from '../support/programs/etcdctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { BUCKET, startSeaweedfs } from '../support/servers/seaweedfs.js';
import { until } from '../support/time/until.js';
import { TESTS_ALL } from '../support/vitest/slow.js';
import { needs } from '../support/vitest/tiers.js';

const URL = `s3://${BUCKET}/cluster`;
const LIMIT_MIB = 192;
/** With `test:all`, the store is larger than the memory limit. */
const KEYS = TESTS_ALL ? 30_000 : 500;
const VALUE_BYTES = 10_000;
/** Leaves only the folder in $0 writable. */
const READ_ONLY_ROOT = 'mount --bind "$0" "$0" && mount -o remount,bind,ro / && exec "$@"';

async function etcdctl(cluster: Cluster, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await new Etcdctl(cluster).run([
    '--command-timeout=30s',
    '--dial-timeout=30s',
    ...args,
  ]);
  expect(code, stderr).toBe(0);
  return stdout;
}

/** Writes a key as root, and waits until the backup has it. @returns its revision */
async function putAndBackUp(cluster: Cluster, value: string): Promise<number> {
  const { revision } = JSON.parse(await etcdctl(cluster, '--user=root:secret', 'put', 'last', value, '-w=json')).header;
  const backedUp = async ({ endpoint }: { endpoint: string }): Promise<number> =>
    Number(/^keel_backup_revision (\d+)$/m.exec(await (await fetch(`http://${endpoint}/metrics`)).text())?.[1]);
  await until(async () => (await Promise.all(cluster.members.map(backedUp))).includes(revision), 'the backup', 300_000);
  return revision;
}

async function loseAll(cluster: Cluster): Promise<void> {
  await Promise.all(cluster.names.map((name) => cluster.kill9(name)));
  for (const { dataDir } of cluster.members) rmSync(dataDir, { recursive: true });
}

/** Starts the members that do not run. @returns the one that exits */
async function failedStart({ members }: Cluster) {
  for (const { process } of members) if (!process.running) process.start();
  const { process: failed } = await until(() => members.find(({ process }) => !process.running));
  expect(await failed.exited()).toBe('exited with code 1');
  for (const { process } of members) expect(process.log()).not.toMatch(/ready to serve|AGE-SECRET-KEY-1/i);
  return failed;
}

describeIsolated(import.meta.url, 'a lost cluster', needs('weed', 'etcdctl'), () => {
  test('comes back from an encrypted backup in S3, from the backup that it has then written, and from a snapshot file', {
    timeout: 800_000,
  }, async () => {
    const s3 = await startSeaweedfs();
    onTestFinished(() => s3.stop());
    const dir = mkdtempSync(join(tmpdir(), 'keel-restore-'));
    onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
    const identity = await generateIdentity();
    const keyFile = join(dir, 'key');
    const cluster = await Cluster.start({
      kind: 'keel',
      baseDir: dir,
      flags: [
        '--auto-rejoin',
        '--bcrypt-cost=4',
        `--backup-url=${URL}`,
        `--backup-encrypt-to=${await identityToRecipient(identity)}`,
      ],
      env: s3.env,
      wrapper: () => [...toldOfLimit(LIMIT_MIB << 20), 'sh', '-c', READ_ONLY_ROOT, dir],
      readyTimeoutMs: 300_000,
    });
    onTestFinished(() => cluster.dispose());
    const processes = cluster.members.map(({ process }) => process);
    const asRoot = (...args: string[]) => etcdctl(cluster, '--user=root:secret', ...args);

    const client = new KeelClient({ endpoints: cluster.endpoints });
    await repeat(KEYS, 16, (i) => client.put(keyAt(i, 10), valueAt(i, VALUE_BYTES))).finally(() => client.close());
    const lease = (await etcdctl(cluster, 'lease', 'grant', '3600')).split(' ')[1]!;
    await etcdctl(cluster, 'put', 'leased', 'x', `--lease=${lease}`);
    await etcdctl(cluster, 'user', 'add', 'root:secret');
    await etcdctl(cluster, 'auth', 'enable');
    const lostRevision = await putAndBackUp(cluster, 'first');
    const readKeys = async () => {
      const { count, kvs } = JSON.parse(await asRoot('get', '--prefix', 'k', '--limit=500', '-w=json'));
      return { count, kvs };
    };
    const keys = await readKeys();
    await loseAll(cluster);

    for (const { spec } of processes) spec.flags.push(`--restore-from=${URL}`, `--restore-identity-file=${keyFile}`);
    const mistyped = identity.slice(0, -1);
    writeFileSync(keyFile, mistyped);
    const founder = await failedStart(cluster);
    expect(founder.log()).toContain('is encrypted to a key that --restore-identity-file does not have');

    let peakMiB = 0;
    const sampler = setInterval(
      () => (peakMiB = Math.max(peakMiB, ...processes.map(({ pid }) => anonymousMiB(pid)))),
      10,
    );
    onTestFinished(() => clearInterval(sampler));
    writeFileSync(keyFile, `# created: today\n${identity}\n`);
    founder.start();
    await until(() => founder.log().includes('restoring the cluster'));
    await founder.kill9();
    founder.start();
    await cluster.allReady();
    expect(await readKeys()).toEqual(keys);
    expect(await asRoot('lease', 'timetolive', '--keys', lease)).toContain('[leased]');
    expect((await new Etcdctl(cluster).run(['get', 'last'])).stderr).toContain('user name is empty');
    const resumed = await new Etcdctl(cluster).run([
      '--user=root:secret',
      'watch',
      'last',
      `--rev=${lostRevision + 1}`,
    ]);
    expect(resumed.stderr).toContain('required revision has been compacted');

    rmSync(keyFile);
    await Promise.all(processes.map((process) => process.kill9()));
    await cluster.restart(...cluster.names);
    expect(await putAndBackUp(cluster, 'second')).toBe(lostRevision + 1_000_000_001);
    await loseAll(cluster);

    writeFileSync(keyFile, identity);
    const histories = (await failedStart(cluster)).log().match(/\d{10}-\w+-\w{8}(?= \(revisions)/g) ?? [];
    expect(histories).toHaveLength(2);
    await Promise.all(processes.map((process) => process.kill9()));
    for (const { spec } of processes) spec.flags.push(`--restore-history=${histories[1]}`);
    await cluster.restart(...cluster.names);
    expect(await asRoot('get', 'last')).toBe('last\nsecond\n');
    expect(await readKeys()).toEqual(keys);

    const file = join(dir, 'snapshot.db');
    await asRoot('put', 'last', 'third');
    const save = [
      `--endpoints=${cluster.endpoints[0]}`,
      '--user=root:secret',
      '--dial-timeout=30s',
      'snapshot',
      'save',
      file,
    ];
    await runProgram(findProgram('etcdctl')!, { args: save });
    await loseAll(cluster);
    await s3.put('files/snapshot.db', readFileSync(file));
    for (const { spec } of processes)
      spec.flags.push(`--restore-from=s3://${BUCKET}/files/snapshot.db`, '--restore-history=');
    await cluster.restart(...cluster.names);
    expect(await asRoot('get', 'last')).toBe('last\nthird\n');
    expect(await readKeys()).toEqual(keys);
    expect(peakMiB).toBeLessThan(LIMIT_MIB);
  });
});
