import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { ctl, ctlFlags } from '../servers/cluster/etcdctl.js';
import { peerTlsFlags } from '../servers/cluster/layout.js';
import { listMembers } from '../servers/cluster/membership.js';
import type { EtcdRelease } from '../servers/cluster/options.js';
import { Cluster } from '../servers/cluster.js';
import { Traffic } from './traffic.js';
import { TrialProcess } from './trial-process.js';

export const AGREED = '"type":"comparison","verdict":"equal"';

/** Starts `keel try`, which is killed at the end of the test. */
export function startTrial(flags: readonly string[], input = ''): TrialProcess {
  const trial = new TrialProcess(flags, input);
  onTestFinished(async () => void (await trial.stop('SIGKILL')));
  return trial;
}

export const trialDir = (cluster: Cluster): string => join(cluster.dir, 'trial');

/** The flags of `keel try` for a cluster with TLS. */
export function trialFlags(cluster: Cluster): string[] {
  const own = ['--data-dir', trialDir(cluster), '--listen-peer-urls', 'https://127.0.0.1:0'];
  return [...ctlFlags(cluster), ...own, ...peerTlsFlags(cluster.pki)];
}

/**
 * Starts a cluster under writes and compactions for one test. Its members are real etcds as production has them: with TLS on both
 * ports, users, and the corruption checks on.
 */
export async function busyCluster(release: EtcdRelease, size: number, flags: readonly string[] = []) {
  const cluster = await Cluster.start({
    kind: 'etcd',
    etcd: release,
    size,
    tls: 'both',
    users: true,
    appPrefix: 'app/',
    heartbeatMs: 100,
    // A busy machine must not cause an election, which would fail writes without any trial.
    electionMs: 4000,
    flags: [...hashChecksEachSecond(release), ...flags],
  });
  onTestFinished(() => cluster.dispose());
  const before = await listMembers(cluster);
  const traffic = new Traffic(cluster);
  onTestFinished(() => traffic.stop());
  return {
    cluster,
    traffic,
    trial: (...more: string[]) =>
      startTrial([...trialFlags(cluster), '--yes', '-w', 'json', '--compare-interval=300ms', ...more]),

    learnerId: async () => (await listMembers(cluster)).find(({ name }) => name === 'keel-try')?.id as string,

    /** etcd drops the writes that are in flight at a change of leader, with or without a trial, so the traffic pauses. */
    async moveLeader(): Promise<void> {
      await traffic.pause();
      const rows = (await ctl(cluster, 'endpoint', 'status')).split('\n');
      const follower = rows.find((row) => row.includes(', false, false, ')) as string;
      await ctl(cluster, 'move-leader', follower.split(', ')[1] as string);
      await ctl(cluster, 'endpoint', 'health');
      traffic.resume();
    },

    async expectNoTrace(): Promise<void> {
      expect(await listMembers(cluster)).toEqual(before);
      expect(await ctl(cluster, 'alarm', 'list')).toBe('');
      expect(existsSync(trialDir(cluster))).toBe(false);
      expect(traffic.failures).toEqual([]);
    },
  };
}

function hashChecksEachSecond(release: EtcdRelease): string[] {
  if (release !== 'etcd') {
    return ['--corrupt-check-time=1s', '--feature-gates=CompactHashCheck=true', '--compact-hash-check-time=1s'];
  }
  return ['corrupt-check-time=1s', 'compact-hash-check-enabled', 'compact-hash-check-time=1s'].map(
    (flag) => `--experimental-${flag}`,
  );
}
