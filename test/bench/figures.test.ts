// @module-tag extended

/** `keel bench` against a stand-in, over real sockets but on a virtual clock, so that every figure is known beforehand. */
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { parseOptions } from '../../src/cli/keel/bench-flags.js';
import { LoadConnection } from '../../src/tools/bench/connection.js';
import { runBench } from '../../src/tools/bench/run.js';
import type { Session } from '../../src/tools/bench/store.js';
import type { Fate, Pair } from './stand-in.js';
import { StandIn } from './stand-in.js';

/** While a put is in flight, only the stand-in moves the clock. Otherwise a sleep does. */
const clock = { now: 0, isHeld: (): boolean => false, oversleep: (): number => 0 };

let progress: string;
beforeEach(() => {
  const { mock } = vi.spyOn(LoadConnection.prototype, 'call');
  const isBusy = (connection: unknown) => (connection as LoadConnection).inFlight > 0;
  Object.assign(clock, {
    now: 0,
    oversleep: () => 0,
    isHeld: () => mock.contexts.length === 0 || mock.contexts.slice(-1).some(isBusy),
  });
  progress = '';
  vi.spyOn(timers, 'setTimeout').mockImplementation(async (ms = 0) => {
    if (!clock.isHeld()) clock.now += ms + clock.oversleep();
    await new Promise(setImmediate);
  });
  syncBuiltinESMExports();
  vi.spyOn(performance, 'now').mockImplementation(() => clock.now);
  vi.spyOn(Math, 'random').mockReturnValue(0);
  vi.spyOn(process, 'cpuUsage').mockReturnValue({ user: 0, system: 0 });
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => Boolean((progress += text)));
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

const storeWith = (delayMs: (n: number) => number, fates: Record<number, Fate> = {}) =>
  new StandIn((n) => {
    clock.now += delayMs(n);
    return fates[n] ?? {};
  });

async function bench(store: StandIn, flags: string) {
  const steps: (() => Promise<unknown>)[] = [];
  const session: Session = {
    notes: [],
    errors: [],
    signal: new AbortController().signal,
    atEnd: (step) => steps.unshift(step),
  };
  const options = parseOptions([`--endpoints=${await store.listen()}`, '--clients=1', ...flags.split(' ')]);
  const { stores } = await runBench(options, '', session);
  for (const step of steps) await step();
  return { ...stores[0]!, notes: session.notes.join('\n'), errors: session.errors.join('\n') };
}

/** The histogram's precision. */
const about = (ms: number) => expect.toSatisfy((value: number) => Math.abs(value - ms) <= ms / 100, `about ${ms}`);

describe('the figures of keel bench', () => {
  test('at full speed, show each second of a stall by itself', async () => {
    // The warm-up has 100 puts.
    const { figures, seconds, errors } = await bench(
      storeWith((n) => (n === 150 ? 2000 : 20)),
      '--duration=5s',
    );
    expect(figures).toEqual({
      perSecond: 151 / 5,
      p50Ms: about(20),
      p90Ms: about(20),
      p99Ms: about(20),
      p999Ms: about(2000),
      maxMs: 2000,
      longestPauseMs: 2000,
      acknowledged: 151,
      failed: 0,
      missing: 0,
    });
    expect(seconds.map(({ perSecond }) => perSecond)).toEqual([49, 1, 0, 50, 50]);
    expect(progress).toContain(': 3 s, 0 puts/s\n');
    expect(errors).toBe('');
  });

  test('at a fixed rate, count a stall for every put that was due in it', async () => {
    const { figures, notes } = await bench(
      storeWith((n) => (n === 200 ? 5000 : 5)),
      '--rate=40 --duration=20s',
    );
    // Each put after the stall was due 25 ms later, and is answered 5 ms later. The p99 is the ninth slowest of 800.
    expect(figures).toMatchObject({
      perSecond: 40,
      p50Ms: about(5),
      p99Ms: about(5000 - 8 * 20),
      maxMs: 5000,
      longestPauseMs: 5000,
      acknowledged: 800,
      unsent: 0,
    });
    expect(notes).not.toContain('not reached');
  });

  test('count the puts that a stall at the end has kept from being sent', async () => {
    const { figures, notes } = await bench(
      storeWith((n) => (n === 380 ? 5000 : 5)),
      '--rate=40 --duration=10s',
    );
    expect(figures).toMatchObject({
      perSecond: expect.closeTo(301 / 12.5),
      p99Ms: about(5000 - 4 * 25),
      acknowledged: 301,
      unsent: 99,
    });
    expect(notes).toContain('the rate was not reached: 99 puts');
  });

  test('do not blame the generator for a store that is slow', async () => {
    const { figures, notes } = await bench(
      storeWith(() => 20),
      '--rate=40 --duration=1s',
    );
    expect([figures.latenessP99Ms, notes]).toEqual([0, '']);
  });

  test('say when the generator itself was late', async () => {
    const late = storeWith(() => 0);
    clock.oversleep = () => (late.puts === 100 ? 1020 : 0);
    const { figures, notes } = await bench(late, '--rate=40 --duration=2s');
    expect(figures.latenessP99Ms).toEqual(about(1000));
    expect(notes).toContain('the generator was the limit');
  });

  test('count failed puts by cause, and accept either fate of an uncertain put', async () => {
    const timeout = [14, 'etcdserver: request timed out'] as const;
    const fates = {
      50: { error: timeout },
      51: { error: timeout, applied: 0 },
      60: { error: [7, 'denied 100 %'], applied: 0 },
    } as const;
    const { figures, failures, errors } = await bench(
      storeWith(() => 5, fates),
      '--rate=40 --duration=1s --keys=3',
    );
    expect(figures).toMatchObject({ perSecond: 37, failed: 3, missing: 0, longestPauseMs: 55 });
    expect(failures).toEqual({ [timeout[1]]: 2, 'denied 100 %': 1 });
    expect(errors).toMatch(/^the endpoints: puts failed: .*$/);
  });

  test.each<[string, Fate, string]>([
    ['acknowledged and dropped', { applied: 0 }, 'has lost 1 of the acknowledged puts'],
    ['applied twice', { applied: 2 }, 'too high by 1'],
    ['refused and applied', { error: [7, 'denied'] }, 'too high by 1'],
  ])('reveal one put that was %s, although its key is overwritten', async (_, fate, text) => {
    const { errors } = await bench(
      storeWith(() => 5, { 50: fate }),
      '--rate=40 --duration=1s --keys=3',
    );
    expect(errors).toContain(text);
  });

  test.each(['100ms', '5s'])('of a sweep within %s are close to what the store can take', async (limit) => {
    const { figures, steps } = await bench(
      storeWith(() => 20),
      `--sweep --p99=${limit}`,
    );
    expect(figures.rateWithinLimit).toSatisfy((rate: number) => rate >= 50 / 1.1 && rate <= 50 * 1.05);
    expect(steps.at(-1)!.outcome).toBe('fell behind');
  });

  test('of a sweep rise beyond stalls in the first steps, and say that the answer is uncertain', async () => {
    const store = storeWith((n) => (n === 105 || n === 125 ? 200 : 20));
    const { figures, notes } = await bench(store, '--sweep');
    expect(figures.rateWithinLimit).toBeGreaterThan(45);
    expect(notes).toContain('the result is uncertain');
  });

  test('of a sweep name no rate if every put is slower than the limit', async () => {
    const { figures, errors } = await bench(
      storeWith(() => 20),
      '--sweep --p99=10',
    );
    expect(figures.rateWithinLimit).toBeNull();
    expect(errors).toContain('no step was within the limit');
  });

  test("of a sweep end at a quarter of the quota, and leave the user's history alone", async () => {
    const store = Object.assign(
      storeWith(() => 5),
      { quotaBytes: 4_000_000 },
    );
    const { notes } = await bench(store, '--sweep --value-size=4000 --keys=5');
    expect(store.puts * 4000).toBeLessThan(1_000_000);
    expect(store.compactions).toBe(0);
    expect(notes).toContain('the sweep ended early, at the limit of bytes');
  });
});

function readsTake(ms: number, store: StandIn): StandIn {
  store.answerRead = (right) => {
    clock.now += ms;
    return [right];
  };
  return store;
}

describe('the reads of keel bench', () => {
  test('are measured alone, after each key has been written once', async () => {
    const store = readsTake(
      10,
      storeWith(() => 30),
    );
    const { figures, errors } = await bench(store, '--work=reads --keys=7 --duration=1s');
    expect(figures).toMatchObject({ perSecond: 100, p99Ms: about(10), acknowledged: 100, failed: 0, missing: 0 });
    expect([[...store.versions.values()], errors]).toEqual([Array(7).fill(1), '']);
    expect(progress).toMatch(/: 1 s, \d+ reads\/s/);
  });

  test('have their share of a mix, and figures apart from those of the puts', async () => {
    const store = readsTake(
      2,
      storeWith(() => 20),
    );
    const { figures, errors } = await bench(store, '--work=mixed --read-percent=75 --keys=3 --rate=40 --duration=2s');
    expect(figures).toMatchObject({ perSecond: 40, readsPerSecond: 30, putsPerSecond: 10 });
    expect(figures).toMatchObject({ readsP50Ms: about(2), readsP99Ms: about(2), putsP99Ms: about(20) });
    expect(errors).toBe('');
  });

  test('count with their wait if they were never sent, and add nothing to the rate', async () => {
    const store = readsTake(
      100,
      storeWith(() => 100),
    );
    const { figures } = await bench(store, '--work=mixed --read-percent=50 --keys=1 --rate=100 --duration=2s');
    expect(figures.readsPerSecond! + figures.putsPerSecond!).toBeCloseTo(10);
    expect(Math.min(figures.readsP50Ms!, figures.putsP50Ms!)).toBeGreaterThan(1000);
  });

  test.each<[string, (right: Pair) => Pair[]]>([
    ['no key', () => []],
    ['another key', (right) => [{ ...right, key: Buffer.from('other') }]],
    ['more than one key', (right) => [right, right]],
    ['another value', (right) => [{ ...right, value: Buffer.alloc(right.value.length) }]],
    ['an old version', (right) => [{ ...right, version: right.version - 1 }]],
  ])('fail if the answer has %s', async (what, answer) => {
    const store = storeWith(() => 5);
    store.answerRead = (right, n) => (n === 50 ? answer(right) : [right]);
    const { figures, failures, errors } = await bench(store, '--work=mixed --keys=1 --rate=40 --duration=1s');
    expect(figures).toMatchObject({ acknowledged: 39, failed: 1, readsPerSecond: 35, missing: 0 });
    expect(failures).toEqual({ [`a read returned ${what}`]: 1 });
    expect(errors).toContain(what);
  });

  test('do not begin if a key could not be written', async () => {
    const store = storeWith(() => 5, { 2: { error: [7, 'denied'], applied: 0 } });
    await expect(bench(store, '--work=reads --keys=5')).rejects.toThrow(/could not be written: denied/);
    expect(store.reads).toBe(0);
  });

  test('write their keys to a running cluster no faster than the rate', async () => {
    const times: number[] = [];
    const store = storeWith(() => times.push(clock.now) * 0);
    await bench(store, '--work=reads --rate=10 --duration=1s');
    expect(times.at(-1)! - times[0]!).toBeCloseTo(100 * (times.length - 1));
    expect(times.at(-1)).toBeLessThan(5000);
  });

  test('take no room, so that a small quota does not end their sweep', async () => {
    const store = Object.assign(readsTake(20, new StandIn()), { quotaBytes: 20_000 });
    const { figures } = await bench(store, '--work=reads --keys=2 --sweep');
    expect(figures.rateWithinLimit).toSatisfy((rate: number) => rate >= 50 / 1.1 && rate <= 50 * 1.05);
  });
});

describe('--p99 at a fixed rate', () => {
  const denied: Fate = { error: [7, 'denied'], applied: 0 };

  test('is met by a store that keeps the rate within the limit', async () => {
    const { outcome, errors, notes } = await bench(
      storeWith(() => 20),
      '--rate=40 --duration=1s --p99=21ms',
    );
    expect([outcome, errors]).toEqual(['within the limit', '']);
    expect(notes).toMatch(/--p99 21ms was met: the p99 is 20\.\d ms/);
  });

  test.each<[string, () => StandIn, string, string]>([
    ['the p99 is higher', () => storeWith(() => 20), '--p99=19ms', 'p99 too high'],
    ['a put fails', () => storeWith(() => 5, { 50: denied }), '--p99=1h', 'puts failed'],
    ['puts are never sent', () => storeWith(() => 100), '--p99=1h', 'fell behind'],
    ['all puts are sent, but too slowly', () => storeWith(() => 28), '--p99=1h', 'fell behind'],
    [
      'the quota ends the run early',
      () =>
        Object.assign(
          storeWith(() => 5),
          { quotaBytes: 60_000 },
        ),
      '--p99=1h',
      'ended early',
    ],
    [
      'only the few puts of a mix are slow',
      () => storeWith(() => 20),
      '--p99=10ms --work=mixed --read-percent=99 --keys=1 --duration=5s',
      'p99 too high',
    ],
  ])('is missed if %s', async (_, store, flags, expected) => {
    const { outcome, errors } = await bench(store(), `--rate=40 --duration=1s ${flags}`);
    expect([outcome, errors]).toEqual([expected, expect.stringMatching(/--p99 \d+ms was missed: /)]);
  });
});
