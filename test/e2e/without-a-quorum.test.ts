// @module-tag extended
/** A member whose peer is gone gives no response that may be stale, unless the request allows that. */
import * as grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { encode, methodOf } from '../support/clients/etcd-proto.js';
import { Cluster } from '../support/servers/cluster.js';
import { PATIENCE_MS, untilPasses } from '../support/time/until.js';

/** A request that needs the quorum waits this long in vain. A member responds from its own state much sooner. */
const IN_VAIN_MS = 1000;
const key = 'election/1';
const read = (serializable: boolean) => ({ request_range: { key, serializable } });

type Request = [rpc: string, path: string, body: object];

const NEED_QUORUM: Request[] = [
  ['KV/Range', 'kv/range', { key }],
  ['KV/Range', 'kv/range', { key, count_only: true }],
  ['KV/Range', 'kv/range', { key, keys_only: true }],
  ['KV/Range', 'kv/range', { key, range_end: 'z', limit: 1 }],
  ['KV/Range', 'kv/range', { key, revision: 2 }],
  ['KV/Txn', 'kv/txn', { success: [read(false)] }],
  ['KV/Txn', 'kv/txn', { success: [read(true), read(false)] }],
  ['KV/Txn', 'kv/txn', { success: [read(true)], failure: [read(false)] }],
  ['KV/RangeStream', '', { key }],
  ['Election/Leader', 'election/leader', { name: 'election' }],
  ['Cluster/MemberList', 'cluster/member/list', { linearizable: true }],
  ['KV/Put', 'kv/put', { key: 'other' }],
  ['KV/DeleteRange', 'kv/deleterange', { key: 'absent' }],
  ['Lease/LeaseGrant', 'lease/grant', { TTL: 600 }],
  ['Lease/LeaseKeepAlive', '', { ID: 1 }],
];

const SETUP: Request[] = [
  ['KV/Put', '', { key }],
  ['Lease/LeaseGrant', '', { ID: 1, TTL: 3600 }],
];

const SERIALIZABLE: Request[] = [
  ['KV/Range', 'kv/range', { key, serializable: true }],
  ['KV/Txn', 'kv/txn', { success: [read(true)] }],
  ['KV/RangeStream', '', { key, serializable: true }],
];

let cluster: Cluster;
let survivor: string;

const bytesInBase64 = (_name: string, value: unknown) => (typeof value === 'string' ? btoa(value) : value);

/** @returns for gRPC, and for JSON if the rpc has a path, whether the request has succeeded */
function send([rpc, path, body]: Request, ms: number): Promise<boolean[]> {
  const method = methodOf(rpc);
  const byGrpc = async () => {
    const { code } = await cluster.client(survivor).send(method, encode(method.request, body), null, ms);
    return code === grpc.status.OK;
  };
  const byJson = async () => {
    const options = {
      method: 'POST',
      body: JSON.stringify(body, bytesInBase64),
      headers: { 'Grpc-Timeout': `${ms}m` },
    };
    const response = await fetch(`${cluster.member(survivor).clientUrl}/v3/${path}`, options);
    await response.text();
    return response.ok;
  };
  return Promise.all(path === '' ? [byGrpc()] : [byGrpc(), byJson()]);
}

async function statusOf(path: string): Promise<number> {
  const response = await fetch(cluster.member(survivor).clientUrl + path);
  await response.text();
  return response.status;
}

beforeAll(async () => {
  cluster = await Cluster.start({ size: 2 });
  survivor = await cluster.leader();
  // Each request succeeds while there is a quorum, so its later failure is not the test's own mistake.
  for (const request of [...SETUP, ...NEED_QUORUM]) {
    await untilPasses(async () => expect(await send(request, PATIENCE_MS), request[0]).not.toContain(false));
  }
  await cluster.kill9(cluster.names.find((name) => name !== survivor)!);
});
afterAll(() => cluster?.dispose());

test('without a quorum, no linearizable read and no write succeeds, by gRPC or as JSON', async () => {
  const outcomes = await Promise.all(NEED_QUORUM.map((request) => send(request, IN_VAIN_MS)));
  expect(NEED_QUORUM.filter((_, i) => outcomes[i]!.includes(true))).toEqual([]);
});

test('without a quorum, a serializable read succeeds, by gRPC and as JSON', async () => {
  for (const request of SERIALIZABLE) expect(await send(request, PATIENCE_MS), request[0]).not.toContain(false);
});

test('without a quorum, a request that requires a leader is rejected, from the client and as JSON', async () => {
  const { clientUrl } = cluster.member(survivor);
  const headers = { 'Grpc-Metadata-hasleader': 'true' };
  const body = JSON.stringify({ key, serializable: true }, bytesInBase64);
  await untilPasses(async () => {
    const response = await fetch(`${clientUrl}/v3/kv/range`, { method: 'POST', headers, body });
    expect(await response.json()).toMatchObject({ message: 'etcdserver: no leader' });
  });
  await using client = new KeelClient({ endpoints: clientUrl, requestTimeoutMs: PATIENCE_MS });
  expect((await client.get(key, { serializable: true })).count).toBe(1);
  await expect(client.get(key, { serializable: true, requireLeader: true, timeoutMs: IN_VAIN_MS })).rejects.toThrow();
});

test('without a quorum, /health and /readyz fail, and /livez passes', async () => {
  const paths = ['/health', '/readyz', '/livez', '/health?serializable=true'];
  expect(await Promise.all(paths.map(statusOf))).toEqual([503, 503, 200, 200]);
});
