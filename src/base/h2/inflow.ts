import { RingBuffer } from '../util/collections/ring-buffer.js';
import type { Clock, Timers } from '../util/interfaces/env.js';

/** Connection with received bytes that it must not process yet. */
export interface Waiting {
  takeHeld(): void;
}

/** Time for requests per turn. A chunk is processed as a whole, so a turn may take longer. */
const TURN_MS = 8;
/** Longest time for which requests wait while connections arrive. */
const HOLD_MS = 40;

/**
 * Limits the received data that is processed in one turn of the event loop. A socket may deliver two megabytes per
 * turn, and a hundred thousand requests at once would fill a single turn. Timers, peers and other clients must come in
 * between.
 *
 * libuv accepts one connection per turn (1.45 and later). The last of a thousand new connections would wait for a
 * thousand full turns, a second or more under load. So turns are kept short while each brings a new connection.
 */
export class Inflow {
  readonly #clock: Clock;
  readonly #timers: Timers;
  /** Time of the first bytes of this turn; -1: none. */
  #began = -1;
  readonly #waiting = new RingBuffer<Waiting>();
  /** A connection was accepted in this turn. */
  #came = false;
  /** Number of consecutive turns before it with a new connection. */
  #streak = 0;
  /** Time since when requests wait for new connections; -1: they do not. */
  #heldFrom = -1;

  constructor(clock: Clock, timers: Timers) {
    this.#clock = clock;
    this.#timers = timers;
  }

  /** Whether received bytes may be processed now. If not, call `wait`. */
  get isOpen(): boolean {
    if (this.#waiting.length > 0 || this.#heldFrom >= 0) return false;
    if (this.#began >= 0) return this.#clock.now() - this.#began < TURN_MS;
    this.#begin();
    return true;
  }

  /** Start of this turn in whole ms, as 32 bits: only differences are meaningful. */
  get turnAt(): number {
    return this.#began | 0;
  }

  /** Queues a connection after those that wait already. */
  wait(one: Waiting): void {
    this.#waiting.push(one);
  }

  /** Called when a connection is accepted. */
  connected(): void {
    this.#came = true;
    if (this.#began < 0) this.#begin();
  }

  #begin(): void {
    this.#began = this.#clock.now();
    this.#timers.defer(this.#turn);
  }

  readonly #turn = (): void => {
    this.#streak = this.#came ? this.#streak + 1 : 0;
    this.#came = false;
    if (this.#waiting.length === 0 && this.#streak === 0) {
      this.#began = -1;
      this.#heldFrom = -1;
      return;
    }
    this.#began = this.#clock.now();
    this.#timers.defer(this.#turn);
    if (this.#streak > 1) {
      if (this.#heldFrom < 0) this.#heldFrom = this.#began;
      if (this.#began - this.#heldFrom < HOLD_MS) return;
    }
    this.#heldFrom = -1;
    while (this.#waiting.length > 0 && this.#clock.now() - this.#began < TURN_MS) this.#waiting.shift()?.takeHeld();
  };
}
