// @module-tag extended
/** This file is also a part of the corpus, which runs it on each release of Node. */
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Simulation } from '../../../src/sim/index.js';
import { checkUnderFaults, simulate } from '../../../src/sim/index.js';

type Status = () => Promise<string | undefined>;
const copiedSleep = promisify(setTimeout);

const poll = (status: Status) => expect.poll(status).toBe('done');
// The time limit is the subject: vi.waitFor sets real timers for its limit and its interval, and neither may fail a run.
const waitFor = (status: Status) => vi.waitFor(async () => expect(await status()).toBe('done'), { timeout: 120_000 });
async function loop(status: Status): Promise<void> {
  while ((await status()) !== 'done') await copiedSleep(5);
}

test.each<[string, boolean, (status: Status) => Promise<unknown>]>([
  ['expect.poll before sim.heal()', false, poll],
  ['expect.poll after sim.heal()', true, poll],
  ['vi.waitFor before sim.heal()', false, waitFor],
  ['a loop with a real timer after sim.heal()', true, loop],
])('a test that waits for a correct service with %s passes without a warning', async (_, healsFirst, wait) => {
  const warn = vi.spyOn(console, 'warn');
  onTestFinished(() => warn.mockRestore());
  const program = async (sim: Simulation) => {
    const status = await sim.process('worker', ({ client, expose }) => {
      const job = (): Promise<unknown> => sleep(3000).then(() => client.put('job', 'done').catch(job));
      void job();
      return expose(() => client.text().get('job'));
    });
    await status().catch(() => {});
    if (healsFirst) await sim.heal();
    await wait(status);
  };
  // Virtual time runs ahead during the loop's own real timer, and counts toward the limit.
  const timeLimitMs = wait === loop ? 3_600_000 : undefined;
  await checkUnderFaults(program, { seed: 1, runs: 8, kinds: ['pause', 'cut'], timeLimitMs });
  expect(warn.mock.calls).toEqual([]);
});

test("the virtual time that passes between two of Vitest's polls does not count toward the time limit", async () => {
  const polls = async (sim: Simulation): Promise<void> => {
    await sim.process('writer', ({ client }) => client.put('key', 'value'));
    const endMs = Date.now() + 20_000;
    await expect.poll(() => Date.now() > endMs).toBe(true);
  };
  await expect(simulate(polls, { faults: [] }, { timeLimitMs: 10_000 })).resolves.toMatchObject({ struck: [] });
});
