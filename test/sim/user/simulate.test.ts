// @module-tag extended
import { AsyncLocalStorage } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import timers, { setInterval as every, setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import fc from 'fast-check';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import type { Fault, Simulation, SimulationError } from '../../../src/sim/index.js';
import { checkUnderFaults, schedules, simulate } from '../../../src/sim/index.js';
import { SERVICE_PROGRAMS } from '../support/service-programs.js';
import { PROGRAMS } from '../support/user-programs.js';

const failureOf = (run: Promise<unknown>) =>
  run.then(
    () => expect.unreachable('the run has passed'),
    (err: SimulationError) => err,
  );
const write = (sim: Simulation) => sim.process('a', ({ client }) => client.put('key', '').catch(() => {}));

describe('virtual time', () => {
  test.each<[string, () => Promise<unknown>]>([
    ['setTimeout', () => new Promise((done) => setTimeout(done, 4000))],
    ['a promisified setTimeout', () => promisify(setTimeout)(4000)],
    ['node:timers/promises', () => sleep(4000)],
    ['scheduler.wait', () => timers.scheduler.wait(4000)],
    ['AbortSignal.timeout', () => once(AbortSignal.timeout(4000), 'abort')],
    ['an aborted sleep', () => sleep(9000, null, { signal: AbortSignal.timeout(4000) }).catch(() => {})],
    [
      'a refreshed timer',
      () => new Promise((done) => setTimeout((timer) => timer.refresh(), 1000, setTimeout(done, 3000))),
    ],
    [
      'a timer beside a cleared one',
      () => Promise.race([sleep(4000), new Promise((done) => clearTimeout(+setTimeout(done, 1)))]),
    ],
    [
      'setInterval',
      () => new Promise((done) => setInterval((ticks: number[]) => ticks.push(0) === 4 && done(0), 1000, [])),
    ],
    [
      'an iterated interval',
      async () => {
        for await (const ticks of every(1000, [] as number[])) if (ticks.push(0) === 4) break;
      },
    ],
  ])('%s moves all clocks by exactly its delay', async (_, wait) => {
    const clocks = () => [Date.now(), Date.parse(new Date().toJSON()), performance.now()];
    const { value } = await simulate(async () => {
      const before = clocks();
      await wait();
      return clocks().map((now, i) => Math.round(now - before[i]!));
    });
    expect(value).toEqual([4000, 4000, 4000]);
  });

  test('a schedule gives the same run each time, also beside another run, and all globals are restored', async () => {
    const globals = () => [
      setTimeout,
      sleep,
      Date,
      Date.now,
      Math.random,
      randomUUID,
      performance.now,
      process.emit,
      AbortSignal.timeout,
    ];
    const before = globals();
    const program = async (sim: Simulation) => {
      await PROGRAMS['a retry that writes twice']!(sim, true);
      return [Date.now(), Math.random(), randomUUID(), crypto.randomUUID()];
    };
    await fc.assert(
      fc.asyncProperty(schedules({ calls: 3 }), async (schedule) => {
        const runs = [schedule, schedule, { ...schedule, seed: schedule.seed! + 1 }].map((one) =>
          simulate(program, one),
        );
        expect(new Date().getFullYear()).toBeGreaterThan(2024);
        const [first, second, other] = await Promise.all(runs);
        expect(second).toEqual(first);
        expect(other!.value[2]).not.toBe(first!.value[2]);
      }),
      { numRuns: 4 },
    );
    expect(globals()).toEqual(before);
  });

  test("a timer's callback sees the program's own AsyncLocalStorage", async () => {
    const store = new AsyncLocalStorage();
    const { value } = await simulate(() =>
      store.run('mine', () => new Promise((done) => setTimeout(() => done(store.getStore())))),
    );
    expect(value).toBe('mine');
  });
});

describe('faults', () => {
  test.each<[Fault['at'], number, number[]]>([
    ['before-request', 1, [1]],
    ['before-answer', 2, [1]],
    ['after-answer', 2, [0, 1]],
  ])('after a crash at %s the function starts again, and the old one never goes on', async (at, version, answered) => {
    const seen = { answered: [] as number[], ended: [] as number[] };
    const program = async (sim: Simulation) => {
      await sim.process('a', async ({ client, restarts }) => {
        await client.put('key', '');
        seen.answered.push(restarts);
        await sleep(10).finally(() => seen.ended.push(restarts));
      });
      return (await sim.client.get('key')).kvs[0]!.version;
    };
    const { value } = await simulate(program, { faults: [{ kind: 'crash', call: 1, at }] });
    expect({ value, ...seen }).toEqual({ value: version, answered, ended: [1] });
  });

  test('a pause outlasts the lease of its process, and heal() ends a pause at once', async () => {
    const program = (heals: boolean) => async (sim: Simulation) => {
      if (heals) setTimeout(() => sim.heal(), 1000);
      await sim.process('a', async ({ client }) => {
        await client.put('key', '', { lease: (await client.lease.grant(20)).id });
        await sleep(1);
      });
      return (await sim.client.get('key')).count;
    };
    const faults = [{ kind: 'pause', method: 'Put', call: 1, at: 'after-answer' }] as const;
    expect((await simulate(program(false), { faults })).value).toBe(0);
    expect((await simulate(program(true), { faults })).value).toBe(1);
  });

  test('only the chosen kinds strike, and the result counts them', async () => {
    const { faults, faultsByKind } = await checkUnderFaults(write, { seed: 1, runs: 4, kinds: ['disconnect'] });
    expect(faults).toBeGreaterThan(0);
    expect(faultsByKind).toMatchObject({ disconnect: faults, pause: 0 });
    expect((await simulate(write, { faults: [{ kind: 'pause', call: 9 }] })).struck).toEqual([]);
    await expect(simulate(write, { faults: [{ kind: 'nap' as never }] })).rejects.toThrow('must be one of pause');
  });
});

describe('a run that could mislead', () => {
  const error = new Error('nobody catches this');
  const raise = () => {
    throw error;
  };

  test.each<[string, () => unknown]>([
    ['its function', raise],
    ['a timer', () => setTimeout(raise, 1)],
    ['a promise that nobody awaits', () => void Promise.reject(error)],
    ['process.nextTick', () => process.nextTick(raise)],
    ['a microtask', () => queueMicrotask(raise)],
    ['the listener of a signal', () => AbortSignal.timeout(1).addEventListener('abort', raise)],
  ])('fails if a process throws in %s', async (_, main) => {
    const failure = await failureOf(simulate((sim) => Promise.allSettled([sim.process('a', main), sleep(100)])));
    expect(failure.cause).toBe(error);
  });

  test('connects a client that the program makes for itself to the simulated cluster', async () => {
    const { value } = await simulate(async (sim) => {
      await sim.process('a', () =>
        new KeelClient({ endpoints: 'https://127.0.0.1:1', auth: { name: 'app', password: 'secret' } }).put('key', ''),
      );
      return (await sim.client.get('key')).count;
    });
    expect(value).toBe(1);
  });

  test('fails if it uses the client of an earlier run', async () => {
    const { value } = await simulate((sim) => sim.client);
    await expect(simulate(() => value.get('key'))).rejects.toThrow('a client that an earlier run has made');
  });

  test('fails if it never ends, and names the processes that wait', async () => {
    const program = (sim: Simulation) => Promise.all([write(sim), sim.process('stuck', () => new Promise(() => {}))]);
    await expect(checkUnderFaults(program, { timeLimitMs: 5000 })).rejects.toThrow(
      'These processes still wait: stuck.',
    );
  });

  test.each<[string, (run: number) => boolean]>([
    ['only the second run', (run) => run === 2],
    ['all runs but the first', (run) => run > 1],
  ])('says that the failure does not replay if state from outside fails %s', async (_, fails) => {
    let run = 0;
    const search = checkUnderFaults((sim) => (fails(++run) ? raise() : write(sim)));
    await expect(search).rejects.toThrow(/does not replay.*real I\/O.*state from outside/s);
  });

  test('names the real I/O of a run that has failed', async () => {
    await expect(simulate((sim) => sim.process('a', () => [lookup('localhost'), raise()]))).rejects.toThrow(
      /used real I\/O \(GETADDRINFO\w+ in a\)/,
    );
  });

  test('fails if the test returns false', async () => {
    await expect(checkUnderFaults(() => false)).rejects.toThrow('returned false');
  });

  test.each([{ method: 'put' }, { process: 'A' }])('is refused if its schedule has the typo %j', async (typo) => {
    await expect(simulate(write, { faults: [{ kind: 'crash', call: 1, ...typo }] })).rejects.toThrow(TypeError);
  });

  test('leaves working timers if the test has installed fake ones', async () => {
    // Later test files share this process, and must get the very same functions.
    const originals = { Date, setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, clearImmediate };
    onTestFinished(() => void Object.assign(globalThis, originals));
    await simulate(() => void vi.useFakeTimers());
    vi.useRealTimers();
    expect(await new Promise((done) => setTimeout(done, 1, 'real'))).toBe('real');
  });

  test('fails if no fault has struck', async () => {
    await expect(checkUnderFaults((sim) => sim.client.put('key', ''))).rejects.toThrow('no fault has struck');
  });
});

const ALL_PROGRAMS = { ...PROGRAMS, ...SERVICE_PROGRAMS };

test.for(Object.keys(ALL_PROGRAMS))(
  'a search finds %s, and its failure replays',
  { timeout: 300_000 },
  async (name) => {
    const program = (isMended: boolean) => (sim: Simulation) => ALL_PROGRAMS[name]!(sim, isMended);
    const { schedule, cause, message, picture } = await failureOf(
      checkUnderFaults(program(false), { seed: 2, runs: 400 }),
    );
    expect([1, 2, 3]).toContain(schedule.faults.length);
    expect(cause).toMatchObject({ code: 'ERR_ASSERTION' });
    expect(readFileSync(picture!, 'utf8')).toContain('AssertionError');
    const replay = JSON.parse(/replay: (.*)/.exec(message)![1]!);
    expect(String((await failureOf(checkUnderFaults(program(false), { replay }))).cause)).toBe(String(cause));
    await checkUnderFaults(program(true), { seed: 2, runs: 5 });
  },
);
