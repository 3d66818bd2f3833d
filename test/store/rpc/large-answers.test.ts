// @module-tag extended
import { connect } from 'node:net';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  DeleteRangeResponse,
  LeaderRequest,
  LeaderResponse,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from '../../../src/base/wire/index.js';
import { KeelClient } from '../../../src/client/index.js';
import { toJson } from '../../../src/store/gateway/json/codec/encode.js';
import { encode } from '../../support/clients/etcd-proto.js';
import { H2Client } from '../../support/clients/h2-client.js';
import { framed } from '../../support/clients/h2-stream.js';
import { useMembers } from '../embed/members.js';
import type { TestMember } from './support/member.js';
import { startTestMember } from './support/member.js';

const KV = '/etcdserverpb.KV';
const VALUES = Array.from({ length: 40 }, (_, i) => Buffer.alloc(i % 4 === 0 ? i : 400_000, i));
const keyOf = (i: number): string => `k${100 + i}`;
const ALL = { key: Buffer.from('k'), range_end: Buffer.from('l') };
const ALL_JSON = { key: 'aw==', range_end: 'bA==' };

describe('a large response of a member', () => {
  let member: TestMember;
  let client: H2Client;
  beforeAll(async () => {
    member = await startTestMember();
    client = new H2Client(member.endpoint);
    for (const [i, value] of VALUES.entries())
      await client.unary(`${KV}/Put`, encode('PutRequest', { key: Buffer.from(keyOf(i)), value }));
  });
  afterAll(async () => {
    client.close();
    await member.stop();
  });

  const post = async (path: string, body: object): Promise<string> =>
    (await fetch(`http://${member.endpoint}/v3/kv/${path}`, { method: 'POST', body: JSON.stringify(body) })).text();

  /** Indexes of the values that the rows have, each with its own key. */
  const indexesOf = ({ kvs }: RangeResponse): number[] =>
    kvs.map(({ key, value }) => VALUES.findIndex((one, i) => keyOf(i) === key && one.equals(value)));
  const UP = VALUES.map((_, i) => i);

  test.each([
    ['everything', {}, UP, false],
    ['a page', { limit: 7 }, UP.slice(0, 7), true],
    ['a sorted page', { limit: 7, sort_order: 2 }, UP.slice(-7).reverse(), true],
  ])('is the same by gRPC, compressed and as JSON: %s', async (_, options, indexes, more) => {
    const request = encode('RangeRequest', { ...ALL, ...options });
    const [message] = (await client.unary(`${KV}/Range`, request)).messages as [Buffer];
    const response = RangeResponse.decode(message);
    expect([indexesOf(response), response.more, response.count]).toEqual([indexes, more, 40]);
    expect(RangeResponse.encode(response).equals(message)).toBe(true);
    const packed = await client.raw(`${KV}/Range`, framed(gzipSync(request), 1), { 'grpc-encoding': 'gzip' });
    expect(packed.messages[0]?.equals(message)).toBe(true);
    expect((await post('range', { ...ALL_JSON, ...options })) === toJson(RangeResponse, response)).toBe(true);
  });

  test('to Election.Leader names the leader, although the values of all candidates are read', async () => {
    const candidates = ['post/b', 'post/a', 'post/c'];
    for (const key of candidates)
      await client.unary(`${KV}/Put`, encode('PutRequest', { key: Buffer.from(key), value: VALUES[1] }));
    const request = LeaderRequest.encode(LeaderRequest.make({ name: 'post' }));
    const { messages } = await client.unary('/v3electionpb.Election/Leader', request);
    expect(messages.map((message) => LeaderResponse.decode(message).kv?.key)).toEqual(['post/b']);
  });

  test('to a read-only transaction is the same by gRPC and as JSON', async () => {
    const options = [
      { limit: 3 },
      { count_only: true },
      { keys_only: true },
      { limit: 2, sort_order: 2 },
      { limit: 1 },
    ];
    const txn = (keys: object) => ({ success: options.map((more) => ({ request_range: { ...keys, ...more } })) });
    const [message] = (await client.unary(`${KV}/Txn`, encode('TxnRequest', txn(ALL)))).messages as [Buffer];
    const response = TxnResponse.decode(message);
    expect(TxnResponse.encode(response).equals(message)).toBe(true);
    const json = await post('txn', txn(ALL_JSON));
    expect(json === toJson(TxnResponse, response)).toBe(true);
    const ranges = JSON.parse(json).responses.map((one: { response_range: unknown }) => one.response_range);
    expect(ranges.map(({ kvs = [] }) => kvs.length)).toEqual([3, 0, 40, 2, 1]);
  });

  test('takes little memory while nobody reads it, and holds up no other call of its connection', async () => {
    const before = process.memoryUsage().arrayBuffers;
    // 60 answers of 12 MB.
    const headers = { ':method': 'POST', ':path': `${KV}/Range`, 'content-type': 'application/grpc' };
    const streams = Array.from({ length: 40 }, () =>
      client.session.request(headers).end(framed(encode('RangeRequest', ALL))),
    );
    const body = JSON.stringify(ALL_JSON);
    const [host, port] = member.endpoint.split(':');
    const sockets = Array.from({ length: 20 }, () => connect(Number(port), host).on('error', () => {}));
    const begun = [new Promise((done) => streams[7]!.once('response', done))];
    for (const socket of sockets) {
      socket.write(`POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
      begun.push(new Promise((done) => socket.once('readable', () => done(null))));
    }
    await Promise.all(begun);
    const put = await client.unary(`${KV}/Put`, encode('PutRequest', { key: Buffer.from('small') }));
    const compaction = { revision: 42, physical: true };
    expect([put.code, (await client.unary(`${KV}/Compact`, encode('CompactionRequest', compaction))).code]).toEqual([
      0, 0,
    ]);
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(300e6);
    for (const stream of streams) stream.close(8);
    for (const socket of sockets) socket.destroy();
    const [message] = (await client.unary(`${KV}/Range`, encode('RangeRequest', ALL))).messages as [Buffer];
    expect(indexesOf(RangeResponse.decode(message))).toEqual(UP);
  });
});

describe('a response of more than a member may hold for one read', () => {
  const { start } = useMembers();

  test('reaches a client with gzip, and the embedded client', async () => {
    const member = await start('a', { config: { memoryBudget: 96 << 20 } });
    await member.ready;
    const embedded = new KeelClient({ endpoints: 'local', dialer: member.dialer, requestTimeoutMs: 60_000 });
    for (let i = 0; i < 20; i++) await embedded.put(keyOf(i), Buffer.alloc(1e6, i));
    expect((await embedded.get('k', { prefix: true })).kvs).toHaveLength(20);
    await embedded.close();
    const client = new H2Client(new URL(member.clientUrls[0]!).host);
    const request = framed(gzipSync(encode('RangeRequest', ALL)), 1);
    const { messages } = await client.raw(`${KV}/Range`, request, { 'grpc-encoding': 'gzip' });
    client.close();
    expect(messages.map((message) => RangeResponse.decode(message).kvs.length)).toEqual([20]);
  });
});

describe('a large response to a write', () => {
  const BIG = Buffer.alloc(700_000, 'v');
  const bytes = (text: string): Buffer => Buffer.from(text);
  const PUT = { key: bytes('a'), prev_kv: true };
  const DELETE = { key: bytes('b'), range_end: bytes('d'), prev_kv: true };
  const LIST = { request_range: { key: bytes('a'), range_end: bytes('z') } };
  const TXN = {
    success: [
      LIST,
      { request_put: PUT },
      { request_txn: { success: [{ request_delete_range: DELETE }, { request_put: { key: bytes('e') } }] } },
      { request_range: { key: bytes('e') } },
      { request_range: { key: bytes('x'), range_end: bytes('y') } },
      LIST,
    ],
  };
  const asJson = (request: object): string =>
    JSON.stringify(request, (_, value) =>
      value?.type === 'Buffer' ? Buffer.from(value.data).toString('base64') : value,
    );
  /** Names the rows of a response by their keys. A capital letter stands for a row with the large value. */
  const rowsOf = (json: string): string =>
    [...json.matchAll(/"key":"(.{4})"[^}]*/g)]
      .map(([row, key]) => (row.includes(BIG.toString('base64')) ? atob(key!).toUpperCase() : atob(key!)))
      .join('');

  test.each([
    ['Put', PUT, PutResponse, 'A'],
    ['DeleteRange', DELETE, DeleteRangeResponse, 'BC'],
    ['Txn', TXN, TxnResponse, 'ABCABCeae'],
  ] as const)('is the same by gRPC and as JSON: %s', async (rpc, request, codec, rows) => {
    const answers: string[] = [];
    for (const isJson of [false, true]) {
      const member = await startTestMember();
      const client = new H2Client(member.endpoint);
      for (const key of 'abc') await client.unary(`${KV}/Put`, encode('PutRequest', { key: bytes(key), value: BIG }));
      if (isJson) {
        const url = `http://${member.endpoint}/v3/kv/${rpc.toLowerCase()}`;
        answers.push(await (await fetch(url, { method: 'POST', body: asJson(request) })).text());
      } else {
        const [message] = (await client.unary(`${KV}/${rpc}`, encode(`${rpc}Request`, request))).messages as [Buffer];
        expect(codec.encode(codec.decode(message) as never).equals(message)).toBe(true);
        answers.push(toJson(codec, codec.decode(message)));
      }
      client.close();
      await member.stop();
    }
    const [byGrpc, byJson] = answers.map((json) => json.replace(/"cluster_id":"\d+","member_id":"\d+"/, ''));
    expect([rowsOf(byGrpc!), byGrpc === byJson]).toEqual([rows, true]);
  });
});
