/** `npm run test:faults`: property-based fault tests of simulated clusters and of the client's helpers, see docs/internals/simulator.md. */
import { randomInt } from 'node:crypto';
import { FAULT_KINDS, faultOf } from '../../src/sim/faults/registry.js';
import { CLIENT_MUTANTS } from '../../src/sim/mutants/client.js';
import { mutantNamed } from '../../src/sim/mutants/index.js';
import { count } from '../../src/sim/runner/arguments.js';
import { searchFaults } from '../sim/support/fault-property.js';
import { describeFinding } from '../sim/support/fault-report.js';
import { describeHelperFinding, searchHelpers } from '../sim/support/helpers/property.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run test:faults -- [--seconds N] [--runs N] [--seed S] [--only PART] [--kinds A,B] [--mutant NAME] [--plain]

  --seconds N     time to search; default 60, or no limit with --runs
  --runs N        number of runs of each part
  --seed S        the same seed draws the same runs; default: a new one
  --only PART     clusters, or helpers (the client's locks, live maps and the like); default: both
  --kinds A,B     only clusters, with these kinds of faults; default: all
  --mutant NAME   put a known bug back, to see a failure; for example server-lease-wall-clock or client-tasks-overtake
  --plain         look for a bug of the client with all programs and faults, not only those that show it soonest
`;
const PROGRESS_MS = 5000;
/** The helpers' share of the time if both parts run. */
const HELPERS_SHARE = 1 / 3;

function parse() {
  const text = { type: 'string' } as const;
  const values = suiteArgs(USAGE, {
    seconds: text,
    runs: text,
    seed: text,
    only: text,
    kinds: text,
    mutant: text,
    plain: { type: 'boolean' },
  });
  const limit = (name: string, value?: string): number => (value === undefined ? Infinity : positive(name, value));
  const mutants = values.mutant?.split(',').map((name) => mutantNamed(name).name) ?? [];
  const isOfClient = (name: string) => CLIENT_MUTANTS.some((mutant) => mutant.name === name);
  const implied = mutants.map((name) => (isOfClient(name) ? 'helpers' : 'clusters'));
  const [only, other] = new Set(
    [values.only, values.kinds && 'clusters', ...implied].filter((part) => part !== undefined),
  );
  if (only !== undefined && only !== 'clusters' && only !== 'helpers')
    throw new Error('--only takes clusters or helpers');
  if (other !== undefined) throw new Error('--only, --kinds and --mutant ask for different parts: run them one by one');
  return {
    only,
    isPlain: values.plain === true,
    seconds: limit('seconds', values.seconds ?? (values.runs === undefined ? '60' : undefined)),
    runs: Math.ceil(limit('runs', values.runs)),
    seed: values.seed === undefined ? randomInt(1e9) : count('--seed', values.seed),
    kinds: values.kinds?.split(',').map((kind) => faultOf(kind).name) ?? FAULT_KINDS,
    mutants,
  };
}

type Options = ReturnType<typeof parse>;

const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** The limits and the progress of one part. */
function budget({ seconds, runs }: Options) {
  const began = performance.now();
  const elapsed = (): number => (performance.now() - began) / 1000;
  const say = (line: string): void => print(`${elapsed().toFixed(0).padStart(5)} s  ${line}`);
  const limits = [`${Number(seconds.toFixed(1))} s`, `${runs} runs`].filter((limit) => !limit.startsWith('Infinity'));
  let spoke = began;
  return {
    say,
    limits: limits.join(' or '),
    passed: (count: number) => `PASSED: ${count} runs in ${elapsed().toFixed(0)} s`,
    mayGoOn(count: number, totals: string): boolean {
      if (performance.now() - spoke >= PROGRESS_MS) {
        spoke = performance.now();
        say(`${count} runs passed: ${totals}`);
      }
      return count < runs && elapsed() < seconds;
    },
  };
}

async function checkClusters(options: Options): Promise<boolean> {
  const { say, limits, mayGoOn, passed: summary } = budget(options);
  print(
    `Simulated clusters under ${options.kinds.length} kinds of faults, for ${limits}, with --seed ${options.seed}.`,
  );
  print('Each run checks linearizability, durability, watches, leases, and progress while faults last.');
  let fewest = Infinity;
  const { passed, finding } = await searchFaults({
    ...options,
    mayGoOn: ({ seeds, faults, operations }) => mayGoOn(seeds, `${faults} faults, ${operations} operations`),
    onFailure({ failure, scenario: { steps } }) {
      if (steps.length < fewest) say(`a run fails (${failure.rule}); shrinking it, faults left: ${steps.length}`);
      fewest = steps.length;
    },
  });
  print(finding === null ? `\n${passed.table()}\n\n${summary(passed.seeds)}` : `\n${describeFinding(finding)}`);
  return finding === null;
}

async function checkHelpers(options: Options): Promise<boolean> {
  const { say, limits, mayGoOn, passed: summary } = budget(options);
  const { seed, mutants, isPlain } = options;
  print(`The client's helpers in simulated clusters, for ${limits}, with --seed ${seed}.`);
  print('Each run checks the promises of locks, elections, registrations, live maps, update, STM and scans.');
  const { passed, finding } = await searchHelpers({
    seed,
    mutants,
    isPlain,
    mayGoOn: ({ runs, faults, restores }) => mayGoOn(runs, `${faults} faults, ${restores} restores`),
    onFailure: ({ promise }) => say(`a run fails (${promise}); shrinking it`),
  });
  if (finding === null) {
    const tasks = Object.entries(passed.tasks).map(([name, count]) => `${name}: ${count}`);
    print(`\ntasks that succeeded: ${tasks.sort().join(', ')}\n\n${summary(passed.runs)}`);
    return true;
  }
  const bugs = mutants.length === 0 ? '' : ` --mutant ${mutants}${isPlain ? ' --plain' : ''}`;
  print(`\n${describeHelperFinding(finding)}`);
  print(`replay:\n  npm run test:faults -- --only helpers --seed ${seed} --runs ${passed.runs + 1}${bugs}`);
  return false;
}

async function main(): Promise<number> {
  let options: Options;
  try {
    options = parse();
  } catch (err) {
    process.stderr.write(`test:faults: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  if (options.only !== undefined)
    return (await (options.only === 'helpers' ? checkHelpers : checkClusters)(options)) ? 0 : 1;
  if (!(await checkClusters({ ...options, seconds: options.seconds * (1 - HELPERS_SHARE) }))) return 1;
  print('');
  return (await checkHelpers({ ...options, seconds: options.seconds * HELPERS_SHARE })) ? 0 : 1;
}

process.exitCode = await main();
