// @module-tag extended
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { inspect } from 'node:util';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { freePorts } from '../../support/network/ports.js';
import { codeOf, oneMember } from '../one-member.js';

const NAMES = ['call:start', 'call:end', 'call:retry', 'reconnect', 'session:lost'].map((name) => `keel:${name}`);

describe('what the client publishes on diagnostics_channel (D1)', () => {
  const { cluster, connect, connectFaulty } = oneMember('keel');
  let heard: [name: string, message: any][] = [];
  const hear = (message: unknown, name: string | symbol) => void heard.push([String(name), message]);
  const messagesOf = (name: string) => heard.filter(([one]) => one === `keel:${name}`).map(([, message]) => message);
  beforeEach(() => {
    heard = [];
    for (const name of NAMES) subscribe(name, hear);
  });
  afterEach(() => {
    for (const name of NAMES) unsubscribe(name, hear);
  });

  it('has the start and the end of each call and stream, with the same object', async () => {
    const client = connect();
    await client.put('a', '');
    await codeOf(client.get('a', { revision: 1e9 }));
    for await (const _ of client.kv.stream('a'));
    expect(messagesOf('call:end').map(({ method, error }) => [method, error?.code])).toEqual([
      ['etcdserverpb.KV/Put', undefined],
      ['etcdserverpb.KV/Range', 'ERR_FUTURE_REV'],
      ['etcdserverpb.KV/RangeStream', undefined],
    ]);
    expect(messagesOf('call:start').map((call, i) => call === messagesOf('call:end')[i])).toEqual([true, true, true]);
  });

  it('has retries, and neither keys, values nor passwords', async () => {
    const dead = `127.0.0.1:${await freePorts(1)}`;
    const endpoints = [`http://ann:secret@${dead}`, ...cluster().endpoints];
    await connect({ endpoints, balance: 'pinned', auth: { name: 'ann', password: 'secret' } }).put('secret', 'secret');
    await connect({ endpoints, balance: 'pinned' }).put('secret', 'secret');
    const call = { method: 'etcdserverpb.KV/Put' };
    expect(messagesOf('call:retry')).toContainEqual({
      call,
      endpoint: `http://${dead}`,
      reason: expect.stringContaining(dead),
    });
    expect(inspect(heard, { depth: null })).not.toContain('secret');
  });

  it('has a stream that is opened again', async () => {
    const [client, line] = connectFaulty();
    await client.watch('a').created();
    line.cutStreams();
    expect(messagesOf('reconnect')).toEqual([{ endpoint: cluster().endpoints[0], reason: 'the line broke' }]);
  });

  it('has each lost lease of a lock or a registration once, and none that was released', async () => {
    const client = connect();
    const leases: bigint[] = [];
    const revoke = async (prefix: string) => {
      leases.push((await client.get(prefix, { prefix: true })).kvs[0]!.lease);
      await client.lease.revoke(leases.at(-1)!);
    };
    await client.withLock('kept', () => {});
    await codeOf(client.withLock('lost', ({ signal }) => Promise.all([once(signal, 'abort'), revoke('lost/')])));
    await Promise.all([once(await client.register('up', ''), 'restored'), revoke('up')]);
    await client.close();
    expect(messagesOf('session:lost')).toMatchObject(
      leases.map((lease) => ({ lease, error: { code: 'ERR_SESSION_EXPIRED' } })),
    );
  });
});
