/** `npm run test:faults`: property-based fault tests of a whole simulated cluster, see docs/internals/simulator.md. */
import { randomInt } from 'node:crypto';
import { FAULT_KINDS, faultOf } from '../../src/sim/faults/registry.js';
import { mutantNamed } from '../../src/sim/mutants/index.js';
import { count } from '../../src/sim/runner/arguments.js';
import { searchFaults } from '../sim/support/fault-property.js';
import { describeFinding } from '../sim/support/fault-report.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run test:faults -- [--seconds N] [--runs N] [--seed S] [--kinds A,B] [--mutant NAME]

  --seconds N     time to search; default 60, or no limit with --runs
  --runs N        number of clusters to run
  --seed S        the same seed draws the same runs; default: a new one
  --kinds A,B     only these kinds of faults; default: all
  --mutant NAME   put a known bug back, to see a failure; for example server-lease-wall-clock
`;
const PROGRESS_MS = 5000;

function parse() {
  const text = { type: 'string' } as const;
  const values = suiteArgs(USAGE, { seconds: text, runs: text, seed: text, kinds: text, mutant: text });
  const limit = (name: string, value?: string): number => (value === undefined ? Infinity : positive(name, value));
  return {
    seconds: limit('seconds', values.seconds ?? (values.runs === undefined ? '60' : undefined)),
    runs: Math.ceil(limit('runs', values.runs)),
    seed: values.seed === undefined ? randomInt(1e9) : count('--seed', values.seed),
    kinds: values.kinds?.split(',').map((kind) => faultOf(kind).name) ?? FAULT_KINDS,
    mutants: values.mutant?.split(',').map((name) => mutantNamed(name).name) ?? [],
  };
}

async function main(): Promise<number> {
  let options: ReturnType<typeof parse>;
  try {
    options = parse();
  } catch (err) {
    process.stderr.write(`test:faults: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  const { seconds, runs, seed, kinds } = options;
  const print = (line: string): void => void process.stdout.write(`${line}\n`);
  const began = performance.now();
  const elapsed = (): number => (performance.now() - began) / 1000;
  const say = (line: string): void => print(`${elapsed().toFixed(0).padStart(5)} s  ${line}`);
  const limits = [`${seconds} s`, `${runs} runs`].filter((limit) => !limit.startsWith('Infinity')).join(' or ');
  print(`Simulated clusters under ${kinds.length} kinds of faults, for ${limits}, with --seed ${seed}.`);
  print('Each run checks linearizability, durability, watches, leases, and progress while faults last.');
  let spoke = began;
  let fewest = Infinity;
  const { passed, finding } = await searchFaults({
    ...options,
    mayGoOn({ seeds, faults, operations }) {
      if (performance.now() - spoke >= PROGRESS_MS) {
        spoke = performance.now();
        say(`${seeds} runs passed: ${faults} faults, ${operations} operations`);
      }
      return seeds < runs && elapsed() < seconds;
    },
    onFailure({ failure, scenario: { steps } }) {
      if (steps.length < fewest) say(`a run fails (${failure.rule}); shrinking it, faults left: ${steps.length}`);
      fewest = steps.length;
    },
  });
  if (finding !== null) {
    print(`\n${describeFinding(finding)}`);
    return 1;
  }
  print(`\n${passed.table()}\n\nPASSED: ${passed.seeds} runs in ${elapsed().toFixed(0)} s`);
  return 0;
}

process.exitCode = await main();
