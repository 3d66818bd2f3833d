// @module-tag extended
/** The short run of `npm run suite -- clients`, with the clients that it has installed, and the npm package etcd3. */

import { expect, test } from 'vitest';
import { cacheFolder, isAtHand, PROGRAMS } from '../../suites/clients/programs.js';
import { failuresOf, runClients } from '../../suites/clients/run.js';
import { table } from '../../suites/clients/table.js';
import { parseCall, Tally } from '../../suites/clients/tally.js';
import { missing } from '../../support/programs/binaries.js';
import { skipFor } from '../../support/vitest/tiers.js';

const cache = cacheFolder();
const atHand = PROGRAMS.filter((program) => isAtHand(program, cache));
const others = PROGRAMS.filter((program) => !atHand.includes(program)).map(({ name, library }) => `${name} ${library}`);
if (others.length > 0) console.warn(`SKIPPED clients that npm run suite -- clients installs: ${others.join(', ')}`);

test(
  `no call fails at full speed over TCP and TLS with ${atHand.map(({ library }) => library).join(', ')}`,
  skipFor(missing('keel')),
  async () => {
    const runs = await runClients(atHand, cache, 'keel', { full: 3, steady: 0, kill: 0 }, 1);
    expect(failuresOf(runs), table(runs)).toBe(0);
    for (const { program, stages } of runs) {
      const hasFewWorkers = program.name === 'erlang' || program.name === 'python-json';
      expect(stages.get('full')!.calls, program.name).toBeGreaterThan(hasFewWorkers ? 4 : 20);
    }
  },
);

test('the clients suite tolerates failed calls only while a killed member is down', () => {
  const tally = new Tally({ from: 10_000, until: 20_000 });
  for (const line of [
    'read 8000 1.5 ',
    'write 8000 100 before it',
    'lock 9000 500.25 ',
    'lock 9000 1500 under way',
    'write 12000 500 an election',
    'read 11000 2000 ',
    'write 20001 1 too long after it',
  ]) {
    tally.add(parseCall(line)!);
  }
  const { calls, failures, excused, pauseMs, slowest } = tally;
  expect({ calls, failures, excused, pauseMs }).toEqual({ calls: 7, failures: 2, excused: 2, pauseMs: 3499.75 });
  expect(slowest?.what).toBe('read');
  expect([...tally.problems]).toEqual([['write', { first: 'before it', times: 2 }]]);
});
