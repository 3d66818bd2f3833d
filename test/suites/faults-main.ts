/** `npm run test:faults`: property-based fault tests of simulated clusters and of the client's helpers, see src/sim/README.md. */
import { randomInt } from 'node:crypto';
import { FAULT_KINDS, faultOf } from '../../src/sim/faults/registry.js';
import { CLIENT_MUTANTS } from '../../src/sim/mutants/client.js';
import { mutantNamed } from '../../src/sim/mutants/index.js';
import { count } from '../../src/sim/runner/arguments.js';
import type { Coverage } from '../../src/sim/runner/coverage.js';
import { searchFaults } from '../sim/support/fault-property.js';
import { describeFinding } from '../sim/support/fault-report.js';
import type { HelperFinding, Totals } from '../sim/support/helpers/property.js';
import { describeHelperFinding, searchHelpers, UNEXPECTED } from '../sim/support/helpers/property.js';
import { SearchClock } from '../sim/support/search-clock.js';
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

/** The words of a part for the last line. */
type Outcome = { readonly passed: string } | { readonly broken: string };

async function checkClusters(options: Options): Promise<Outcome> {
  const clock = new SearchClock(options, print);
  print(
    `Simulated clusters under ${options.kinds.length} kinds of faults, for ${clock.limits}, with --seed ${options.seed}.`,
  );
  print('Each run checks linearizability, durability, watches, leases, and progress while faults last.');
  const totals = ({ faults, operations }: Coverage) => `${faults} faults, ${operations} operations`;
  const { passed, finding } = await searchFaults({
    ...options,
    mayGoOn: (sofar) => clock.mayGoOn(sofar.seeds, totals(sofar)),
    mayShrink: () => clock.mayShrink(),
    onShrink: (found, tried) => clock.shrinking(tried, found.scenario.steps.length, describeFinding(found)),
  });
  if (finding === null) return { passed: `${passed.seeds} runs of clusters (${totals(passed)})` };
  print(`\nThe smallest run that fails in this way:\n${describeFinding(finding)}`);
  return { broken: `a run breaks the rule "${finding.failure.rule}" of src/sim/README.md` };
}

async function checkHelpers(options: Options): Promise<Outcome> {
  const clock = new SearchClock(options, print);
  const { seed, mutants, isPlain } = options;
  print(`The client's helpers in simulated clusters, for ${clock.limits}, with --seed ${seed}.`);
  print(
    'Each run checks the promises of locks, semaphores, jobs, elections, registrations, live maps, update, STM and scans.',
  );
  const totals = ({ faults, restores }: Totals) => `${faults} faults, ${restores} restores`;
  const bugs = mutants.length === 0 ? '' : ` --mutant ${mutants}${isPlain ? ' --plain' : ''}`;
  let runs = 1;
  const describe = (found: HelperFinding): string =>
    `${describeHelperFinding(found)}\nreplay:\n  npm run test:faults -- --only helpers --seed ${seed} --runs ${runs}${bugs}`;
  const { passed, finding } = await searchHelpers({
    seed,
    mutants,
    isPlain,
    mayGoOn(sofar) {
      runs = sofar.runs + 1;
      return clock.mayGoOn(sofar.runs, totals(sofar));
    },
    mayShrink: () => clock.mayShrink(),
    onShrink: (found, tried) => clock.shrinking(tried, found.scenario.steps.length, describe(found)),
  });
  if (finding === null) return { passed: `${passed.runs} runs of the client's helpers (${totals(passed)})` };
  print(`\nThe smallest run that fails in this way:\n${describe(finding)}`);
  const { promise } = finding.violation;
  if (promise === UNEXPECTED) return { broken: "a run of the client's helpers ends with an unexpected error" };
  return { broken: `a run breaks the promise ${promise} of test/client/promises.md` };
}

async function main(): Promise<number> {
  let options: Options;
  try {
    options = parse();
  } catch (err) {
    process.stderr.write(`test:faults: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  const parts = [
    { name: 'clusters', check: checkClusters, share: 1 - HELPERS_SHARE },
    { name: 'helpers', check: checkHelpers, share: HELPERS_SHARE },
  ].filter(({ name }) => name === (options.only ?? name));
  const passed: string[] = [];
  for (const { check, share } of parts) {
    const outcome = await check({ ...options, seconds: options.seconds * (parts.length > 1 ? share : 1) });
    print('');
    if ('broken' in outcome) {
      print(`FAILED: ${outcome.broken}.`);
      return 1;
    }
    passed.push(outcome.passed);
  }
  print(`PASSED: ${passed.join(' and ')}.`);
  return 0;
}

process.exitCode = await main();
