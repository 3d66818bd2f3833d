/** The whole cluster as a property: fast-check draws clients and faults, and the simulator runs and checks them. */
import fc from 'fast-check';
import { Rng } from '../../../src/base/util/rng.js';
import type { FaultEvent, FaultKind } from '../../../src/sim/selftest/faults/kinds.js';
import { importMutated } from '../../../src/sim/selftest/mutants/build-copy.js';
import type { Overrides } from '../../../src/sim/selftest/options.js';
import { drawFault } from '../../../src/sim/selftest/run/draw-faults.js';
import { drawOptions, SIZES } from '../../../src/sim/selftest/run/draw-options.js';
import { reproduceLine } from '../../../src/sim/selftest/runner/arguments.js';
import { Coverage } from '../../../src/sim/selftest/runner/coverage.js';
import type { Failure } from '../../../src/sim/selftest/runner/seed.js';
import * as sound from '../../../src/sim/selftest/runner/seed.js';
import { CLIENT_KINDS } from '../../../src/sim/selftest/workload/client-kinds.js';

const FAULTS_MAX = 10;
const SHRINK_RUNS_MAX = 200;

/** `startMsMax` is the latest start of a fault, and `afterMs` the time that the load goes on after the last start. */
const SHAPES = {
  /** Has everything that a seed of `npm run sim` has. */
  full: { startMsMax: 8000, afterMs: 4000, overrides: {} },
  long: { startMsMax: 8000, afterMs: 4000, overrides: { aimed: true, sideScenarios: false } },
  short: {
    startMsMax: 4000,
    afterMs: 2500,
    overrides: { aimed: true, sideScenarios: false, progress: false, backup: 'none', beginning: 'together', keys: 4 },
  },
  /** Spends its time on the side scenarios. That of divergence has a layer of its own. */
  side: { startMsMax: 100, afterMs: 100, overrides: { progress: false, divergence: false } },
} satisfies Record<string, { startMsMax: number; afterMs: number; overrides: Overrides }>;
export type Shape = keyof typeof SHAPES;

/** The clients of a short run, which cost little. A verifier is always there to see stale reads. */
const SHORT_CLIENTS = [
  { name: 'verifiers', counts: [1] },
  ...CLIENT_KINDS.filter(({ name }) => name === 'renewers' || name === 'core'),
];

/** Cluster, clients and faults that fast-check draws for a run. */
export interface Scenario {
  /** Seed of the simulator, which decides the members' settings, all delays and each request. */
  readonly seed: number;
  readonly overrides: Overrides;
  /** In order of time. */
  readonly steps: readonly FaultEvent[];
}

export interface Search {
  readonly seed: number;
  readonly kinds: readonly FaultKind[];
  /** Default: full. */
  readonly shape?: Shape;
  /** Known bugs to put back. */
  readonly mutants: readonly string[];
  /** Called before each run but the first, with the totals of the runs that passed. */
  mayGoOn(passed: Coverage): boolean;
  /** Called before each run that tries to shrink a failure. Default: true. */
  mayShrink?(): boolean;
  /** Called after the first failure and after each run that tries to shrink it, with the smallest failure so far. */
  onShrink?(finding: Finding, tried: number): void;
}

export interface Finding {
  readonly scenario: Scenario;
  readonly failure: Failure;
  /** Command that repeats it. */
  readonly replay: string;
}

/** Runs scenarios until one fails or `mayGoOn` ends the search, and shrinks the one that fails. */
export async function searchFaults(search: Search): Promise<{ passed: Coverage; finding: Finding | null }> {
  const { mutants } = search;
  const { runSeed } =
    mutants.length === 0 ? sound : ((await importMutated(mutants, 'sim/selftest/runner/seed.js')) as typeof sound);
  const passed = new Coverage();
  let finding: Finding | null = null;
  /** Replay commands of the scenarios tried while shrinking: fast-check offers many of them again. */
  const tried = new Set<string>();
  const property = fc.property(scenarios(search.kinds, search.shape ?? 'full'), (scenario) => {
    const mayShrink = () => tried.size < SHRINK_RUNS_MAX && (search.mayShrink?.() ?? true);
    const goesOn = finding === null ? passed.seeds === 0 || search.mayGoOn(passed) : mayShrink();
    if (!goesOn) throw new fc.PreconditionFailure(true);
    const { seed, overrides, steps } = scenario;
    const replay = reproduceLine(seed, { overrides, faults: null, steps, mutants });
    if (tried.has(replay)) return true;
    const { result, failure } = runSeed({ options: drawOptions(seed, overrides), faults: steps });
    if (finding === null && failure === null) {
      passed.add(result!);
      return true;
    }
    tried.add(replay);
    const failsAlike = failure !== null && failure.rule === (finding?.failure ?? failure).rule;
    if (failsAlike) finding = { scenario, failure, replay };
    search.onShrink?.(finding!, tried.size - 1);
    return !failsAlike;
  });
  const details = fc.check(property, { seed: search.seed, numRuns: Number.POSITIVE_INFINITY, unbiased: true });
  // A run reports its own exceptions as failures, so this one is from the code above.
  if (details.failed && finding === null) throw details.errorInstance;
  return { passed, finding };
}

/** Draws from the lists that seeds draw from. The seed decides all that is not drawn here. */
function scenarios(kinds: readonly FaultKind[], shape: Shape): fc.Arbitrary<Scenario> {
  const { startMsMax, afterMs } = SHAPES[shape];
  const clientKinds = shape === 'short' ? SHORT_CLIENTS : CLIENT_KINDS;
  const fault = fc.record({
    kind: fc.constantFrom(...kinds),
    tenths: fc.integer({ min: 1, max: startMsMax / 100 }),
    seed: fc.noShrink(fc.nat()),
  });
  return fc
    .record({
      faults: fc.array(fault, { maxLength: shape === 'side' ? 0 : FAULTS_MAX, size: 'max' }),
      others: fc.record(Object.fromEntries(clientKinds.map(({ name, counts }) => [name, oneOf(counts)]))),
      members: oneOf(SIZES.members),
      clients: oneOf(SIZES.clients),
      watchers: oneOf(SIZES.watchers),
      leaseHolders: oneOf(SIZES.leaseHolders),
      seed: fc.noShrink(fc.nat(999_999)),
    })
    .map(({ seed, faults, others, ...sizes }) => {
      const steps = faults
        .map((drawn) => drawFault(0, 100 * drawn.tenths, drawn.kind, sizes.members, new Rng(drawn.seed)))
        // --steps takes a fault's variant as its id.
        .map((step) => ({ ...step, id: step.n }))
        .sort((a, b) => a.at - b.at);
      const overrides: Overrides = {
        profile: 'swarm',
        ...SHAPES[shape].overrides,
        ...sizes,
        others: Object.fromEntries(Object.entries(others).filter(([, count]) => count > 0)),
        loadMs: Math.max(0, ...steps.map(({ at }) => at)) + afterMs,
        // Some settings of a seed depend on its kinds of faults.
        faultKinds: [...new Set(steps.map(({ kind }) => kind))],
      };
      return { seed, overrides, steps };
    });
}

/** Picks from a list, and shrinks towards its beginning. */
function oneOf(numbers: readonly number[]): fc.Arbitrary<number> {
  return fc.nat(numbers.length - 1).map((index) => numbers[index] as number);
}
