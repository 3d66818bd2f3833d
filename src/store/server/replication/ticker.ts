import type { Env, TimerHandle } from '../../../base/util/interfaces/env.js';
import { LoopLag } from './loop-lag.js';

/** Part of a member that acts by the clock. */
export interface Tickable {
  /** @param now ms, monotonic */
  tick(now: number): void;
}

/**
 * The timer's longest sleep while a leader's heartbeats arrive, in heartbeat intervals. It is below any election timeout, which
 * is at least 5 intervals.
 */
const SLEEP = 3;

/**
 * Ticks the parts of a member in order, every heartbeat interval. A follower ticks when it hears its leader, and by its timer only while
 * the leader is silent. So an idle follower wakes once an interval and not twice.
 */
export class Ticker {
  /** Heartbeats that this member, as leader, sent late because its event loop was busy. */
  lateHeartbeats = 0;
  readonly lag: LoopLag;
  readonly #env: Env;
  readonly #raft: Tickable & { readonly isLeader: boolean };
  readonly #heartbeatMs: number;
  readonly #parts: readonly Tickable[];
  #timer: TimerHandle | null = null;
  #dueAt = 0;
  #stopped = false;
  #tickedAt = Number.NEGATIVE_INFINITY;
  /** Number of heartbeat intervals from the last tick until the timer ticks. */
  #sleep = 1;

  /** @param parts ticked after raft */
  constructor(env: Env, raft: Tickable & { isLeader: boolean }, heartbeatMs: number, parts: readonly Tickable[]) {
    this.#env = env;
    this.lag = new LoopLag(env.log);
    this.#raft = raft;
    this.#heartbeatMs = heartbeatMs;
    this.#parts = parts;
  }

  start(): void {
    if (this.#stopped) return;
    this.#arm(this.#heartbeatMs);
    this.#tick(this.#env.clock.now());
  }

  /** Called before raft sees the heartbeat of a leader, which restarts its election timeout. */
  heartbeat(): void {
    const now = this.#env.clock.now();
    this.#sleep = SLEEP;
    // The timer may have ticked just before, or several heartbeats may arrive together.
    if (!this.#stopped && now - this.#tickedAt >= this.#heartbeatMs / 2) this.#tick(now);
  }

  /** Called when the leader has changed or may be gone: ticks every interval again. */
  hurry(): void {
    if (this.#sleep === 1) return;
    this.#sleep = 1;
    if (this.#timer === null) return;
    this.#env.timers.clear(this.#timer);
    this.#arm(Math.max(0, this.#tickedAt + this.#heartbeatMs - this.#env.clock.now()));
  }

  #arm(ms: number): void {
    this.#dueAt = this.#env.clock.now() + ms;
    this.#timer = this.#env.timers.set(ms, () => this.#run());
  }

  /** Stops the member if a part throws: that is a bug, and the state may be inconsistent. */
  #run(): void {
    try {
      this.#timerFired();
    } catch (err) {
      this.#env.fatal(err as Error);
    }
  }

  #timerFired(): void {
    const now = this.#env.clock.now();
    this.lag.observe(Math.max(0, now - this.#dueAt), now);
    const left = this.#tickedAt + this.#sleep * this.#heartbeatMs - now;
    // Timers may fire slightly early.
    if (left >= 1) return this.#arm(left);
    if (this.#raft.isLeader && now - this.#tickedAt > 2 * this.#heartbeatMs) this.lateHeartbeats++;
    // No heartbeat has arrived. Give raft the ticks that the timer slept through, so that its election timeout is on time.
    for (; this.#sleep > 1; this.#sleep--) this.#raft.tick(now);
    this.#arm(this.#heartbeatMs);
    this.#tick(now);
  }

  #tick(now: number): void {
    this.#tickedAt = now;
    this.#raft.tick(now);
    for (const part of this.#parts) part.tick(now);
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
  }
}
