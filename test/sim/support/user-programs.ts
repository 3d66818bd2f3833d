/** Programs with one classic bug each. With `isMended`, each is its own corrected twin. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KeelClient } from '../../../src/client/index.js';
import { Compare, KeelError, Op, Txn } from '../../../src/client/index.js';
import type { Simulation } from '../../../src/sim/index.js';

export const numberAt = async (client: KeelClient, key: string) => Number((await client.get(key)).kvs[0]?.value ?? 0);
export const keysIn = async (client: KeelClient, prefix: string) =>
  (await client.get(prefix, { prefix: true })).kvs.map(({ key }) => String(key));

export async function retry<T>(work: () => Promise<T>): Promise<T> {
  for (; ; await sleep(300)) {
    try {
      return await work();
    } catch (err) {
      if (!(err instanceof KeelError)) throw err;
    }
  }
}

/** Writes five keys, and then waits until a mirror has had the time to see them. */
async function expectMirrored(sim: Simulation, mirror: Set<string>): Promise<void> {
  await sim.process('writer', async ({ client }) => {
    for (let i = 0; i < 5; i++) await sleep(300).then(() => retry(() => client.put(`items/${i}`, '')));
  });
  for (let i = 0; i < 12 && mirror.size < 5; i++) await sleep(1000);
  await sim.heal();
  for (let i = 0; i < 30 && mirror.size < 5; i++) await sleep(1000);
  assert.deepEqual([...mirror].sort(), await keysIn(sim.client, 'items/'));
}

export const PROGRAMS: Record<string, (sim: Simulation, isMended: boolean) => Promise<void>> = {
  async 'a lock without a guard'(sim, isMended) {
    const increment = (client: KeelClient) =>
      client.withLock('lock', async (lock) => {
        await client.put(
          'counter',
          String((await numberAt(client, 'counter')) + 1),
          isMended ? { guard: lock.guard() } : {},
        );
      });
    let done = 0;
    const count = async ({ client }: { client: KeelClient }) => {
      for (let i = 0; i < 5; i++)
        await increment(client).then(
          () => done++,
          () => {},
        );
    };
    await Promise.all(['a', 'b', 'c'].map((name) => sim.process(name, count)));
    await sim.heal();
    assert((await numberAt(sim.client, 'counter')) >= done, 'an increment is lost');
  },

  async 'a retry that writes twice'(sim, isMended) {
    let orders = 0;
    await sim.process('shop', async ({ client }) => {
      for (let i = 0; i < 3; i++) {
        const id = randomUUID();
        orders++;
        await retry(() => client.put(`orders/${isMended ? id : randomUUID()}`, 'a book'));
      }
    });
    await sim.heal();
    assert((await keysIn(sim.client, 'orders/')).length <= orders, 'an order is stored twice');
  },

  async 'a gap between a list and its watch'(sim, isMended) {
    const mirror = new Set<string>();
    void sim.process('mirror', ({ client }) =>
      retry(async () => {
        const { kvs, header } = await client.get('items/', { prefix: true });
        for (const { key } of kvs) mirror.add(String(key));
        const watch = client.watch('items/', { prefix: true, startRevision: isMended ? header.revision + 1 : 0 });
        for await (const { events } of watch) for (const { kv } of events) mirror.add(String(kv.key));
      }),
    );
    await expectMirrored(sim, mirror);
  },

  async 'a watch that is not listed again after a compaction'(sim, isMended) {
    const mirror = new Set<string>();
    void sim.process('mirror', async ({ client }) => {
      let startRevision = 0;
      await retry(async () => {
        if (startRevision === 0 || isMended) {
          const { kvs, header } = await client.get('items/', { prefix: true });
          for (const { key } of kvs) mirror.add(String(key));
          startRevision = header.revision + 1;
        }
        const watch = client.watch('items/', { prefix: true, startRevision });
        for await (const { events } of watch) for (const { kv } of events) mirror.add(String(kv.key));
      });
    });
    await expectMirrored(sim, mirror);
  },

  async 'two writes that are not one transaction'(sim, isMended) {
    for (const job of ['1', '2', '3']) await sim.client.put(`todo/${job}`, '');
    await sim.process('worker', async ({ client }) => {
      for (const todo of await retry(() => keysIn(client, 'todo/'))) {
        const steps = [Op.delete(todo), Op.put(todo.replace('todo', 'done'), '')];
        for (const ops of isMended ? [steps] : steps.map((step) => [step]))
          await retry(() => client.txn(Txn.if().do(...ops)));
      }
    });
    await sim.heal();
    assert.deepEqual(await keysIn(sim.client, 'done/'), ['done/1', 'done/2', 'done/3']);
  },

  async 'a check that is not part of its write'(sim, isMended) {
    const winners = new Set<string>();
    const claim = async (client: KeelClient, name: string) => {
      if ((await client.get('seat')).count > 0) return;
      const conditions = isMended ? [Compare.missing('seat')] : [];
      if ((await client.txn(Txn.if(...conditions).do(Op.put('seat', name)))).succeeded) winners.add(name);
    };
    const visit = (name: string, i: number) =>
      sim.process(name, ({ client }) => sleep(1000 * i).then(() => retry(() => claim(client, name))));
    await Promise.all(['a', 'b'].map(visit));
    assert(winners.size <= 1, 'the seat is sold twice');
  },
};
