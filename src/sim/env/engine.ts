import type { HeapItem } from '../../base/util/collections/heap.js';
import { Heap } from '../../base/util/collections/heap.js';
import type { Rng } from '../../base/util/rng.js';

/** Event at a point in virtual time. */
export interface SimEvent extends HeapItem {
  /** Virtual µs since the start. */
  readonly at: number;
  /** Orders events with equal `at`. Random if the seed wants it, else equal. */
  readonly tie: number;
  /** Number of the event, which decides between equal `at` and `tie`. */
  readonly seq: number;
  /** Process that the event belongs to. It may be paused or have ended by then. */
  readonly life: { happen(event: SimEvent): void } | null;
  fn: (() => void) | null;
}

function isBefore(a: SimEvent, b: SimEvent): boolean {
  if (a.at !== b.at) return a.at < b.at;
  if (a.tie !== b.tie) return a.tie < b.tie;
  return a.seq < b.seq;
}

/** Handle of a scheduled event. Cancelling one that has run does nothing. */
export type SimTimer = SimEvent;

/**
 * Virtual time. Events run one by one, and the clock jumps from each to the next. One seed decides everything:
 * simulated code neither reads the real clock nor uses other random numbers than those of the seed.
 */
export class Engine {
  readonly #heap = new Heap(isBefore);
  readonly #tieRng: Rng | null;
  #now = 0;
  #seq = 0;
  #events = 0;
  #hash = 0x811c9dc5;
  /** Observers that are called after each event. They must not change the run. */
  readonly afterEvent: (() => void)[] = [];

  /** @param tieRng draws the order of events that are due at the same time; null: the order of scheduling */
  constructor(tieRng: Rng | null = null) {
    this.#tieRng = tieRng;
  }

  /** Virtual µs since the start. */
  get now(): number {
    return this.#now;
  }

  /** Number of events that have run. */
  get events(): number {
    return this.#events;
  }

  /** Hash over time and order of all events so far. Equal for all runs of a seed. */
  get traceHash(): number {
    return this.#hash >>> 0;
  }

  /** Adds a value to the trace hash. */
  note(value: number): void {
    this.#hash = Math.imul(this.#hash ^ value, 0x01000193);
  }

  /**
   * @param delayUs rounded up to whole µs, at least 0
   * @param life process that the event belongs to
   */
  schedule(delayUs: number, fn: () => void, life: SimEvent['life'] = null): SimTimer {
    const at = this.#now + Math.max(0, Math.ceil(delayUs));
    const tie = this.#tieRng === null ? 0 : this.#tieRng.u32();
    const event: SimEvent = { at, tie, seq: ++this.#seq, life, fn, heapIndex: -1 };
    this.#heap.place(event);
    return event;
  }

  cancel(event: SimTimer): void {
    event.fn = null;
  }

  /** Counts the pending events of a process. Scans all events. */
  waiting(life: SimEvent['life']): number {
    return this.#heap.items.filter((event) => event.life === life && event.fn !== null).length;
  }

  /** Runs the next event. @returns false if there is none */
  step(): boolean {
    for (;;) {
      const event = this.#heap.pop();
      if (event === undefined) return false;
      const { fn } = event;
      if (fn === null) continue;
      this.#now = event.at;
      this.#events++;
      this.note(event.at);
      this.note(event.seq);
      if (event.life === null) {
        event.fn = null;
        fn();
      } else event.life.happen(event);
      for (const observe of this.afterEvent) observe();
      return true;
    }
  }

  /** Runs until virtual time `untilUs`, or until `stop` returns true after an event. */
  run(untilUs: number, stop?: () => boolean): void {
    for (;;) {
      const next = this.#heap.peek();
      if (next === undefined || next.at > untilUs) break;
      if (!this.step()) break;
      if (stop?.() === true) return;
    }
    if (this.#now < untilUs) this.#now = untilUs;
  }
}

/** A run of a process. Its events end with it. While it is paused they are held back, to run late and all at once. */
export class Incarnation {
  readonly #engine: Engine;
  readonly #onError: (err: Error) => void;
  #alive = true;
  #paused = false;
  /** Events held back during a pause. A cancelled one has `fn` null. */
  #late: { fn: (() => void) | null }[] = [];
  #resuming: SimTimer | null = null;
  /** Events until `onEnd` is called; 0 if that is not planned. */
  #eventsLeft = 0;
  #onEnd: (() => void) | null = null;

  /** @param onError called with any error that an event throws, which ends the process */
  constructor(engine: Engine, onError: (err: Error) => void) {
    this.#engine = engine;
    this.#onError = onError;
  }

  get alive(): boolean {
    return this.#alive;
  }

  get paused(): boolean {
    return this.#paused;
  }

  schedule(delayUs: number, fn: () => void): SimTimer {
    return this.#engine.schedule(delayUs, fn, this);
  }

  /** @internal Runs a due event, or holds it back during a pause. */
  happen(event: SimEvent): void {
    if (this.#alive && this.#paused) {
      this.#late.push(event);
      return;
    }
    const { fn } = event;
    event.fn = null;
    if (fn !== null) this.run(fn);
  }

  /** Runs `fn` in this process, now or after its pause. */
  run(fn: () => void): void {
    if (!this.#alive) return;
    if (this.#paused) {
      this.#late.push({ fn });
      return;
    }
    try {
      fn();
    } catch (err) {
      this.#onError(err as Error);
    }
    if (this.#eventsLeft > 0 && --this.#eventsLeft === 0 && this.#alive) this.#onEnd?.();
  }

  /** Calls `fn` after `events` more events, unless the process has ended by then. 0 cancels. */
  endAfter(events: number, fn: () => void): void {
    this.#eventsLeft = events;
    this.#onEnd = fn;
  }

  pause(): void {
    this.#paused = true;
    this.#resuming = null;
  }

  /** Runs the held-back events in the order in which they were due, so that data of a connection stays in order. */
  resume(): void {
    if (!this.#paused || this.#resuming !== null) return;
    this.#resuming = this.#engine.schedule(0, () => {
      if (this.#resuming === null) return;
      this.#resuming = null;
      this.#paused = false;
      const late = this.#late;
      this.#late = [];
      for (const { fn } of late) if (fn !== null) this.run(fn);
    });
  }

  /** Resumes with one held-back event in each turn, since Node lets promises settle between two callbacks. */
  resumeInTurns(): void {
    const turn = this.#engine.schedule(0, () => {
      if (this.#resuming !== turn) return;
      this.#paused = false;
      const fn = this.#late.shift()?.fn;
      if (fn) this.run(fn);
      if (this.#paused || this.#late.length === 0) return;
      this.#paused = true;
      this.resumeInTurns();
    });
    this.#resuming = turn;
  }

  /** Runs `fn` now, or as the first event after the pause. */
  runFirst(fn: () => void): void {
    if (this.#alive && this.#paused) this.#late.unshift({ fn });
    else this.run(fn);
  }

  end(): void {
    this.#alive = false;
    this.#late = [];
  }
}
