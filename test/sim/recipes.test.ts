/**
 * withLock, Mutex, STM, the live map and a registration under the simulator's faults. They are made of promises, which the
 * synchronous `npm run sim` cannot wait for: here the promises settle after each event of a client.
 * KEEL_RECIPE_SEEDS=200 runs more seeds.
 */
import { setImmediate as settled } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Env } from '../../src/base/util/env.js';
import { Rng } from '../../src/base/util/rng.js';
import type { Compare, LiveMap } from '../../src/client/index.js';
import { KeelClient, KeelError, Mutex, Op, Session } from '../../src/client/index.js';
import { SimCluster } from '../../src/sim/cluster.js';
import { drawOptions } from '../../src/sim/draw-options.js';
import { Incarnation } from '../../src/sim/engine.js';
import { drawFaults } from '../../src/sim/faults/draw.js';
import { FaultInjector } from '../../src/sim/faults/injector.js';
import { SimDialer } from '../../src/sim/rpc/dialer.js';
import { serveClients } from '../../src/sim/rpc/service.js';

const SEEDS = Array.from({ length: Number(process.env.KEEL_RECIPE_SEEDS ?? 4) }, (_, i) => i + 1);
const LOAD_MS = 40_000;
const ACCOUNTS = ['a', 'b', 'c'];
/** The faults that a client can tell apart. Damaged disks need the restarts of a whole run. */
const FAULT_KINDS =
  'crash crash-all crash-busy crash-acked pause isolate split one-way flap break clog swizzle stall'.split(' ');

class World {
  readonly cluster: SimCluster;
  readonly injector: FaultInjector;
  readonly rng: Rng;
  readonly violations: string[] = [];
  isLoaded = true;
  #hasClientRun = false;

  constructor(seed: number) {
    this.cluster = new SimCluster({ seed });
    this.injector = new FaultInjector(this.cluster, () => {});
    this.rng = new Rng(seed);
    for (const node of this.cluster.nodes)
      node.serveClients((member, env) => serveClients(member, env, `${node.name}:2379`));
    this.cluster.startAll();
  }

  /** Makes a client on a machine of its own, whose lines break, stall and are cut while the load lasts. */
  client(name: string): KeelClient {
    const { engine, net, nodes } = this.cluster;
    const life = new Incarnation(engine, (err) => this.violations.push(`${name} threw ${err.stack}`));
    const run = life.run.bind(life);
    life.run = (fn) => {
      this.#hasClientRun = true;
      run(fn);
    };
    const timers: Env['timers'] = {
      set: (delayMs, fn) => life.schedule(delayMs * 1000, fn),
      clear: (handle) => engine.cancel(handle as ReturnType<Incarnation['schedule']>),
      defer: (fn) => life.schedule(0, fn),
    };
    const clock = { now: () => engine.now / 1000, wall: () => engine.now / 1000 };
    const dialer = new SimDialer(net.attach(name, life), timers);
    void this.#disturb(name, this.rng.split(`lines of ${name}`));
    const endpoints = nodes.map((node) => `http://${node.name}:2379`);
    return new KeelClient({ endpoints, dialer, env: { clock, timers, rng: this.rng.split(name) } });
  }

  async #disturb(name: string, rng: Rng): Promise<void> {
    const { net, nodes } = this.cluster;
    for (await this.sleep(rng.between(3000, 9000)); this.isLoaded; await this.sleep(rng.between(500, 8000))) {
      const victims = (rng.chance(1, 3) ? nodes : [rng.pick(nodes)]).map((node) => node.name);
      const how = rng.below(3);
      for (const to of victims) {
        if (how === 1) net.cut(to, name);
        if (how === 2) net.clog(name, to, 4_000_000);
      }
      await this.sleep(rng.pick([10, 1000, 7000]));
      for (const to of victims) {
        net.heal(to, name);
        net.unclog(name, to);
        if (how < 2) net.breakConns(name, to);
      }
    }
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) =>
      this.cluster.engine.schedule(ms * 1000, () => {
        this.#hasClientRun = true;
        resolve();
      }),
    );
  }

  /** Repeats a task while the load lasts. Faults may fail it with a KeelError. */
  async repeat(name: string, task: (rng: Rng) => Promise<unknown>): Promise<void> {
    const rng = this.rng.split(name);
    while (this.isLoaded) {
      await task(rng).catch((err) => {
        if (!(err instanceof KeelError)) this.violations.push(`${name} threw ${err?.stack}`);
      });
      await this.sleep(rng.between(20, 600));
    }
  }

  /** Advances virtual time until the promise settles. */
  async drive<T>(promise: Promise<T>): Promise<T> {
    const { engine } = this.cluster;
    const limit = engine.now + 300e6;
    let isOver = false;
    void promise.catch(() => {}).then(() => (isOver = true));
    for (await settled(); !isOver; await settled()) {
      if (engine.now >= limit) throw new Error('a task has not ended after five virtual minutes');
      this.#hasClientRun = false;
      engine.run(limit, () => this.#hasClientRun);
    }
    return promise;
  }
}

async function scenario(world: World, seed: number) {
  const { rng, violations } = world;
  const clients = ['c1', 'c2', 'c3'].map((name) => world.client(name));
  const [first] = clients as [KeelClient];
  const counts = { transfers: 0, guarded: 0, changes: 0 };
  await world.sleep(2500);
  await first.txn(
    { success: [...ACCOUNTS.map((name) => Op.put(`bank/${name}`, '100')), Op.put('counter', '0')] },
    { idempotent: true },
  );

  const maps: LiveMap<number>[] = [];
  for (const client of clients) {
    const map = await client.namespace('bank/').json<number>().live();
    let revision = 0;
    map.on('change', () => {
      counts.changes++;
      const sum = [...map.values()].reduce((a, b) => a + b, 0);
      if (sum !== 300 || map.revision < revision)
        violations.push(`a map shows ${JSON.stringify(map)} at ${map.revision}`);
      revision = map.revision;
    });
    maps.push(map);
  }
  await Promise.all(clients.map((client, i) => client.register(`up/${i}`, '', { ttl: 2 })));

  const transfer = async (client: KeelClient, rng: Rng) => {
    const [from, to] = rng.shuffle([...ACCOUNTS]) as [string, string];
    const isolation = rng.pick(['serializable-snapshot', 'serializable', 'repeatable-reads'] as const);
    await client
      .namespace('bank/')
      .json<number>()
      .stm(
        async (tx) => {
          const [has = 0, gets = 0] = await Promise.all([tx.get(from), tx.get(to)]);
          // An empty account is deleted.
          const amount = rng.chance(1, 5) ? has : Math.min(has, 7);
          if (amount === has) tx.delete(from);
          else tx.put(from, has - amount);
          tx.put(to, gets + amount);
        },
        { isolation },
      );
    counts.transfers++;
  };

  /** Reads and writes in two steps, so that only the lock keeps increments from being lost. */
  const increment = async (client: KeelClient, isHeld: Compare, rng: Rng) => {
    const old = Number(await client.text().get('counter'));
    await world.sleep(rng.pick([0, 50, 300]));
    const put = Op.put('counter', String(old + 1), { prevKv: true });
    const { responses } = await client.txn({ compare: [isHeld], success: [put] });
    if (responses[0]?.type !== 'put') return;
    counts.guarded++;
    if (Number(responses[0].prevKv?.value) !== old)
      violations.push(`two holders: ${old} was read, and ${responses[0].prevKv?.value} replaced`);
  };
  let holder: { signal: AbortSignal; token: number } | null = null;
  const underWithLock = (client: KeelClient, rng: Rng) =>
    client.withLock(
      'lock',
      (lock) => {
        if (holder !== null && (!holder.signal.aborted || holder.token >= lock.token)) {
          violations.push(`token ${lock.token} began, and token ${holder.token} was not told to stop`);
        }
        const done = new AbortController();
        holder = { token: lock.token, signal: AbortSignal.any([lock.signal, done.signal]) };
        return increment(client, lock.isHeld(), rng).finally(() => done.abort());
      },
      { ttl: 3 },
    );
  const sessions = await Promise.all(clients.map((client) => Session.open(client, { ttl: 20 })));
  const underMutex = async (i: number, rng: Rng) => {
    if (!sessions[i]!.alive) sessions[i] = await Session.open(clients[i]!, { ttl: 20 });
    const mutex = new Mutex(sessions[i]!, 'lock');
    await mutex.lock();
    await increment(clients[i]!, mutex.isHeld(), rng).finally(() => mutex.unlock());
  };

  const options = drawOptions(seed, { members: 3, loadMs: LOAD_MS, faultKinds: FAULT_KINDS, faultEveryMs: 2500 });
  world.injector.start(drawFaults(options, rng.split('fault list')), rng.split('fault draws'));
  const tasks = clients.flatMap((client, i) => [
    world.repeat(`transfer ${i}`, (rng) => transfer(client, rng)),
    world.repeat(`withLock ${i}`, (rng) => underWithLock(client, rng)),
    world.repeat(`mutex ${i}a`, (rng) => underMutex(i, rng)),
    world.repeat(`mutex ${i}b`, (rng) => underMutex(i, rng)),
  ]);
  tasks.push(world.repeat('compact', async () => first.compact((await first.get('counter')).header.revision)));
  await world.sleep(LOAD_MS);
  world.isLoaded = false;
  world.injector.healAll();
  await Promise.all(tasks);
  await world.sleep(45_000);

  const stored: Record<string, number> = {};
  for await (const [name, balance] of first.namespace('bank/').json<number>().entries()) stored[name] = balance;
  expect(Object.values(stored).reduce((a, b) => a + b)).toBe(300);
  expect(maps.map((map) => map.toJSON())).toEqual([stored, stored, stored]);
  expect((await first.get('lock/', { prefix: true })).count, 'keys left in the queue').toBe(0);
  expect((await first.get('up/', { prefix: true })).count, 'registered keys').toBe(3);
  await Promise.all(clients.map((client) => client.close()));
  return counts;
}

test.each(SEEDS)('locks, STM, live maps and registrations hold under the faults of seed %i', async (seed) => {
  const world = new World(seed);
  const counts = await world.drive(scenario(world, seed));
  expect(world.violations).toEqual([]);
  expect(Math.min(world.injector.total, counts.transfers, counts.guarded, counts.changes)).toBeGreaterThan(0);
});
