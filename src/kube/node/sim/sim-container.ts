import type { KubeClock } from '../../kit/index.js';
import type { Exit, RunningContainer } from '../runtime/runtime.js';
import { LogBuffer } from './log-book.js';
import type { SimRules } from './rules.js';
import { playSteps } from './sim-command.js';

const EXIT_MS = 20;
const NOTHING_RAN =
  'keel: nothing ran, because this node is simulated. For real pods, start keel kube with --node=process.';

/** Simulates one run of a container. */
export class SimContainer implements RunningContainer {
  readonly id: string;
  readonly startedAt: number;
  readonly exited: Promise<Exit>;
  readonly log = new LogBuffer();
  /** Current rules: annotations may change during the run. */
  readonly rules: () => SimRules;
  readonly #clock: KubeClock;
  readonly #timers = new Set<unknown>();
  #resolve!: (exit: Exit) => void;
  #over = false;
  #stopping = false;

  constructor(id: string, clock: KubeClock, rules: () => SimRules, restart: number, startedAt: number) {
    this.id = id;
    this.#clock = clock;
    this.rules = rules;
    this.startedAt = startedAt;
    this.exited = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.#play(restart);
  }

  get isOver(): boolean {
    return this.#over;
  }

  stop(graceMs: number): void {
    if (this.#over) return;
    if (graceMs <= 0) return this.#exit(137, 9);
    this.#after(graceMs, () => this.#exit(137, 9));
    if (this.#stopping) return;
    this.#stopping = true;
    const { stopMs, stopsCleanly } = this.rules();
    const exit = () => (stopsCleanly ? this.#exit(0) : this.#exit(143, 15));
    if (stopMs !== null) this.#after(Math.min(stopMs, graceMs), exit);
  }

  #play(restart: number): void {
    const { runMs, laterRunMs, exitCode, failures, steps, log } = this.rules();
    const age = this.#clock.now() - this.startedAt;
    if (log !== null) this.#say();
    else if (steps === null) this.log.write(this.startedAt, NOTHING_RAN);
    if (steps !== null) {
      return playSteps(steps, {
        say: (text) => this.log.write(this.#clock.now(), text),
        after: (ms, act) => this.#after(ms, act),
        // Exit later, so that the container is first reported as running.
        exit: (code) => this.#after(EXIT_MS, () => this.#exit(code)),
      });
    }
    const fails = exitCode !== 0 && restart < failures;
    const lasts = exitCode !== 0 && !fails ? laterRunMs : runMs;
    if (lasts !== null) this.#after(Math.max(0, lasts - age), () => this.#exit(fails ? exitCode : 0));
  }

  #say(): void {
    const { log, logEveryMs } = this.rules();
    if (log !== null) this.log.write(this.#clock.now(), log);
    this.#after(Math.max(10, logEveryMs), () => this.#say());
  }

  #exit(exitCode: number, signal?: number): void {
    if (this.#over) return;
    this.#over = true;
    for (const timer of this.#timers) this.#clock.clearTimeout(timer);
    this.#timers.clear();
    this.log.close();
    const finishedAt = this.#clock.now();
    this.#resolve({ exitCode, ...(signal === undefined ? {} : { signal }), startedAt: this.startedAt, finishedAt });
  }

  #after(ms: number, act: () => void): void {
    const timer = this.#clock.setTimeout(() => {
      this.#timers.delete(timer);
      if (!this.#over) act();
    }, ms);
    this.#timers.add(timer);
  }
}
