/** Mean duration of a sync, ms, up to which the two wakes of a thread are a noticeable part of it. */
const FAST_MS = 1;
/** A sync that takes so long is a stall, and the disk is distrusted for STALL_PAUSE_MS. */
const STALL_MS = 100;
const STALL_PAUSE_MS = 60_000;
/** Mean number of requests in a sync from which further ones are likely to arrive during it. */
const SHARED = 1.5;
/** Part of a window in which a busy event loop works, not counting its own syncs. */
const BUSY = 0.7;
const WINDOW_MS = 100;
/** Weight of a sample in the moving means. */
const WEIGHT = 1 / 32;

/** Times of the event loop in ms, both rising. */
export interface LoopClock {
  now(): number;
  /** Total time of waiting for events. */
  idle(): number;
}

const loopClock: LoopClock = { now: () => performance.now(), idle: () => performance.nodeTiming.idleTime };

/**
 * Decides whether the main thread syncs by itself. That saves two thread wakes, but nothing else runs meanwhile: so only on a
 * fast disk, and only while there is little else to do.
 */
export class InlinePolicy {
  readonly #clock: LoopClock;
  #syncMs = 0;
  #stalledAt = Number.NEGATIVE_INFINITY;
  #requests = 1;
  #loopIsBusy = false;
  #windowAt: number;
  /** Total time in inline syncs. */
  #inlineMs = 0;
  /** Idle time and #inlineMs at the start of the window. */
  #spareBefore: number;
  #windowSyncs = 0;

  constructor(clock = loopClock) {
    this.#clock = clock;
    this.#windowAt = clock.now();
    this.#spareBefore = clock.idle();
  }

  get diskIsFast(): boolean {
    return this.#syncMs < FAST_MS && this.#clock.now() - this.#stalledAt >= STALL_PAUSE_MS;
  }

  get loadIsLight(): boolean {
    return this.#requests < SHARED && !this.#loopIsBusy;
  }

  /** Leaves syncs to the worker for as long as after a stall. */
  pause(): void {
    this.#stalledAt = this.#clock.now();
  }

  /** Notes a new sync, for which so many requests wait. */
  queued(requests: number): void {
    // Capped, so that one large batch among single requests changes nothing.
    this.#requests += (Math.min(requests, 4) - this.#requests) * WEIGHT;
    // A window has some syncs: the few of a start are not worth a thread.
    if (++this.#windowSyncs < 1 / WEIGHT) return;
    const now = this.#clock.now();
    if (now - this.#windowAt < WINDOW_MS) return;
    const spare = this.#clock.idle() + this.#inlineMs;
    this.#loopIsBusy = 1 - (spare - this.#spareBefore) / (now - this.#windowAt) > BUSY;
    this.#spareBefore = spare;
    this.#windowAt = now;
    this.#windowSyncs = 0;
  }

  /** Notes the duration of a sync of either thread. */
  synced(ms: number, inline: boolean): void {
    this.#syncMs += (ms - this.#syncMs) * WEIGHT;
    if (ms >= STALL_MS) this.pause();
    if (inline) this.#inlineMs += ms;
  }
}
