/** The same requests move the counters of Keel and of a real etcd by the same amounts. */
import { expect, test } from 'vitest';
import { Auth, KV, Lease } from '../../../src/base/wire/index.js';
import { RawClient } from '../../support/clients/raw-client.js';
import type { StoreKind } from '../../support/programs/binaries.js';
import { Cluster } from '../../support/servers/cluster.js';
import { needs } from '../../support/vitest/tiers.js';
import { compared, del, deleteOp, put, putOp, range, rangeOp, txn, txnOp } from '../auth/support/story.js';
import { parseMetrics } from './support/prometheus.js';

const COUNTERS = [
  /^etcd_mvcc_(put|delete|range|txn)_total$/,
  /^etcd_debugging_(mvcc_total_put_size_in_bytes|mvcc_keys_total|lease_(granted|revoked)_total|lease_ttl_total_count)$/,
  /^etcd_server_(request|range|apply)_duration_seconds_count$/,
  /^etcd_server_(slow_apply|proposals_failed|slow_read_indexes|read_indexes_failed)_total$/,
  /^grpc_server_(started|handled|msg_received)_total$/,
];

const STEPS: Record<string, (caller: RawClient) => Promise<unknown>> = {
  put: (c) => c.ask(KV.Put, put('a/1')),
  'put with the previous value': (c) => c.ask(KV.Put, put('a/1', { prevKv: true })),
  'put that is refused when it is applied': (c) => c.ask(KV.Put, put('a/1', { lease: 404n })),
  'put that is invalid': (c) => c.ask(KV.Put, put('')),
  range: (c) => c.ask(KV.Range, range('a/', 'a0')),
  'guarded put': (c) => c.ask(KV.Txn, txn([putOp(put('a/2'))], [compared('a/2')], [rangeOp(range('a/2'))])),
  'guarded put that fails': (c) => c.ask(KV.Txn, txn([putOp(put('a/2'))], [compared('a/2')], [rangeOp(range('a/2'))])),
  'nested transaction': (c) =>
    c.ask(KV.Txn, txn([putOp(put('a/3')), txnOp(txn([deleteOp(del('b'))], [compared('b')]))])),
  'transaction that only reads': (c) => c.ask(KV.Txn, txn([rangeOp(range('a/1'))], [compared('b')])),
  'deletion of a range': (c) => c.ask(KV.DeleteRange, del('a/', 'a0', true)),
  grant: (c) => c.ask(Lease.LeaseGrant, { id: 7n, ttl: 600 }),
  'puts with a lease': (c) => c.ask(KV.Txn, txn(['x', 'y', 'z'].map((key) => putOp(put(key, { lease: 7n }))))),
  revoke: (c) => c.ask(Lease.LeaseRevoke, { id: 7n }),
  'list of roles': (c) => c.ask(Auth.RoleList, {}),
};

/** For each step, the counters that it moves. Every apply and read counts as slow. */
async function movesOf(kind: StoreKind): Promise<Record<string, Record<string, number>>> {
  const cluster = await Cluster.start({ kind, etcd: 'etcd-3.7', size: 1, flags: ['--warning-apply-duration=1ns'] });
  const [endpoint] = cluster.endpoints as [string];
  const caller = new RawClient(endpoint);
  const get = async (path: string) => (await fetch(`http://${endpoint}${path}`)).text();
  const scrape = async (): Promise<Map<string, number>> => {
    // Go's own metrics include a summary, which the parser does not know.
    const samples = [...parseMetrics((await get('/metrics')).replace(/^(# \w+ )?go_.*\n/gm, '')).values()].flatMap(
      (family) => family.samples,
    );
    const counted = samples.filter(({ name }) => COUNTERS.some((pattern) => pattern.test(name)));
    return new Map(
      counted.map(({ name, labels, value }) => [`${name} ${Object.entries(labels).sort().join(' ')}`, value]),
    );
  };
  try {
    // A new cluster logs its version by itself.
    await expect.poll(() => get('/version')).toContain('"etcdcluster":"3.7');
    await caller.ask(KV.Put, put('start'));
    const moves: Record<string, Record<string, number>> = {};
    let before = await scrape();
    for (const [name, step] of Object.entries(STEPS)) {
      await step(caller);
      const after = await scrape();
      const moved = [...after].map(([series, value]) => [series, value - (before.get(series) ?? 0)] as const);
      moves[name] = Object.fromEntries(moved.filter(([, by]) => by !== 0));
      before = after;
    }
    return moves;
  } finally {
    caller.close();
    await cluster.dispose();
  }
}

test('each kind of request moves the counters as it does in etcd 3.7', needs('etcd-3.7'), async () => {
  const [keel, etcd] = await Promise.all([movesOf('keel'), movesOf('etcd')]);
  expect(etcd.put).toMatchObject({ 'etcd_mvcc_put_total ': 1 });
  expect(keel).toEqual(etcd);
});
