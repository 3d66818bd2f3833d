import type { Clock, TimerHandle, Timers } from '../../../src/base/util/interfaces/env.js';
import { Rng } from '../../../src/base/util/rng.js';

interface Scheduled {
  readonly atUs: number;
  readonly fn: () => void;
  /** Whether it runs at the end of a turn of the event loop, instead of after a delay. */
  readonly isDeferred: boolean;
}

const TURNS_MAX = 10_000;

/**
 * The clock and the timers for tests of one component. Time stands still until the test lets it pass. Events of the same
 * moment run in the order in which they were scheduled.
 */
export class VirtualTime implements Timers {
  nowUs: number;
  readonly clock: Clock = { now: () => this.now, wall: () => this.now };
  /** Sorted by time. */
  readonly #events: Scheduled[] = [];

  constructor({ startMs = 0 } = {}) {
    this.nowUs = startMs * 1000;
  }

  /** The time in milliseconds. */
  get now(): number {
    return this.nowUs / 1000;
  }

  /** The number of timers and deferred calls that have not run yet. */
  get waiting(): number {
    return this.#events.length;
  }

  /** The part of an environment that the client's core needs. */
  env(seed = 1): { clock: Clock; timers: Timers; rng: Rng } {
    return { clock: this.clock, timers: this, rng: new Rng(seed) };
  }

  readonly schedule = (delayUs: number, fn: () => void): TimerHandle =>
    this.#add({ atUs: this.nowUs + delayUs, fn, isDeferred: false });

  readonly set = (delayMs: number, fn: () => void): TimerHandle => this.schedule(delayMs * 1000, fn);

  readonly defer = (fn: () => void): void => {
    this.#add({ atUs: this.nowUs, fn, isDeferred: true });
  };

  readonly clear = (handle: TimerHandle): void => {
    const index = this.#events.indexOf(handle as Scheduled);
    if (index >= 0) this.#events.splice(index, 1);
  };

  #add(event: Scheduled): Scheduled {
    const before = this.#events.findLastIndex(({ atUs }) => atUs <= event.atUs);
    this.#events.splice(before + 1, 0, event);
    return event;
  }

  /** Runs the next event, however far away it is. @returns false if there was none */
  step(): boolean {
    const event = this.#events.shift();
    if (event === undefined) return false;
    this.nowUs = Math.max(this.nowUs, event.atUs);
    event.fn();
    return true;
  }

  /** Runs all events, or as many as given. */
  run(events = Number.POSITIVE_INFINITY): void {
    for (let i = 0; i < events && this.step(); i++);
  }

  /** Lets `ms` milliseconds pass, and runs all that falls due. */
  advance(ms: number): void {
    const untilUs = this.nowUs + ms * 1000;
    while (this.#events.length > 0 && this.#events[0]!.atUs <= untilUs) this.step();
    this.nowUs = untilUs;
  }

  /** Ends one turn of the event loop: runs the calls that were deferred so far, and no timer. */
  turn(): void {
    for (const event of this.#events.filter(({ isDeferred }) => isDeferred)) {
      this.clear(event);
      event.fn();
    }
  }

  /** Ends turns until nothing is deferred any more. */
  settle(): void {
    for (let turns = 0; this.#events.some(({ isDeferred }) => isDeferred); turns++) {
      if (turns > TURNS_MAX) throw new Error('the deferred calls do not end');
      this.turn();
    }
  }
}
