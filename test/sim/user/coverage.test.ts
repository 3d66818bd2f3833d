// @module-tag extended
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { KeelClient } from '../../../src/client/index.js';
import { Compare, Op, Txn } from '../../../src/client/index.js';
import type { Simulation } from '../../../src/sim/index.js';
import { checkUnderFaults } from '../../../src/sim/index.js';
import { messageOf } from '../support/outcomes.js';

type Main = (client: KeelClient) => Promise<unknown>;

async function search(mains: Record<string, Main>) {
  const warnings: string[] = [];
  const warn = vi.spyOn(console, 'warn').mockImplementation((warning) => warnings.push(warning));
  const program = async (sim: Simulation) => {
    for (const [name, main] of Object.entries(mains))
      void sim.process(name, ({ client }) => main(client).catch(() => {}));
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

test('a process that writes between its exits is in no crash loop', async () => {
  expect((await search({ a: exitsAfter(put) })).warnings).toEqual([]);
});

test('a search warns once of each process that loops, gives up, does nothing, or gets no fault', async () => {
  const { warnings } = await search({
    worker: put,
    standby: exitsAfter(get),
    quitter: (client) => get(client).finally(() => (process.exitCode = 1)),
    idler: async () => {},
    sleeper: () => sleep(10),
  });
  expect(warnings).toEqual([
    expect.stringMatching(/standby has called process.exit\(1\) at \S*coverage.test.ts:\d+/),
    expect.stringContaining('quitter has ended with process.exitCode 1'),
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
