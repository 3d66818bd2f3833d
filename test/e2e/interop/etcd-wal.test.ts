import { cpSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { RawClient } from '../../support/clients/raw-client.js';
import { kindUnderTest } from '../../support/programs/binaries.js';
import { Cluster, withCluster } from '../../support/servers/cluster.js';
import { needs } from '../../support/vitest/tiers.js';

/**
 * The log of a cleanly stopped member is one that etcd itself could have written: a real etcd that is given nothing
 * but a copy of `member/wal` replays it to the same state.
 *
 * An etcd 3.5 refuses a log that has set a cluster version above its own, so our members are told to stay at 3.5.
 */
const kind = kindUnderTest();

describe(`a real etcd on a copy of the log of ${kind}`, needs('etcd'), () => {
  test('replays it to the same revision and hash', async () => {
    const options = { kind, snapshotCount: 1_000_000, keelFlags: ['--cluster-version-max', '3.5'] };
    await withCluster(options, async (cluster) => {
      await write(cluster);
      // A crash in the middle, so that the log has more than one term and a tail that was open when it was cut off.
      const leader = await cluster.leader();
      await cluster.kill9(leader);
      await cluster.leader();
      const survivor = cluster.names.find((name) => name !== leader)!;
      for (let i = 0; i < 20; i++)
        await must(cluster, survivor, { kind: 'put', key: `later/${i}`, value: `${i}`, lease: '0', prev: false });
      await cluster.restart(leader);
      const revision = await cluster.converged();
      const expected = await hash(cluster.client(survivor), revision);

      for (const name of cluster.names) {
        const how = await cluster.stop(name);
        expect(how, `${name} is to stop cleanly`).toMatch(/exited with code 0|SIGTERM/);
      }
      for (const { name, dataDir } of cluster.members) {
        const copy = join(cluster.dir, `${name}.copy`);
        const wal = join(dataDir, 'member', 'wal');
        expect(existsSync(wal)).toBe(true);
        mkdirSync(join(copy, 'member'), { recursive: true });
        cpSync(wal, join(copy, 'member', 'wal'), { recursive: true });
        const replayed = await replay(copy, revision);
        expect(replayed, `${name}'s log`).toEqual({ revision, hash: expected });
      }
    });
  });
});

describe(`a folder of ${kind} on which an etcd was started by mistake`, needs('etcd'), () => {
  const put = (key: string) => ({ kind: 'put', key, value: 'x', lease: '0', prev: false }) as const;

  test('keeps that etcd out; without its marker, it is refused until the operator has chosen a history', async () => {
    await withCluster({ kind, size: 1, keelFlags: ['--cluster-version-max', '3.5'] }, async (cluster) => {
      await must(cluster, 'm1', put('before'));
      await cluster.stop('m1');
      const { dataDir, process } = cluster.member('m1');
      const stranger = cluster.spawnAs('m1', 'etcd');
      await stranger.exited();
      expect(stranger.log()).toContain('failed to open database');

      // Keel 0.3.0 wrote no marker.
      rmSync(join(dataDir, 'member/snap'), { recursive: true });
      stranger.start();
      await stranger.ready();
      await must(cluster, 'm1', put('meanwhile'));
      await stranger.stop();
      process.start();
      await process.exited();
      expect(process.log()).toContain('holds the data of both Keel and etcd');

      for (const name of ['keel', 'wal.synced']) renameSync(join(dataDir, 'member', name), join(cluster.dir, name));
      await cluster.startAs('m1', 'keel', { flags: ['--import-etcd-data'] });
      const all = { key: Buffer.from('\0'), range_end: Buffer.from('\0') };
      const found = await cluster.client('m1').call('KV/Range', 'RangeRequest', 'RangeResponse', all, 5000);
      if (!found.ok) throw new Error(found.error.message);
      const { kvs } = found.value as unknown as { kvs: { key: Buffer }[] };
      expect(kvs.map(({ key }) => key.toString())).toEqual(['before', 'meanwhile']);
    });
  });
});

/** Makes one request of each kind that goes through the log. */
async function write(cluster: Cluster): Promise<void> {
  const name = cluster.names[0]!;
  for (let i = 0; i < 50; i++)
    await must(cluster, name, { kind: 'put', key: `k${i % 13}`, value: `v${i}`, lease: '0', prev: false });
  await must(cluster, name, { kind: 'put', key: 'bin\0ary\xff', value: '\0\xff', lease: '0', prev: false });
  await must(cluster, name, { kind: 'delete', key: 'k3', rangeEnd: 'k6', prev: true });
  await must(cluster, name, { kind: 'delete', key: 'none', rangeEnd: '', prev: false });
  await must(cluster, name, { kind: 'grant', lease: '4660', ttl: 600e6 });
  await must(cluster, name, { kind: 'grant', lease: '4661', ttl: 600e6 });
  await must(cluster, name, { kind: 'put', key: 'leased/a', value: 'stays', lease: '4660', prev: false });
  await must(cluster, name, { kind: 'put', key: 'leased/b', value: 'goes', lease: '4661', prev: false });
  await must(cluster, name, { kind: 'revoke', lease: '4661' });
  const put = (key: string, value: string) => ({ kind: 'put' as const, key, value, lease: '0', prev: false });
  await must(cluster, name, {
    kind: 'txn',
    compare: [{ key: 'k1', target: 'version', result: '>', operand: 1 }],
    success: [put('txn/a', '1'), put('txn/b', '2'), { kind: 'delete', key: 'k7', rangeEnd: 'k9', prev: false }],
    failure: [put('txn/failed', '1')],
  });
  await must(cluster, name, {
    kind: 'txn',
    compare: [{ key: 'k1', target: 'value', result: '=', operand: 'something else' }],
    success: [put('txn/failed', '1')],
    failure: [put('txn/else', '1')],
  });
  const compaction = await cluster
    .client(name)
    .call('KV/Compact', 'CompactionRequest', 'CompactionResponse', { revision: 30, physical: true }, 5000);
  expect(compaction.ok).toBe(true);
}

async function must(cluster: Cluster, name: string, op: Parameters<RawClient['run']>[0]): Promise<void> {
  const result = await cluster.client(name).run(op, 10_000);
  if (!result.ok) throw new Error(`${JSON.stringify(op)}: ${result.error.message}`);
}

async function hash(client: RawClient, revision: number): Promise<number> {
  const result = await client.hashKv(revision);
  if (!result.ok) throw new Error(`HashKV: ${result.error.message}`);
  return result.value.hash;
}

/** Starts a real etcd as the only member of what the copied log says, and asks for its state. */
async function replay(dataDir: string, revision: number) {
  const flags = ['--data-dir', dataDir, '--force-new-cluster'];
  const etcd = await Cluster.start({ kind: 'etcd', size: 1, snapshotCount: 1_000_000, flags });
  try {
    const status = await etcd.client('m1').status(5000);
    if (!status.ok) throw new Error(status.error.message);
    return { revision: status.value.revision, hash: await hash(etcd.client('m1'), revision) };
  } finally {
    await etcd.dispose();
  }
}
