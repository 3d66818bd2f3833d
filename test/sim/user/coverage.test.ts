// @module-tag extended
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { KeelClient } from '../../../src/client/index.js';
import { Compare, Op, Txn } from '../../../src/client/index.js';
import type { ProcessContext, Simulation } from '../../../src/sim/index.js';
import { checkUnderFaults } from '../../../src/sim/index.js';
import { messageOf } from '../support/outcomes.js';

type Main = (client: KeelClient) => Promise<unknown>;

async function search(
  mains: Record<string, (client: KeelClient, expose: ProcessContext['expose']) => Promise<unknown>>,
) {
  const warnings: string[] = [];
  const warn = vi.spyOn(console, 'warn').mockImplementation((warning) => warnings.push(warning));
  const program = async (sim: Simulation) => {
    for (const [name, main] of Object.entries(mains))
      void sim.process(name, ({ client, expose }) => main(client, expose).catch(() => {}));
    await sleep(8000);
  };
  const result = await checkUnderFaults(program, { seed: 1, runs: 6, kinds: ['disconnect'] }).finally(() =>
    warn.mockRestore(),
  );
  return { ...result, warnings };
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

test('a pass counts the starts, requests, waits and faults of each process', async () => {
  const { processes, faults } = await search({ a: put, b: () => sleep(10).then(() => sleep(10)) });
  expect(processes).toEqual({
    a: { starts: 6, requests: 6, waits: 0, faults },
    b: { starts: 6, requests: 0, waits: 12, faults: 0 },
  });
});
