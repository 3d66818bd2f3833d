// @module-tag extended
import { execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { decode, encode } from '../../support/clients/etcd-proto.js';
import { H2Client } from '../../support/clients/h2-client.js';
import { etcdctlBinary } from '../../support/programs/binaries.js';
import { BackgroundCommand } from '../../support/programs/etcdctl.js';
import { withoutTimeouts } from '../../support/time/without-timeouts.js';
import { needs } from '../../support/vitest/tiers.js';
import type { TestMember } from './support/member.js';
import { startTestMember } from './support/member.js';

describe('a member over h2', () => {
  let member: TestMember;
  let wire: H2Client;
  beforeAll(async () => {
    member = await startTestMember();
    wire = new H2Client(member.endpoint);
  });
  afterAll(async () => {
    wire.close();
    await member.stop();
  });

  const put = (key: string, value: Buffer) => encode('PutRequest', { key: Buffer.from(key), value });
  const PUT = '/etcdserverpb.KV/Put';
  const watchFrom = (key: string) =>
    encode('WatchRequest', { create_request: { key: Buffer.from(key), range_end: Buffer.from(`${key}~`) } });

  test('refuses a request above the limit, and sends a response above it', async () => {
    const message = put('a', Buffer.alloc(2_200_000));
    expect(await wire.unary(PUT, message)).toMatchObject({
      code: 8,
      message: `grpc: received message larger than max (${message.length} vs. 2097152)`,
    });
    for (const key of ['big/1', 'big/2', 'big/3']) await wire.unary(PUT, put(key, Buffer.alloc(1_500_000, 7)));
    const all = encode('RangeRequest', { key: Buffer.from('big/'), range_end: Buffer.from('big0') });
    const { messages } = await wire.unary('/etcdserverpb.KV/Range', all);
    const { kvs } = decode('RangeResponse', messages[0]!);
    expect(kvs.map(({ value }: { value: Buffer }) => value.length)).toEqual([1_500_000, 1_500_000, 1_500_000]);
  });

  test('a slow watcher misses no event and does not delay others on its connection', async () => {
    const slow = wire.stream('/etcdserverpb.Watch/Watch');
    const fast = wire.stream('/etcdserverpb.Watch/Watch');
    for (const stream of [slow, fast]) {
      stream.send(watchFrom('slow/'));
      await stream.next();
    }
    slow.pause();
    const value = Buffer.alloc(64 * 1024, 1);
    const wanted = Array.from({ length: 100 }, (_, i) => `slow/${i}`);
    for (const key of wanted) await wire.unary(PUT, put(key, value));
    const keysOf = async (stream: typeof slow): Promise<string[]> => {
      const keys: string[] = [];
      while (keys.length < wanted.length) {
        const message = await stream.next();
        if (!Buffer.isBuffer(message)) throw new Error(`${message} after ${keys.length}`);
        for (const { kv } of decode('WatchResponse', message).events) keys.push(kv.key.toString());
      }
      return keys;
    };
    expect(await keysOf(fast)).toEqual(wanted);
    slow.resume();
    expect(await keysOf(slow)).toEqual(wanted);
    slow.cancel();
    fast.cancel();
  });

  const etcdctl = etcdctlBinary();

  test('etcdctl can put, get, watch and grant a lease', needs('etcdctl'), async () => {
    const run = async (...args: string[]) =>
      (await promisify(execFile)(etcdctl!, ['--endpoints', member.endpoint, ...args])).stdout.trim();
    // A watch from the first revision gets every event, however late it starts.
    const watch = ['--endpoints', member.endpoint, 'watch', 'ctl/', '--prefix', '--rev', '1'];
    const watching = new BackgroundCommand(spawn(etcdctl!, watch));
    expect(await run('put', 'ctl/a', '1')).toBe('OK');
    expect(await run('get', 'ctl/a')).toBe('ctl/a\n1');
    const [, lease] = /lease (\w+) granted/.exec(await run('lease', 'grant', '60')) as unknown as [string, string];
    expect(await run('put', 'ctl/b', '2', '--lease', lease)).toBe('OK');
    expect(await run('lease', 'keep-alive', '--once', lease)).toBe(`lease ${lease} keepalived with TTL(60)`);
    expect(await run('lease', 'revoke', lease)).toBe(`lease ${lease} revoked`);
    const all = 'PUT\nctl/a\n1\nPUT\nctl/b\n2\nDELETE\nctl/b\n\n';
    expect(await watching.until((text) => text.length >= all.length)).toBe(all);
  });

  test('a stop ends streams as etcd does, and closes every connection', async () => {
    const own = await startTestMember();
    const client = new H2Client(own.endpoint);
    const stream = client.stream('/etcdserverpb.Watch/Watch');
    stream.send(watchFrom('x'));
    await stream.next();
    await withoutTimeouts(3000, () => own.stop());
    expect(await stream.ended).toMatchObject({ code: 14, message: 'etcdserver: server stopped' });
    client.close();
  });
});
