import { setTimeout as sleep } from 'node:timers/promises';
import { LAST_ANSWERS_MS, SILENCE_MS } from '../work.js';

const POLL_MS = 5;
/** The wait for the calls in flight after a failure. */
const DRAIN_MS = 10_000;

/** Runs the tasks of a measurement side by side. The first failure, Ctrl-C or a long silence stops them all. */
export class Tasks {
  readonly #signal: AbortSignal;
  #failure: Error | null = null;
  #running = 0;
  #heardAt = performance.now();

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  /** Tasks make no further call once this is true. */
  get isStopping(): boolean {
    return this.#failure !== null || this.#signal.aborted;
  }

  get isIdle(): boolean {
    return this.#running === 0;
  }

  start(task: Promise<unknown>): void {
    this.#running++;
    task.catch((err) => this.fail(err)).finally(() => this.#running--);
  }

  fail(err: Error): void {
    this.#failure ??= err;
  }

  /** Notes that an answer or an event has arrived. */
  heard(): void {
    this.#heardAt = performance.now();
  }

  /** @returns false if the cluster fell silent before the condition held @throws the first failure of a task */
  async reach(condition: () => boolean, silenceMs = SILENCE_MS): Promise<boolean> {
    for (this.heard(); ; await sleep(POLL_MS)) {
      this.#signal.throwIfAborted();
      if (this.#failure !== null) throw this.#failure;
      if (condition()) return true;
      if (performance.now() - this.#heardAt > silenceMs) return false;
    }
  }

  /** Like `reach`, but silence is a failure. @param what the calls whose answers are awaited */
  async until(condition: () => boolean, what: string): Promise<void> {
    if (!(await this.reach(condition))) throw new Error(`${what} got no response for ${SILENCE_MS / 1000} s`);
  }

  /** Stops the tasks and waits for their calls. A write that is still on its way would outlive the removal of the prefix. */
  async stop(): Promise<void> {
    this.fail(new Error('the measurement has ended'));
    const began = performance.now();
    while (!this.isIdle && performance.now() - began < (this.#signal.aborted ? LAST_ANSWERS_MS : DRAIN_MS))
      await sleep(POLL_MS);
  }
}
