import type { Timers } from '../../base/util/interfaces/env.js';
import { clearTimeout, setImmediate, setTimeout } from '../../base/util/time/real-timers.js';
import type { ClientStage } from '../stage/client-stage.js';
import type { Waiter } from './real-waits.js';
import { WORK_MS_MAX } from './real-waits.js';
import { captureStack, stackLines, userLine } from './user-line.js';

/** In a chain of work in which each result starts the next request, every thousandth result is late. So a loop cannot stop the clock. */
const CHAIN = { length: 1000, delaysMs: [10, 100, 1000, 10_000] };
/** After a run, each chain may go on for this many results, so that a logger can finish its line. */
const FINAL_ROUNDS = 20;

/**
 * How a result reaches the program.
 * - `own`: as an event of its process, at which a fault may strike.
 * - `shared`: as an event of no process. If a crash lost the result, a stream that others share would wait for it forever.
 * - `direct`: at once. Only the first run loads a module, so that must add no event.
 */
export type Delivery = 'own' | 'shared' | 'direct';

/** The process that has started the work. */
interface Requester extends Waiter {
  readonly steps: Timers;
  wake(wait: undefined): void;
  fail(error: unknown): void;
  closeFiles(): void;
}

interface Work {
  readonly owner: Requester;
  readonly delivery: Delivery;
  readonly origin: Error;
  deliver?: () => void;
}

/** The requests of one run to Node's thread pool. Virtual time stands still until they have ended, and their results keep their order. */
export class WorkQueue {
  readonly #stage: ClientStage;
  readonly #pending = new Set<Work>();
  readonly #undelivered = new Set<Work>();
  #onIdle: (() => void) | undefined;
  #isOver = false;
  /** Whether the processes that have crashed get their results too. */
  hasReleasedLost = false;
  /** The position in its chain of the result that this turn delivers, or 0 in any other turn. */
  #depth = 0;

  constructor(stage: ClientStage) {
    this.#stage = stage;
  }

  /** Returns the function to call when the work has ended. Its argument hands the result to the program. */
  begin(owner: Requester, delivery: Delivery): (deliver: () => void) => void {
    if (this.#isOver) return (deliver) => deliver();
    const work: Work = { owner, delivery, origin: captureStack() };
    this.#pending.add(work);
    if (delivery !== 'direct') this.#schedule(work);
    return (deliver) => {
      this.#pending.delete(work);
      if (this.#pending.size === 0) this.#onIdle?.();
      work.deliver = deliver;
      if (delivery !== 'direct') return;
      owner.wake(undefined);
      deliver();
    };
  }

  #schedule(work: Work): void {
    const depth = this.#depth + 1;
    const delayMs = depth % CHAIN.length === 0 ? CHAIN.delaysMs.slice(0, depth / CHAIN.length).at(-1)! : 0;
    const event = (): void => {
      this.#depth = depth;
      this.#deliver(work);
    };
    this.#undelivered.add(work);
    const isReleased = this.hasReleasedLost && !work.owner.life.alive;
    if (work.delivery === 'own' && !isReleased) work.owner.steps.set(delayMs, event);
    else void this.#stage.sleep(delayMs).then(event);
  }

  #deliver(work: Work): void {
    this.#undelivered.delete(work);
    try {
      work.deliver?.();
    } catch (error) {
      work.owner.fail(error);
    }
  }

  /**
   * The last resort of a run that does not end. A crash loses the results of its process, but the living may wait for them through a
   * promise or a stream that they share with it.
   * @returns whether there are such results, which are now delivered
   */
  releaseLost(): boolean {
    const lost = [...this.#undelivered].filter(({ owner, delivery }) => delivery === 'own' && !owner.life.alive);
    if (this.hasReleasedLost || lost.length === 0) return false;
    this.hasReleasedLost = true;
    for (const work of lost) this.#schedule(work);
    return true;
  }

  /** Returns whether this turn has delivered a result. */
  endTurn(): boolean {
    const hasDelivered = this.#depth > 0;
    this.#depth = 0;
    return hasDelivered;
  }

  get isBusy(): boolean {
    return this.#pending.size > 0;
  }

  /** Waits in real time until no work is pending. Work that takes too long becomes a real wait of its process. */
  async settle(): Promise<void> {
    while (this.isBusy) {
      let limit: NodeJS.Timeout | undefined;
      const isIdle = await new Promise<boolean>((resolve) => {
        this.#onIdle = () => resolve(true);
        limit = setTimeout(resolve, WORK_MS_MAX, false);
      });
      clearTimeout(limit);
      await new Promise((resolve) => setImmediate(resolve));
      if (isIdle) continue;
      for (const { owner, origin } of this.#pending) {
        const line = userLine(stackLines(origin));
        owner.realWaits.push({ kind: 'file or computation', line, isPending: () => true });
      }
      this.#pending.clear();
    }
  }

  /** Ends the work of a run, so that none of it changes a file during the next run. */
  async close(survivors: readonly Requester[]): Promise<void> {
    for (let round = 0; round < FINAL_ROUNDS; round++) {
      await this.settle();
      const due = [...this.#undelivered].filter(
        ({ owner, delivery }) => delivery === 'shared' || survivors.includes(owner),
      );
      if (due.length === 0) break;
      for (const work of due) this.#deliver(work);
      await new Promise((resolve) => setImmediate(resolve));
    }
    await this.settle();
    this.#isOver = true;
    for (const work of this.#undelivered) {
      if (work.delivery === 'shared') this.#deliver(work);
      else work.owner.closeFiles();
    }
  }
}
