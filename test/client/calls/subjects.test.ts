// @module-tag extended
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { inspect } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import type { KeelError } from '../../../src/client/index.js';
import { Compare, DELETE, Op, Txn } from '../../../src/client/index.js';
import { describeStores } from '../../support/servers/stores.js';
import { oneMember } from '../one-member.js';

const errorOf = (call: Promise<unknown>) =>
  call.then(
    () => expect.unreachable(),
    (err: KeelError) => err,
  );

describeStores('errors name their subject', (kind) => {
  const { connect } = oneMember(kind);

  it('a failed guard names the first of its conditions that does not hold (E6)', async () => {
    const client = connect().namespace('guards/');
    await client.put('there', '');
    const [yes, no, neither] = [Compare.exists('there'), Compare.missing('there'), Compare.exists('absent')];
    const guards = [no, [no], [no, yes], [yes, no], [yes, no, neither]];
    for (const guard of guards) {
      for (const write of [
        () => client.put('k', '', { guard }),
        () => client.put('k', '', { guard, ttl: 60 }),
        () => client.delete('k', { guard }),
        () => client.update('k', () => '', { guard }),
        () => client.update('k', () => DELETE, { guard }),
      ]) {
        expect((await errorOf(write())).condition).toBe(no);
      }
    }
    await client.put('k', '', { guard: Array(128).fill(yes) });
    const tooMany = await errorOf(client.put('k', '', { guard: [...Array(127).fill(yes), no] }));
    expect(tooMany).toMatchObject({ code: 'ERR_GUARD_FAILED', condition: undefined });
  });

  it('a message that is too large names the limit, if the client is told of it (E6)', async () => {
    const limitOf = async (call: Promise<unknown>) => (await errorOf(call)).limit;
    expect(await limitOf(connect({ maxRequestBytes: 1000 }).put('k', Buffer.alloc(1000)))).toBe(1000);
    expect(await limitOf(connect({ maxRequestBytes: 9 << 20 }).put('k', Buffer.alloc(3 << 20)))).toBe(2 << 20);
    const ofMember = (limit: number) => (kind === 'keel' ? limit : undefined);
    expect(await limitOf(connect().txn({ success: Array(129).fill(Op.get('k')) }))).toBe(ofMember(128));
    await connect().put('large', Buffer.alloc(1000));
    expect(await limitOf(connect({ maxReceiveBytes: 900 }).get('large'))).toBe(900);
    expect(await errorOf(connect().put('k', Buffer.alloc(1_600_000)))).toMatchObject({
      message: 'etcdserver: request is too large',
      key: 'k',
      limit: ofMember(1536 << 10),
    });
  });

  it('a read of a compacted revision names the oldest revision that can be read (E6)', async () => {
    const client = connect();
    const view = client.namespace('old/');
    const { revision } = (await view.put('k', '1')).header;
    for (const value of ['2', '3', '4']) await view.put('k', value);
    await client.compact(revision + 2);
    for (const read of [
      () => view.json().get('k', { revision }),
      () => view.scan('', { revision }).next(),
      () => view.txn(Txn.do(Op.get('k'), Op.txn(Txn.do(Op.get('k', { revision }))))),
      () => client.compact(revision + 2),
    ]) {
      expect(await errorOf(read())).toMatchObject({ code: 'ERR_COMPACTED', compactRevision: revision + 2 });
    }
    expect(await view.json().get('k', { revision: revision + 2 })).toBe(3);
  });

  it('stm keeps a lease, and update deletes a key (T4, T5)', async () => {
    const client = connect();
    const { id } = await client.lease.grant(60);
    await client.put('leased', '', { lease: id });
    for (const isolation of ['serializable-snapshot', 'read-committed'] as const) {
      await client.stm(
        async (tx) => {
          for (const key of ['leased', isolation]) tx.put(key, `${await tx.get(key)}+`);
        },
        { isolation, guard: Compare.exists('leased') },
      );
    }
    expect((await client.get('leased')).kvs).toMatchObject([{ lease: id, version: 3 }]);
    await client.update('leased', () => DELETE);
    expect((await client.get('leased')).kvs).toEqual([]);
  });

  // This test comes last, since it turns authentication on.
  it('a denied request names its user and its only key, which diagnostics leave out (E6, D1)', async () => {
    const { auth } = connect();
    for (const name of ['root', 'ann']) await auth.userAdd(name, 'password');
    await auth.roleAdd('root');
    await auth.userGrantRole('root', 'root');
    await auth.enable();
    const heard: unknown[] = [];
    const hear = (message: unknown) => void heard.push(message);
    subscribe('keel:call:end', hear);
    onTestFinished(() => void unsubscribe('keel:call:end', hear));
    const ann = connect({ auth: { name: 'ann', password: 'password' } }).namespace('bob/');
    const key = 'sécret';
    for (const [call, named] of [
      [() => ann.put(key, ''), key],
      [() => ann.put(key, '', { ttl: 60 }), key],
      [() => ann.json().get(key), key],
      [() => ann.delete(key, { guard: Compare.exists(key) }), key],
      [() => ann.update(key, () => ''), key],
      [() => ann.watch(key).created(), key],
      [() => ann.scan(key).next(), key],
      [() => ann.scan().next(), ''],
      [() => ann.txn(Txn.do(Op.put(key, ''), Op.put('other', ''))), undefined],
    ] as const) {
      const denied = { code: 'ERR_PERMISSION_DENIED', message: 'etcdserver: permission denied' };
      expect(await errorOf(call())).toMatchObject({ ...denied, user: 'ann', key: named });
    }
    await errorOf(ann.get(key, { signal: AbortSignal.abort(await errorOf(ann.get(key))) }));
    expect(inspect(heard, { depth: null })).toContain('permission denied');
    expect(inspect(heard, { depth: null })).not.toContain(key);
  });
});
