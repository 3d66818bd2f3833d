import { expect, test } from 'vitest';
import { Rng } from '../../../src/base/util/rng.js';
import type { TickRun } from '../../../src/client/index.js';
import { codeOf } from '../one-member.js';
import { collectWarnings } from '../warnings.js';
import { BROKEN, DENIED, delayed, duringRequest, fails, INTERNAL, losesAnswer, silent } from './line.js';
import { errorOf, listenersOf, simulated, track } from './world.js';

const nothing = () => {};
const untilSignal = ({ signal }: TickRun) => new Promise((resolve) => signal.addEventListener('abort', resolve));
const RERUN = { rerunAfterCrash: true, ttl: 3 };
const DAY_MS = 86_400_000;

test.each([{}, RERUN])(
  'with the options %j, one replica runs a tick, and older ticks are skipped (J1)',
  simulated(async (world, options) => {
    const warnings = collectWarnings();
    const clients = [2, 3, 4].map((seed) => world.program(new Rng(seed)).client);
    const ran: number[] = [];
    const winners: number[] = [];
    for (const tick of [9, 9, 8, new Date(10), 10]) {
      const told = await Promise.all(clients.map((client) => client.once('job', tick, () => ran.push(+tick), options)));
      winners.push(told.filter(Boolean).length);
    }
    expect({ ran, winners, warnings }).toEqual({ ran: [9, 10], winners: [1, 0, 0, 1, 0], warnings: [] });
  }),
);

test.each([{}, RERUN])(
  'with the options %j, a tick whose function throws is not run again (J1)',
  simulated(async ({ other }, options) => {
    await expect(other.once('job', 1, () => Promise.reject(new Error('mine')), options)).rejects.toThrow('mine');
    expect(await other.once('job', 1, nothing, options)).toBe(false);
  }),
);

test(
  'a tick runs if its claim was applied and the response was lost or an error (J2)',
  simulated(async (world) => {
    const { client, line } = world.program();
    line.next('Txn', losesAnswer);
    expect(await client.once('job', 1, nothing)).toBe(true);
    line.next('Txn', (send) => send().then(() => [INTERNAL, null]));
    expect(await client.once('job', 2, nothing)).toBe(true);
    line.next('Txn', fails(DENIED));
    expect(await codeOf(client.once('job', 3, nothing))).toBe('ERR_PERMISSION_DENIED');
  }),
);

test.each([true, false])(
  'a claim is settled after a long outage and newer ticks; applied: %s (J2)',
  simulated(async (world, isApplied) => {
    const { client, line } = world.program(new Rng(2));
    line.always('Txn', isApplied ? losesAnswer : fails(BROKEN));
    const call = client.once('job', 1, nothing);
    await world.sleep(12_000);
    for (const tick of [1, 2, 3]) expect(await world.other.once('job', tick, nothing)).toBe(tick > 1 || !isApplied);
    line.heal();
    expect(await call).toBe(isApplied);
  }),
);

test(
  'a claim that cannot be settled fails with mayHaveHappened, and later ticks time out behind it (J2)',
  simulated(async (world) => {
    const { client, line } = world.program(new Rng(2));
    line.always('Txn', losesAnswer);
    const call = errorOf(client.once('job', 1, nothing));
    expect(await errorOf(client.once('job', 2, nothing))).toMatchObject({
      code: 'ERR_DEADLINE_EXCEEDED',
      mayHaveHappened: false,
    });
    await world.other.once('job', 2, nothing);
    await world.compact();
    line.heal();
    expect(await call).toMatchObject({ code: 'ERR_COMPACTED', mayHaveHappened: true });
  }),
);

test(
  'a slow claim is not overtaken by the next tick, and a late copy of it changes nothing (J2)',
  simulated(async (world) => {
    const { client, line } = world.program();
    const late = delayed();
    line.next(
      'Txn',
      late,
      duringRequest(() => world.sleep(1000)),
    );
    expect(await Promise.all([1, 2].map((tick) => client.once('job', tick, nothing)))).toEqual([true, true]);
    await late.deliver();
    expect(await client.once('job', 2, nothing)).toBe(false);
  }),
);

test.each([
  ['a clock that is a day ahead', DAY_MS, 1440],
  ['a tick that is a day ahead', 0, DAY_MS],
])(
  '%s causes a warning at each skipped tick, until the key is deleted (J3)',
  simulated(async (world, _, skewMs, tick) => {
    const warnings = collectWarnings();
    const fast = world.program(new Rng(2));
    fast.block(skewMs);
    await fast.client.once('jobs/a', tick, nothing);
    const jobs = world.other.namespace('jobs/');
    expect([await jobs.once('a', 1, nothing), await jobs.once('a', 2, nothing)]).toEqual([false, false]);
    await jobs.delete('a');
    expect(await jobs.once('a', 3, nothing)).toBe(true);
    expect(warnings).toEqual(Array(2).fill(expect.stringMatching(/^WARN_TICK_AHEAD: .*delete the key "jobs\/a"/)));
  }),
);

test(
  'a restore repeats only the ticks that were claimed after its backup (J4)',
  simulated(async (world) => {
    const claim = (tick: number) => world.other.once('job', tick, nothing);
    await claim(1);
    const backup = await world.backup();
    await claim(2);
    await world.restore(backup);
    expect([await claim(1), await claim(2)]).toEqual([false, true]);
  }),
);

test.each(['dies', 'shuts down'])(
  'with rerunAfterCrash, one other replica runs the tick again if the first %s (J5)',
  simulated(async (world, how) => {
    const { client, line } = world.program(new Rng(2));
    const stop = new AbortController();
    track(client.once('job', 1, untilSignal, { ...RERUN, signal: stop.signal }));
    await world.sleep();
    const others = Promise.all([1, 2].map(() => world.other.once('job', 1, nothing, RERUN)));
    const waiting = track(others);
    await world.sleep(5000);
    expect([waiting.state, await world.other.once('job', 1, nothing)]).toEqual(['waits', false]);
    if (how === 'dies') {
      line.always('LeaseRevoke', silent);
      line.cut('LeaseKeepAlive');
    } else stop.abort();
    expect(await others).toEqual([true, false]);
  }),
);

test(
  "a tick's signal fires when the client closes, but not at a normal end",
  simulated(async (world) => {
    const { client } = world.program();
    const { signal } = new AbortController();
    let seen: AbortSignal | undefined;
    await client.once('job', 1, (run) => (seen = run.signal), { signal });
    expect([seen?.aborted, listenersOf(signal)]).toEqual([false, 0]);
    expect(await codeOf(client.once('job', 2, nothing, { signal: AbortSignal.abort() }))).toBe('ERR_CANCELED');
    const call = client.once('job', 2, untilSignal);
    await world.sleep();
    await client.close();
    expect(await call).toBe(true);
  }),
);

test(
  'once refuses a wrong tick, and leaves a key with other data alone',
  simulated(async ({ other }) => {
    for (const tick of [undefined, '5', 1.5, new Date('never')]) {
      expect(await codeOf(other.once('job', tick as number, nothing))).toBe('ERR_INVALID_ARGUMENT');
    }
    for (const value of ['', 'null', '{"tick":0}']) {
      await other.put('data', value);
      expect(await codeOf(other.once('data', 1, nothing))).toBe('ERR_INVALID_VALUE');
      expect(await other.text().get('data')).toBe(value);
    }
  }),
);

test(
  "the coordinator claims node-cron's ticks in one key for each task (J6)",
  simulated(async ({ other }) => {
    const { shouldRun } = other.cronCoordinator();
    const key = `mail:daily:${new Date(5000).toISOString()}`;
    expect([await shouldRun(key), await shouldRun(key)]).toEqual([true, false]);
    expect(await other.once('cron/mail:daily', 5000, nothing)).toBe(false);
    expect(await codeOf(shouldRun('mail'))).toBe('ERR_INVALID_ARGUMENT');
  }),
);
