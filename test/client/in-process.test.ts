import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { nullLogger } from '../../src/base/util/interfaces/log.js';
import { KeelClient } from '../../src/client/index.js';
import { startMember } from '../../src/index.js';
import type { TestMember } from '../store/rpc/support/member.js';
import { startTestMember } from '../store/rpc/support/member.js';

describe('a client in the same process as its member', () => {
  let member: TestMember;
  let client: KeelClient;

  beforeAll(async () => {
    member = await startTestMember({ maxRequestBytes: 64 << 10 });
    client = clientOf(member);
  });

  afterAll(async () => {
    await client?.close();
    await member?.stop();
  });

  test('reads the writes of clients over the network, and they read its own', async () => {
    const far = new KeelClient({ endpoints: member.endpoint });
    const { header } = await client.put('a', 'one');
    expect((await far.get('a')).kvs[0]).toMatchObject({ modRevision: header.revision, value: Buffer.from('one') });
    await far.put('a', 'two');
    expect((await client.get('a')).kvs[0]?.value.toString()).toBe('two');
    await far.close();
  });

  test('a watch delivers all events in order, also those queued while it is paused', async () => {
    const seen: number[] = [];
    const watch = client.watch('w/', { prefix: true });
    await new Promise<void>((resolve) => watch.once('created', () => resolve()));
    const value = Buffer.alloc(40 << 10, 1);
    const count = 60;
    for (let i = 0; i < count; i++) await client.put(`w/${String(i).padStart(3, '0')}`, value);
    for await (const { events } of watch) {
      for (const { kv } of events) seen.push(Number(kv.key.toString().slice(2)));
      if (seen.length >= count) break;
    }
    expect(seen).toEqual(Array.from({ length: count }, (_, i) => i));
  });

  test('a snapshot is complete for a slow reader', async () => {
    let bytes = 0;
    let remaining = Number.NaN;
    for await (const chunk of client.maintenance.snapshot()) {
      bytes += chunk.blob.length;
      remaining = Number(chunk.remainingBytes);
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    expect(remaining).toBe(0);
    expect(bytes).toBeGreaterThan(60 * (40 << 10));
  });

  test('a lease can be renewed, and its keys are deleted when it is revoked', async () => {
    const { id } = await client.lease.grant(2);
    await client.put('leased', 'x', { lease: id });
    const kept = await client.lease.keepAliveOnce(id);
    expect(kept.ttl).toBe(2);
    await client.lease.revoke(id);
    expect((await client.get('leased')).count).toBe(0);
  });

  test('an oversized request, a cancelled call and a future revision fail with the same codes as over the network', async () => {
    await expect(client.put('big', Buffer.alloc(100 << 10))).rejects.toMatchObject({ code: 'ERR_REQUEST_TOO_LARGE' });
    await expect(client.put('big', Buffer.alloc(1 << 20))).rejects.toMatchObject({ code: 'ERR_RESOURCE_EXHAUSTED' });
    await expect(client.get('a', { revision: 1_000_000 })).rejects.toMatchObject({ code: 'ERR_FUTURE_REV' });
    const signal = AbortSignal.abort();
    await expect(client.put('a', 'x', { signal })).rejects.toMatchObject({ code: 'ERR_CANCELED' });
    const given = new AbortController();
    const put = client.get('a', { signal: given.signal });
    given.abort();
    await expect(put).rejects.toMatchObject({ code: 'ERR_CANCELED' });
  });

  test('needs a user when authentication is enabled', async () => {
    const other = await startTestMember();
    const root = clientOf(other, { auth: { name: 'root', password: 'secret' } });
    const nobody = clientOf(other);
    await nobody.auth.userAdd('root', 'secret');
    await nobody.auth.roleAdd('root');
    await nobody.auth.userGrantRole('root', 'root');
    await nobody.auth.enable();
    await expect(nobody.get('a')).rejects.toMatchObject({ code: 'ERR_USER_EMPTY' });
    expect((await root.put('a', 'x')).header.revision).toBeGreaterThan(1);
    await Promise.all([root.close(), nobody.close()]);
    await other.stop();
  });

  test('gets the answers to the calls that are open at stop(), and its later calls are not sent', async () => {
    const other = await startTestMember();
    const inside = clientOf(other, { requestTimeoutMs: 0 });
    const write = () => Array.from({ length: 10 }, (_, i) => inside.json().put(`${i}`, i));
    const received = write();
    await new Promise(setImmediate);
    const open = Promise.all([...received, ...write()]);
    const stopped = other.keel.stop();
    await new Promise(setImmediate);
    const giveUp = new AbortController();
    const late = inside.put('late', '', { signal: giveUp.signal }).catch((err) => err.code);
    expect(new Set((await open).map(({ header }) => header.revision)).size).toBe(20);
    await stopped;
    giveUp.abort();
    expect(await late).toBe('ERR_CANCELED');
    await inside.close();
    await other.stop();
  });

  test('a member without ports serves its own process, and a call after its stop reports that it was not sent', async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'keel-closed-'));
    const keel = await startMember({
      config: { dataDir, listenPeerUrls: [] },
      listenClientUrls: [],
      logger: nullLogger,
    });
    const inside = new KeelClient({ endpoints: 'local', dialer: keel.dialer, requestTimeoutMs: 500 });
    await keel.ready;
    expect([...keel.clientUrls, ...keel.peerUrls]).toEqual([]);
    expect((await inside.put('a', 'x')).header.revision).toBe(2);
    await keel.stop();
    await expect(inside.put('a', 'x')).rejects.toMatchObject({
      code: 'ERR_DEADLINE_EXCEEDED',
      mayHaveHappened: false,
    });
    await inside.close();
    rmSync(dataDir, { recursive: true });
  });
});

function clientOf(member: TestMember, options: Partial<ConstructorParameters<typeof KeelClient>[0]> = {}): KeelClient {
  return new KeelClient({ endpoints: 'local', dialer: member.keel.dialer, ...options });
}
