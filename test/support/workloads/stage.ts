/** Plays a workload on real processes of one server, and measures them from outside. Linux only. */
import { readdirSync, readFileSync } from 'node:fs';
import { cpuMicros } from '../../../src/tools/bench/costs.js';
import type { Ending } from '../clients/h2-stream.js';
import { Gauge } from '../memory/gauge.js';
import { Cluster } from '../servers/cluster.js';
import { sleep } from '../servers/member-process.js';
import { Clients, Refusal } from './clients.js';
import { TXN_OPS_MAX } from './fill.js';
import type { Watched } from './watch-client.js';
import type { Workload } from './workload.js';

export interface Server {
  readonly name: string;
  /** The `dist/cli/keel.js` of a Keel. Without it, the server is etcd 3.7. */
  readonly program?: string;
  /** Whether Go's garbage collector is told of the budget. That saves memory, but it costs CPU time. */
  readonly isFrugal?: boolean;
}

export interface StepResult {
  /** How the calls of each action have ended. */
  readonly endings: readonly (readonly Ending[])[];
  readonly watched: readonly Watched[];
  /** CPU time of all members, until they were idle again. */
  readonly cpuMs: number;
  /** The most anonymous memory of a member. */
  readonly peakMiB: number;
  /** Why the step could not be finished. No step follows then. */
  readonly failure: { readonly kind: 'crash' | 'hang' | 'refusal'; readonly text: string } | null;
}

export interface PlayOptions {
  readonly lastStep: number;
  /** Whether each step waits until the members are idle. Without that, its CPU time is incomplete. */
  readonly withCosts: boolean;
}

const TICK_MS = 100;
/** A step hangs if its clients get nothing for so many ticks. Ticks are counted, so a machine that stands still adds none. */
const SILENT_TICKS_MAX = 400;
const STEP_CPU_MS_MAX = 40_000;
/** Time without work after which a step is over. The last flush of Keel, of at most 4 MiB, may count for the next step. */
const IDLE_MS = 120;
const KILL_FROM_MIB = 6000;

export function startCluster({ members, budgetMiB }: Workload, { program, isFrugal }: Server): Promise<Cluster> {
  return Cluster.start({
    kind: program === undefined ? 'etcd' : 'keel',
    etcd: 'etcd-3.7',
    program,
    size: members,
    heartbeatMs: 100,
    electionMs: members === 1 ? 500 : 4000,
    flags: [`--max-txn-ops=${TXN_OPS_MAX}`, '--log-level=info'],
    keelFlags: budgetMiB > 0 ? [`--memory-budget=${budgetMiB}MiB`] : [],
    env: isFrugal && budgetMiB > 0 ? { GOMEMLIMIT: `${Math.floor(0.9 * budgetMiB)}MiB` } : {},
    readyTimeoutMs: 120_000,
  });
}

/** The members of one server, which play a workload once or several times. */
export class Stage {
  readonly #workload: Workload;
  readonly #cluster: Cluster;
  readonly #gauge: Gauge;
  #clients: Clients | undefined;

  private constructor(workload: Workload, cluster: Cluster) {
    this.#workload = workload;
    this.#cluster = cluster;
    this.#gauge = new Gauge(workload.members, KILL_FROM_MIB);
    this.#gauge.follow(this.#pids);
  }

  static async start(workload: Workload, server: Server): Promise<Stage> {
    return new Stage(workload, await startCluster(workload, server));
  }

  /** Begins with an empty store. @returns the result of writing the store, and then that of each step */
  async play({ lastStep, withCosts }: PlayOptions): Promise<StepResult[]> {
    const { store, steps } = this.#workload;
    const isUsed = this.#clients !== undefined;
    this.#clients?.close();
    const clients = new Clients(this.#cluster.endpoints, store);
    this.#clients = clients;
    const measure = (work: () => Promise<Ending[][]>) =>
      this.#measure(async () => {
        const endings = await work();
        if (withCosts) await this.#untilIdle();
        return endings;
      });
    const emptied = isUsed ? await measure(() => clients.empty().then(() => [])) : undefined;
    if (emptied?.failure) return [emptied];
    const results = [await measure(() => clients.fill().then(() => []))];
    for (const step of steps.slice(0, lastStep)) {
      if (results.at(-1)?.failure) break;
      results.push(await measure(() => clients.play(step)));
    }
    return results;
  }

  async stop(): Promise<void> {
    this.#clients?.close();
    await this.#gauge.close();
    await this.#cluster.dispose();
  }

  async #measure(work: () => Promise<Ending[][]>): Promise<StepResult> {
    const cpuBefore = this.#cpuMs();
    let endings: Ending[][] = [];
    let refusal: StepResult['failure'] = null;
    const done = work().then(
      (result) => {
        endings = result;
      },
      (err) => {
        if (!(err instanceof Refusal)) throw err;
        refusal = { kind: 'refusal', text: err.message };
        // If the member has crashed, its exit is noticed meanwhile.
        return sleep(TICK_MS);
      },
    );
    const failure = (await this.#supervise(done, cpuBefore)) ?? refusal;
    const watched = this.#clients?.takeWatched() ?? [];
    // The CPU time of a member that has crashed is no longer in the sum.
    const cpuMs = Math.max(0, this.#cpuMs() - cpuBefore);
    return { endings, watched, cpuMs, peakMiB: this.#gauge.take(), failure };
  }

  async #supervise(done: Promise<void>, cpuBefore: number): Promise<StepResult['failure']> {
    const finished = done.then(() => true);
    let progress: number | undefined;
    let silentTicks = 0;
    for (;;) {
      const isDone = await Promise.race([finished, sleep(TICK_MS)]);
      const lost = this.#cluster.members.find(({ process }) => !process.running);
      if (lost) return { kind: 'crash', text: `a member has ended after: ${lost.process.log().slice(-600).trim()}` };
      if (isDone) return null;
      silentTicks = progress === this.#clients?.progress ? silentTicks + 1 : 0;
      progress = this.#clients?.progress;
      if (silentTicks > SILENT_TICKS_MAX) return { kind: 'hang', text: 'the clients get nothing any more' };
      if (this.#cpuMs() - cpuBefore > STEP_CPU_MS_MAX) {
        return { kind: 'hang', text: `the step is not over after ${STEP_CPU_MS_MAX} ms of CPU time` };
      }
    }
  }

  /** Waits for the work that follows an answer, such as a flush or a compaction. */
  async #untilIdle(): Promise<void> {
    for (let isIdle = false; !isIdle; ) {
      const before = this.#cpuMs();
      await sleep(IDLE_MS);
      const hasRested = this.#cpuMs() - before <= 10 * this.#pids.length;
      isIdle = hasRested && !this.#pids.some(wantsToRun);
    }
  }

  get #pids(): number[] {
    return this.#cluster.members.flatMap(({ process }) => process.pid ?? []);
  }

  #cpuMs(): number {
    return this.#pids.reduce((sum, pid) => sum + cpuMicros(pid) / 1000, 0);
  }
}

/** On a busy machine, a process that has used no CPU time may still have a thread that waits for a core. */
export function wantsToRun(pid: number): boolean {
  try {
    const threads = readdirSync(`/proc/${pid}/task`);
    return threads.some((thread) => readFileSync(`/proc/${pid}/task/${thread}/stat`, 'latin1').includes(') R '));
  } catch {
    // A thread has just ended.
    return true;
  }
}
