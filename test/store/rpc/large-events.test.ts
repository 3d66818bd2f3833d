// @module-tag extended
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { WatchResponse } from '../../../src/base/wire/index.js';
import { toJson } from '../../../src/store/gateway/json/codec/encode.js';
import { encode } from '../../support/clients/etcd-proto.js';
import { H2Client } from '../../support/clients/h2-client.js';
import type { H2Stream } from '../../support/clients/h2-stream.js';
import { framed } from '../../support/clients/h2-stream.js';
import type { TestMember } from './support/member.js';
import { startTestMember } from './support/member.js';

const KV = '/etcdserverpb.KV';
const WATCH = '/etcdserverpb.Watch/Watch';
const VALUES = Array.from({ length: 20 }, (_, i) => Buffer.alloc(350_000, i));
const ALL = { key: Buffer.from('k'), range_end: Buffer.from('l') };
/** Revision that deletes all values, which makes it a large one. */
const DELETED = VALUES.length + 2;

describe('watch events of a member', () => {
  let member: TestMember;
  let client: H2Client;
  beforeAll(async () => {
    member = await startTestMember();
    client = new H2Client(member.endpoint);
    for (const [i, value] of VALUES.entries())
      await client.unary(`${KV}/Put`, encode('PutRequest', { key: Buffer.from(`k${100 + i}`), value }));
    await client.unary(`${KV}/DeleteRange`, encode('DeleteRangeRequest', ALL));
  });
  afterAll(async () => {
    client.close();
    await member.stop();
  });

  const create = (init: object): Buffer => encode('WatchRequest', { create_request: init });
  const next = async (stream: H2Stream): Promise<WatchResponse> =>
    WatchResponse.decode((await stream.next()) as Buffer);
  const LARGE = { ...ALL, start_revision: DELETED, prev_kv: true };
  const hasAllValues = (events: WatchResponse['events']): boolean =>
    events.length === VALUES.length && events.every(({ prevKv }, i) => prevKv?.value.equals(VALUES[i]!));

  async function watched(init: object): Promise<H2Stream> {
    const stream = client.stream(WATCH);
    stream.send(create(init));
    expect((await next(stream)).created).toBe(true);
    return stream;
  }

  /** Opens a watch of the JSON gateway. @returns a function that waits for its first response with events */
  async function watchedAsJson(init: object): Promise<() => Promise<string>> {
    const body = JSON.stringify({ create_request: init });
    const response = await fetch(`http://${member.endpoint}/v3/watch`, { method: 'POST', body });
    return async () => {
      const chunks: Buffer[] = [];
      let lines = 0;
      for await (const chunk of response.body!) {
        chunks.push(Buffer.from(chunk));
        for (let at = -1; (at = chunk.indexOf(10, at + 1)) >= 0; ) lines++;
        if (lines >= 2) break;
      }
      return Buffer.concat(chunks).toString().split('\n')[1]!;
    };
  }

  test('of a large revision are one message, which is the same by gRPC and as JSON', async () => {
    const response = await next(await watched(LARGE));
    expect([response.header?.revision, response.fragment, hasAllValues(response.events)]).toEqual([
      DELETED,
      false,
      true,
    ]);
    const line = await (await watchedAsJson({ ...LARGE, key: 'aw==', range_end: 'bA==' }))();
    expect(line === `{"result":${toJson(WatchResponse, response)}}`).toBe(true);
  });

  test.each([false, true])(
    'of a large revision are not interrupted by other responses; in fragments: %s',
    async (fragment) => {
      const stream = await watched({ ...LARGE, fragment });
      stream.pause();
      // The window of this stream is full long before this call is answered.
      await client.unary(`${KV}/Put`, encode('PutRequest', { key: Buffer.from('a') }));
      stream.send(create({ key: Buffer.from('b') }));
      await client.unary(`${KV}/Put`, encode('PutRequest', { key: Buffer.from('a') }));
      stream.resume();
      const responses = [await next(stream)];
      while (responses.at(-1)!.fragment) responses.push(await next(stream));
      expect([responses.length, hasAllValues(responses.flatMap(({ events }) => events))]).toEqual([
        fragment ? 20 : 1,
        true,
      ]);
      expect(await next(stream)).toMatchObject({ created: true, watchId: 1 });
    },
  );

  test('of a large revision follow the compressed responses before them', async () => {
    const stream = client.stream(WATCH, { 'grpc-encoding': 'gzip' });
    stream.endWith(framed(gzipSync(create(LARGE)), 1));
    expect([(await next(stream)).created, hasAllValues((await next(stream)).events)]).toEqual([true, true]);
  });

  test('of some kilobytes are compressed for a client that compresses', async () => {
    const [key, value] = [Buffer.from('zipped'), Buffer.alloc(6000, 1)];
    const stream = client.stream(WATCH, { 'grpc-encoding': 'gzip' });
    stream.endWith(framed(gzipSync(create({ key })), 1));
    await next(stream);
    await client.unary(`${KV}/Put`, encode('PutRequest', { key, value }));
    expect([(await next(stream)).events[0]?.kv?.value, stream.isLastCompressed]).toEqual([value, true]);
  });

  test('that many streams share arrive whole on each of them', async () => {
    const key = Buffer.from('shared');
    const streams = await Promise.all(Array.from({ length: 12 }, () => watched({ key })));
    const lines = await Promise.all([1, 2].map(() => watchedAsJson({ key: key.toString('base64') })));
    await client.unary(`${KV}/Put`, encode('PutRequest', { key, value: VALUES[7] }));
    const responses = await Promise.all(streams.map(next));
    expect(responses.every(({ events }) => events[0]?.kv?.value.equals(VALUES[7]!))).toBe(true);
    for (const line of lines) expect((await line()) === `{"result":${toJson(WatchResponse, responses[0])}}`).toBe(true);
  });
});
