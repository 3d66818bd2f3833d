/** Writes beside a test's faults, and checks that no acknowledged write is lost. It imports nothing from `src/`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { until } from '../time/until.js';

/**
 * Makes a writer's `n`th attempt with the test's own client. Both numbers start at 0. An error fails the test.
 * @returns the key if the write was acknowledged
 */
export type Write = (n: number, writer: number) => Promise<string | undefined>;

/** Loops that each make one write after the other, from the constructor until `stop`. */
export class Writers {
  /** The keys of the acknowledged writes, in the order of their responses. */
  readonly acknowledged: string[] = [];
  readonly #loops: Promise<unknown>;
  #isStopped = false;

  constructor(write: Write, { count = 1, pauseMs = 0 } = {}) {
    this.#loops = Promise.all(Array.from({ length: count }, (_, writer) => this.#loop(write, writer, pauseMs)));
  }

  /** Waits until more than `count` further writes are acknowledged. */
  async waitForMore(count: number, patienceMs?: number): Promise<void> {
    const goal = this.acknowledged.length + count;
    await until(() => this.acknowledged.length > goal, `more than ${goal} acknowledged writes`, patienceMs);
  }

  /** Waits for the writes that are under way, and starts no others. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loops;
  }

  async #loop(write: Write, writer: number, pauseMs: number): Promise<void> {
    for (let n = 0; !this.#isStopped; n++) {
      const key = await write(n, writer);
      if (key !== undefined) this.acknowledged.push(key);
      if (pauseMs > 0) await sleep(pauseMs);
    }
  }
}

/** Checks that some writes were acknowledged, and that all of them are among those that were read at `place`. */
export function expectNoneLost(acknowledged: readonly string[], stored: Iterable<string>, place: string): void {
  expect(acknowledged.length, `no write was acknowledged, so ${place} cannot be checked`).toBeGreaterThan(0);
  const found = new Set(stored);
  const lost = acknowledged.filter((key) => !found.has(key));
  expect(lost, `acknowledged writes are missing at ${place}`).toEqual([]);
}
