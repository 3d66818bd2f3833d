import type { IoCallback } from '../../../base/util/interfaces/env.js';
import type { Rng } from '../../../base/util/rng.js';

/** File as the queue sees it. */
export interface QueuedFile {
  /** First error, after which the file accepts no writes. */
  readonly error: Error | null;
  /** Runs an operation. Its error becomes the file's. */
  attempt(run: (() => void) | null): void;
  syncNow(): void;
  syncDelayUs(): number;
}

/** Queued operation. Plain ones take no time; a sync takes time and then calls back. */
export interface QueuedOp {
  readonly file: QueuedFile;
  readonly kind: 'plain' | 'sync' | 'report';
  /** Action of the operation. For a sync it runs after a successful fdatasync. */
  readonly run: (() => void) | null;
  readonly cb: IoCallback | null;
}

/**
 * The disk's thread in virtual time, which runs operations of all files in order. As in the real one, consecutive syncs
 * of one file share an fdatasync.
 */
export class SimDiskQueue {
  readonly #schedule: (delayUs: number, fn: () => void) => void;
  readonly #startUs: () => number;
  #ops: QueuedOp[] = [];
  /** Syncs of one file that will share one fdatasync. */
  #held: QueuedOp[] = [];
  /** Whether a step is scheduled or an fdatasync is running. */
  #busy = false;
  #dead = false;

  constructor(schedule: (delayUs: number, fn: () => void) => void, startUs: () => number) {
    this.#schedule = schedule;
    this.#startUs = startUs;
  }

  get dead(): boolean {
    return this.#dead;
  }

  push(op: QueuedOp): void {
    if (this.#dead) return;
    this.#ops.push(op);
    if (!this.#busy) this.#later(this.#startUs(), () => this.#step());
  }

  /** Kills the thread at a random point of its queue. No callback runs any more. */
  die(rng: Rng): void {
    this.#dead = true;
    const held = this.#held;
    const ops = this.#ops;
    this.#held = [];
    this.#ops = [];
    if (held.length > 0) {
      if (!rng.chance(1, 2)) return;
      this.#finish(held);
    }
    for (const op of ops.slice(0, rng.below(ops.length + 1))) {
      if (op.kind === 'sync') this.#finish([op]);
      else if (op.file.error === null) op.file.attempt(op.run);
    }
  }

  #later(us: number, fn: () => void): void {
    this.#busy = true;
    this.#schedule(us, () => {
      if (this.#dead) return;
      this.#busy = false;
      fn();
    });
  }

  #step(): void {
    while (!this.#busy && !this.#dead) {
      const op = this.#ops[0];
      const held = this.#held[0];
      if (held !== undefined && (op === undefined || op.file !== held.file || op.kind === 'report')) {
        const us = held.file.error === null ? held.file.syncDelayUs() : 0;
        this.#later(us, () => this.#synced());
        return;
      }
      if (op === undefined) return;
      this.#ops.shift();
      if (op.kind === 'sync') this.#held.push(op);
      else {
        if (op.file.error === null) op.file.attempt(op.run);
        op.cb?.(op.file.error);
      }
    }
  }

  #synced(): void {
    const held = this.#held;
    this.#held = [];
    this.#finish(held);
    const { file } = held[0]!;
    for (const op of held) {
      if (this.#dead) return;
      op.cb?.(file.error);
    }
    this.#step();
  }

  /** Runs one fdatasync for several syncs, and then the last one's action. */
  #finish(held: readonly QueuedOp[]): void {
    const { file } = held[0]!;
    file.syncNow();
    if (file.error === null) held.findLast((op) => op.run !== null)?.run?.();
  }
}
