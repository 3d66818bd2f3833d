import { existsSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import type { EtcdRelease } from './secure-etcd.js';
import { SecureEtcd } from './secure-etcd.js';
import { Traffic } from './traffic.js';
import { TrialProcess } from './trial-process.js';

export const AGREED = '"type":"comparison","verdict":"equal"';

/** Starts `keel try`, which is killed at the end of the test. */
export function startTrial(flags: readonly string[], input = ''): TrialProcess {
  const trial = new TrialProcess(flags, input);
  onTestFinished(async () => void (await trial.stop('SIGKILL')));
  return trial;
}

/** Starts a cluster under writes and compactions for one test. */
export async function busyCluster(release: EtcdRelease, size: number, flags: readonly string[] = []) {
  const cluster = new SecureEtcd();
  onTestFinished(() => cluster.dispose());
  await cluster.start(release, size, flags);
  const before = await cluster.members();
  const traffic = new Traffic(cluster);
  onTestFinished(() => traffic.stop());
  return {
    cluster,
    traffic,
    trial: (...more: string[]) =>
      startTrial([...cluster.trialFlags, '--yes', '-w', 'json', '--compare-interval=300ms', ...more]),

    learnerId: async () => (await cluster.members()).find(({ name }) => name === 'keel-try')?.id as string,

    /** etcd drops the writes that are in flight at a change of leader, with or without a trial, so the traffic pauses. */
    async moveLeader(): Promise<void> {
      await traffic.pause();
      const rows = (await cluster.etcdctl(['endpoint', 'status'])).split('\n');
      const follower = rows.find((row) => row.includes(', false, false, ')) as string;
      await cluster.etcdctl(['move-leader', follower.split(', ')[1] as string]);
      await cluster.etcdctl(['endpoint', 'health']);
      traffic.resume();
    },

    async expectNoTrace(): Promise<void> {
      expect(await cluster.members()).toEqual(before);
      expect(await cluster.etcdctl(['alarm', 'list'])).toBe('');
      expect(existsSync(cluster.trialDir)).toBe(false);
      expect(traffic.failures).toEqual([]);
    },
  };
}
