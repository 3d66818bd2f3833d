/** `npm run test:faults`: property-based fault tests in layers, from raft alone to whole clusters, see src/sim/README.md. */

import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { faultOf } from '../../src/sim/selftest/faults/registry.js';
import { CLIENT_MUTANTS } from '../../src/sim/selftest/mutants/client.js';
import { DIVERGENCE_MUTANTS } from '../../src/sim/selftest/mutants/divergence.js';
import { mutantNamed } from '../../src/sim/selftest/mutants/index.js';
import { count } from '../../src/sim/selftest/runner/arguments.js';
import { hours } from '../../src/sim/selftest/runner/coverage.js';
import { fitTo } from '../../src/tools/terminal/fit.js';
import type { Counts, LayerOptions } from '../faults/search/layer.js';
import type { LayerName } from '../faults/search/layers.js';
import { LAYER_NAMES, LAYERS } from '../faults/search/layers.js';
import { withPlanted } from '../faults/search/plant.js';
import { PLANTED_BUGS } from '../faults/search/planted-bugs.js';
import { SearchPool } from '../faults/search/pool.js';
import { positive, suiteArgs } from './suite-args.js';

/** Each thread needs some hundred MB. */
const DEFAULT_CORES_MAX = 8;
const PROGRESS_MS = 5000;

const USAGE = `usage: npm run test:faults -- [--seconds N] [--runs N] [--seed S] [--cores N] [--only A,B] [--kinds A,B] [--mutant NAME] [--plain] [--planted NAME]

  --seconds N     time to search; default 60, or no limit with --runs
  --runs N        number of runs of each layer
  --seed S        the same seed draws the same runs, on any number of cores; default: a new one
  --cores N       number of threads; default: one for each core, up to ${DEFAULT_CORES_MAX}
  --only A,B      only these layers: ${LAYER_NAMES.join(', ')}; default: all
  --kinds A,B     run only the layer "clusters", with these kinds of faults; default: all
  --mutant NAME   plant a known bug, to see a failure; for example server-lease-wall-clock or client-tasks-overtake
  --plain         with a --mutant of the client: use all programs and faults, not only those that show it soonest
  --planted NAME  search a copy of the build with this bug of "npm run suite -- planted"
`;

function parse() {
  const text = { type: 'string' } as const;
  const values = suiteArgs(USAGE, {
    seconds: text,
    runs: text,
    seed: text,
    cores: text,
    only: text,
    kinds: text,
    mutant: text,
    plain: { type: 'boolean' },
    planted: text,
  });
  const bug = Object.values(PLANTED_BUGS)
    .flat()
    .find(({ name }) => name === values.planted);
  if (values.planted !== undefined && bug === undefined)
    throw new Error(`--planted: test/faults/search/planted-bugs.ts has no ${values.planted}`);
  const limit = (name: string, value?: string): number => (value === undefined ? Infinity : positive(name, value));
  const layerOptions: LayerOptions = {
    kinds: values.kinds?.split(',').map((kind) => faultOf(kind).name) ?? null,
    mutants: values.mutant?.split(',').map((name) => mutantNamed(name).name) ?? [],
    isPlain: values.plain === true,
    planted: values.planted,
  };
  return {
    layers: chooseLayers(values.only?.split(',') ?? LAYER_NAMES, layerOptions),
    layerOptions,
    bug,
    seconds: limit('seconds', values.seconds ?? (values.runs === undefined ? '60' : undefined)),
    runs: Math.ceil(limit('runs', values.runs)),
    seed: values.seed === undefined ? randomInt(1e9) : count('--seed', values.seed),
    cores: Math.ceil(positive('cores', values.cores ?? `${Math.min(availableParallelism(), DEFAULT_CORES_MAX)}`)),
  };
}

function layersOfMutant(name: string): LayerName[] {
  if (CLIENT_MUTANTS.some((mutant) => mutant.name === name)) return ['helpers'];
  if (DIVERGENCE_MUTANTS.some((mutant) => mutant.name === name)) return ['divergence'];
  return ['clusters', 'scenarios'];
}

function chooseLayers(only: readonly string[], { kinds, mutants }: LayerOptions): LayerName[] {
  if (!only.every((name) => Object.hasOwn(LAYERS, name))) throw new Error(`--only takes ${LAYER_NAMES.join(', ')}`);
  const asked = [only, ...mutants.map(layersOfMutant)];
  if (kinds !== null) asked.push(['clusters']);
  const layers = LAYER_NAMES.filter((name) => asked.every((names) => names.includes(name)));
  if (layers.length === 0)
    throw new Error('--only, --kinds and --mutant ask for different layers: run them one by one');
  return layers;
}

const print = (line: string): void => void process.stdout.write(`${fitTo(process.stdout, line)}\n`);

function verdictOf(passed: ReadonlyMap<LayerName, Counts>): string {
  const all = [...passed.values()].reduce((sum, { runs = 0 }) => sum + runs, 0);
  const { runs = 0, faults, 'simulated seconds': seconds = 0 } = passed.get('clusters') ?? {};
  if (runs === 0) return `${all} runs broke no rule.`;
  const clusters = `${runs} runs of whole clusters broke no rule, in ${hours(1000 * seconds)} of simulated time with ${faults} faults.`;
  return all === runs ? clusters : `${clusters} Nor did ${all - runs} runs of the other layers.`;
}

async function search(options: ReturnType<typeof parse> & { workerUrl?: URL }): Promise<number> {
  const { layers, seconds, runs, seed, cores } = options;
  const limits = [`${seconds} s`, `${runs} runs of each layer`].filter((limit) => !limit.startsWith('Infinity'));
  print(`Fault tests of ${layers.map((name) => LAYERS[name].title).join(', ')}.`);
  print(`Searching for ${limits.join(' or ')}, with --seed ${seed} --cores ${cores}.`);
  const began = performance.now();
  const elapsed = (): number => (performance.now() - began) / 1000;
  const say = (text: string): void => print(`${elapsed().toFixed(0).padStart(5)} s  ${text}`);
  let isShrinking = false;
  const pool = new SearchPool({
    ...options,
    isOver: () => elapsed() >= seconds,
    onFailure(report) {
      isShrinking = true;
      say(`A run fails.\n\n${report}\n`);
      say('Looking for a smaller run with the same failure, for up to a minute.');
    },
  });
  const runsOf = (name: LayerName): number => pool.passed.get(name)?.runs ?? 0;
  const progress = setInterval(() => {
    const all = layers.reduce((sum, name) => sum + runsOf(name), 0);
    const clusters = layers.includes('clusters') ? `, ${runsOf('clusters')} of them of whole clusters` : '';
    say(isShrinking ? 'Still shrinking.' : `${all} runs have passed${clusters}.`);
  }, PROGRESS_MS);
  const failure = await pool.search();
  clearInterval(progress);
  print('');
  if (failure !== null) {
    if (isShrinking) print('The smallest run that fails in this way:');
    print(`${failure.report}\n\nFAILED: ${failure.verdict}.`);
    return 1;
  }
  for (const name of layers.toSorted((a, b) => Number(b === 'clusters') - Number(a === 'clusters'))) {
    const counts = Object.entries(pool.passed.get(name) ?? {}).map(([what, number]) => `${Math.round(number)} ${what}`);
    print(`  ${LAYERS[name].title.padEnd(22)}${counts.join(', ')}`);
  }
  print(`\nPASSED: ${verdictOf(pool.passed)}`);
  return 0;
}

async function main(): Promise<number> {
  let options: ReturnType<typeof parse>;
  try {
    options = parse();
  } catch (err) {
    process.stderr.write(`test:faults: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  const { bug } = options;
  return bug === undefined ? search(options) : withPlanted(bug, (workerUrl) => search({ ...options, workerUrl }));
}

process.exitCode = await main();
