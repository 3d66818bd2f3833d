import { expect, test } from 'vitest';
import { Rng } from '../../../src/base/util/rng.js';
import { collectWarnings } from '../warnings.js';
import { errorOf, holding, simulated, track } from './world.js';

const RERUN = { rerunAfterCrash: true };
const nothing = () => {};

test(
  'each client that waits behind a key below the name of its lock warns once (L15)',
  simulated(async (world) => {
    const warnings = collectWarnings();
    await world.other.put('app/a/1', '');
    const clients = [world.other, world.other, world.program().client];
    const calls = clients.map((client) => client.namespace('app/').withLock('a', nothing));
    await world.sleep(40_000);
    expect(warnings).toEqual(
      Array(2).fill(expect.stringMatching(/^WARN_NAME_COLLISION: the lock "app\/a" waits for the key "app\/a\/1"/)),
    );
    await world.other.delete('app/a/1');
    await Promise.all(calls);
  }),
);

test(
  'a job that takes the lock of its own name causes a warning (L15)',
  simulated(async (world) => {
    const warnings = collectWarnings();
    track(world.other.once('a', 1, () => world.other.withLock('a', nothing), RERUN));
    await world.sleep(6000);
    expect(warnings).toEqual([expect.stringMatching(/the key "a\/\w+", which belongs to a job of the same name/)]);
  }),
);

test(
  'a long wait for an ordinary holder causes no warning (L15)',
  simulated(async (world) => {
    const warnings = collectWarnings();
    for (const client of [world.other, world.program().client]) {
      holding((work) => client.withLock(['a/0', 'a'], work));
      holding((work) => client.withLeadership('b', 'me', work));
      holding((work) => client.withSemaphore('c', 1, work));
      track(client.once('d', 1, () => world.sleep(50_000), RERUN));
    }
    await world.sleep(25_000);
    expect(warnings).toEqual([]);
  }),
);

test(
  'the runs of a job pass other keys below its name, and still take turns (J8)',
  simulated(async (world) => {
    const warnings = collectWarnings();
    await world.other.once('job/weekly', 1, nothing);
    holding((work) => world.other.withLock('job/part', work));
    const log: number[] = [];
    const calls = [];
    for (const tick of [1, 2, 3]) {
      await world.other.put(`job/${tick}`, '', { ttl: 600 });
      const work = async () => {
        log.push(tick);
        await world.sleep(6000);
        log.push(tick);
      };
      calls.push(world.program(new Rng(tick)).client.once('job', tick, work, RERUN));
      await world.sleep();
    }
    expect(await Promise.all(calls)).toEqual([true, true, true]);
    expect({ log, warnings }).toEqual({ log: [1, 1, 2, 2, 3, 3], warnings: [] });
  }),
);

test(
  'a semaphore that is refused for one below its name says which (N3)',
  simulated(async ({ other }) => {
    const error = await other.withSemaphore('all/ann', 2, () => errorOf(other.withSemaphore('all', 10, nothing)));
    expect(error.message).toContain('belongs to the semaphore "all/ann"');
  }),
);
