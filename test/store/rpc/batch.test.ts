/** Keel.Batch on a real member, called over plain HTTP/2 and without keel/client. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import type { BatchCall, BatchResult, Input, TxnRequest } from '../../../src/base/wire/index.js';
import {
  Auth,
  BATCH_LIMITS,
  BatchMethod,
  BatchRequest,
  BatchResponse,
  Compare,
  Keel,
  KV,
  makeRequestOp,
  OpKind,
  PermissionType,
} from '../../../src/base/wire/index.js';
import type { StartOptions } from '../../../src/index.js';
import { H2Client } from '../../support/clients/h2-client.js';
import { RawClient } from '../../support/clients/raw-client.js';
import { freePorts } from '../../support/network/ports.js';
import { perm } from '../auth/support/story.js';
import { useMembers } from '../embed/members.js';

const { start, path } = useMembers();

const callOf = (method: number, request: Buffer, more: Partial<BatchCall> = {}): BatchCall => ({
  ...{ method, request, timeoutMs: 0, metadata: 0 },
  ...more,
});
const get = (key: string, more = {}) => callOf(BatchMethod.RANGE, KV.Range.request.encode({ key, ...more }));
const put = (key: string, more = {}) => callOf(BatchMethod.PUT, KV.Put.request.encode({ key, ...more }));
const del = (key: string, more = {}) =>
  callOf(BatchMethod.DELETE_RANGE, KV.DeleteRange.request.encode({ key, ...more }));
const txn = (request: Input<TxnRequest>) => callOf(BatchMethod.TXN, KV.Txn.request.encode(request));
const opGet = makeRequestOp(OpKind.RANGE, KV.Range.request.make({ key: 'a' }));
const opPut = makeRequestOp(OpKind.PUT, KV.Put.request.make({ key: 'a' }));
const resultsOf = (message: Buffer) => BatchResponse.decode(message).results;

async function connect(options: StartOptions = {}) {
  const member = await start('a', { ...options, config: { bcryptCost: 4, ...options.config } });
  await member.ready;
  const url = member.clientUrls[0]!;
  const [client, raw] = [new H2Client(new URL(url).host), new RawClient(new URL(url).host)];
  onTestFinished(() => void [client.close(), raw.close()]);
  const send = (calls: BatchCall[], metadata: Record<string, string>[] = [{}], headers = {}) => {
    const sets = metadata.map((set) => ({ headers: Object.entries(set).map(([name, value]) => ({ name, value })) }));
    return client.unary(Keel.Batch.path, BatchRequest.encode({ calls, metadata: sets }), headers);
  };
  const batch = async (...args: Parameters<typeof send>): Promise<BatchResult[]> => {
    const { code, messages } = await send(...args);
    expect(code).toBe(0);
    return messages.flatMap(resultsOf).sort((a, b) => a.call - b.call);
  };
  const metrics = async () => await (await fetch(`${url}/metrics`)).text();
  return { member, client, raw, send, batch, metrics };
}

test('an empty batch gets an empty response', async () => {
  const { send } = await connect();
  expect(await send([], [])).toMatchObject({ code: 0, messages: [Buffer.alloc(0)] });
});

test('each call has its own revision and error, and writes are applied in their order', async () => {
  const { batch } = await connect();
  const results = await batch([put('a'), put('b', { lease: 7n }), put(''), del('a'), txn({ success: [opPut] })]);
  expect(results.map(({ message }) => message)).toEqual([
    '',
    'etcdserver: requested lease not found',
    'etcdserver: key is not provided',
    '',
    '',
  ]);
  const revisionOf = (i: number) => KV.Compact.response.decode(results[i]!.response).header?.revision;
  expect([0, 3, 4].map(revisionOf)).toEqual([2, 3, 4]);
});

test('a call that may not be shared is rejected alone, and has no effect', async () => {
  const { batch, raw } = await connect();
  const rejected = [
    get('a', { rangeEnd: 'b' }),
    put('a', { prevKv: true }),
    del('a', { prevKv: true }),
    del('a', { rangeEnd: 'c' }),
    txn({ success: [opPut], failure: [opGet] }),
    txn({ success: [makeRequestOp(OpKind.TXN, KV.Txn.request.make({ success: [opPut] }))] }),
    txn({ compare: [Compare.make({ key: 'a', rangeEnd: 'b' })], success: [opPut] }),
    callOf(9, Buffer.alloc(0)),
    { ...put('a'), metadata: 1 },
  ];
  const results = await batch([put('b'), ...rejected, callOf(BatchMethod.PUT, Buffer.from('0aff', 'hex'))]);
  expect(results.map(({ code }) => code)).toEqual([0, ...rejected.map(() => 3), 13]);
  expect(await raw.ask(KV.Range, { key: 'a', rangeEnd: 'c' })).toMatchObject({
    value: { header: { revision: 2 }, count: 1 },
  });
});

test('a batch beyond its limits is rejected before any of its calls begins', async () => {
  const { send, raw, client } = await connect();
  const many = Array.from({ length: BATCH_LIMITS.calls + 1 }, () => put('a'));
  expect(await send(many)).toMatchObject({ code: 3, message: expect.stringContaining('at most 256 calls') });
  const large = [put('a'), put('b', { value: Buffer.alloc(BATCH_LIMITS.requestBytes) })];
  expect(await send(large)).toMatchObject({ code: 3, message: expect.stringContaining('at most 16379 bytes') });
  expect(await client.unary(Keel.Batch.path, Buffer.from('0aff', 'hex'))).toMatchObject({ code: 13 });
  expect(await raw.ask(KV.Range, { key: 'a' })).toMatchObject({ value: { header: { revision: 1 } } });
});

test('reads whose responses do not fit are told to come again, and writes are answered all the same', async () => {
  const { batch, raw } = await connect();
  for (const size of [20_000, 40_000, 1_000_000]) await raw.ask(KV.Put, { key: `${size}`, value: Buffer.alloc(size) });
  const alone = await batch([get('40000'), get('1000000'), txn({ success: [opGet] }), get('20000')]);
  expect(alone.map(({ comeAgain }) => comeAgain)).toEqual([true, true, false, false]);

  const reads = Array.from({ length: 100 }, () => get('20000', { serializable: true }));
  const results = await batch([...reads, ...Array.from({ length: 100 }, () => put('a'))]);
  expect(results.slice(0, 100).filter(({ comeAgain }) => !comeAgain)).toHaveLength(13);
  expect(results.slice(100).filter(({ response }) => response.length > 0)).toHaveLength(100);
});

test('each call has its own user, limit, line in the audit log and count, and the batch has none', async () => {
  const auditLogPath = path('audit');
  const { member, batch, raw, metrics } = await connect({ auditLogPath, clientLimits: 'user:eve=0' });
  await raw.ask(Auth.RoleAdd, { name: 'own' });
  await raw.ask(Auth.RoleGrantPermission, { name: 'own', perm: perm(PermissionType.READWRITE, 'own', '') });
  for (const name of ['root', 'ann', 'eve']) {
    await raw.ask(Auth.UserAdd, { name, password: name });
    await raw.ask(Auth.UserGrantRole, { user: name, role: name === 'root' ? 'root' : 'own' });
  }
  await raw.ask(Auth.AuthEnable, {});
  const tokenOf = async (name: string) => {
    const outcome = await raw.ask(Auth.Authenticate, { name, password: name });
    return { token: outcome.ok ? outcome.value.token : '' };
  };
  const metadata = [{}, await tokenOf('root'), await tokenOf('ann'), await tokenOf('eve')];
  const as = (index: number, key: string) => ({ ...put(key), metadata: index });

  const calls = [as(0, 'own'), as(1, 'other'), as(2, 'other'), as(2, 'own'), as(3, 'own')];
  expect((await batch(calls, metadata)).map(({ message }) => message.replace('etcdserver: ', ''))).toEqual([
    'user name is empty',
    '',
    'permission denied',
    '',
    'too many requests',
  ]);
  // A proxy may add the token to the whole request.
  expect(await batch([as(0, 'own')], [{}], metadata[2])).toMatchObject([{ code: 0 }]);

  expect(await metrics()).toMatch(/^grpc_server_started_total\{grpc_method="Put".* 6$/m);
  await member.stop();
  const lines = readFileSync(auditLogPath, 'utf8').split('\n');
  expect(lines.filter((line) => line.includes('Batch'))).toEqual([]);
  const users = lines.filter((line) => line.includes('Put')).map((line) => JSON.parse(line).user ?? '');
  expect(users.filter(Boolean).sort()).toEqual(['ann', 'ann', 'ann', 'eve', 'root']);
});

test('the bytes of a call are counted once', async () => {
  const { batch, metrics } = await connect();
  const received = async () =>
    Number(/^etcd_network_client_grpc_received_bytes_total (\d+)/m.exec(await metrics())![1]);
  const calls = [put('a', { value: Buffer.alloc(1000) }), get('a')];
  const before = await received();
  await batch(calls);
  expect((await received()) - before).toBe(calls[0]!.request.length + calls[1]!.request.length);
});

test('a call that waits for a leader delays no other, and ends at its own deadline', async () => {
  const [first, second] = (await freePorts(2)).map((port) => [`http://127.0.0.1:${port}`]) as [string[], string[]];
  const initialCluster = [
    { name: 'a', peerUrls: first },
    { name: 'b', peerUrls: second },
  ];
  const configOf = (urls: string[]) => ({ config: { initialCluster, listenPeerUrls: urls, advertisePeerUrls: urls } });
  const [other, { send }] = await Promise.all([start('b', configOf(second)), connect(configOf(first))]);
  await other.stop();

  const { code, messages } = await send([{ ...get('a'), timeoutMs: 500 }, get('a', { serializable: true })]);
  expect(code).toBe(0);
  expect(messages.map(resultsOf)).toMatchObject([[{ call: 1, code: 0 }], [{ call: 0, response: Buffer.alloc(0) }]]);
});
