/** The leases of puts with a `ttl`. */
import { describe, expect, test } from 'vitest';
import { Rng } from '../../../src/base/util/rng.js';
import type { KeelClient, Transaction } from '../../../src/client/index.js';
import { Compare, Op } from '../../../src/client/index.js';
import { extended } from '../../support/vitest/tiers.js';
import { DENIED, fails, losesAnswer } from '../concurrency/line.js';
import type { World } from '../concurrency/world.js';
import { simulated } from '../concurrency/world.js';
import { codeOf, keysOf, oneMember } from '../one-member.js';
import { collectWarnings } from '../warnings.js';

const ttl = 3600;

async function leaseCount(world: World): Promise<number> {
  await world.sleep();
  return (await world.other.lease.leases()).leases.length;
}

test.each<[string, (one: KeelClient, two: KeelClient) => Promise<unknown>, number]>([
  ['is written again', (one) => one.put('k', '', { ttl }), 1],
  ['is written by two programs at once', (...both) => Promise.all(both.map((one) => one.put('k', '', { ttl }))), 1],
  ['is claimed in vain', (one) => codeOf(one.put('k', '', { ttl, guard: Compare.missing('k') })), 1],
  ['is updated', (one) => one.namespace('n/').update('k', () => '', { ttl }), 1],
  [
    'is updated by two programs at once',
    (...both) => Promise.all(both.map((one) => one.update('k', () => '', { ttl }))),
    1,
  ],
  ['is updated in vain', (one) => codeOf(one.update('k', () => '', { ttl, guard: Compare.missing('k') })), 1],
  ['is updated with an invalid value', (one) => codeOf(one.json().update('k', () => Number.NaN, { ttl })), 0],
  ['is left alone by an update', (one) => one.update('k', () => undefined, { ttl }), 0],
  ['is updated and deleted', (one) => one.update('k', () => '', { ttl }).then(() => one.delete('k')), 0],
  ['is deleted', (one) => one.put('k', '', { ttl }).then(() => one.delete('k')), 0],
  ['is written without a ttl', (one) => one.put('k', '', { ttl }).then(() => one.put('k', '')), 0],
])(
  'leases do not pile up when a key with a ttl %s (K5)',
  simulated(async (world, _, step, left) => {
    const one = world.program(new Rng(1)).client;
    const two = world.program(new Rng(2)).client;
    for (let i = 0; i < 5; i++) await step(one, two);
    expect(await leaseCount(world)).toBe(left);
  }),
);

test(
  "a put with a ttl revokes neither a program's own lease, nor one that other keys have (K5)",
  simulated(async (world) => {
    const { other } = world;
    await other.put('k', '', { lease: (await other.lease.grant(ttl)).id });
    expect((await other.put('k', '', { ttl })).prevKv).toBeNull();
    await other.put('rider', '', { lease: (await other.get('k')).kvs[0]!.lease });
    await other.put('k', '', { ttl });
    expect({ leases: await leaseCount(world), keys: await keysOf(other) }).toEqual({ leases: 3, keys: ['k', 'rider'] });
  }),
);

test(
  'a put with a ttl keeps its lease if it may have been applied, and survives a lost answer to its grant (K5)',
  simulated(async (world) => {
    const { client, line } = world.program();
    line.next('LeaseGrant', losesAnswer);
    line.next('Put', losesAnswer);
    expect(await codeOf(client.put('k', '', { ttl }))).toBe('ERR_UNAVAILABLE');
    await world.sleep();
    expect(await keysOf(world.other)).toEqual(['k']);
  }),
);

test(
  'a user who may not read the previous value can put with a ttl, and leaves one lease (K5)',
  simulated(async (world) => {
    const { client, line } = world.program();
    line.next('Put', fails(DENIED));
    for (const value of ['secret', 'secret', 'last']) await client.put('k', value, { ttl });
    expect(line.takeReplies()).not.toContain('secret');
    expect(await leaseCount(world)).toBe(1);
  }),
);

describe('with a real member', extended, () => {
  const { connect } = oneMember('keel');

  test.each(['keepAlive', 'keepAliveOnce'] as const)(
    'no write revokes a lease that the client renews with %s (K5)',
    async (renew) => {
      const client = connect();
      const renewed: bigint[] = [];
      for (const write of [() => client.put('k', '', { ttl }), () => client.put('k', ''), () => client.delete('k')]) {
        await client.put('k', '', { ttl });
        const { lease } = (await client.get('k')).kvs[0]!;
        renewed.push(lease);
        await client.lease[renew](lease);
        await write();
      }
      // This waits for the revokes in the background.
      await client.close();
      expect((await connect().lease.leases()).leases).toEqual(expect.arrayContaining(renewed));
    },
  );
});

test.each([
  [[undefined], true],
  [[{ ignoreLease: true }], true],
  [[{ lease: 0n }], false],
  [[{ ignoreLease: false }], false],
  [[{ lease: 0n }, undefined], false],
])(
  'after stm has read a key with a ttl and put it with the options %o, the key expires: %s (T4)',
  simulated(async ({ other }, puts, expires) => {
    await other.put('k', '', { ttl });
    await other.stm(async (tx) => {
      for (const key of ['k', 'new']) for (const options of puts) tx.put(key, `${await tx.get(key)}+`, options);
    });
    expect((await other.get('k')).kvs[0]!.lease !== 0n).toBe(expires);
  }),
);

test.each(['serializable-snapshot', 'serializable', 'repeatable-reads', 'read-committed'] as const)(
  'stm with the isolation %s does not write back a key that has expired since it was read (T4)',
  simulated(async (world, isolation) => {
    const texts = world.other.text();
    await texts.put('k', 'old', { ttl: 5 });
    const work = async (tx: Transaction<string>) => {
      const old = await tx.get('k');
      await world.sleep(7000);
      if (old !== undefined) tx.put('k', 'new');
    };
    await texts.stm(work, { isolation });
    expect(await texts.get('k')).toBeUndefined();
  }),
);

test(
  'each write takes the key-value that was read as its options, and a put keeps its lease (C6)',
  simulated(async ({ other }) => {
    collectWarnings();
    await other.put('k', '', { ttl });
    const read = (await other.get('k')).kvs[0]!;
    await other.put('k', 'put', read);
    await other.text().put('k', 'text', { ...read, prevKv: true });
    await other.txn({ success: [Op.put('k', 'txn', read)] });
    await other.stm((tx) => tx.put('k', 'stm', read));
    expect((await other.get('k')).kvs).toMatchObject([{ version: 5, lease: read.lease }]);
    expect((await other.delete('k', read as object)).deleted).toBe(1);
  }),
);
