// @module-tag extended
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { KeelClient } from '../../../src/client/index.js';
import { Mutex, Session } from '../../../src/client/index.js';
import type { Fault, ProcessContext, Simulation } from '../../../src/sim/index.js';
import { simulate } from '../../../src/sim/index.js';
import { messageOf } from '../support/outcomes.js';

type Work = () => Promise<undefined>;
const copiedSleep = promisify(setTimeout);

/** Returns a real sleep that ends with the test. */
function realSleep(): Work {
  const controller = new AbortController();
  onTestFinished(() => controller.abort());
  return () => copiedSleep(100_000, undefined, controller).catch(() => undefined);
}

describe.each<[string, 'wait' | 'step', (context: ProcessContext, work: Work) => () => Promise<unknown>]>([
  ['an exposed function', 'wait', ({ expose }, work) => expose(work)],
  [
    'the callback of withLock',
    'step',
    ({ client }, work) =>
      () =>
        client.withLock('lock', work),
  ],
  [
    'the callback of update',
    'step',
    ({ client }, work) =>
      () =>
        client.namespace('app/').json().update('key', work),
  ],
])('%s that the test calls', (_, counter, handlerOf) => {
  const call = async (work: Work, ...faults: Fault[]) => {
    const program = async (sim: Simulation) => {
      const handler = await sim.process('api', (context) => handlerOf(context, work));
      return Promise.race([handler().catch((error) => error.message), sleep(30_000)]);
    };
    return (await simulate(program, { faults })).value;
  };

  test('pauses and crashes with its service', async () => {
    const waited: number[] = [];
    const work: Work = async () => {
      const before = performance.now();
      await sleep(10);
      waited.push(Math.round(performance.now() - before));
    };
    await call(work, { kind: 'pause', [counter]: 1, forMs: 500 });
    expect(await call(work, { kind: 'crash', [counter]: 1 })).toContain('api has crashed');
    expect(waited).toEqual([510]);
  });

  test('fails the run if it waits in real time', async () => {
    expect(await messageOf(call(realSleep()))).toContain('api still waits for a real timer');
  });
});

test('an exposed function passes arguments and errors on, and reaches the next start of its service', async () => {
  const { value } = await simulate(async (sim) => {
    const run = await sim.process('api', ({ expose, restarts }) => expose((code: () => string) => code() + restarts));
    const outcomes: string[] = [];
    for (const code of [() => 'start ', () => JSON.parse(''), () => process.exit(1), () => 'start '])
      outcomes.push(await run(code).catch(({ name }) => name));
    return outcomes;
  });
  expect(value).toEqual(['start 0', 'SyntaxError', 'KeelError', 'start 1']);
});

test.each<[string, (client: KeelClient) => Promise<unknown>]>([
  ['a lock', (client) => client.withLock('lock', () => {})],
  ['a Mutex', async (client) => new Mutex(await Session.open(client), 'lock').lock()],
  ['a watch', (client) => client.watch('key')[Symbol.asyncIterator]().next()],
  ['a request without a timeout', (client) => sleep(2000).then(() => client.kv.put('key', '', { timeoutMs: 0 }))],
])("the test's call rejects if the service ends while it waits for %s", async (_, wait) => {
  const { value } = await simulate(async (sim) => {
    await new Mutex(await Session.open(sim.client), 'lock').lock();
    const client = await sim.process('api', ({ client }) => setTimeout(() => process.exit(0), 1000) && client);
    return wait(client)
      .catch((error) => error.message)
      .finally(() => client.close());
  });
  expect(value).toContain('api has crashed or exited');
});

test("a real wait of the test counts after its call of a service's client, and a watchdog does not", async () => {
  const wait = realSleep();
  const run = (calls: (client: KeelClient) => Promise<unknown>) =>
    simulate(async (sim) => {
      void calls(await sim.process('api', ({ client }) => client));
      await sleep(101_000);
    });
  expect(await messageOf(run((client) => client.get('key').then(wait)))).toContain(
    'the test still waits for a real timer',
  );
  await run(async (client) => {
    for (let i = 0; i < 2; i++) await Promise.race([wait(), client.get('key'), wait()]);
  });
});
