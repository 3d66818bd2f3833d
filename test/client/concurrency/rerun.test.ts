/** Jobs in outages. */
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { Rng } from '../../../src/base/util/rng.js';
import type { TickRun } from '../../../src/client/index.js';
import { codeOf } from '../one-member.js';
import type { Line } from './line.js';
import { BROKEN, fails } from './line.js';
import type { World } from './world.js';
import { simulated } from './world.js';

const RERUN = { rerunAfterCrash: true, ttl: 3 };
const nothing = () => {};
const untilSignal = ({ signal }: TickRun) => once(signal, 'abort');

/** Lasts longer than the TTL and than the timeout of a call. */
async function outage(world: World, line: Line): Promise<void> {
  for (const name of ['Txn', 'Range', 'LeaseGrant', 'LeaseRevoke'] as const) line.always(name, fails(BROKEN));
  line.cut('LeaseKeepAlive');
  await world.sleep(15_000);
  line.heal();
}

test(
  'a job or a lock waits for the store as long as it is told to (J2, L3)',
  simulated(async (world) => {
    const { client, line } = world.program();
    void outage(world, line);
    const patient = [
      client.once('a', 1, nothing, { timeoutMs: 30_000 }),
      client.once('b', 1, nothing, { ...RERUN, timeoutMs: 0 }),
      client.cronCoordinator('cron/', { timeoutMs: 30_000 }).shouldRun(`c:${new Date(0).toISOString()}`),
      client.withLock('d', () => true, { waitMs: 30_000 }),
    ];
    const others = [client.once('e', 1, nothing), client.once('f', 1, nothing, RERUN)].map(codeOf);
    expect(await Promise.all(patient)).toEqual([true, true, true, true]);
    expect(await Promise.all(others)).not.toContain('resolved');
  }),
);

test(
  'an aborted run is repeated after its function has returned, and before later calls of its client (J7)',
  simulated(async (world) => {
    const { client, line } = world.program();
    const log: string[] = [];
    const call = (tick: number) =>
      client.once(
        'job',
        tick,
        async ({ signal }) => {
          if (log.push(`${tick} begins`) === 1) await world.sleep(25_000);
          log.push(`${tick} ${signal.aborted ? 'is aborted' : 'ends'}`);
        },
        RERUN,
      );
    const calls = [call(1), call(1), call(2)];
    await world.sleep(500);
    await outage(world, line);
    expect(await Promise.all([...calls, call(3)])).toEqual([true, false, true, true]);
    expect(log.join()).toBe('1 begins,1 is aborted,1 begins,1 ends,2 begins,2 ends,3 begins,3 ends');
  }),
);

test.each([
  ['its signal', 'ERR_CANCELED'],
  ['close()', 'ERR_CANCELED'],
  ['the run of another replica', false],
  ['a newer tick', 'ERR_SESSION_EXPIRED'],
])(
  'an aborted run is not repeated after %s (J7)',
  simulated(async (world, event, expected) => {
    const { client, line } = world.program(new Rng(2));
    const stop = new AbortController();
    let runs = 0;
    const work = (run: TickRun) => ++runs === 1 && untilSignal(run);
    const call = client.once('job', 1, work, { ...RERUN, signal: stop.signal }).catch((err) => err.code);
    await world.sleep();
    const healed = outage(world, line);
    await world.sleep(6000);
    if (event === 'its signal') stop.abort();
    else if (event === 'close()') await client.close();
    else await world.other.once('job', event === 'a newer tick' ? 2 : 1, nothing, RERUN);
    await healed;
    await world.sleep(3000);
    expect([await call, runs]).toEqual([expected, 1]);
  }),
);

test.each([
  ['succeeds', 1],
  ['throws', 2],
])(
  'a function that %s in an outage, before its signal, has %i runs (J7)',
  simulated(async (world, how, expected) => {
    const { client, line } = world.program();
    let runs = 0;
    const work = () => {
      if (++runs > 1) return;
      void outage(world, line);
      if (how === 'throws') throw new Error('the store is away');
    };
    expect([await client.once('job', 1, work, RERUN), runs]).toEqual([true, expected]);
    expect(await world.other.once('job', 1, nothing, RERUN)).toBe(false);
  }),
);

test(
  'a function that always blocks its process for the whole TTL is given up after five runs (J7)',
  simulated(async (world) => {
    const { client, block } = world.program();
    let runs = 0;
    const work = (run: TickRun) => {
      runs++;
      block(4000);
      return untilSignal(run);
    };
    expect([await codeOf(client.once('job', 1, work, RERUN)), runs]).toEqual(['ERR_SESSION_EXPIRED', 5]);
  }),
);

test(
  'a call fails if an outage has taken its place in the queue, and a newer tick has overtaken it (J7)',
  simulated(async (world) => {
    const { client, line } = world.program(new Rng(2));
    const first = world.other.once('job', 1, () => world.sleep(4000), RERUN);
    await world.sleep();
    const second = client.once('job', 2, () => {}, RERUN).catch((err) => err.code);
    await world.sleep();
    const third = world.other.once('job', 3, () => {}, RERUN);
    await outage(world, line);
    expect(await Promise.all([first, second, third])).toEqual([true, 'ERR_SESSION_EXPIRED', true]);
  }),
);
