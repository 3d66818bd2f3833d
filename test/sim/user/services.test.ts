// @module-tag extended
import { getRandomValues, randomBytes, randomFill, randomFillSync, randomInt, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { KeelClient } from '../../../src/client/index.js';
import { Compare, Op, Session, Txn } from '../../../src/client/index.js';
import type { Fault, Schedule, Simulation } from '../../../src/sim/index.js';
import { checkUnderFaults, simulate } from '../../../src/sim/index.js';
import { messageOf } from '../support/outcomes.js';
import { PROGRAMS } from '../support/user-programs.js';

describe('a process that waits in real time', () => {
  const [copiedSleep, copiedTimeout, copiedFetch] = [promisify(setTimeout), setTimeout, fetch];
  const silentServer = createServer();
  const port = () => (silentServer.address() as AddressInfo).port;
  const url = () => `http://127.0.0.1:${port()}`;
  const ignore = () => {};
  beforeAll(() => once(silentServer.listen(0, '127.0.0.1'), 'listening'));
  afterAll(() => silentServer.close().closeAllConnections());

  const service = (main: (signal: AbortSignal) => unknown) => {
    const controller = new AbortController();
    onTestFinished(() => controller.abort());
    return async (sim: Simulation) => {
      void sim.process('a', () => Promise.allSettled([main(controller.signal)]));
      await sleep(100);
    };
  };

  test.each<[string, string, (signal: AbortSignal) => unknown]>([
    ['a copied sleep', 'timer', (signal) => copiedSleep(1e6, null, { signal })],
    ['fetch', 'response', () => fetch(url())],
    ['a copied fetch', 'response', () => copiedFetch(url())],
    ['http.get', 'response', () => get(url(), ignore).on('error', ignore)],
    ['a socket', 'response', () => connect(port(), '127.0.0.1').on('data', ignore).on('error', ignore).write('GET')],
  ])('fails the run if it waits for %s, unless an option allows that', async (_, kind, main) => {
    expect(await messageOf(simulate(service(main)))).toMatch(
      new RegExp(`a still waits for a real ${kind}, which it started at \\S*services.test.ts:\\d+.*allowRealWaits`),
    );
    await simulate(service(main), undefined, { allowRealWaits: true });
  });

  test.each<[string, () => unknown]>([
    ["a timer that is unref'd", () => copiedTimeout(ignore, 1e6).unref()],
    ['a timer that is cleared', () => clearTimeout(copiedTimeout(ignore, 1e6))],
    ['a fetch that nobody awaits', () => void fetch(url()).catch(ignore)],
    ['a socket that only sends', () => connect(port(), '127.0.0.1').on('error', ignore).write('GET')],
  ])('passes with %s', async (_, main) => {
    expect((await simulate(service(main))).struck).toEqual([]);
  });

  test.each<[string, (signal: AbortSignal) => unknown]>([
    ['timer', (signal) => copiedSleep(100_000, null, { signal })],
    ['response', (signal) => fetch(url(), { signal })],
  ])('fails the run if the service is stopped while it waits for a %s', async (kind, main) => {
    const program = (sim: Simulation) =>
      sim.process('a', () => Promise.allSettled([main(AbortSignal.timeout(101_000))]));
    expect(await messageOf(simulate(program))).toContain(`a has waited in vain for a real ${kind}`);
  });

  test('explains the wait even if the runs differ, as they do when the first fetch loads its library', async () => {
    let runs = 0;
    const program = service(() => sleep(++runs).then(() => fetch(url())));
    const message = await messageOf(checkUnderFaults(program, { seed: 1 }));
    expect(message).toMatch(/^Error: a still waits for a real response/);
    expect(message).not.toContain('does not replay');
  });

  test('fails the search if only a retry reaches the timer', async () => {
    const controller = new AbortController();
    onTestFinished(() => controller.abort());
    const program = async (sim: Simulation) => {
      void sim.process('a', ({ client }) =>
        client.put('key', '').catch(() => copiedSleep(1e6, null, controller).catch(ignore)),
      );
      await sleep(1000);
    };
    expect(await messageOf(checkUnderFaults(program, { seed: 1, kinds: ['disconnect'] }))).toContain('real timer');
  });
});

describe('a fault at a wait', () => {
  const timeline = (sim: Simulation) =>
    sim.process('a', async ({ client }) => {
      const waited: number[] = [];
      for (let i = 0; i < 3; i++) {
        await client.get('key');
        const before = performance.now();
        clearTimeout(setTimeout(() => {}, 1));
        await sleep(10);
        waited.push(Math.round(performance.now() - before));
      }
      return waited;
    });

  test("counts only the program's own timers that fire, and the time limit allows for it", async () => {
    const faults = [{ kind: 'pause', wait: 2, forMs: 20_000 }] as const;
    expect((await simulate(timeline, { faults }, { timeLimitMs: 10_000 })).value).toEqual([10, 20_010, 10]);
  });

  test('does not use up the time limit while another process polls quickly', async () => {
    const program = (sim: Simulation) => {
      void sim.process('b', () => setInterval(() => {}, 1));
      return timeline(sim);
    };
    const faults = [{ kind: 'pause', process: 'a', wait: 1, forMs: 10_000 }] as const;
    expect((await simulate(program, { faults }, { timeLimitMs: 10_000 })).struck).toEqual(faults);
  });

  test('is refused if it names a call too', async () => {
    await expect(simulate(timeline, { faults: [{ kind: 'pause', wait: 1, call: 1 }] })).rejects.toThrow(TypeError);
  });
});

describe('a service', () => {
  const startsOf = async (main: (client: KeelClient) => unknown, faults: Fault[]) => {
    let starts = 0;
    const program = async (sim: Simulation) => {
      await sim.process('a', ({ client }) => ++starts && main(client));
      await sleep(20_000);
    };
    await simulate(program, { faults });
    return starts;
  };

  test.each<Omit<Fault, 'kind'>>([{ call: 2 }, { call: 2, at: 'after-answer' }, { wait: 2 }, { afterMs: 2500 }])(
    'crashes at %j after its function has returned',
    async (when) => {
      const poll = (client: KeelClient) => void setInterval(() => client.get('key'), 1000);
      expect(await startsOf(poll, [{ kind: 'crash', ...when }])).toBe(2);
    },
  );

  test('does not start again for the renewals and reconnects of its client', async () => {
    const finished = async (client: KeelClient) => {
      await Session.open(client, { ttl: 5 });
      await client.watch('key').created();
      setInterval(() => {}, 1000);
    };
    const faults: Fault[] = [
      { kind: 'cut', afterMs: 2000, forMs: 10_000 },
      { kind: 'crash', afterMs: 1000 },
      { kind: 'crash', wait: 2 },
      { kind: 'crash', method: 'Watch', call: 2 },
      { kind: 'crash', method: 'LeaseKeepAlive', call: 2 },
    ];
    expect(await startsOf(finished, faults)).toBe(1);
  });

  test('starts again after process.exit(1), and is finished after process.exit(0)', async () => {
    const seen: string[] = [];
    await simulate((sim) =>
      sim.process('a', async ({ restarts }) => {
        seen.push(`start ${restarts}`);
        setTimeout(() => {
          process.exit(restarts < 2 ? 1 : 0);
          seen.push('after the exit');
        });
        await sleep(10);
        seen.push('after the sleep');
      }),
    );
    expect(seen).toEqual(['start 0', 'start 1', 'start 2']);
    expect(await messageOf(simulate(() => process.exit()))).toContain('the test has called process.exit(0)');
  });

  test.each<[string, () => unknown]>([
    ['at once', () => {}],
    ['after a timer', () => sleep(10)],
  ])('keeps its process.exitCode from the test runner, and exits with it %s', async (_, pause) => {
    const before = process.exitCode;
    onTestFinished(() => void (process.exitCode = before));
    const starts: number[] = [];
    await simulate(async (sim) => {
      await sim.process('a', async ({ restarts }) => {
        starts.push(restarts);
        if (restarts === 0) process.exitCode = 3;
        await pause();
        process.exit();
      });
      await sim.process('b', async () => {
        await pause();
        process.exitCode = 4;
      });
    });
    expect([starts, process.exitCode]).toEqual([[0, 1], before]);
  });

  test("does not undo the test's own process.exitCode", async () => {
    const before = process.exitCode;
    onTestFinished(() => void (process.exitCode = before));
    await simulate(async (sim) => {
      await sim.process('a', () => sleep(10));
      process.exitCode = 5;
      await sim.process('b', () => sleep(10).then(() => (process.exitCode = 0)));
    });
    expect(process.exitCode).toBe(5);
  });

  test('fails the calls of the test when it crashes, and no search takes that for a bug', async () => {
    const program = async (sim: Simulation) => {
      let handle: () => Promise<unknown>;
      await sim.process('api', ({ client }) => {
        handle = () =>
          client
            .get('key')
            .then(() => sleep(200))
            .then(() => client.put('key', ''));
      });
      const outcomes: string[] = [];
      for (let i = 0; i < 2; i++) outcomes.push((await Promise.allSettled([handle!()]))[0].status);
      return outcomes;
    };
    for (const at of ['before-answer', 'after-answer'] as const) {
      const { value } = await simulate(program, { faults: [{ kind: 'crash', call: 1, at }] });
      expect(value).toEqual(['rejected', 'fulfilled']);
    }
    expect((await checkUnderFaults(program, { seed: 1, runs: 10, kinds: ['crash', 'pause'] })).faults).toBeGreaterThan(
      0,
    );
  });

  test('is named if the test waits for ever in a call that has died with it', async () => {
    const program = async (sim: Simulation) => {
      const client = await sim.process('api', ({ client }) => client);
      await client.put('key', '').catch(() => once(client.watch('key'), 'event'));
    };
    const run = simulate(program, { faults: [{ kind: 'crash', call: 1 }] }, { timeLimitMs: 20_000 });
    expect(await messageOf(run)).toContain('A call from the test into api may have died');
  });

  test('fails if it uses the client that it made before its crash', async () => {
    let kept: KeelClient | undefined;
    const program = (sim: Simulation) => sim.process('a', ({ client }) => (kept ??= client).put('key', ''));
    expect(await messageOf(simulate(program, { faults: [{ kind: 'crash', call: 1 }] }))).toContain(
      'made before its crash',
    );
  });
});

describe('the seed', () => {
  test.each<[string, () => unknown]>([
    ['getRandomValues', () => [getRandomValues(new Uint32Array(4)), crypto.getRandomValues(new Uint8Array(16))]],
    ['randomBytes', async () => [randomBytes(16), await promisify(randomBytes)(16)]],
    [
      'randomFill',
      async () => [randomFillSync(new Uint16Array(8), 2, 4), await promisify(randomFill)(Buffer.alloc(8))],
    ],
    ['randomInt', () => [randomInt(2 ** 40), randomInt(-1e9, 1e9)]],
  ])('decides %s, which leaves the other random numbers as they were', async (_, draw) => {
    const drawn = async (seed: number, first: () => unknown) =>
      (await simulate(async () => [await first(), Math.random(), randomUUID()], { seed, faults: [] })).value;
    const value = await drawn(1, draw);
    expect(await drawn(1, draw)).toEqual(value);
    expect((await drawn(2, draw))[0]).not.toEqual(value[0]);
    expect((await drawn(1, () => {})).slice(1)).toEqual(value.slice(1));
  });

  test('decides process.hrtime', async () => {
    const { value } = await simulate(async () => {
      const [pair, nanos] = [process.hrtime(), process.hrtime.bigint()];
      await sleep(4900);
      return [process.hrtime(pair), process.hrtime.bigint() - nanos];
    });
    expect(value).toEqual([[4, 9e8], 4_900_000_000n]);
  });

  test.each<[string, Schedule]>([
    [
      'a lock without a guard',
      { seed: 128095, faults: [{ kind: 'pause', at: 'before-request', process: 'b', method: 'Put', call: 1 }] },
    ],
    [
      'a retry that writes twice',
      { seed: 214136, faults: [{ kind: 'pause', at: 'before-request', process: 'shop', method: 'Put', call: 2 }] },
    ],
    [
      'a gap between a list and its watch',
      { seed: 31885, faults: [{ kind: 'pause', process: 'mirror', method: 'Range', call: 1, at: 'after-answer' }] },
    ],
    [
      'two writes that are not one transaction',
      { seed: 284315, faults: [{ kind: 'crash', process: 'worker', method: 'Txn', call: 4, at: 'before-request' }] },
    ],
  ])('of a written replay finds %s', async (name, replay) => {
    expect(await messageOf(checkUnderFaults((sim) => PROGRAMS[name]!(sim, false), { replay }))).toMatch(
      /^AssertionError/,
    );
  });
});

describe('the explanation', () => {
  const explain = (write: (client: KeelClient) => Promise<unknown>, fault: Fault) =>
    messageOf(
      simulate(
        async (sim) => {
          await sim.client.put('key', 'old');
          await sim.process('a', async ({ client, restarts }) => {
            await Session.open(client, { ttl: 5 });
            if (restarts === 0) await write(client).catch(() => {});
            await sleep(8000);
          });
          throw new Error('explain this');
        },
        { faults: [fault] },
      ),
    );
  const put = (client: KeelClient) => client.put('key', 'old');
  const putIf = (condition: Compare) => (client: KeelClient) =>
    client.txn(Txn.if(condition).do(Op.put('key', ''), Op.get('key')));

  test.each<[string, Fault['at'], (client: KeelClient) => Promise<unknown>, string]>([
    ['Put', 'before-answer', put, 'it was applied at revision 3'],
    ['Put', 'before-request', put, 'it was not applied'],
    [
      'DeleteRange',
      'before-answer',
      (client) => client.delete('key', { prevKv: true }),
      'it was applied at revision 3',
    ],
    ['Txn', 'before-answer', putIf(Compare.value('key', '=', 'old')), 'it was applied at revision 3'],
    ['Txn', 'before-answer', putIf(Compare.missing('key')), 'changed nothing'],
  ])('says what became of a %s with a crash at %s, and names its line', async (method, at, write, effect) => {
    const text = await explain(write, { kind: 'crash', method, call: 1, at });
    expect(text).toMatch(new RegExp(`^>.*"key".*${effect}$`, 'm'));
    expect(text).toMatch(/ fault .* of a at \S*services.test.ts:\d+/);
    expect(text).not.toMatch(/renew|KeepAlive/);
  });

  test('gives each attempt of a write its own effect, although their requests are equal', async () => {
    const program = async (sim: Simulation) => {
      await sim.client.put('count', '0');
      await sim.process('a', async ({ client }) => {
        const add = () => client.json<number>().update('count', (count) => count! + 1);
        await add().catch(add);
      });
      throw new Error(`the count is ${await sim.client.json().get('count')}`);
    };
    const faults = [{ kind: 'pause', method: 'Txn', call: 1, forMs: 35_000 }] as const;
    let doubled = 0;
    for (let seed = 0; seed < 12; seed++) {
      const text = await messageOf(simulate(program, { seed, faults }));
      if (!text.includes('the count is 2')) continue;
      doubled++;
      expect(text).toMatch(/outcome unknown.*it was applied at revision 3$/m);
    }
    expect(doubled).toBeGreaterThan(0);
  });

  test('names the faults of a failure that does not replay', async () => {
    let hasFailed = false;
    const program = (sim: Simulation) =>
      sim.process('a', async ({ client, restarts }) => {
        await client.put('key', '');
        if (restarts === 0 || hasFailed) return;
        hasFailed = true;
        throw new Error('only once');
      });
    expect(await messageOf(checkUnderFaults(program, { seed: 1, kinds: ['crash'] }))).toMatch(
      /does not replay.*a crashes/s,
    );
  });
});
