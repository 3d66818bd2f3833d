import { setFlagsFromString } from 'node:v8';
import { Worker } from 'node:worker_threads';
import type { Broken, Counts, LayerOptions, Passed } from './layer.js';
import { addCounts, unreachedRules } from './layer.js';
import type { Batch, LayerName } from './layers.js';
import { LAYERS, replayCommand } from './layers.js';
import { Schedule } from './schedule.js';
import { cpuSeconds, SHRINK_SECONDS } from './search-clock.js';
import type { WorkerMessage } from './worker.js';

export interface PoolOptions {
  readonly layers: readonly LayerName[];
  readonly layerOptions: LayerOptions;
  readonly seed: number;
  /** Limit of runs for each layer. */
  readonly runs: number;
  readonly cores: number;
  isOver(): boolean;
  /** Gets the first failure before it is shrunk. Without this callback, nothing is shrunk. */
  onFailure?(report: string): void;
  /** Default: worker.js of this build. */
  readonly workerUrl?: URL;
  /** Default: the CPU time of the process. */
  readonly cpuSeconds?: () => number;
}

export type Failure = Broken & { readonly layer: LayerName };

/** A large young generation saves collections. The limit of the old one stops a run that allocates without end. */
const RESOURCE_LIMITS = { maxYoungGenerationSizeMb: 96, maxOldGenerationSizeMb: 2048 };
/** A layer with this many runs must have reached each of its rules. Fewer runs can miss a rare rule by chance. */
const RUNS_FOR_ALL_RULES = 1000;

/** Spreads the runs of the layers over threads, until the time is up or a run fails, hangs or crashes its thread. */
export class SearchPool {
  /** Totals of the runs that have passed. */
  readonly passed = new Map<LayerName, Counts>();
  readonly #reached = new Map<LayerName, Counts>();
  readonly #options: PoolOptions;
  readonly #schedule: Schedule;
  readonly #cpuSeconds: () => number;
  /** The batch of each busy thread, and the CPU time left until it counts as hanging. */
  readonly #busy = new Map<Worker, { batch: Batch; secondsLeft: number }>();
  #chargedUpTo: number;
  #failure: Failure | null = null;
  #onIdle = (): void => {};

  constructor(options: PoolOptions) {
    this.#options = options;
    this.#schedule = new Schedule(options.layers, options.seed, options.runs);
    this.#cpuSeconds = options.cpuSeconds ?? cpuSeconds;
    this.#chargedUpTo = this.#cpuSeconds();
  }

  async search(): Promise<Failure | null> {
    // Each thread compiles all of Keel for itself. Within a minute, inlining costs more CPU time than it saves.
    setFlagsFromString('--no-turbo-inlining');
    const idle = new Promise<void>((resolve) => (this.#onIdle = resolve));
    const workers = Array.from({ length: this.#options.cores }, () => this.#start());
    const watchdog = setInterval(() => this.#charge(), 1000);
    await idle;
    clearInterval(watchdog);
    await Promise.all(workers.map((worker) => worker.terminate()));
    return this.#failure ?? this.#unreached();
  }

  #start(): Worker {
    const { workerUrl = new URL('./worker.js', import.meta.url), layerOptions } = this.#options;
    const worker = new Worker(workerUrl, { workerData: layerOptions, resourceLimits: RESOURCE_LIMITS });
    worker.on('message', (message: WorkerMessage) => this.#received(worker, message));
    worker.on('error', (err: Error) => this.#lost(worker, 'crashes its thread', err.stack ?? String(err)));
    worker.on('exit', (code) => this.#lost(worker, 'never finishes', `Its thread has exited with code ${code}.`));
    this.#assign(worker);
    return worker;
  }

  #assign(worker: Worker): void {
    const batch = this.#schedule.next(worker.threadId, this.#options.isOver());
    if (batch === null) return this.#stop(worker);
    this.#busy.set(worker, { batch, secondsLeft: LAYERS[batch.layer].hangSeconds });
    worker.postMessage(batch);
  }

  #stop(worker: Worker): void {
    this.#busy.delete(worker);
    void worker.terminate();
    if (this.#busy.size === 0) this.#onIdle();
  }

  #received(worker: Worker, message: WorkerMessage): void {
    this.#charge();
    const job = this.#busy.get(worker);
    if (job === undefined) return;
    const { layer } = job.batch;
    if ('passed' in message) {
      for (const run of message.passed) this.#count(layer, run);
      this.#assign(worker);
    } else if ('failed' in message) {
      const { onFailure } = this.#options;
      this.#failure = { layer, report: message.failed, verdict: `a run of ${LAYERS[layer].title} fails` };
      job.secondsLeft = SHRINK_SECONDS + LAYERS[layer].hangSeconds;
      for (const other of this.#busy.keys()) if (other !== worker || onFailure === undefined) this.#stop(other);
      onFailure?.(message.failed);
    } else {
      this.#failure = { layer, ...message.shrunk };
      this.#stop(worker);
    }
  }

  #count(layer: LayerName, { counts, reached = {} }: Passed): void {
    this.passed.set(layer, addCounts(this.passed.get(layer) ?? {}, { runs: 1, ...counts }));
    this.#reached.set(layer, addCounts(this.#reached.get(layer) ?? {}, reached));
  }

  #unreached(): Failure | null {
    for (const [layer, reached] of this.#reached) {
      const rules = unreachedRules(reached);
      const { runs = 0 } = this.passed.get(layer)!;
      if (rules.length === 0 || runs < RUNS_FOR_ALL_RULES) continue;
      const report = [`None of ${runs} runs has reached these rules:`, ...rules].join('\n  ');
      return { layer, report, verdict: `a rule of ${LAYERS[layer].title} was never reached` };
    }
    return null;
  }

  /** Node 20 has no CPU time of a thread, so the busy threads share that of the process equally. */
  #charge(): void {
    const now = this.#cpuSeconds();
    const seconds = (now - this.#chargedUpTo) / this.#busy.size;
    this.#chargedUpTo = now;
    for (const [worker, job] of this.#busy) {
      const { layer } = job.batch;
      this.#schedule.charge(layer, seconds);
      job.secondsLeft -= seconds;
      if (job.secondsLeft < 0)
        this.#lost(worker, 'hangs', `It has not ended after ${LAYERS[layer].hangSeconds} s of CPU time.`);
    }
  }

  #lost(worker: Worker, what: string, detail: string): void {
    const batch = this.#busy.get(worker)?.batch;
    if (batch === undefined) return;
    const { layer } = batch;
    if (this.#failure === null) {
      const report = `A run ${what}. ${detail}\nreplay:\n  ${replayCommand(batch, this.#options.layerOptions)}`;
      this.#failure = { layer, report, verdict: `a run of ${LAYERS[layer].title} ${what}` };
    } else {
      this.#failure = {
        ...this.#failure,
        report: `An attempt to shrink the failure ${what}. ${detail}\n\n${this.#failure.report}`,
      };
    }
    for (const other of this.#busy.keys()) this.#stop(other);
  }
}
