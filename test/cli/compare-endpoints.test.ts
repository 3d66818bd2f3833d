// @module-tag extended
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { findProgram } from '../support/programs/binaries.js';
import { runKeelctl } from '../support/programs/ctl.js';
import type { ClusterOptions } from '../support/servers/cluster.js';
import { Cluster } from '../support/servers/cluster.js';
import { until } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

async function start(options: ClusterOptions): Promise<{ cluster: Cluster; client: KeelClient }> {
  const cluster = await Cluster.start(options);
  const client = new KeelClient({ endpoints: cluster.endpoints, requestTimeoutMs: 60_000 });
  onTestFinished(async () => {
    await client.close();
    await cluster.dispose();
  });
  return { cluster, client };
}

function compare(endpoints: readonly string[], ...flags: string[]) {
  const args = ['--endpoints', endpoints.join(), '--command-timeout=60s', 'endpoint', 'hashkv', '--compare', ...flags];
  return runKeelctl({ args });
}

/** @returns the hash and the revision of each endpoint */
const hashesIn = (out: string): string[] => out.match(/\d+, \d+$/gm) ?? [];

async function addLearner(cluster: Cluster, client: KeelClient, isStarted: boolean): Promise<void> {
  const learner = await cluster.newcomer('learner');
  // A cluster refuses new members in its first seconds.
  await until(() => client.cluster.memberAdd([learner.peerUrl], { isLearner: true }).catch(() => false));
  if (isStarted) await cluster.join(learner);
}

for (const etcd of ['etcd', 'etcd-3.6', 'etcd-3.7'] as const) {
  describe(`hashkv --compare on a Keel member beside two of ${etcd}`, needs(etcd), () => {
    test('finds them equal under writes and compactions, and idle at a compaction, and skips a learner', async () => {
      vi.stubEnv('KEEL_TEST_ETCD_BIN', findProgram(etcd));
      onTestFinished(() => void vi.unstubAllEnvs());
      const { cluster, client } = await start({ kind: 'etcd', kinds: ['etcd', 'etcd', 'keel'] });
      const put = async (i: number) => (await client.put(`k${i % 7}`, `${i}`)).header.revision;
      let isWriting = true;
      const writer = (async () => {
        for (let i = 1; isWriting; i++) {
          const revision = await put(i);
          if (i % 20 === 0) await client.compact(revision);
        }
      })();
      for (let equal = 0; equal < 20; ) {
        const { code, out, err } = await compare(cluster.endpoints);
        // A busy machine can lose the race with the compactions in all attempts.
        if (err.includes('could not be compared at revision')) continue;
        expect({ code, err }).toEqual({ code: 0, err: '' });
        expect(hashesIn(out)).toEqual(Array(3).fill(hashesIn(out)[0]));
        equal++;
      }
      isWriting = false;
      await writer;

      const revision = await put(0);
      await client.compact(revision, { physical: true });
      await addLearner(cluster, client, true);
      await cluster.converged();
      const idle = await compare(cluster.endpoints.slice(0, 1), '--cluster');
      expect(idle.err).toMatch(/^Member \w+ is not compared: it gives no hash while it is a learner\n$/);
      expect(idle.code).toBe(0);
      expect(hashesIn(idle.out)).toEqual(Array(3).fill(expect.stringMatching(`, ${revision}$`)));
    });
  });
}

test('hashkv --compare compares a Keel learner before it votes', async () => {
  const { cluster, client } = await start({ kind: 'keel', size: 1 });
  await client.put('a', '1');
  await addLearner(cluster, client, true);
  await cluster.converged();
  const { code, out, err } = await compare(cluster.endpoints.slice(0, 1), '--cluster', '-w', 'json');
  expect({ code, err }).toEqual({ code: 0, err: '' });
  expect(JSON.parse(out)).toMatchObject([{ HashKV: { hash_revision: 2 } }, { HashKV: { hash_revision: 2 } }]);
});

test('hashkv --compare tells a difference from a comparison that was not possible', async () => {
  const [a, b] = await Promise.all([start({ kind: 'keel', size: 1 }), start({ kind: 'keel', size: 1 })]);
  const both = [...a.cluster.endpoints, ...b.cluster.endpoints];
  const failure = (text: RegExp) => ({ code: 1, err: expect.stringMatching(text) });
  for (const { client } of [a, b]) await client.put('k', 'same');
  await a.client.put('k', 'a');
  await b.client.put('k', 'b');
  const different = await compare(both);
  expect(different).toMatchObject(failure(/^Error: hashes differ at revision 3\n$/));
  expect(new Set(hashesIn(different.out)).size).toBe(2);
  expect((await compare(both, '--rev=2')).code).toBe(0);

  await a.client.compact(3);
  expect(await compare(both)).toMatchObject(failure(/could not be compared at revision 3: .* has compact revision 3/));
  expect(await compare(both, '--rev=2')).toMatchObject(failure(/does not have it.*Leave out --rev/));
  expect(await compare([both[0]!, `http://${both[0]}`])).toMatchObject(failure(/needs two members/));
  await addLearner(a.cluster, a.client, false);
  expect(await compare([both[0]!], '--cluster')).toMatchObject(failure(/has no client URL\n.*needs two members/));
});
