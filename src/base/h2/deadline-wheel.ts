import type { Clock, TimerHandle, Timers } from '../util/interfaces/env.js';

/** Object with a deadline, linked into the list of one slot. */
export interface Timed {
  /** ms on the clock. */
  deadline: number;
  wheelNext: Timed | null;
  wheelPrevious: Timed | null;
  /** Slot of the wheel; -1: in none. */
  wheelSlot: number;
  onDeadline(): void;
}

const SLOTS = 512;
const SLOT_MS = 16;

/**
 * Deadlines of calls, most of which end earlier. Adding and removing touch two links. One timer sleeps until the first
 * slot that is in use, and visits the slots that are due. A deadline more than one turn of the wheel away is skipped until
 * its turn.
 */
export class DeadlineWheel {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #slots: (Timed | null)[] = new Array<Timed | null>(SLOTS).fill(null);
  #count = 0;
  /** Last slot that was visited, in units of SLOT_MS since the clock's zero. */
  #visited = 0;
  #timer: TimerHandle | null = null;
  /** Slot for which the timer is set, in the same units. */
  #dueTick = 0;
  readonly #onTimer = (): void => {
    this.#timer = null;
    const now = this.#clock.now();
    this.#visit(now);
    if (this.#count === 0) return;
    let tick = this.#visited + 1;
    while (this.#slots[tick % SLOTS] === null) tick++;
    this.#wakeBy(tick, now);
  };

  constructor(clock: Clock, timers: Timers) {
    this.#clock = clock;
    this.#timers = timers;
  }

  get count(): number {
    return this.#count;
  }

  add(timed: Timed, now: number): void {
    if (this.#count === 0) this.#visited = Math.floor(now / SLOT_MS);
    // The slot after the deadline, so that it is never visited too early.
    const tick = Math.max(Math.floor(timed.deadline / SLOT_MS), this.#visited) + 1;
    const slot = tick % SLOTS;
    const first = this.#slots[slot]!;
    timed.wheelSlot = slot;
    timed.wheelNext = first;
    timed.wheelPrevious = null;
    if (first !== null) first.wheelPrevious = timed;
    this.#slots[slot] = timed;
    this.#count++;
    this.#wakeBy(tick, now);
  }

  remove(timed: Timed): void {
    if (timed.wheelSlot < 0) return;
    const { wheelNext: next, wheelPrevious: previous } = timed;
    if (next !== null) next.wheelPrevious = previous;
    if (previous !== null) previous.wheelNext = next;
    else this.#slots[timed.wheelSlot] = next;
    timed.wheelNext = null;
    timed.wheelPrevious = null;
    timed.wheelSlot = -1;
    this.#count--;
  }

  stop(): void {
    if (this.#timer !== null) this.#timers.clear(this.#timer);
    this.#timer = null;
  }

  #wakeBy(tick: number, now: number): void {
    if (this.#timer !== null && this.#dueTick <= tick) return;
    this.stop();
    this.#dueTick = tick;
    this.#timer = this.#timers.set(Math.max(1, Math.ceil(tick * SLOT_MS - now)), this.#onTimer);
  }

  #visit(now: number): void {
    const until = Math.floor(now / SLOT_MS);
    // After a long sleep one visit to every slot is enough.
    const from = Math.max(this.#visited + 1, until - SLOTS + 1);
    this.#visited = until;
    for (let tick = from; tick <= until; tick++) {
      let timed: Timed | null = this.#slots[tick % SLOTS]!;
      while (timed !== null) {
        const next: Timed | null = timed.wheelNext;
        if (timed.deadline <= now) {
          this.remove(timed);
          timed.onDeadline();
        }
        timed = next;
      }
    }
  }
}
