import { randomInt } from 'node:crypto';
import fc from 'fast-check';
import { optionCheck } from '../../base/util/objects/option-check.js';
import { Rng } from '../../base/util/rng.js';
import type { Gap } from './activity.js';
import { certain, coverageOf, gapsOf } from './activity.js';
import type { Fault, FaultKind, ProcessCoverage, Schedule, Simulation } from './api.js';
import { explained, notReplayed } from './failure.js';
import { withVirtualGlobals } from './globals.js';
import { earlyHeals, expiredLeasesOf } from './lease-coverage.js';
import type { Outcome, RunOptions, Test } from './run.js';
import { runOnce } from './run.js';
import type { Target, Waits } from './schedules.js';
import { checkedKinds, checkSchedule, FAULT_KINDS, mustBeWhole, schedulesFor } from './schedules.js';

/** Options of `checkUnderFaults`. */
export interface CheckOptions {
  /** The number of runs, of which the first has no faults. A search that passes repeats the first run once more. The default is 100. */
  readonly runs?: number | undefined;
  /** The same seed makes the same search. By default each search has a new one. */
  readonly seed?: number | undefined;
  /** The kinds of faults to draw. The default is all. */
  readonly kinds?: readonly FaultKind[] | undefined;
  /** The virtual time, beside that of its faults, after which a run counts as endless. The default is 300,000. */
  readonly timeLimitMs?: number | undefined;
  /** Lets a run pass although a process waits for something real, such as a timer, a response or a worker. The default is false. */
  readonly allowRealWaits?: boolean | undefined;
  /** Lets a search pass with a warning although it has left a process or the expiry of a lease untested. The default is false. */
  readonly allowUntested?: boolean | undefined;
  /** Runs only this schedule. A failure prints it. */
  readonly replay?: Schedule | undefined;
}

/** What a search that has passed has tried. */
export interface CheckResult {
  readonly seed: number;
  readonly runs: number;
  /** The number of faults that have really struck. */
  readonly faults: number;
  readonly faultsByKind: Readonly<Record<FaultKind, number>>;
  /** What each process has done, by its name. */
  readonly processes: Readonly<Record<string, ProcessCoverage>>;
  /** For each TTL in seconds that a process has renewed, the number of leases that expired while their process was paused or cut off. */
  readonly expiredLeases: Readonly<Record<number, number>>;
}

const TIME_LIMIT_MS = 300_000;
const EARLIER_POINTS_MAX = 16;

const checkOptions = optionCheck<CheckOptions>(
  'checkUnderFaults',
  { runs: true, seed: true, kinds: true, timeLimitMs: true, allowRealWaits: true, allowUntested: true, replay: true },
  { aliases: { numRuns: 'runs', faults: 'kinds', schedule: 'replay', timeoutMs: 'timeLimitMs' } },
);
const checkRunOptions = optionCheck<Pick<CheckOptions, 'timeLimitMs' | 'allowRealWaits'>>('simulate', {
  timeLimitMs: true,
  allowRealWaits: true,
});

/** Runs a test once under a schedule. Resolves with the test's result and the faults that struck, or rejects with a SimulationError. */
export async function simulate<T>(
  test: (sim: Simulation) => T | Promise<T>,
  schedule: Schedule = { faults: [] },
  options: Pick<CheckOptions, 'timeLimitMs' | 'allowRealWaits'> = {},
): Promise<{ value: T; struck: Fault[] }> {
  checkRunOptions(options);
  const { value, struck } = await runSchedule(test, schedule, limitsOf(options));
  return { value, struck: struck.map(({ fault }) => fault) };
}

async function runSchedule<T>(test: Test<T>, schedule: Schedule, options: RunOptions): Promise<Passed & { value: T }> {
  checkSchedule(schedule);
  const outcome = await withVirtualGlobals(() => runOnce(test, schedule, { ...options, isRecorded: true }));
  if ('error' in outcome.result) throw explained(outcome.result.error, schedule, outcome);
  const stray = schedule.faults.find(({ process }) => process !== undefined && !outcome.names.includes(process));
  if (stray !== undefined)
    throw new TypeError(`the schedule names the process "${stray.process}", which the test has not started`);
  return { ...outcome, value: outcome.result.value };
}

/** Runs a test many times under drawn faults. If a run fails, it rejects with a SimulationError that has the fewest faults. */
export async function checkUnderFaults(
  test: (sim: Simulation) => unknown,
  options: CheckOptions = {},
): Promise<CheckResult> {
  checkOptions(options);
  const { runs = 100, seed = randomInt(2 ** 31), allowUntested = false, replay } = options;
  const [kinds, limits] = [checkedKinds(options.kinds), { ...limitsOf(options), rejectsCrashLoops: true }];
  mustBeWhole('runs', runs, 1);
  mustBeWhole('seed', seed, 0);
  mustBeBoolean('allowUntested', allowUntested);
  // In fast-check too, a property fails by returning false.
  const property: Test = async (sim) => {
    if ((await test(sim)) === false) throw new Error('the test has returned false');
  };
  const { passed, repeat } =
    replay === undefined
      ? await withVirtualGlobals(() => search(property, { ...limits, runs, seed, kinds }))
      : { passed: [await runSchedule(property, replay, limits)], repeat: undefined };
  const struck = passed.flatMap((run) => run.struck.map(({ fault }) => fault.kind));
  if (struck.length === 0 && replay?.faults.length !== 0) {
    const advice =
      replay === undefined
        ? 'Faults strike from the second run on, before sim.heal(), at the clients that a process was given or has made itself. Await each process'
        : 'The program no longer makes the calls that the schedule names, so remove the option replay';
    throw new Error(`no fault has struck, so nothing was tested. ${advice}`);
  }
  const counts = FAULT_KINDS.map((kind) => [kind, struck.filter((one) => one === kind).length]);
  const tried = replay === undefined ? { seed, runs } : { seed: replay.seed ?? 0, runs: 1 };
  const processes = coverageOf(passed.map(({ activities }) => activities));
  const leases = passed.map((run) => run.leases);
  if (repeat)
    reportGaps([...gapsOf(passed[0]!, repeat, processes), ...earlyHeals(leases).map(certain)], { seed, allowUntested });
  const faultsByKind = Object.fromEntries(counts);
  return { ...tried, faults: struck.length, faultsByKind, processes, expiredLeases: expiredLeasesOf(leases) };
}

function limitsOf({ timeLimitMs = TIME_LIMIT_MS, allowRealWaits = false }: CheckOptions): RunOptions {
  mustBeWhole('timeLimitMs', timeLimitMs, 1);
  mustBeBoolean('allowRealWaits', allowRealWaits);
  return { timeLimitMs, allowRealWaits };
}

function mustBeBoolean(name: string, value: unknown): void {
  if (typeof value !== 'boolean') throw new TypeError(`${name} must be true or false, not ${value}`);
}

function reportGaps(gaps: readonly Gap[], { seed, allowUntested }: { seed: number; allowUntested: boolean }): void {
  if (!allowUntested && gaps.some(({ isCertain }) => isCertain)) {
    const list = gaps.map(({ text }) => `- ${text}.\n`).join('');
    throw new Error(
      `the search with seed ${seed} has found no failure, but has left work untested:\n${list}If that is intended, add the option allowUntested: true`,
    );
  }
  for (const { text } of gaps) console.warn(`keel/sim: ${text}`);
}

interface Search extends RunOptions {
  readonly runs: number;
  readonly seed: number;
  readonly kinds: readonly FaultKind[];
}

interface Finding {
  readonly schedule: Schedule;
  readonly error: unknown;
  readonly outcome: Outcome;
}

type Passed = Pick<Outcome, 'struck' | 'activities' | 'leases' | 'dependsOnRealTime'>;

/** Returns all runs, of which the first has no faults, and a repeat of that first run, which shows whether state has survived the runs. */
async function search(test: Test, options: Search): Promise<{ passed: Passed[]; repeat?: Passed }> {
  const { runs, seed, kinds } = options;
  const calm: Schedule = { seed, faults: [] };
  const first = await runOnce(test, calm, options);
  if ('error' in first.result) {
    // Only the first run fills the caches of modules, so the replay is compared with a second run.
    const outcome = first.hasFailedByRealWait ? first : await runOnce(test, calm, options);
    throw await confirmed(test, { schedule: calm, error: first.result.error, outcome }, options);
  }
  if (first.targets.length === 0) return { passed: [] };

  const passed: Passed[] = [first];
  // Later runs add the calls and waits that the program makes only after a fault.
  const targets: Target[] = [...first.targets];
  const waits = [...first.waits];
  const rng = new Rng(seed);
  for (let run = 1; run < runs; run++) {
    const drawn = schedulesFor(kinds, targets, waits, Math.ceil(first.durationMs));
    // The last two parameters override what the user has given to fc.configureGlobal.
    const schedule = fc.sample(drawn, { seed: rng.u32(), numRuns: 1, unbiased: true, examples: [], path: '' })[0]!;
    const outcome = await runOnce(test, schedule, options);
    if ('error' in outcome.result) {
      const { error } = outcome.result;
      // State that outlives a run can make every later run fail in the same way.
      if ('error' in (await runOnce(test, calm, options)).result) throw notReplayed(error, schedule, outcome);
      throw await confirmed(test, await shrink(test, { schedule, error, outcome }, options), options);
    }
    const { struck, activities, leases, dependsOnRealTime } = outcome;
    passed.push({ struck, activities, leases, dependsOnRealTime });
    const isKnown = ({ process, method }: Target) =>
      targets.some((one) => one.process === process && one.method === method);
    targets.push(
      ...outcome.targets.filter(
        (target) => !isKnown(target) && first.targets.some(({ process }) => process === target.process),
      ),
    );
    const isNew = ({ group, process }: Waits) =>
      first.names.includes(process!) && !waits.some((known) => known.group === group);
    waits.push(...outcome.waits.filter(isNew));
  }
  // Only the work of the repeat counts, and not its result: a correct service may seed its defaults only once.
  return { passed, repeat: await runOnce(test, calm, options) };
}

/** Tries each fault alone, and then removes faults one by one, until the failure needs all that are left. */
async function shrink(test: Test, finding: Finding, options: RunOptions): Promise<Finding> {
  const { seed = 0, faults } = finding.schedule;
  const singles = faults.length > 2 ? finding.outcome.struck.map(({ fault }) => [fault]) : [];
  const shorter = [
    ...singles,
    ...faults.map((_, i) => faults.toSpliced(i, 1)),
    ...faults.flatMap((_, i) => earlierAlone(faults, i)),
  ];
  // A fault may be needed only because it shifts the delays of the network, which another seed does too.
  const seeds = faults.length > 2 ? [seed, seed + 1] : [seed];
  for (const schedule of seeds.flatMap((seed) => shorter.map((faults) => ({ seed, faults })))) {
    const outcome = await runOnce(test, schedule, options);
    if ('error' in outcome.result) return shrink(test, { schedule, error: outcome.result.error, outcome }, options);
  }
  return finding;
}

/**
 * Other faults add calls and waits, so a fault that is alone needs a lower number to strike at the same place.
 * @returns the fault with this index at each earlier point, together with the compaction that follows it
 */
function earlierAlone(faults: readonly Fault[], index: number): Fault[][] {
  const { call, wait, step } = faults[index]!;
  const next = faults[index + 1];
  const group = faults.slice(
    index,
    index + (next?.kind === 'compact' && call !== undefined && next.call === call ? 2 : 1),
  );
  if (group.length === faults.length) return [];
  const length = Math.min(call ?? wait ?? step ?? 0, EARLIER_POINTS_MAX);
  return Array.from({ length }, (_, i) =>
    group.map((fault) => ({ ...fault, [call ? 'call' : wait ? 'wait' : 'step']: i + 1 })),
  );
}

/** Replays a failure with the recorder, and explains it if the replay is the same run. */
async function confirmed(test: Test, { schedule, error, outcome }: Finding, options: RunOptions): Promise<Error> {
  const replayed = await runOnce(test, schedule, { ...options, isRecorded: true });
  // Real I/O makes runs differ. For example, only the first `fetch` sets the timers of its library.
  const waitsAgain = outcome.hasFailedByRealWait && replayed.hasFailedByRealWait;
  const isSame = waitsAgain || ('error' in replayed.result && replayed.traceHash === outcome.traceHash);
  return isSame ? explained(error, schedule, replayed) : notReplayed(error, schedule, outcome);
}
