import { KeelClient } from '../../client/index.js';
import type { Recording } from '../report/report.js';
import { ClientStage } from '../stage/client-stage.js';
import type { Activities } from './activity.js';
import { Activity, crashLoopsIn } from './activity.js';
import type { ProcessContext, Schedule, Simulation } from './api.js';
import { guardLateExits } from './globals.js';
import type { Exposed } from './handlers.js';
import { exposeIn } from './handlers.js';
import type { Struck } from './injector.js';
import { Injector } from './injector.js';
import type { LeaseOutcome } from './lease-coverage.js';
import { realWaitOf, untilDecided } from './real-waits.js';
import type { Target, Waits } from './schedules.js';
import { currentProcess, SimProcess } from './sim-process.js';
import { WorkQueue } from './work-queue.js';

export type Test<T = unknown> = (sim: Simulation) => T | Promise<T>;

export interface RunOptions {
  readonly timeLimitMs: number;
  readonly allowRealWaits: boolean;
  /** Whether a run without faults fails if all its processes are in a crash loop. */
  readonly rejectsCrashLoops?: boolean;
  readonly isRecorded?: boolean;
}

export interface Outcome<T = unknown> {
  readonly result: { readonly value: T } | { readonly error: unknown };
  readonly struck: readonly Struck[];
  readonly targets: readonly Target[];
  readonly waits: readonly Waits[];
  readonly durationMs: number;
  /** It is equal for two runs that had the same events at the same times. */
  readonly traceHash: number;
  /** The names of all processes that were started. */
  readonly names: readonly string[];
  readonly activities: Activities;
  readonly leases: LeaseOutcome;
  /** Whether code has waited in real time, so that the same schedule may give another run. */
  readonly dependsOnRealTime: boolean;
  /** The real I/O and the real waits that may have caused a failure, in sentences. */
  readonly warnings: readonly string[];
  /** Whether the run has failed only because a process waits in real time. */
  readonly hasFailedByRealWait: boolean;
  readonly recording: Recording | undefined;
}

/** The name under which the test's own code runs. */
export const TEST_NAME = 'the test';

/** To save CPU time, the members send half as many heartbeats as by default, and do not measure their links. */
const CONFIG = { heartbeatMs: 200, autoMoveLeader: false };
/** A loop of calls without a pause would need minutes to reach the time limit. So each turn counts as at least this long, and far less during a fault. */
const TURN_MS = { usual: 3, duringFault: 0.03 };

/** Runs a test once, on a new cluster. */
export async function runOnce<T>(test: Test<T>, schedule: Schedule, options: RunOptions): Promise<Outcome<T>> {
  if (typeof test !== 'function') throw new TypeError('keel/sim needs a function, such as async (sim) => { ... }');
  if (currentProcess() !== undefined) throw new Error('a simulation cannot start inside of another one');
  return new Run(schedule, options).perform(test);
}

class Run {
  readonly #stage: ClientStage;
  readonly #injector: Injector;
  readonly #work: WorkQueue;
  readonly #options: RunOptions;
  readonly #isCalm: boolean;
  readonly #activities = new Map<string, Activity>();
  readonly #processes: SimProcess[] = [];
  /** The names of the processes whose function has not ended. */
  readonly #unfinished = new Set<string>();
  #isEndless = false;
  #turns = 0;
  #turnsMs = 0;
  /** The time that the run has used, and the part of it during which Vitest has polled in real time. */
  #usedMs = 0;
  #polledMs = 0;

  constructor({ seed = 0, faults }: Schedule, options: RunOptions) {
    // Node runs timers that are due at the same time in the order in which they were set.
    this.#stage = new ClientStage({ seed, config: CONFIG, surpriseOrder: false }, options.isRecorded ?? false);
    this.#work = new WorkQueue(this.#stage);
    this.#injector = new Injector(this.#stage, faults, this.#clientOf(this.#newProcess('operator')));
    this.#options = options;
    this.#isCalm = faults.length === 0;
  }

  async perform<T>(test: Test<T>): Promise<Outcome<T>> {
    const stage = this.#stage;
    const own = this.#newProcess(TEST_NAME);
    let beganMs = 0;
    const endFaults = () => this.#injector.leases.noteEndOfFaults(stage.now() - beganMs);
    const sim: Simulation = {
      client: this.#clientOf(own, { requestTimeoutMs: 0 }),
      process: (name, main) => this.#startProcess(name, main),
      heal: () => {
        endFaults();
        return this.#injector.heal().then(() => this.#untilServes());
      },
    };
    const ended = this.#untilServes().then(() => {
      beganMs = stage.now();
      return own.start(() => test(sim));
    });
    let result = await stage
      .drive(ended, () => this.#checkLimits(own), this.#work)
      .then(
        (value) => ({ value }),
        (error) => ({ error }),
      );
    endFaults();
    const durationMs = stage.now() - beganMs;
    const warnings = this.#realIoWarnings();
    const { allowRealWaits, rejectsCrashLoops } = this.#options;
    if (this.#isCalm && !allowRealWaits) await untilDecided(this.#processes);
    const realWait = this.#processes
      .map((process) => realWaitOf(process, this.#injector.struck.length > 0))
      .find(Boolean);
    const hasFailedByRealWait = Boolean(realWait) && 'value' in result && !allowRealWaits;
    if (realWait && 'error' in result) warnings.push(realWait);
    else if (realWait && hasFailedByRealWait) result = { error: new Error(realWait) };
    if (this.#isCalm && rejectsCrashLoops) await this.#awaitRecoveries();
    const crashLoop = this.#crashLoop();
    if (crashLoop && rejectsCrashLoops && ('value' in result || this.#isEndless)) result = { error: crashLoop };
    else if (this.#isCalm) warnings.push(...crashLoopsIn(this.#activities));
    await this.#end();
    const { struck, targets, waits, leases } = this.#injector;
    const { traceHash } = stage.cluster.engine;
    return {
      result,
      struck,
      targets,
      waits,
      durationMs,
      traceHash,
      names: this.#processes.map(({ name }) => name),
      activities: this.#activities,
      leases: { expired: leases.expired, spared: leases.spared },
      dependsOnRealTime: Boolean(realWait) || this.#processes.some((process) => process.hasSleptInRealTime),
      warnings,
      hasFailedByRealWait,
      recording: stage.recorder?.recording(),
    };
  }

  /**
   * A process that has exited before may be running at the end of the test because it has recovered, or because it has only just started.
   * The run goes on without the test until that is clear.
   */
  async #awaitRecoveries(): Promise<void> {
    const stage = this.#stage;
    const running = [...this.#activities.values()].filter(({ recoversAtMs }) => recoversAtMs !== undefined);
    const exitsBefore = running.map(({ exits }) => exits.length);
    const waitMs = Math.max(0, ...running.map(({ recoversAtMs }) => recoversAtMs! - stage.now()));
    if (waitMs > 0) {
      // This also keeps the search from aiming faults at the requests and waits that come after the test.
      stage.heal();
      // The test is over, so an error that comes now does not fail it.
      const [{ status }] = await Promise.allSettled([
        stage.drive(stage.sleep(waitMs), () => this.#work.endTurn(), this.#work),
      ]);
      if (status === 'rejected') return;
    }
    for (const [i, activity] of running.entries()) activity.hasRecovered = activity.exits.length === exitsBefore[i];
  }

  #crashLoop(): Error | undefined {
    const loops = this.#isCalm ? crashLoopsIn(this.#activities) : [];
    if (loops.length === 0 || loops.length < this.#activities.size) return undefined;
    return new Error(
      `every process is in a crash loop: ${loops[0]}. Log the error that leads there, and write what a service needs before you start it`,
    );
  }

  async #end(): Promise<void> {
    if (this.#processes.some(({ realIo, realWaits }) => realIo.size + realWaits.length > 0)) guardLateExits();
    const survivors = this.#processes.filter(({ life }) => life.alive);
    for (const { life } of survivors) life.end();
    await this.#work.close(survivors);
    for (const process of this.#processes) if (!survivors.includes(process)) process.closeFiles();
  }

  #realIoWarnings(): string[] {
    const used = new Set(
      this.#processes.flatMap(({ name, realIo }) => [...realIo].map((type) => `${type} in ${name}`)),
    );
    if (used.size === 0) return [];
    return [
      `The run has used real I/O (${[...used].join(', ')}). Virtual time does not wait for that, so it may be the cause.`,
    ];
  }

  #newProcess(name: string): SimProcess {
    const process = new SimProcess(this.#stage, this.#work, name, `host${this.#processes.length}`);
    this.#processes.push(process);
    return process;
  }

  #clientOf(process: SimProcess, options = {}): KeelClient {
    return process.enter(() => new KeelClient({ ...options, endpoints: this.#stage.endpoints }));
  }

  #startProcess<T>(name: string, main: (context: ProcessContext) => T | Promise<T>): Promise<T> {
    if (typeof name !== 'string' || typeof main !== 'function')
      throw new TypeError('sim.process needs a name and a function');
    if (this.#unfinished.has(name))
      throw new TypeError(`the process ${name} is running already; give each its own name`);
    this.#unfinished.add(name);
    const activity = this.#activities.get(name) ?? new Activity();
    this.#activities.set(name, activity);
    const exposed: Exposed = [];
    let isFinished = false;
    return new Promise((resolve) => {
      const start = (restarts: number): void => {
        const process = this.#newProcess(name);
        process.activity = activity;
        activity.noteStart(this.#stage.now());
        this.#injector.attach(process);
        const finish = (value: T): void => {
          if (!process.life.alive) return;
          process.noteProgress();
          activity.exitCode = process.exitCode;
          process.hasReturned = true;
          // A service that has started again returns a second time, when its name may belong to another process.
          if (!isFinished) this.#unfinished.delete(name);
          isFinished = true;
          resolve(value);
        };
        process.supervisor = { restart: () => start(restarts + 1), finish: () => finish(undefined as T) };
        process
          .start(() => main({ client: this.#clientOf(process), restarts, expose: exposeIn(process, exposed) }))
          .then(finish, (error) => process.fail(error));
      };
      start(0);
    });
  }

  /** Waits until all members follow one leader, and have applied what was committed when that leader was found. */
  async #untilServes(): Promise<void> {
    const { cluster } = this.#stage;
    for (let index: number | undefined; ; await this.#stage.sleep(50)) {
      const all = cluster.nodes.map(({ ready, member }) => (ready ? member?.status() : undefined));
      if (!all.every((status) => status?.leader && status.leader === all[0]?.leader)) continue;
      index ??= Math.max(...all.map((status) => status!.raftIndex));
      if (all.every((status) => status!.raftAppliedIndex >= index!)) return;
    }
  }

  #checkLimits(test: SimProcess): void {
    const faultsMs = this.#injector.struck.reduce((sum, { startMs, endMs }) => sum + endMs - startMs, 0);
    const nowMs = this.#stage.now();
    // The result of real work takes no time.
    if (this.#work.endTurn()) return;
    this.#turns++;
    this.#turnsMs += this.#injector.struck.some(({ endMs }) => endMs > nowMs && !this.#stage.isHealed)
      ? TURN_MS.duringFault
      : TURN_MS.usual;
    const limitMs = this.#options.timeLimitMs * (this.#work.hasReleasedLost ? 2 : 1) + faultsMs;
    const usedMs = Math.max(nowMs, this.#turnsMs);
    // Virtual time runs ahead of a poll as fast as the machine allows. The poll has a timeout of its own.
    if (test.pollTimers.some((isRunning) => isRunning())) this.#polledMs += usedMs - this.#usedMs;
    this.#usedMs = usedMs;
    if (usedMs < limitMs || this.#work.releaseLost() || usedMs - this.#polledMs < limitMs) return;
    this.#isEndless = true;
    const names = [...this.#unfinished].join(', ');
    const caller = this.#processes.find(({ life, callee }) => life.alive && callee?.life.alive === false);
    const died =
      caller &&
      `A call from ${caller.name} into ${caller.callee!.name} may have died with that process, so hand its function out with expose. `;
    throw new Error(
      `the run has not ended after ${Math.round(nowMs / 1000)} virtual seconds and ${this.#turns} turns of the event loop. ` +
        `${names === '' ? 'No process is running, but the test itself still waits' : `These processes still wait: ${names}`}. ${died ?? ''}` +
        'Virtual time does not wait for sockets, for fake timers, or for a client that was made before the run. If the run only needs longer, raise timeLimitMs',
    );
  }
}
