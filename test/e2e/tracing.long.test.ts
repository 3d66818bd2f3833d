import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { onPath } from '../support/programs/binaries.js';
import { Cluster } from '../support/servers/cluster.js';
import { ApiServer } from '../support/servers/kube-apiserver.js';
import type { ReceivedSpan } from '../support/servers/otlp-receiver.js';
import { useOtlpReceiver, warnedPhases } from '../support/servers/otlp-receiver.js';
import { until } from '../support/time/until.js';
import { needs, skipFor } from '../support/vitest/tiers.js';

const SYNC_MS = 400;

/** Delays each sync of a process until the test ends. */
async function slowDiskOf(pid: number): Promise<void> {
  const inject = `inject=fdatasync,fsync:delay_exit=${SYNC_MS * 1000}`;
  const strace = spawn('strace', [
    '-f',
    '-o',
    '/dev/null',
    '-e',
    'trace=fdatasync,fsync',
    '-e',
    inject,
    '-p',
    `${pid}`,
  ]);
  onTestFinished(() => void strace.kill('SIGKILL'));
  expect(String(await once(strace.stderr, 'data'))).toContain('attached');
}

function longestOf(phases: [name: string, ms: number][]): string | undefined {
  return phases.sort(([, a], [, b]) => b - a)[0]?.[0];
}

describe('the trace of a kube-apiserver', needs('go', 'kube-apiserver'), () => {
  const receiver = useOtlpReceiver();

  /** Lists a span and those above it, as far as they have arrived. */
  function ancestry(span: ReceivedSpan | undefined): ReceivedSpan[] {
    return span === undefined ? [] : [span, ...ancestry(receiver.spans.find(({ id }) => id === span.parent))];
  }

  test.for(['leader', 'follower'])(
    "has the spans of a %s as children, which blame the quorum if the followers' disks are slow",
    skipFor(onPath('strace') === undefined && 'strace is not installed'),
    async (role) => {
      await using cluster = await Cluster.start({ flags: [...receiver.flags] });
      const leader = await cluster.leader();
      const followers = cluster.members.filter(({ name }) => name !== leader);
      const member = role === 'leader' ? cluster.member(leader) : followers[0]!;
      const file = join(cluster.dir, 'tracing.json');
      const kind = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'TracingConfiguration' };
      writeFileSync(file, JSON.stringify({ ...kind, endpoint: receiver.address, samplingRatePerMillion: 1_000_000 }));
      const server = await ApiServer.start([member.endpoint], [`--tracing-config-file=${file}`]);
      onTestFinished(() => server.stop());

      for (const { process } of followers) await slowDiskOf(process.pid!);
      const created = await server.call('POST', '/api/v1/namespaces', { metadata: { name: role } });
      expect(created.status).toBe(201);

      const key = `/registry/namespaces/${role}`;
      const txn = () => receiver.spans.find(({ attributes }) => attributes.success_first_key === key);
      await until(() => ancestry(txn()).at(-1)?.parent === '', 'the whole trace');
      const path = ancestry(txn()).map(({ resource, name }) => `${resource['service.name']}: ${name}`);
      expect(path.slice(0, 3)).toEqual(['etcd: txn', 'etcd: etcdserverpb.KV/Txn', 'apiserver: etcdserverpb.KV/Txn']);
      expect(path).toContain('apiserver: Create');
      const phases = receiver.childrenOf(txn()!).map(({ name, ms }): [string, number] => [name, ms]);
      expect(longestOf(phases)).toBe('wait_for_quorum');
      const [warned] = warnedPhases(member.process.log(), key);
      expect(longestOf(Object.entries(warned!))).toBe('wait_for_quorum');
      expect(warned!.wait_for_quorum).toBeGreaterThanOrEqual(SYNC_MS);
    },
  );
});
