/** `keel try` on real etcd members with TLS and users, under writes and compactions. */

import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ctl, LONG_TIMEOUTS } from '../../../support/servers/cluster/etcdctl.js';
import { changeMembers, listMembers } from '../../../support/servers/cluster/membership.js';
import { Cluster } from '../../../support/servers/cluster.js';
import { until } from '../../../support/time/until.js';
import { AGREED, busyCluster, startTrial, trialDir, trialFlags } from '../../../support/trial/fixture.js';
import { needs } from '../../../support/vitest/tiers.js';

/** The pause after a comparison is 50 times as long as that comparison, which a busy machine can delay by seconds. */
const NEXT_COMPARISONS_MS = 400_000;

describe('keel try', { ...needs('etcd', 'etcd-3.6', 'etcd-3.7'), timeout: 480_000 }, () => {
  // With a short log the learner gets a snapshot. etcd 3.5 always keeps 5,000 entries, so there it replays the log.
  const SHORT_LOG = ['--snapshot-count=5', '--snapshot-catchup-entries=100'];

  test.for([
    ['etcd', []],
    ['etcd-3.6', SHORT_LOG],
    ['etcd-3.7', SHORT_LOG],
  ] as const)('agrees with %s through a change of leader, and leaves no trace', async ([release, flags]) => {
    const { cluster, traffic, trial, moveLeader, expectNoTrace } = await busyCluster(release, 3, flags);
    await until(() => traffic.writes > 120);
    const running = trial();
    await running.printed(AGREED);
    expect((await listMembers(cluster)).filter(({ isLearner }) => isLearner)).toMatchObject([{ name: 'keel-try' }]);
    await moveLeader();
    await running.printed(AGREED, running.stdout.split(AGREED).length + 1, NEXT_COMPARISONS_MS);
    const wasAskedForHash = () =>
      cluster.members.some(({ process }) => process.log().includes('keel try gives no hash'));
    await until(wasAskedForHash);

    expect(await running.stop('SIGINT'), running.output).toBe(0);
    await expectNoTrace();
    const figures = { memoryBytes: expect.any(Number), cpuSeconds: expect.any(Number), diskBytes: expect.any(Number) };
    expect(running.report).toMatchObject({
      verdict: 'equal',
      comparisons: { different: 0 },
      status: { lagEntries: expect.any(Number), keel: figures, etcd: figures },
      memoryBudget: 256 << 20,
    });
    expect(running.report?.differences.some((text) => text.includes('a Keel member stops at'))).toBe(
      release !== 'etcd-3.7',
    );
  });

  test('changes nothing without a confirmation, and prints its report as text after one', async () => {
    const { cluster, expectNoTrace } = await busyCluster('etcd-3.7', 1);
    for (const answer of ['', 'no\n']) {
      const declined = startTrial(trialFlags(cluster), answer);
      expect(await declined.exited).toBe(2);
      expect(declined.stdout).toContain('Beside one member the learner is then half the quorum');
      expect(declined.stderr).toContain('answer y, or give --yes');
    }
    expect(cluster.first.process.log()).not.toContain('"added-peer-is-learner":true');

    const confirmed = startTrial([...trialFlags(cluster), '--for=1s'], 'y\n');
    expect(await confirmed.exited, confirmed.output).toBe(0);
    expect(confirmed.stdout).toMatch(
      /All hashes agreed.*less work than a voter.*--memory-budget=256MiB.*--import-etcd-data/s,
    );
    await expectNoTrace();
  });

  test('deletes only its own files, and is inconclusive when somebody removes the learner', async () => {
    const { cluster, trial, learnerId } = await busyCluster('etcd-3.7', 1);
    mkdirSync(join(trialDir(cluster), 'member'), { recursive: true });
    const running = trial();
    await running.printed(AGREED);
    const second = trial();
    expect(await second.exited).toBe(2);
    expect(second.stderr).toContain('another trial is running');

    await changeMembers(cluster, ['remove', await learnerId()]);
    expect(await running.exited, running.output).toBe(2);
    expect(running.report?.summary).toContain('Somebody has removed the learner');
    expect(readdirSync(trialDir(cluster))).toEqual(['member']);
  });

  test('reports a learner whose files were changed, and raises no alarm', async () => {
    const { cluster, trial, expectNoTrace } = await busyCluster('etcd-3.7', 1);
    await ctl(cluster, 'put', 'large', 'original'.repeat(1000));
    const running = trial();
    await running.printed(AGREED);
    // Compactions keep moving the value to new files, so a single change may hit a copy that is already obsolete.
    const tamperUntilExit = (): boolean => {
      tamperWithValueFiles(trialDir(cluster));
      return running.child.exitCode !== null;
    };
    await until(tamperUntilExit, () => `the end of the trial:\n${running.output}`, NEXT_COMPARISONS_MS);

    expect(await running.exited, running.output).toBe(2);
    expect(running.report).toMatchObject({
      verdict: 'unknown',
      summary: expect.stringContaining('has failed'),
      steps: [],
    });
    await expectNoTrace();
  });

  test('reports a learner that has got other data than etcd, and raises no alarm', async () => {
    const cluster = await Cluster.create({
      kind: 'etcd',
      etcd: 'etcd-3.7',
      size: 1,
      flags: ['--corrupt-check-time=200ms'],
    });
    onTestFinished(() => cluster.dispose());
    const { process: etcd, peerPort, endpoint } = cluster.member('m1');
    const peerUrl = `http://127.0.0.1:${await tamperingProxy(peerPort)}`;
    etcd.spec.flags.push('--initial-advertise-peer-urls', peerUrl, '--initial-cluster', `m1=${peerUrl}`);
    await cluster.restart('m1');
    const put = { kind: 'put', key: 'a', value: 'original original', lease: '0', prev: false } as const;
    expect(await cluster.client('m1').run(put, 30_000)).toMatchObject({ ok: true });

    const flags = [
      '--endpoints',
      endpoint,
      '--listen-peer-urls=http://127.0.0.1:0',
      '--data-dir',
      join(cluster.dir, 'trial'),
    ];
    const running = startTrial([...flags, ...LONG_TIMEOUTS, '--yes', '-w', 'json']);
    await running.printed('"verdict":"different"');
    const checks = (): number => etcd.log().split('finished peer corruption check').length;
    const before = checks();
    await until(() => checks() > before + 1);

    expect(await running.stop('SIGTERM'), running.output).toBe(1);
    expect(running.report).toMatchObject({ verdict: 'different', steps: [] });
    expect(await cluster.client('m1').status(30_000)).toMatchObject({ value: { errors: [] } });
  });
});

/** Changes a word in every value file that has it. The learner may delete any of the files meanwhile. */
function tamperWithValueFiles(dir: string): void {
  try {
    for (const name of readdirSync(dir, { recursive: true, encoding: 'utf8' })) {
      if (!name.endsWith('.val')) continue;
      const path = join(dir, name);
      const bytes = readFileSync(path);
      const at = bytes.indexOf('original');
      if (at >= 0) writeFileSync(path, Buffer.concat([bytes.subarray(0, at), Buffer.from('tampered')]), { flag: 'r+' });
    }
  } catch (err) {
    if ((err as NodeJS.ErrnoException).code !== 'ENOENT') throw err;
  }
}

/** Forwards connections to a port, and changes a word in what comes back. @returns its own port */
async function tamperingProxy(port: number): Promise<number> {
  const server = createServer((client) => {
    const upstream = connect(port, '127.0.0.1');
    client.pipe(upstream);
    upstream.on('data', (chunk) => client.write(chunk.toString('latin1').replaceAll('original', 'tampered'), 'latin1'));
    upstream.on('error', () => {}).on('close', () => client.end());
    client.on('error', () => {}).on('close', () => upstream.destroy());
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}
