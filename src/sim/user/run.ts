import { KeelClient } from '../../client/index.js';
import type { Recording } from '../report/report.js';
import { ClientStage } from '../stage/client-stage.js';
import type { ProcessContext, Schedule, Simulation } from './api.js';
import type { Struck } from './injector.js';
import { Injector } from './injector.js';
import { watchRealIo } from './real-io.js';
import type { Target } from './schedules.js';
import { currentProcess, SimProcess } from './sim-process.js';

export type Test<T = unknown> = (sim: Simulation) => T | Promise<T>;

export interface RunOptions {
  readonly timeLimitMs: number;
  readonly isRecorded?: boolean;
}

export interface Outcome<T = unknown> {
  readonly result: { readonly value: T } | { readonly error: unknown };
  readonly struck: readonly Struck[];
  readonly targets: readonly Target[];
  readonly durationMs: number;
  /** It is equal for two runs that had the same events at the same times. */
  readonly traceHash: number;
  /** The names of all processes that were started. */
  readonly names: readonly string[];
  /** Who has started which real I/O. Only a recorded run looks for that. */
  readonly realIo: readonly string[];
  readonly recording: Recording | undefined;
}

/** To save CPU time, the members send half as many heartbeats as by default, and do not measure their links. */
const CONFIG = { heartbeatMs: 200, autoMoveLeader: false };
/** A loop of calls without a pause would need minutes to reach the time limit. So each turn counts as at least this long. */
const TURN_MS = 3;

/** Runs a test once, on a new cluster. */
export async function runOnce<T>(test: Test<T>, schedule: Schedule, options: RunOptions): Promise<Outcome<T>> {
  if (typeof test !== 'function') throw new TypeError('keel/sim needs a function, such as async (sim) => { ... }');
  if (currentProcess() !== undefined) throw new Error('a simulation cannot start inside of another one');
  return new Run(schedule, options).perform(test);
}

class Run {
  readonly #stage: ClientStage;
  readonly #injector: Injector;
  readonly #timeLimitMs: number;
  readonly #processes: SimProcess[] = [];
  /** The names of the processes whose function has not ended. */
  readonly #unfinished = new Set<string>();
  #turns = 0;

  constructor({ seed = 0, faults }: Schedule, { timeLimitMs, isRecorded = false }: RunOptions) {
    // Node runs timers that are due at the same time in the order in which they were set.
    this.#stage = new ClientStage({ seed, config: CONFIG, surpriseOrder: false }, isRecorded);
    this.#injector = new Injector(this.#stage, faults, this.#clientOf(this.#newProcess('operator')));
    this.#timeLimitMs = timeLimitMs;
  }

  async perform<T>(test: Test<T>): Promise<Outcome<T>> {
    const stage = this.#stage;
    const own = this.#newProcess('the test');
    const sim: Simulation = {
      client: this.#clientOf(own, { requestTimeoutMs: 0 }),
      process: (name, main) => this.#startProcess(name, main),
      heal: () => this.#injector.heal().then(() => this.#untilServes()),
    };
    const realIo = new Set<string>();
    const noteIo = (caller: SimProcess, type: string): void => {
      if (this.#processes.includes(caller)) realIo.add(`${type} in ${caller.name}`);
    };
    const stopWatching = stage.recorder && watchRealIo(noteIo);
    let beganMs = 0;
    const ended = this.#untilServes().then(() => {
      beganMs = stage.now();
      return own.start(() => test(sim));
    });
    const result = await stage
      .drive(ended, () => this.#checkLimits())
      .then(
        (value) => ({ value }),
        (error) => ({ error }),
      );
    stopWatching?.();
    for (const { life } of this.#processes) life.end();
    const { struck, targets } = this.#injector;
    const { traceHash } = stage.cluster.engine;
    return {
      result,
      struck,
      targets,
      durationMs: stage.now() - beganMs,
      traceHash,
      names: this.#processes.map(({ name }) => name),
      realIo: [...realIo],
      recording: stage.recorder?.recording(),
    };
  }

  #newProcess(name: string): SimProcess {
    const process = new SimProcess(this.#stage, name, `host${this.#processes.length}`);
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
    return new Promise((resolve) => {
      const start = (restarts: number): void => {
        const process = this.#newProcess(name);
        process.restart = () => start(restarts + 1);
        this.#injector.attach(process);
        const finish = (value: T): void => {
          if (!process.life.alive) return;
          process.restart = null;
          this.#unfinished.delete(name);
          resolve(value);
        };
        process
          .start(() => main({ client: this.#clientOf(process), restarts }))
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

  #checkLimits(): void {
    const faultsMs = this.#injector.struck.reduce((sum, { startMs, endMs }) => sum + endMs - startMs, 0);
    const nowMs = this.#stage.now();
    if (Math.max(nowMs, ++this.#turns * TURN_MS) < this.#timeLimitMs + faultsMs) return;
    const names = [...this.#unfinished].join(', ');
    throw new Error(
      `the run has not ended after ${Math.round(nowMs / 1000)} virtual seconds and ${this.#turns} turns of the event loop. ` +
        `${names === '' ? 'No process is running, but the test itself still waits' : `These processes still wait: ${names}`}. ` +
        'Virtual time does not wait for real I/O, for fake timers, or for a client that was made before the run. If the run only needs longer, raise timeLimitMs',
    );
  }
}
