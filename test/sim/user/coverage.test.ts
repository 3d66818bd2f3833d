// @module-tag extended
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import type { KeelClient } from '../../../src/client/index.js';
import { Compare, Op, Txn } from '../../../src/client/index.js';
import type { CheckOptions, ProcessContext, Simulation } from '../../../src/sim/index.js';
import { checkUnderFaults } from '../../../src/sim/index.js';
import { messageOf } from '../support/outcomes.js';

type Main = (client: KeelClient) => Promise<unknown>;

async function searchWith(program: (sim: Simulation) => unknown, options: CheckOptions = {}) {
  const warnings: string[] = [];
  const warn = vi.spyOn(console, 'warn').mockImplementation((warning) => warnings.push(warning));
  const all = { seed: 1, runs: 6, kinds: ['disconnect'], allowUntested: true, ...options } as const;
  const result = await checkUnderFaults(program, all).finally(() => warn.mockRestore());
  return { ...result, warnings };
}

function search(mains: Record<string, (client: KeelClient, expose: ProcessContext['expose']) => Promise<unknown>>) {
  return searchWith(async (sim) => {
    for (const [name, main] of Object.entries(mains))
      void sim.process(name, ({ client, expose }) => main(client, expose).catch(() => {}));
    await sleep(8000);
  });
}

const exitsAfter =
  (main: Main): Main =>
  (client) =>
    main(client).finally(() => process.exit(1));
const put: Main = (client) => client.put('key', '');
const get: Main = (client) => client.get('key');

test.each<[string, Main]>([
  ['nothing', async () => {}],
  ['a read', get],
  ['a lock', (client) => client.withLock('lock', () => {})],
  ['a registration', async (client) => (await client.register(`services/${Math.random()}`, '')).close()],
  ['the claim of a tick', (client) => client.once('job', Date.now(), () => {})],
  ['a write of its first start only', (client) => client.txn(Txn.if(Compare.missing('key')).do(Op.put('key', '')))],
])('a search fails if every process exits after %s at each start', async (_, main) => {
  expect(await messageOf(search({ a: exitsAfter(main), b: exitsAfter(main) }))).toMatch(
    /^Error: every process is in a crash loop.*process.exit\(1\) at \S*coverage.test.ts:\d+/,
  );
});

test('a test that awaits a process in a crash loop is told of the loop, and not of its time limit', async () => {
  const search = checkUnderFaults((sim) => sim.process('a', () => process.exit(1)), { timeLimitMs: 10_000 });
  expect(await messageOf(search)).toMatch(/^Error: every process is in a crash loop/);
});

test('a process that writes between its exits only gets a warning', async () => {
  expect((await search({ a: exitsAfter(put) })).warnings).toEqual([
    expect.stringMatching(/a has called process.exit\(1\) at .* without any fault/),
  ]);
});

test('a search warns once of each process that loops, gives up, does nothing, or gets no fault', async () => {
  let runs = 0;
  const { warnings } = await search({
    worker: put,
    standby: exitsAfter(get),
    quitter: (client) => get(client).finally(() => (process.exitCode = 1)),
    module: async (client) => runs++ === 0 && get(client),
    api: (_, expose) => expose(() => JSON.parse(''))(),
    idler: async () => {},
    sleeper: () => sleep(10),
  });
  expect(warnings).toEqual([
    expect.stringMatching(/standby has called process.exit\(1\) at \S*coverage.test.ts:\d+/),
    expect.stringContaining('quitter has ended with process.exitCode 1'),
    expect.stringContaining('module did nothing after the first run'),
    expect.stringMatching(/every call of api has failed.*JSON/),
    expect.stringContaining('idler did nothing'),
    expect.stringContaining('no fault has struck sleeper'),
  ]);
});

describe('without allowUntested', () => {
  const beside = (main: (context: ProcessContext) => unknown) =>
    checkUnderFaults(
      async (sim) => {
        void sim.process('worker', ({ client }) => put(client).catch(() => {}));
        void sim.process('other', async (context) => main(context)).catch(() => {});
        await sleep(5000);
      },
      { seed: 1, runs: 6, kinds: ['pause'] },
    );
  const once = (main: Main) => {
    let runs = 0;
    return async ({ client }: ProcessContext) => runs++ === 0 && main(client);
  };

  test.each<[string, (context: ProcessContext) => unknown]>([
    ['other did nothing: ', () => {}],
    ['other did nothing after the first run', once(get)],
    ['other did less work', once((client) => put(client).then(() => put(client)))],
    ['It has exited', ({ client }) => exitsAfter(get)(client)],
    ['every call of other has failed', ({ expose }) => expose(() => JSON.parse(''))().catch(() => {})],
    ['no lease with a TTL of 12 s has expired', ({ client }) => client.register('up', '', { ttl: 12 })],
  ])('a search fails that would have to warn "%s"', async (gap, main) => {
    const message = await messageOf(beside(main));
    expect(message).toContain(gap);
    expect(message).toContain('allowUntested');
  });

  test('a search passes if a process exits, but has worked under faults', async () => {
    using warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
    await beside(({ client }) => exitsAfter(put)(client));
    expect(warn.mock.calls).toEqual([[expect.stringContaining('without any fault')]]);
  });
});

test('a pass counts the starts, requests, waits and faults of each process', async () => {
  const { processes, faults } = await search({ a: put, b: () => sleep(10).then(() => sleep(10)) });
  expect(processes).toEqual({
    a: { starts: 6, requests: 6, waits: 0, faults },
    b: { starts: 6, requests: 0, waits: 12, faults: 0 },
  });
});

test('a search fails at a crash loop even if the last start is still running when the test ends', async () => {
  const main = exitsAfter((client) => get(client).then(() => sleep(1100)));
  expect(await messageOf(search({ a: main }))).toMatch(/^Error: every process is in a crash loop/);
});

test.each<[string, (context: ProcessContext, seen: () => void) => unknown]>([
  ['returns', (_, seen) => seen()],
  ['waits for ever', (_, seen) => new Promise(seen)],
  ['serves a call', ({ expose }, seen) => void expose(seen)().catch(() => {})],
])('a read-only service that exits until its configuration arrives, and then %s, gets no warning', async (_, serve) => {
  const { warnings } = await searchWith(async (sim) => {
    setTimeout(() => sim.client.put('config', ''), 4500);
    await new Promise<void>((seen) =>
      sim.process('a', async (context) => {
        if (!(await context.client.get('config').catch(() => null))?.count) process.exit(1);
        await serve(context, seen);
      }),
    );
  });
  expect(warnings).toEqual([]);
});

describe('the repeat of the first run', () => {
  test.each<[string, (client: KeelClient, expose: ProcessContext['expose']) => Promise<unknown>]>([
    ['a put', put],
    ['a transaction', (client) => client.json().update('key', () => 1)],
    ['a served call', (client, expose) => expose(() => get(client))()],
  ])('names the process whose flag in a module blocks %s, although it still registers and locks', async (_, work) => {
    let isBusy = false;
    const { warnings } = await search({
      async jammed(client, expose) {
        await client.register('up', '');
        await client.withLock('lock', () => {});
        if (isBusy) return;
        isBusy = true;
        for (let i = 0; i < 2; i++) await work(client, expose);
      },
      sound: (client) => client.put('other', ''),
    });
    expect(warnings[0]).toMatch(/^keel.sim: jammed did less work.* from 3 to 1\. State may have survived/);
  });

  test('gives no warning if half of the work is left', async () => {
    let runs = 0;
    const { warnings } = await search({ a: (client) => put(client).then(() => runs++ === 0 && put(client)) });
    expect(warnings).toEqual([]);
  });

  test('neither fails the search, nor counts as a run', async () => {
    let calls = 0;
    const { runs, processes } = await searchWith(async (sim) => {
      await sim.process('a', ({ client }) => put(client).catch(() => {}));
      if (++calls === 7) throw new Error('in the repeat');
    });
    expect([calls, runs, processes.a!.starts]).toEqual([7, 6, 6]);
  });
});

describe('the coverage of leases', () => {
  const locking = (forMs: number, heals: boolean) => async (sim: Simulation) => {
    void sim.process('a', async ({ client }) => {
      await client.register('up', '', { ttl: 3 }).catch(() => {});
      for (; ; await sleep(100)) await client.withLock('lock', () => sleep(2000), { ttl: 12 }).catch(() => {});
    });
    await sleep(forMs);
    if (heals) await sim.heal();
  };

  test.each<[string, 'pause' | 'cut', boolean]>([
    ['sim.heal()', 'pause', true],
    ['the end of the run', 'cut', false],
  ])(
    'warns if %s ends each %s before a TTL, and no longer if the test runs as long as it says',
    async (_, kind, heals) => {
      const short = await searchWith(locking(8000, heals), { runs: 20, kinds: [kind] });
      expect(short.expiredLeases[3]).toBeGreaterThan(0);
      expect(short.expiredLeases[12]).toBe(0);
      expect(short.warnings).toEqual([expect.stringMatching(/TTL of 12 s .* of a,.* at least 23 virtual seconds/)]);
      const long = await searchWith(locking(23_000, heals), { runs: 20, kinds: [kind] });
      expect(long.expiredLeases[12]).toBeGreaterThan(0);
      expect(long.warnings).toEqual([]);
    },
  );

  test('does not count a lease that expires after a crash', async () => {
    const { expiredLeases, warnings } = await searchWith(locking(8000, true), { kinds: ['crash'] });
    expect({ expiredLeases, warnings }).toEqual({ expiredLeases: { 3: 0, 12: 0 }, warnings: [] });
  });

  test('does not warn of a lease that nobody renews, or that is revoked before the fault ends', async () => {
    const program = async (sim: Simulation) => {
      await sim.process('a', async ({ client }) => {
        await client.put('key', '', { ttl: 30 }).catch(() => {});
      });
      await sim.process('b', ({ client }) => client.withLock('lock', () => {}).catch(() => {}));
      await sleep(1000);
    };
    const { expiredLeases, warnings } = await searchWith(program, { runs: 20, kinds: ['pause'] });
    expect([Object.keys(expiredLeases), warnings]).toEqual([['15'], []]);
  });
});
