import { once } from 'node:events';
import { request } from 'node:http';
import { connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { RealEnv } from '../../../src/base/env/real-env.js';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import { KeelClient } from '../../../src/client/index.js';
import { ask } from '../../../src/store/peer/index.js';
import type { TestMember } from '../rpc/support/member.js';
import { startTestMember } from '../rpc/support/member.js';

const FOR_MEMBERS = 'this port is for the members of the cluster; clients are served at --listen-client-urls';

let member: TestMember;
let url: string;
beforeAll(async () => {
  member = await startTestMember({ listenPeerUrls: ['http://127.0.0.1:0'] });
  url = member.keel.peerUrls[0]!;
});
afterAll(() => member?.stop());

const refusals = (): unknown[] =>
  member.log
    .filter(({ msg }) => /^(rejected connection on peer|ignored streaming request)/.test(msg))
    .map(({ fields }) => fields.error);

test('a browser at the peer port is told where clients are served, and logged', async () => {
  const answer = await fetch(url);
  expect([answer.status, await answer.text()]).toEqual([400, `${FOR_MEMBERS}\n`]);
  expect(refusals()).toContain(`an HTTP request came: ${FOR_MEMBERS}`);
});

test('a gRPC client at the peer port is told where clients are served, and logged', async () => {
  const client = new KeelClient({ endpoints: url });
  await expect(client.get('a')).rejects.toMatchObject({ code: 'ERR_UNIMPLEMENTED', message: FOR_MEMBERS });
  await client.close();
  expect(refusals()).toContain(`a gRPC client came: ${FOR_MEMBERS}`);
});

test('a TLS connection to a plain peer port is closed at once, and logged', async () => {
  const socket = connectTls({ port: Number(new URL(url).port), host: '127.0.0.1' });
  await new Promise((done) => socket.once('error', done));
  expect(refusals()).toContain('a TLS handshake came to a port without TLS');
});

test('an HTTP client at the peer port gets the responses of etcd', async () => {
  const get = async (path: string) => {
    const answer = await fetch(`${url}${path}`);
    return [answer.status, answer.headers.get('x-etcd-cluster-id'), await answer.text()];
  };
  const id = member.keel.member.clusterId.toString(16);
  expect(await get('/version')).toEqual([200, id, '{"etcdserver":"3.7.5","etcdcluster":"3.7.0"}\n']);
  expect(await get('/members')).toEqual([
    200,
    id,
    expect.stringMatching(/^\[\{"id":\d+,"peerURLs":\["http:.*"clientURLs"/),
  ]);
  expect(await get('/downgrade/enabled')).toEqual([200, id, 'false']);
  expect(await get('/leases')).toEqual([405, id, 'Method Not Allowed\n']);
  expect(await get('/raft/stream/message/1')).toEqual([412, id, 'incompatible version\n']);
});

test('malformed messages and snapshots of a member are refused, and change nothing', async () => {
  const { clusterId, memberId } = member.keel.member;
  const headers = {
    'X-Server-From': '5',
    'X-Server-Version': '3.5.16',
    'X-Min-Cluster-Version': '3.0.0',
    'X-Etcd-Cluster-ID': clusterId.toString(16),
  };
  const post = async (path: string, body: Buffer, more = {}) => {
    const answer = await fetch(`${url}${path}`, { method: 'POST', headers: { ...headers, ...more }, body });
    return [answer.status, (await answer.text()).trim()];
  };
  expect(await post('/raft', Buffer.from('no message'))).toEqual([400, 'error unmarshalling raft message']);
  expect(await post('/raft', Buffer.alloc(0), { 'X-Etcd-Cluster-ID': '1' })).toEqual([412, 'cluster ID mismatch']);
  const long = Buffer.alloc(2 << 20, 0xff);
  expect(await post('/raft', long)).toEqual([400, 'error unmarshalling raft message']);
  // Only a peer may make a member buffer that much.
  await expect(post('/raft', long, { 'X-Etcd-Cluster-ID': '1' })).rejects.toThrow();
  expect(await post('/raft/snapshot', Buffer.alloc(8))).toEqual([500, 'this member takes no snapshot now']);
  expect(await post('/raft/snapshot', Buffer.alloc(3))).toEqual([500, 'the snapshot has no message']);
  await expect(post('/raft/snapshot', Buffer.alloc(100, 0xff))).rejects.toThrow();
  const stream = await fetch(`${url}/raft/stream/message/5`, { headers: { ...headers, 'X-Raft-To': '1' } });
  expect([stream.status, await stream.text()]).toEqual([412, 'to field mismatch\n']);
  expect(refusals()).toContain(`member ID mismatch: this is member ${memberId.toString(16)}, not 1`);
  const client = new KeelClient({ endpoints: member.keel.clientUrls[0] as string });
  await client.put('a', 'b');
  await client.close();
});

test('a web page is refused at the peer port, even with the headers of a member', async () => {
  const headers = {
    Origin: 'http://site.example',
    'X-Server-Version': '3.6.0',
    'X-Min-Cluster-Version': '3.0.0',
    'X-Etcd-Cluster-ID': member.keel.member.clusterId.toString(16),
  };
  for (const path of ['/raft', '/raft/snapshot', '/leases', '/members/promote/1']) {
    const answer = await fetch(`${url}${path}`, { method: 'POST', headers, body: Buffer.alloc(0) });
    expect([path, answer.status, await answer.text()]).toEqual([path, 403, `${FOR_MEMBERS}\n`]);
  }
});

test.each([
  ['null', 200],
  ['[]', 200],
  ['{"revision":"x"}', 400],
  ['{"revision":{"toString":1}}', 400],
  ['{"revision":1.5}', 400],
])('a request for the hash with the body %s is answered with %i', async (body, status) => {
  const asked = request(`${url}/members/hashkv`, { headers: { 'Content-Length': body.length } }).end(body);
  const [answer] = await once(asked, 'response');
  expect(answer.resume().statusCode).toBe(status);
});

test('requests in frames with odd bodies are refused, and the member serves on', async () => {
  const env = new RealEnv({ log: nullLogger });
  const nobody = { clusterId: 0n, memberId: 0n, version: '3.6.0', minClusterVersion: '3.0.0' };
  const codeOf = (kind: string, body: unknown) =>
    new Promise((resolve) =>
      ask(env, nobody, [url], { kind, body, timeoutMs: 30_000 } as never, (err) => resolve(err?.code)),
    );
  const bodies = [null, 7, {}, { id: 'x' }, { id: '9'.repeat(20) }, { id: {}, revision: {}, sound: 1 }];
  for (const kind of ['lease-renew', 'lease-ttl', 'member-promote', 'conf-change', 'hash-kv', 'diverged']) {
    for (const body of bodies) expect([kind, body, await codeOf(kind, body)]).toEqual([kind, body, 'ERR_BAD_REQUEST']);
  }
  const removal = { id: '1', type: 1, nodeId: `${member.keel.member.memberId}`, context: Buffer.alloc(0) };
  expect(await codeOf('conf-change', removal)).toBe('ERR_BAD_REQUEST');
  expect(await codeOf('members', {})).toBeUndefined();
});
