// @module-tag extended
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { findProgram, KEEL_PROGRAM } from '../support/programs/binaries.js';
import { untilPasses } from '../support/time/until.js';
import { needsSystem } from '../support/vitest/systems.js';
import { needs } from '../support/vitest/tiers.js';
import { LocalCluster, processState, runIn } from './local-cluster.js';

const endpointOf = async (cluster: LocalCluster, at = 0) => (await cluster.status()).members[at]!.clientUrls[0]!;

function filesIn(dir: string): string[] {
  const names = readdirSync(dir, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => statSync(join(dir, name)).isFile()).sort();
}

describe('keel cluster', needsSystem('linux'), () => {
  test('restart takes new flags, keeps the folder and the address, and fails with the reason of the member', async () => {
    await using cluster = await LocalCluster.of(['a']);
    await cluster.ok('up --detach');
    const endpoint = await endpointOf(cluster);
    cluster.edit('"flags": {}', '"flags": { "quota-backend-bytes": 123456789 }');
    cluster.edit(endpoint, 'http://127.0.0.1:1');
    cluster.edit('"data"', '"elsewhere"');
    expect(await cluster.ok('restart a')).toMatch(
      /^"dataDir" of a has changed.*\n"listenClientUrls".*\nrestarted a\n$/,
    );
    expect(await (await fetch(`${endpoint}/metrics`)).text()).toMatch(/^etcd_server_quota_backend_bytes 1\.?23456789/m);
    cluster.edit('"quota-backend-bytes": 123456789', '"heartbeat-interval": 900');
    expect(await cluster.refused('restart a')).toMatch(/a has ended with status 1: .*--heartbeat-interval/);
    expect(await cluster.ok('logs a')).toContain('failed to verify flags');
  });

  test('restart suggests replacing a member whose data is rejected, but not one with a wrong flag', async () => {
    await using cluster = await LocalCluster.of(['a', 'b', 'c']);
    await cluster.ok('up --detach');
    const dataDir = join(cluster.dir, 'data', 'a');
    cluster.edit('"flags": {}', `"flags": { "audit-log-path": ${JSON.stringify(join(dataDir, 'member'))} }`);
    const wrongFlag = await cluster.refused('restart a');
    expect(wrongFlag).toMatch(/a has ended with status 1: .*audit/);
    expect(wrongFlag).not.toContain('keel cluster remove');

    cluster.edit(/"audit-log-path": ".*?"/, '"on-disk-damage": "stop"');
    rmSync(join(dataDir, 'member', 'wal'), { recursive: true });
    expect(await cluster.refused('restart a')).toMatch(/damaged log.*\n.*run "keel cluster remove a" and/);
    await cluster.ok('remove a');
    await cluster.ok('add a');
  });

  test('a member on the data of another cluster is not reported as serving, and never as the leader', async () => {
    await using cluster = await LocalCluster.of(['a', 'b', 'c']);
    await using other = await LocalCluster.of(['a']);
    await cluster.ok('up --detach');
    await other.ok('up --detach');
    // Each start of a single member is an election, and the leader with the highest term would count.
    while ((await other.status()).term! <= (await cluster.status()).term! + 2) await other.ok('restart a');
    await other.ok('stop');
    await cluster.ok('kill a');
    rmSync(join(cluster.dir, 'data', 'a'), { recursive: true });
    renameSync(join(other.dir, 'data', 'a'), join(cluster.dir, 'data', 'a'));

    const obstacle = 'a listens, but does not serve: it has the data of another cluster';
    expect(await cluster.ok('restart a')).toContain(obstacle);
    expect(await cluster.ok('heal')).toContain(obstacle);
    expect(['b', 'c']).toContain((await cluster.status()).leader);

    await cluster.ok('remove a');
    await cluster.ok('add a');
    expect(await cluster.ok('heal')).toBe('all faults have ended\n');
  });

  test('status and stop find a cluster whose file is broken or gone, but not the cluster of another file', async () => {
    await using cluster = await LocalCluster.of(['a']);
    await cluster.ok('up -d');
    const followed = cluster.ok('logs --follow');
    const { pid, members } = await cluster.status();
    writeFileSync(join(cluster.dir, 'other.json'), '{ "dataDir ');
    expect(await cluster.refused('stop --config other.json')).toContain('not JSON');
    cluster.edit('"members":', '"members"');
    expect(await cluster.refused('restart a')).toContain('colon expected in line 4');
    expect((await cluster.status()).members[0]).toMatchObject({ state: 'up', pid: members[0]!.pid });
    rmSync(cluster.file);
    await cluster.ok('stop');
    expect([pid, members[0]!.pid].map(processState)).toEqual(['gone', 'gone']);
    expect(await followed).toContain('keel: a ended');
  });

  test('a name wins over a role, and a restart without a quorum says that the member only listens', async () => {
    await using cluster = await LocalCluster.of(['follower', 'b']);
    await cluster.ok('up -d');
    expect(await cluster.ok('stop follower')).toBe('stopped follower\n');
    expect(await cluster.refused('kill leader')).toContain('there is no leader');
    expect(await cluster.ok('restart b')).toContain('b listens, but does not serve: it reaches no quorum');
    expect(await cluster.ok('restart follower')).toBe('restarted follower\n');
    await cluster.ok('pause leader');
    expect(await cluster.ok('status')).toMatch(/^no leader .*faults: \w+ is paused/);
    expect(await cluster.ok('resume leader')).toMatch(/^resumed \w+\n$/);
    expect(await cluster.ok('logs')).toMatch(/^keel: .*faults: \w+ is paused/m);
  });

  test('of two starts at once, one serves and the other says why it does not', async () => {
    await using cluster = await LocalCluster.of(['a']);
    const both = await Promise.all([cluster.run('up -d'), cluster.run('up -d')]);
    expect(both.sort((a, b) => a.code - b.code)).toEqual([
      { code: 0, text: expect.not.stringContaining('Error') },
      { code: 1, text: expect.stringMatching(/Error: (a cluster is already running|in use by another program)/) },
    ]);
  });

  test('a paused member ends when the process of its cluster is killed', async () => {
    await using cluster = await LocalCluster.of(['a']);
    await cluster.ok('up -d');
    await cluster.ok('pause a');
    const { pid, members } = await cluster.status();
    expect(processState(members[0]!.pid)).toBe('paused');
    process.kill(pid, 'SIGKILL');
    await expect.poll(() => processState(members[0]!.pid)).toBe('gone');
  });

  test('up --detach fails with the reason of a member, and refuses --members that contradict the file', async () => {
    await using cluster = await LocalCluster.of(['a'], { flags: { 'heartbeat-interval': 900 } });
    expect(await cluster.refused('up -d')).toMatch(/--heartbeat-interval.*the cluster has not started/s);
    expect(await cluster.refused('status')).toContain('no cluster is running');
    expect(await cluster.refused('up --members 3')).toContain('--members 3 contradicts');
  });

  test('the printed commands work in a shell in another folder', needs('etcdctl'), async () => {
    await using cluster = await LocalCluster.of(['a']);
    const up = await runIn('/', process.execPath, [
      KEEL_PROGRAM,
      'cluster',
      'up',
      '-d',
      '--tls',
      '--config',
      cluster.file,
    ]);
    const programs = `keel() { '${process.execPath}' '${KEEL_PROGRAM}' "$@"; }; etcdctl() { '${findProgram('etcdctl')}' "$@"; }`;
    const script = `${programs}; ${/etcdctl .*/.exec(up.text)} put a b; ${/keel cluster stop[^"]*/.exec(up.text)}`;
    expect(await runIn('/', 'sh', ['-ec', script])).toEqual({ code: 0, text: 'OK\nstopped the cluster\n' });
  });

  test('add costs no quorum if the member fails, can be repeated, and never takes the data that remove has kept', async () => {
    await using cluster = await LocalCluster.of(['a']);
    await cluster.ok('up -d');
    await using client = new KeelClient({ endpoints: await endpointOf(cluster) });
    expect(await cluster.refused('remove a')).toContain('a is the last member');
    cluster.edit('"flags": {}', '"flags": { "heartbeat-interval": 900 }');
    expect(await cluster.refused('add b')).toMatch(/--heartbeat-interval.*"keel cluster add b" tries again/s);
    await client.put('key', 'value');
    expect(await cluster.refused('remove a')).toContain('a is the last member');
    cluster.edit('"heartbeat-interval": 900', '');
    await cluster.ok('add b');
    expect(await cluster.refused('add b')).toContain('b is a member already');
    // A cluster refuses a further member until its members have been connected for five seconds.
    await untilPasses(() => client.cluster.memberAdd(['http://127.0.0.1:1'], { isLearner: true }), { interval: 500 });
    expect(await cluster.ok('status')).toContain('http://127.0.0.1:1 not in the file');
    const [other] = (await cluster.status()).otherMembers;
    await client.cluster.memberRemove(BigInt(`0x${other!.id}`));
    await cluster.ok('remove a');
    const kept = filesIn(join(cluster.dir, 'data', 'a'));
    expect(kept).toContain('member/keel/KEEL');
    await cluster.ok('add a');
    expect(filesIn(join(cluster.dir, 'data', 'a'))).toEqual(kept);
    await cluster.ok('stop');
    await cluster.ok('up -d');
    await using added = new KeelClient({ endpoints: await endpointOf(cluster, 1) });
    expect((await added.get('key')).count).toBe(1);
  });

  test('reset deletes the files of Keel, and neither a backup nor a file of the user', async () => {
    await using cluster = await LocalCluster.of(['a'], { dataDir: '.' });
    const flags = { 'backup-url': pathToFileURL(join(cluster.dir, 'a', 'backup')).href, 'wal-dir': 'log' };
    cluster.edit('"flags": {}', `"flags": ${JSON.stringify(flags)}`);
    mkdirSync(join(cluster.dir, 'a', 'backup'), { recursive: true });
    await cluster.ok('up -d --tls');
    await expect.poll(() => filesIn(join(cluster.dir, 'a', 'backup'))).not.toEqual([]);
    expect(await cluster.refused('reset --yes')).toContain('the cluster is running');
    await cluster.ok('stop');
    const own = [
      'a/member/snapshot.db',
      'a.old/member/keel/KEEL',
      'cluster.log',
      'kube/pod.yaml',
      'log/notes',
      'pki/my.key',
    ];
    for (const name of own) {
      mkdirSync(dirname(join(cluster.dir, name)), { recursive: true });
      writeFileSync(join(cluster.dir, name), 'mine');
    }
    const before = filesIn(cluster.dir);
    expect(await cluster.refused('reset')).toMatch(/a\/member\/keel.*give --yes/s);
    const store = dirname(before.find((name) => name.startsWith('a/member/keel/db-'))!);
    cluster.edit('a/backup', store);
    expect(await cluster.refused('reset --yes')).toContain('nothing was deleted, because the backup');
    cluster.edit(store, 'a/backup');
    expect(filesIn(cluster.dir)).toEqual(before);
    await cluster.ok('reset --yes');
    const backup = before.filter((name) => name.startsWith('a/backup/'));
    expect(filesIn(cluster.dir)).toEqual([...own, ...backup, 'cluster.config.json'].sort());
    await cluster.ok('up -d');
    expect(await endpointOf(cluster)).toMatch(/^http:/);
  });

  test('after reset, up starts an empty cluster beside the backup of the deleted one', async () => {
    await using cluster = await LocalCluster.of(['a']);
    const backup = join(cluster.dir, 'backup');
    cluster.edit('"flags": {}', `"flags": ${JSON.stringify({ 'backup-url': pathToFileURL(backup).href })}`);
    for (let round = 0; round < 3; round++) {
      await cluster.ok('up -d');
      const endpoint = await endpointOf(cluster);
      await using client = new KeelClient({ endpoints: endpoint });
      expect((await client.put('key', 'value')).header.revision).toBe(2);
      await expect.poll(async () => (await fetch(`${endpoint}/metrics`)).text()).toMatch(/^keel_backup_revision 2$/m);
      await cluster.ok('stop');
      expect(await cluster.ok('reset --yes')).toContain('the backup keeps the old keys');
    }
  });

  test(
    'a running cluster of the previous release takes commands, and its folder takes faults',
    needs('keel-previous'),
    async () => {
      await using cluster = await LocalCluster.of(['a', 'b']);
      const old = spawn(process.execPath, [findProgram('keel-previous')!, 'cluster', 'up'], {
        cwd: cluster.dir,
        stdio: 'ignore',
      });
      const exited = once(old, 'exit');
      await expect.poll(async () => (await cluster.run('status')).text).toMatch(/^leader .* lag 0/);
      await cluster.ok('restart a');
      await cluster.ok('stop');
      expect(existsSync(join(cluster.dir, 'data', 'cluster.run.json'))).toBe(false);
      await exited;
      await cluster.ok('up -d');
      await cluster.ok('cut a b');
      await using client = new KeelClient({ endpoints: await endpointOf(cluster) });
      await expect(client.get('key', { timeoutMs: 1000 })).rejects.toThrow();
      await cluster.ok('heal');
      await client.put('key', 'value');
    },
  );
});
