import type { Clock, TimerHandle, Timers } from '../util/env.js';
import { RingBuffer } from '../util/ring-buffer.js';

/** Bounds the requests that a server takes in. */
export interface IntakeLimits {
  /** Bytes of large requests that may be on their way at once. */
  readonly bytesMax: number;
  /** Whether the handlers have so many requests in progress that further ones should wait. */
  isCrowded(): boolean;
}

/** Connection with received bytes that wait for room. */
export interface HeldChunk {
  takeChunk(): void;
}

/** Call whose request is larger than its stream's window. */
export interface LargeRequest {
  readonly connection: object;
  /** Lets the client send this many more bytes. */
  admit(bytes: number): void;
}

/** Largest chunk that never waits. Reads, renewals of leases and pings are smaller. */
const SMALL_BYTES = 1 << 10;
const POLL_MS = 2;
/** Time after which a wait is given up: the handlers are stuck without a quorum, or a client does not send. */
const PATIENCE_MS = 1000;

/**
 * Slows clients down, so that their requests wait in their own memory instead of the server's. While the handlers are
 * crowded, sockets with much to read are paused. A large request gets its window only when there is room for all of it,
 * since a client sends its concurrent requests interleaved, and none would be complete before all are in memory.
 */
export class Intake {
  readonly #limits: IntakeLimits | null;
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #held = new RingBuffer<HeldChunk>();
  /** Time since which the handlers are crowded; -1: they are not. */
  #crowdedSince = -1;
  /** Waiting requests with their sizes, by connection. The first connection has the next turn. */
  readonly #asking = new Map<object, Map<LargeRequest, number>>();
  readonly #admitted = new Map<LargeRequest, { readonly bytes: number; readonly at: number }>();
  #admittedBytes = 0;
  #timer: TimerHandle | null = null;

  /** @param limits null: nothing waits */
  constructor(limits: IntakeLimits | null, clock: Clock, timers: Timers) {
    this.#limits = limits;
    this.#clock = clock;
    this.#timers = timers;
  }

  /** Whether a received chunk may be processed now. If not, call `hold`. */
  takes(bytes: number): boolean {
    return this.#limits === null || bytes <= SMALL_BYTES || (this.#held.length === 0 && !this.#isCrowded());
  }

  hold(chunk: HeldChunk): void {
    this.#held.push(chunk);
    this.#arm();
  }

  /** Calls `admit` once there is room, which may be at once. Call `release` when the request is complete or given up. */
  ask(request: LargeRequest, bytes: number): void {
    if (this.#limits === null) return request.admit(0);
    const waiting = this.#asking.get(request.connection) ?? new Map();
    this.#asking.set(request.connection, waiting.set(request, bytes));
    this.#admit();
  }

  release(request: LargeRequest): void {
    const waiting = this.#asking.get(request.connection);
    if (waiting?.delete(request) && waiting.size === 0) this.#asking.delete(request.connection);
    this.#admittedBytes -= this.#admitted.get(request)?.bytes ?? 0;
    if (this.#admitted.delete(request)) this.#admit();
  }

  stop(): void {
    if (this.#timer !== null) this.#timers.clear(this.#timer);
    this.#timer = null;
  }

  #isCrowded(): boolean {
    if (this.#limits?.isCrowded() !== true) {
      this.#crowdedSince = -1;
      return false;
    }
    const now = this.#clock.now();
    if (this.#crowdedSince < 0) this.#crowdedSince = now;
    return now - this.#crowdedSince < PATIENCE_MS;
  }

  #admit(): void {
    // A connection that is added again is visited again.
    for (const [connection, waiting] of this.#asking) {
      const [request, bytes] = waiting.entries().next().value as [LargeRequest, number];
      if (this.#admittedBytes > 0 && this.#admittedBytes + bytes > (this.#limits?.bytesMax ?? 0)) return this.#arm();
      waiting.delete(request);
      this.#asking.delete(connection);
      if (waiting.size > 0) this.#asking.set(connection, waiting);
      this.#admitted.set(request, { bytes, at: this.#clock.now() });
      this.#admittedBytes += bytes;
      request.admit(bytes);
    }
  }

  #arm(): void {
    this.#timer ??= this.#timers.set(POLL_MS, this.#poll);
  }

  readonly #poll = (): void => {
    this.#timer = null;
    while (this.#held.length > 0 && !this.#isCrowded()) this.#held.shift()?.takeChunk();
    const now = this.#clock.now();
    for (const [request, { at }] of this.#admitted) if (now - at >= PATIENCE_MS) this.release(request);
    if (this.#held.length > 0 || this.#asking.size > 0) this.#arm();
  };
}
