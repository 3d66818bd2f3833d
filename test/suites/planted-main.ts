/** Measures `npm run test:faults`: plants one-line bugs in copies of the build, and times the search for each, see src/sim/README.md. */

import { count } from '../../src/sim/selftest/runner/arguments.js';
import { fitTo } from '../../src/tools/terminal/fit.js';
import { LAYER_NAMES } from '../faults/search/layers.js';
import { withPlanted } from '../faults/search/plant.js';
import type { PlantedBug } from '../faults/search/planted-bugs.js';
import { PLANTED_BUGS } from '../faults/search/planted-bugs.js';
import { SearchPool } from '../faults/search/pool.js';
import { cpuSeconds } from '../faults/search/search-clock.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- planted [--only A,B] [--seed S] [--seeds N] [--cpu-seconds N] [--cores N] [--explain]

  --only A,B        names of bugs, or of the sets ${Object.keys(PLANTED_BUGS).join(', ')}; default: all
  --seed S          the first seed; default 1
  --seeds N         number of searches for each bug; default 1
  --cpu-seconds N   CPU time of a search; default 110, which two idle cores give in a minute
  --cores N         number of threads; default 2
  --explain         shrink each failure, and print its report
`;

const values = suiteArgs(USAGE, {
  only: { type: 'string', default: Object.keys(PLANTED_BUGS).join() },
  seed: { type: 'string', default: '1' },
  seeds: { type: 'string', default: '1' },
  'cpu-seconds': { type: 'string', default: '110' },
  cores: { type: 'string', default: '2' },
  explain: { type: 'boolean' },
});

const print = (text: string): void => console.log(fitTo(process.stdout, text));

function bugsNamed(name: string): PlantedBug[] {
  const bugs = Object.entries(PLANTED_BUGS).flatMap(([set, all]) =>
    all.filter((bug) => name === set || name === bug.name),
  );
  if (bugs.length === 0) throw new Error(`--only: test/faults/search/planted-bugs.ts has no ${name}`);
  return bugs;
}

/** @returns whether the search has found the bug */
async function measure({ name, layer }: PlantedBug, workerUrl: URL, seed: number): Promise<boolean> {
  const began = cpuSeconds();
  const limit = positive('cpu-seconds', values['cpu-seconds']);
  const failure = await new SearchPool({
    layers: layer === undefined ? LAYER_NAMES : [layer],
    layerOptions: { kinds: null, mutants: [], isPlain: false, planted: name },
    seed,
    runs: Number.POSITIVE_INFINITY,
    cores: Math.ceil(positive('cores', values.cores)),
    workerUrl,
    isOver: () => cpuSeconds() - began >= limit,
    ...(values.explain && { onFailure: () => {} }),
  }).search();
  const outcome = failure === null ? 'MISSED' : `${failure.layer}: ${failure.report.split('\n')[0]?.slice(0, 120)}`;
  print(`${name.padEnd(32)} seed ${seed} ${(cpuSeconds() - began).toFixed(1).padStart(6)} CPU s  ${outcome}`);
  if (values.explain && failure !== null) print(`\n${failure.report}\n`);
  return failure !== null;
}

const results: boolean[] = [];
for (const bug of values.only.split(',').flatMap(bugsNamed)) {
  await withPlanted(bug, async (workerUrl) => {
    for (let i = 0; i < positive('seeds', values.seeds); i++)
      results.push(await measure(bug, workerUrl, count('--seed', values.seed) + i));
  });
}
const found = results.filter(Boolean).length;
print(`${found} of ${results.length} searches found their bug. The suite passes if at least nine in ten do.`);
process.exitCode = found >= 0.9 * results.length ? 0 : 1;
