// @module-tag extended
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { inspect } from 'node:util';
import * as v from 'valibot';
import { expect, it } from 'vitest';
import { Op } from '../../../src/client/index.js';
import { describeStores } from '../../support/servers/stores.js';
import { codeOf, compactAll, keysOf, oneMember } from '../one-member.js';

describeStores('live maps and registrations of the client', (kind) => {
  const { connect, connectFaulty } = oneMember(kind);

  it('a live map shows whole transactions to its listeners (M1)', async () => {
    const client = connect().namespace('whole/');
    await client.put('a', '1');
    const map = await client.json<number>().live();
    const seen: string[] = [];
    map.on('change', (key, value) => seen.push(`${key}=${value} in ${JSON.stringify(map)}`));
    const { header } = await client.txn({ success: [Op.delete('a'), Op.put('__proto__', '2')] });
    await expect.poll(() => map.revision).toBe(header.revision);
    expect(seen).toEqual(['a=undefined in {"__proto__":2}', '__proto__=2 in {"__proto__":2}']);
  });

  it('a live map reports exactly the changes that a compaction hid (M2)', async () => {
    const other = connect();
    for (const key of ['changed', 'deleted', 'same']) await other.put(`hid/${key}`, 'old');
    const [client, line] = connectFaulty();
    const map = await client.namespace('hid/').text().live();
    const seen: string[] = [];
    map.on('change', (key, value) => seen.push(`${key}=${value}`));
    line.cutStreams();
    await other.txn({ success: [Op.put('hid/added', 'new'), Op.put('hid/changed', 'new'), Op.delete('hid/deleted')] });
    await compactAll(other);
    line.heal();
    await expect.poll(() => seen).toEqual(['added=new', 'changed=new', 'deleted=undefined']);
    await other.put('hid/later', 'new');
    await expect.poll(() => [...map.keys()].sort()).toEqual(['added', 'changed', 'later', 'same']);
  });

  it('a live map tells whether it is in touch with the store, and then announces each change that it missed (M4)', async () => {
    const [client, line] = connectFaulty();
    const map = await client.namespace('touch/').text().live();
    await Promise.all([once(map, 'change'), client.put('touch/a', '1')]);
    const seen: unknown[] = [map.connected];
    for (const name of ['disconnected', 'connected'] as const) map.on(name, () => seen.push(name, map.connected));
    map.on('change', (_, value) => seen.push(value));
    line.cutStreams();
    for (const value of ['2', '3']) await client.put('touch/a', value);
    expect(map.get('a')).toBe('1');
    line.heal();
    await expect.poll(() => seen).toEqual([true, 'disconnected', false, 'connected', true, '2', '3']);
    map.close();
    expect(map.connected).toBe(false);
  });

  it('a live map keeps the last valid value of a key, and reports each invalid one (M5)', async () => {
    const client = connect().namespace('valid/');
    await client.txn({ success: [Op.put('port', '80'), Op.put('typo', '{')] });
    const map = await client.json(v.number()).live();
    const invalid: string[] = [];
    map.on('invalid', ({ message }) => invalid.push(message));
    await client.put('port', '"http"');
    await expect
      .poll(() => invalid)
      .toEqual([expect.stringMatching(/"typo" is not JSON/), expect.stringMatching(/"port"/)]);
    expect([...map]).toEqual([['port', 80]]);
  });

  it('a registration is restored after a deletion, a revoke and an expiry, and close removes it (R1, R2)', async () => {
    const other = connect();
    const [client, line] = connectFaulty();
    const registration = await client.json().register('up/a', { port: 80 }, { ttl: 2 });
    const faults = [
      () => other.delete('up/a'),
      async () => other.lease.revoke((await other.get('up/a')).kvs[0]!.lease),
      async () => {
        line.cutStreams();
        await once(registration, 'lost');
        line.heal();
      },
    ];
    for (const fault of faults) {
      await Promise.all([once(registration, 'restored'), fault()]);
      expect(await other.json().get('up/a')).toEqual({ port: 80 });
    }
    await registration.close();
    expect(await keysOf(other, 'up/')).toEqual([]);
  });

  it('console.log shows the entries of a live map', async () => {
    const client = connect().namespace('shown/');
    await client.put('a', '{"b":1}');
    expect(inspect({ map: await client.json().live() })).toBe("{ map: LiveMap(1) { 'a' => { b: 1 } } }");
  });

  it.each([
    ['a shutdown', undefined, ['disconnected', 'lost']],
    [
      'a timeout',
      new DOMException('', 'TimeoutError'),
      ['disconnected', 'lease lost', 'lost', 'map error', 'registration error'],
    ],
  ])(
    'a live map and a registration say that their signal has ended them, after %s (M6, R3)',
    async (_, reason, events) => {
      const client = connect();
      const stop = new AbortController();
      const { signal } = stop;
      const heard: string[] = [];
      const hear = (what: string) => () => heard.push(what);
      (await client.text().live('signal/', { signal }))
        .on('disconnected', hear('disconnected'))
        .on('error', hear('map error'));
      (await client.register('signal/up', '', { signal }))
        .on('lost', hear('lost'))
        .on('error', hear('registration error'));
      client.lease.keepAlive((await client.lease.grant(60)).id, { signal }).on('lost', hear('lease lost'));
      stop.abort(reason);
      await expect.poll(() => keysOf(client, 'signal/')).toEqual([]);
      expect(heard.sort()).toEqual(events);
      expect(await codeOf(client.register('signal/up', '', { signal }))).toBe('ERR_CANCELED');
    },
  );

  it('a registration keeps its lease and its last valid value through updates (R3)', async () => {
    const [client, line] = connectFaulty();
    const registration = await client.json(v.number()).register('updated', 1);
    const { lease } = (await client.get('updated')).kvs[0]!;
    const deliver = line.holdRequest();
    await registration.update(2);
    const outcomes = [3, 'four', 5, 'six'].map((value) => codeOf(registration.update(value as number)));
    expect(await Promise.all(outcomes)).toEqual(['resolved', 'ERR_INVALID_VALUE', 'resolved', 'ERR_INVALID_VALUE']);
    // The request for the value 2 arrives late.
    await deliver();
    expect((await client.get('updated')).kvs).toMatchObject([{ lease, value: Buffer.from('5') }]);
    await Promise.all([once(registration, 'restored'), client.delete('updated')]);
    expect(await client.json().get('updated')).toBe(5);
    await registration.close();
    expect([await codeOf(registration.update(7)), await keysOf(client, 'updated')]).toEqual(['ERR_CANCELED', []]);
  });

  it('a put with a ttl gives its key a lease of its own (K5)', async () => {
    const client = connect();
    await client.namespace('ttl/').json().put('a', 1, { ttl: 77 });
    const { grantedTtl, keys } = await client.lease.timeToLive((await client.get('ttl/a')).kvs[0]!.lease, {
      keys: true,
    });
    expect([grantedTtl, `${keys}`]).toEqual([77, 'ttl/a']);
  });

  it('listeners run in the async context of the call that made their watch or renewal (W4)', async () => {
    const client = connect();
    const storage = new AsyncLocalStorage<string>();
    const contextOf = (emitter: NodeJS.EventEmitter, name: string) =>
      new Promise((resolve) => emitter.once(name, () => resolve(storage.getStore())));
    const contexts: unknown[] = [];
    for (const name of ['first', 'second']) {
      const { id } = await client.lease.grant(60);
      const watch = storage.run(name, () => client.watch('context'));
      const renewed = contextOf(
        storage.run(name, () => client.lease.keepAlive(id)),
        'renewed',
      );
      await watch.created();
      contexts.push(
        ...(await Promise.all([contextOf(watch, 'event'), renewed, client.put('context', '')])).slice(0, 2),
      );
    }
    expect(contexts).toEqual(['first', 'first', 'second', 'second']);
  });

  it('a registration leaves its key to a successor, and takes it back when that one ends', async () => {
    const client = connect();
    await client.register('twice', 'old');
    const successor = await client.register('twice', 'new');
    expect(await client.text().get('twice')).toBe('new');
    await successor.close();
    await expect.poll(() => client.text().get('twice')).toBe('old');
  });
});
