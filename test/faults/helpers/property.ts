/** The client's helpers as a property: fast-check draws programs, a login and faults, and the simulator runs them. */

import fc from 'fast-check';
import * as sound from '../../../src/client/index.js';
import { explain, markAnsweredAt } from '../../../src/sim/report/explain.js';
import { writePicture } from '../../../src/sim/report/picture.js';
import { importMutated } from '../../../src/sim/selftest/mutants/build-copy.js';
import { CLIENT_MUTANTS } from '../../../src/sim/selftest/mutants/client.js';
import * as bulkPrograms from './bulk-programs.js';
import * as dataPrograms from './data-programs.js';
import type { HelperFault, Step } from './faults.js';
import { describeStep, HELPER_FAULTS, phraseOf } from './faults.js';
import * as jobPrograms from './job-programs.js';
import * as lockPrograms from './lock-programs.js';
import * as pagePrograms from './page-programs.js';
import * as progressPrograms from './progress-programs.js';
import { promiseText } from './promise-text.js';
import { Run } from './run.js';
import type { Login } from './sim-stage.js';
import { SimStage } from './sim-stage.js';
import type { Api } from './stage.js';
import { Violation } from './stage.js';
import * as watchPrograms from './watch-programs.js';

export const PROGRAMS = {
  ...lockPrograms,
  ...jobPrograms,
  ...dataPrograms,
  ...pagePrograms,
  ...progressPrograms,
  ...bulkPrograms,
  ...watchPrograms,
};
type ProgramName = keyof typeof PROGRAMS;
export const PROGRAM_NAMES = (Object.keys(PROGRAMS) as ProgramName[]).sort();

/** Stands for the number of a promise if a run fails in another way. */
export const UNEXPECTED = 'run';

const LOGINS: Login[] = ['none', 'simple', 'jwt', 'certificate'];
const FAULTS_MAX = 5;
/** Latest start of a fault, and the time that the programs go on after the last one has ended. */
const START_MS_MAX = 12_000;
const AFTER_MS = 3000;
const SHRINK_RUNS_MAX = 60;

export interface Scenario {
  /** Seed of the simulator, which decides all delays and each choice of the programs. */
  readonly seed: number;
  readonly login: Login;
  readonly programs: readonly ProgramName[];
  readonly steps: readonly Step[];
}

export interface HelperSearch {
  readonly seed: number;
  /** Known bugs to put back. */
  readonly mutants: readonly string[];
  /** Draws from all programs and faults, and not only from those that the known bugs aim at. */
  readonly isPlain?: boolean;
  /** Default: a failure is shrunk. */
  readonly shrinks?: boolean;
  /** Called before each run but the first. */
  mayGoOn(passed: Totals): boolean;
  /** Called before each run that tries to shrink a failure. Default: true. */
  mayShrink?(): boolean;
  /** Called after the first failure and after each run that tries to shrink it, with the smallest failure so far. */
  onShrink?(finding: HelperFinding, tried: number): void;
}

/** What the runs that passed have done. */
export interface Totals {
  runs: number;
  faults: number;
  restores: number;
  /** Tasks that succeeded, by their kind. */
  readonly tasks: Record<string, number>;
}

export interface HelperFinding {
  readonly scenario: Scenario;
  readonly violation: Violation;
}

/** Runs scenarios until one fails or `mayGoOn` ends the search, and shrinks the one that fails. */
export async function searchHelpers(search: HelperSearch): Promise<{ passed: Totals; finding: HelperFinding | null }> {
  const { mutants, shrinks = true } = search;
  const api = mutants.length === 0 ? sound : ((await importMutated(mutants, 'client/index.js')) as Api);
  const passed: Totals = { runs: 0, faults: 0, restores: 0, tasks: {} };
  let finding = null as HelperFinding | null;
  let shrinkRuns = 0;
  const aims = CLIENT_MUTANTS.filter(({ name }) => !search.isPlain && mutants.includes(name)).map(({ aim }) => aim);
  const aimed = <T extends string>(all: T[], part: 'programs' | 'faults' | 'logins') =>
    all.filter((name) => aims.length === 0 || aims.some((aim) => aim[part]?.includes(name) ?? true));
  const drawn = scenarios(
    aimed(PROGRAM_NAMES, 'programs'),
    aimed(Object.keys(HELPER_FAULTS) as HelperFault[], 'faults'),
    aimed(LOGINS, 'logins'),
  );
  const property = fc.asyncProperty(drawn, async (scenario) => {
    const mayShrink = () => shrinkRuns++ < SHRINK_RUNS_MAX && (search.mayShrink?.() ?? true);
    const goesOn = finding === null ? passed.runs === 0 || search.mayGoOn(passed) : mayShrink();
    if (!goesOn) throw new fc.PreconditionFailure(true);
    const { violation, counts, stage } = await runScenario(scenario, api);
    if (violation === null && finding === null) {
      passed.runs++;
      passed.faults += scenario.steps.length;
      passed.restores += stage.restores;
      for (const [name, count] of Object.entries(counts)) passed.tasks[name] = (passed.tasks[name] ?? 0) + count;
    }
    const failsAlike = violation !== null && violation.promise === (finding?.violation ?? violation).promise;
    if (failsAlike) finding = { scenario, violation };
    if (finding !== null) search.onShrink?.(finding, shrinkRuns);
    return !failsAlike;
  });
  const settings = { seed: search.seed, numRuns: Number.POSITIVE_INFINITY, unbiased: true, endOnFailure: !shrinks };
  const details = await fc.check(property, settings);
  if (details.failed && finding === null) throw details.errorInstance;
  return { passed, finding };
}

/** @param moreFaults runs beside the scenario's steps */
export async function runScenario(
  { seed, login, programs, steps }: Scenario,
  api: Api = sound,
  moreFaults?: (stage: SimStage) => Promise<void>,
  isRecorded = false,
): Promise<Run> {
  const stage = new SimStage(
    api,
    seed,
    login,
    steps.some(({ kind }) => kind === 'balancer'),
    isRecorded,
  );
  const run = new Run(stage, seed, login !== 'none');
  const make = (step: Step) =>
    stage.sleep(step.at).then(() => {
      stage.recorder?.fault(phraseOf(step), step.forMs);
      return HELPER_FAULTS[step.kind].make(stage, step, run);
    });
  const faults = () => Promise.all([...steps.map(make), moreFaults?.(stage)]).then(() => stage.sleep(AFTER_MS));
  const chosen = programs.map((name) => PROGRAMS[name]);
  await stage
    .drive(run.perform(chosen, faults))
    .catch((err) => (run.violation ??= new Violation(UNEXPECTED, err.stack)));
  return run;
}

/**
 * Replays a failure, writes its picture, and returns the last lines of the search.
 * @param replay the command that repeats the search
 */
export async function explainHelperFinding(
  finding: HelperFinding,
  mutants: readonly string[],
  replay?: string,
): Promise<string> {
  const api = mutants.length === 0 ? sound : ((await importMutated(mutants, 'client/index.js')) as Api);
  const { stage, violation } = await runScenario(finding.scenario, api, undefined, true);
  if (violation === null) return `${describeHelperFinding(finding)}\nThe replay passed, so there is no picture.`;
  const { promise, message, atMs = stage.now() } = violation;
  const recording = (stage as SimStage).recorder!.recording();
  const report = {
    ...recording,
    calls: markAnsweredAt(recording.calls, atMs),
    title: `A run of the client's helpers (programs: ${finding.scenario.programs.join(', ')}; login: ${finding.scenario.login})`,
    failure: { promise: promiseText(promise), details: message, atMs },
    ...(replay === undefined ? {} : { replay }),
  };
  return explain(report, writePicture(report));
}

export function describeHelperFinding({ scenario: { login, programs, steps }, violation }: HelperFinding): string {
  const proof = login === 'certificate' ? 'a certificate' : `${login} tokens`;
  const user = login === 'none' ? 'without a user' : `with a user and ${proof}`;
  return [
    `${violation.promise}: ${violation.message}`,
    `in the programs ${programs.join(', ')}, ${user}${steps.length === 0 ? ', without any fault' : ':'}`,
    ...steps.map((step) => `  ${describeStep(step)}`),
  ].join('\n');
}

function scenarios(programs: ProgramName[], kinds: HelperFault[], logins: Login[]): fc.Arbitrary<Scenario> {
  const step = (kind: HelperFault): fc.Arbitrary<Step> =>
    fc.record({
      kind: fc.constant(kind),
      at: fc.noShrink(fc.nat(START_MS_MAX)),
      forMs: fc.constantFrom<number>(...HELPER_FAULTS[kind].durations),
      who: fc.noShrink(fc.nat(2)),
    });
  return fc.record({
    programs: fc.subarray(programs, { minLength: 1 }),
    steps: fc
      .array(fc.oneof(...kinds.map(step)), { maxLength: FAULTS_MAX, size: 'max' })
      .map((steps) => [...steps].sort((a, b) => a.at - b.at)),
    login: fc.constantFrom(...logins),
    seed: fc.noShrink(fc.nat(999_999)),
  });
}
