/** The whole cluster as a property: fast-check draws clients and faults, and the simulator runs and checks them. */
import fc from 'fast-check';
import { drawOptions } from '../../../src/sim/draw-options.js';
import type { FaultEvent, FaultKind, Victims } from '../../../src/sim/faults/kinds.js';
import { faultOf } from '../../../src/sim/faults/registry.js';
import { importMutated } from '../../../src/sim/mutants/build-copy.js';
import type { Overrides } from '../../../src/sim/options.js';
import { reproduceLine } from '../../../src/sim/runner/arguments.js';
import { Coverage } from '../../../src/sim/runner/coverage.js';
import type { Failure } from '../../../src/sim/runner/seed.js';
import * as sound from '../../../src/sim/runner/seed.js';
import { CLIENT_KINDS } from '../../../src/sim/workload/client-kinds.js';

const FAULTS_MAX = 10;
/** Latest start of a fault, and the time that the load goes on after the last start. */
const START_MS_MAX = 8000;
const AFTER_MS = 4000;
const SHRINK_RUNS_MAX = 200;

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
  /** Known bugs to put back. */
  readonly mutants: readonly string[];
  /** Called before each run but the first, with the totals of the runs that passed. */
  mayGoOn(passed: Coverage): boolean;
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
    mutants.length === 0 ? sound : ((await importMutated(mutants, 'sim/runner/seed.js')) as typeof sound);
  const passed = new Coverage();
  let finding: Finding | null = null;
  /** Replay commands of the scenarios tried while shrinking: fast-check offers many of them again. */
  const tried = new Set<string>();
  const property = fc.property(scenarios(search.kinds), (scenario) => {
    const goesOn = finding === null ? passed.seeds === 0 || search.mayGoOn(passed) : tried.size < SHRINK_RUNS_MAX;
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

function scenarios(kinds: readonly FaultKind[]): fc.Arbitrary<Scenario> {
  const others = fc.tuple(fc.constantFrom(...CLIENT_KINDS.map(({ name }) => name)), fc.integer({ min: 1, max: 2 }));
  return fc
    .record({
      steps: fc.array(fc.oneof(...kinds.map(faults)), { maxLength: FAULTS_MAX, size: 'max' }),
      others: fc.array(others, { maxLength: 5 }),
      members: fc.constantFrom(3, 3, 3, 5),
      clients: fc.integer({ min: 1, max: 6 }),
      watchers: fc.nat(4),
      leaseHolders: fc.nat(3),
      seed: fc.noShrink(fc.nat(999_999)),
    })
    .map(({ seed, steps, others, ...load }) => ({
      seed,
      steps: steps
        .map((step) => ({ ...step, who: step.who.filter((i) => i < load.members) }))
        .sort((a, b) => a.at - b.at),
      overrides: {
        ...load,
        others: Object.fromEntries(others),
        opsPerSecond: 20 * load.clients,
        loadMs: Math.max(0, ...steps.map(({ at }) => at)) + AFTER_MS,
        // Some settings of a seed depend on its kinds of faults.
        faultKinds: [...new Set(steps.map(({ kind }) => kind))],
        progress: true,
      },
    }));
}

/** Victims by number, where -1 is the leader. Members 3 and 4 are left out of a cluster of three. */
const VICTIMS: Record<Victims, fc.Arbitrary<number[]>> = {
  one: fc.constantFrom([-1], [-1], [-1], [0], [1], [2]),
  some: fc.constantFrom([-1], [-1], [-1], [0], [1], [2], [0, 1, 3], [1, 2, 4], [0, 1, 2, 3, 4]),
  link: fc.constantFrom([-1, 0], [-1, 1], [-1, 2], [0, 1], [1, 2], [2, 0]),
  all: fc.noShrink(fc.shuffledSubarray([0, 1, 2, 3, 4], { minLength: 5 })),
};

function faults(kind: FaultKind): fc.Arbitrary<FaultEvent> {
  const { victims, durations } = faultOf(kind);
  return fc
    .record({
      forMs: fc.constantFrom(...durations),
      tenths: fc.integer({ min: 1, max: START_MS_MAX / 100 }),
      who: VICTIMS[victims],
      n: fc.noShrink(fc.nat(0xffff)),
    })
    .map(({ tenths, ...fault }) => ({ ...fault, id: fault.n, at: 100 * tenths, kind }));
}
