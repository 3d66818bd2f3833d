import { RingBuffer } from '../util/collections/ring-buffer.js';
import type { Clock, TimerHandle, Timers } from '../util/interfaces/env.js';
import { Semaphore } from './semaphore.js';

export interface AdmissionLimits {
  /** Returns the bytes of large requests that may be arriving at once. */
  bytesMax(): number;
  /** Whether the handlers have so many requests in progress that further ones should wait. */
  isOverloaded(): boolean;
}

const UNLIMITED: AdmissionLimits = { bytesMax: () => Number.POSITIVE_INFINITY, isOverloaded: () => false };
/** Largest chunk that never waits. Reads, renewals of leases and pings are smaller. */
const SMALL_BYTES = 1 << 10;
const POLL_MS = 2;
/** Time after which a wait is given up: the handlers are stuck without a quorum, or a client does not send. */
const TIMEOUT_MS = 1000;

/** Backpressure on requests: it makes them wait in their clients' memory instead of the server's. */
export class Admission {
  readonly #limits: AdmissionLimits;
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #arriving: Semaphore;
  readonly #paused = new RingBuffer<() => void>();
  #overloadedSince: number | null = null;
  #timer: TimerHandle | null = null;

  constructor(clock: Clock, timers: Timers, limits = UNLIMITED) {
    this.#limits = limits;
    this.#clock = clock;
    this.#timers = timers;
    this.#arriving = new Semaphore(limits.bytesMax);
  }

  /** Whether a received chunk may be processed now. If not, pause its socket and call `wait`. */
  admits(bytes: number): boolean {
    return bytes <= SMALL_BYTES || (this.#paused.length === 0 && !this.#isOverloaded());
  }

  wait(resume: () => void): void {
    this.#paused.push(resume);
    this.#timer ??= this.#timers.set(POLL_MS, this.#poll);
  }

  /**
   * Calls `admit` once there is room for all of a large request, which may be at once. A client interleaves its requests, so
   * without this none would be complete before all are in memory.
   * @returns a function to call when the request is complete or cancelled
   */
  reserve(connection: object, bytes: number, admit: () => void): () => void {
    const reservation = this.#arriving.acquire(connection, bytes);
    let timer: TimerHandle | null = null;
    const release = (): void => {
      if (timer !== null) this.#timers.clear(timer);
      this.#arriving.release(reservation);
    };
    reservation.onGranted = () => {
      timer = this.#timers.set(TIMEOUT_MS, release);
      admit();
    };
    if (reservation.isGranted) reservation.onGranted();
    return release;
  }

  stop(): void {
    if (this.#timer !== null) this.#timers.clear(this.#timer);
    this.#timer = null;
  }

  #isOverloaded(): boolean {
    if (!this.#limits.isOverloaded()) {
      this.#overloadedSince = null;
      return false;
    }
    const now = this.#clock.now();
    this.#overloadedSince ??= now;
    return now - this.#overloadedSince < TIMEOUT_MS;
  }

  readonly #poll = (): void => {
    this.#timer = null;
    while (this.#paused.length > 0 && !this.#isOverloaded()) this.#paused.shift()?.();
    if (this.#paused.length > 0) this.#timer ??= this.#timers.set(POLL_MS, this.#poll);
  };
}
