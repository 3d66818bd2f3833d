/** Services, and programs around a second system, with one bug each. With `isMended`, each is its own corrected twin. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KeelClient } from '../../../src/client/index.js';
import { Compare, Op, Txn } from '../../../src/client/index.js';
import type { PROGRAMS } from './user-programs.js';
import { keysIn, numberAt, retry } from './user-programs.js';

/** A query to another system, which takes effect between its request and its response. */
async function query<T>(effect: () => T): Promise<T> {
  await sleep(10);
  const result = effect();
  await sleep(10);
  return result;
}

export const SERVICE_PROGRAMS: typeof PROGRAMS = {
  async 'a saga that notes its progress only after two steps'(sim, isMended) {
    const [charges, shipments]: [string[], string[]] = [[], []];
    for (const order of ['1', '2', '3']) await sim.client.put(`orders/${order}`, '');
    await sim.process('saga', async ({ client }) => {
      for (const order of await retry(() => keysIn(client, 'orders/'))) {
        // The bug takes the charge as a sign that the whole order is done.
        const isCharged = await query(() => charges.includes(order));
        if (!isCharged) await query(() => charges.push(order));
        if (!isCharged || isMended) await query(() => shipments.push(order));
        await retry(() => client.delete(order));
      }
    });
    assert.deepEqual([...new Set(shipments)], charges, 'an order is charged and never shipped');
  },

  async 'a fencing token that the database checks apart from its write'(sim, isMended) {
    const row = { value: 0, token: 0 };
    let done = 0;
    const increment = async (token: number) => {
      const value = await query(() => {
        row.token = Math.max(row.token, token);
        return row.value;
      });
      if (await query(() => row.token > token)) return;
      await query(() => {
        if (isMended && row.token > token) return;
        row.value = value + 1;
        done++;
      });
    };
    const replica = async ({ client }: { client: KeelClient }) => {
      for (let i = 0; i < 4; i++) {
        await client.withLock('lock', (lock) => increment(lock.token), { ttl: 5 }).catch(() => {});
        await sleep(2000);
      }
    };
    await Promise.all(['a', 'b'].map((name) => sim.process(name, replica)));
    assert.equal(row.value, done, 'an update is lost');
  },

  async 'an outbox whose row is not written with its order'(sim, isMended) {
    const [orders, outbox] = [new Set<string>(), new Set<string>()];
    await sim.process('shop', async ({ client }) => {
      for (const id of ['1', '2', '3']) {
        if (!orders.has(id)) {
          await query(() => orders.add(id) && isMended && outbox.add(id));
          await query(() => outbox.add(id));
        }
        for (const event of await query(() => [...outbox])) {
          await retry(() => client.put(`events/${event}`, ''));
          await query(() => outbox.delete(event));
        }
      }
    });
    await sim.heal();
    assert.equal((await keysIn(sim.client, 'events/')).length, orders.size, 'an order has no event');
  },

  async 'a lease of 30 s that is a time in a value'(sim, isMended) {
    let done = 0;
    const work = async (client: KeelClient, name: string) => {
      const lease = await client
        .json<{ name: string; until: number }>()
        .update('lease', (old) =>
          old && old.name !== name && old.until > Date.now() ? old : { name, until: Date.now() + 30_000 },
        );
      if (lease?.name !== name) return;
      const [old] = (await client.get('count')).kvs;
      const conditions = isMended ? [Compare.modRevision('count', '=', old?.modRevision ?? 0)] : [];
      const put = Op.put('count', String(Number(old?.value ?? 0) + 1));
      if ((await client.txn(Txn.if(...conditions).do(put))).succeeded) done++;
    };
    const replica = (name: string) =>
      sim.process(name, async ({ client }) => {
        for (let i = 0; i < 10; i++)
          await work(client, name)
            .catch(() => {})
            .then(() => sleep(5000));
      });
    await Promise.all(['a', 'b'].map(replica));
    await sim.heal();
    assert((await numberAt(sim.client, 'count')) >= done, 'an increment is lost');
  },

  async 'a service that removes a job before it has done it'(sim, isMended) {
    const sent = new Set<string>();
    for (let i = 0; i < 3; i++) await sim.client.put(`jobs/${randomBytes(8).toString('hex')}`, '');
    await sim.process('mailer', ({ client }) => {
      const poll = async () => {
        const [job] = await keysIn(client, 'jobs/');
        if (job === undefined) return;
        if (!isMended) await client.delete(job).catch(() => {});
        await query(() => sent.add(job));
        if (isMended) await client.delete(job);
      };
      setInterval(() => poll().catch(() => {}), 1000);
    });
    await sleep(4000);
    await sim.heal();
    for (let i = 0; i < 60 && sent.size < 3; i++) await sleep(1000);
    assert.equal(sent.size, 3, 'a job is lost');
  },

  async 'a migration that exits at an error and starts again'(sim, isMended) {
    await sim.process('migration', async ({ client }) => {
      try {
        for (let step = await numberAt(client, 'step'); step < 3; step++) {
          const add = Op.put('total', String((await numberAt(client, 'total')) + 10));
          const advance = Op.put('step', String(step + 1));
          const isCurrent = step === 0 ? Compare.missing('step') : Compare.value('step', '=', String(step));
          for (const ops of isMended ? [[add, advance]] : [[add], [advance]])
            await client.txn(Txn.if(isCurrent).do(...ops));
        }
      } catch {
        process.exit(1);
      }
      process.exit(0);
    });
    await sim.heal();
    assert.equal(await numberAt(sim.client, 'total'), 30, 'a step has run twice');
  },
};
