/** Services that run in the background while their test waits. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KeelClient } from '../../../../src/client/index.js';
import type { Simulation } from '../../../../src/sim/index.js';
import type { Program } from './parts.js';
import { library, REPLICAS } from './parts.js';

const countOf = async (client: KeelClient) => Number((await client.get('count')).kvs[0]?.value ?? 0);

interface Counting {
  readonly ttl: number;
  readonly forMs: number;
  readonly isGuarded: boolean;
  /** Called at each start of a replica. Returns the queue through which the replica passes its work. */
  queueOf(): { add(task: () => Promise<unknown>): Promise<unknown> };
}

/** Each replica increments a counter under a lock. Returns the number of replicas that have succeeded at least once. */
async function count(sim: Simulation, { ttl, forMs, isGuarded, queueOf }: Counting): Promise<number> {
  const increments: string[] = [];
  for (const name of REPLICAS) {
    void sim.process(name, async ({ client }) => {
      const queue = queueOf();
      const increment = () =>
        client.withLock(
          'lock',
          async (lock) => {
            const next = (await countOf(client)) + 1;
            await sleep(500);
            await client.put('count', String(next), isGuarded ? { guard: lock.guard() } : {});
            increments.push(name);
          },
          { ttl },
        );
      for (; ; await sleep(2000)) await queue.add(increment).catch(() => {});
    });
  }
  await sleep(forMs);
  await sim.heal();
  const confirmed = increments.length;
  assert((await countOf(sim.client)) >= confirmed, 'an increment is lost');
  return new Set(increments).size;
}

/** The broken twin has no guard, and its test heals before a lock can expire. */
export const earlyHeal: Program = () => ({
  warning: /no lease with a TTL of 15 s has expired/,
  run: (sim, isCorrect) =>
    count(sim, {
      ttl: 15,
      forMs: isCorrect ? 30_000 : 10_000,
      isGuarded: isCorrect,
      queueOf: () => ({ add: (task) => task() }),
    }),
});

/** The broken twin has no guard, and keeps its queue in its module, where a task that has died blocks all later runs. */
export const queueInModule: Program = () => {
  const { default: PQueue } = library('p-queue');
  const shared = new PQueue({ concurrency: 1 });
  return {
    warning: /a, b did less work/,
    run: (sim, isCorrect) =>
      count(sim, {
        ttl: 5,
        forMs: 12_000,
        isGuarded: isCorrect,
        queueOf: () => (isCorrect ? new PQueue({ concurrency: 1 }) : shared),
      }),
  };
};

/** A read-only service exits until its price has been written. The broken twin stops refreshing the price at the first error. */
export const priceCache: Program = () => ({
  async run(sim, isCorrect) {
    const prices = new Map<string, string | undefined>();
    for (const name of REPLICAS) {
      void sim.process(name, async ({ client }) => {
        const refresh = async () => prices.set(name, await client.text().get('price'));
        prices.delete(name);
        await refresh().catch(() => {});
        if (prices.get(name) === undefined) process.exit(1);
        const keepFresh = async () => {
          for (; ; await sleep(2000)) await (isCorrect ? refresh().catch(() => {}) : refresh());
        };
        keepFresh().catch(() => {});
      });
    }
    await sleep(3500);
    await sim.client.put('price', 'old').catch(() => {});
    await sleep(16_000);
    await sim.heal();
    await sim.client.put('price', 'new');
    const fresh = () => [...prices.values()].filter((price) => price === 'new').length;
    for (let i = 0; i < 30 && fresh() < REPLICAS.length; i++) await sleep(1000);
    assert.equal(fresh(), REPLICAS.length, 'a price is stale');
    return fresh();
  },
});
