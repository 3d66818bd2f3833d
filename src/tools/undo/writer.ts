import { KeelError } from '../../client/index.js';
import type { TxnLimits } from '../../client/recipe-parts/txn-limits.js';
import { isFull, isTooLarge, limitsAfter, sizeOf } from '../../client/recipe-parts/txn-limits.js';
import { outcomesOf, writeIfUnchanged } from '../keys/guard.js';
import { ZERO } from '../keys/ranges.js';
import { backOff, hasCode } from '../keys/retry.js';
import type { ObjectWriter } from './objects/object-writer.js';
import type { Plan, Write } from './plan.js';
import { guarded, isFulfilled } from './plan.js';
import type { Live } from './sources/live.js';

export interface WriterEvents {
  onProgress(): void;
  /** The server has refused a plan that was announced as one transaction. */
  onSplit(reason: KeelError): void;
}

/** Carries out a plan in transactions. A key is written with the guard of the plan or not at all, however often it is tried. */
export class PlanWriter {
  readonly #live: Live;
  readonly #plan: Plan;
  readonly #objects: ObjectWriter | null;
  readonly #events: WriterEvents;
  #limits: TxnLimits;

  /** @param objects null if the plan has no Kubernetes objects */
  constructor(live: Live, plan: Plan, objects: ObjectWriter | null, limits: TxnLimits, events: WriterEvents) {
    this.#live = live;
    this.#plan = plan;
    this.#objects = objects;
    this.#limits = limits;
    this.#events = events;
  }

  /** Whether the whole plan is one transaction. Several objects share one only if no order is known to be safe for them. */
  async isAtomic(): Promise<boolean> {
    const counts = this.#objects?.counts;
    if (counts !== undefined && counts.all > 1 && counts.unreadable === 0) return false;
    return (await this.#nextBatch()).length === this.#plan.writes;
  }

  async run(): Promise<void> {
    const plan = this.#plan;
    for (let attempt = 0; ; ) {
      if (this.#objects !== null && plan.journal.sentKey === null) {
        if (await this.isAtomic()) await this.#objects.sift();
        else await this.#objects.write(() => this.#events.onProgress());
      }
      const batch = await this.#nextBatch();
      if (batch.length === 0 && plan.journal.sentKey === null) return plan.save();
      if (batch.length < plan.writes) await plan.keep();
      if (plan.journal.sentKey !== null) {
        await this.#compare(batch);
        continue;
      }
      try {
        await this.#send(batch);
        attempt = 0;
      } catch (err) {
        // A slow link needs smaller transactions. A plan that was announced as atomic stays so, since the cause may be an election.
        if (plan.isKept && hasCode(err, 'ERR_DEADLINE_EXCEEDED'))
          this.#limits = { ...this.#limits, bytes: this.#limits.bytes / 2 };
        if (isTooLarge(err)) await this.#shrink(batch, err);
        else await backOff(err, attempt++);
      }
      this.#events.onProgress();
    }
  }

  /** Returns the writes whose outcome is unknown if there are any, and otherwise those of the next transaction. */
  async #nextBatch(): Promise<Write[]> {
    const { sentKey } = this.#plan.journal;
    const batch: Write[] = [];
    let bytes = 0;
    for await (const step of this.#plan.unwritten()) {
      const write = { ...step, value: this.#plan.value(step) };
      bytes += sizeOf(write);
      if (sentKey === null ? isFull(batch.length, bytes, this.#limits) : step.key > sentKey) break;
      batch.push(write);
    }
    return batch;
  }

  async #send(batch: readonly Write[]): Promise<void> {
    const { journal } = this.#plan;
    journal.sentKey = batch.at(-1)!.key;
    await this.#plan.save();
    const revision = await writeIfUnchanged(this.#live.client, batch.map(guarded)).catch((err) => {
      if (err instanceof KeelError && !err.mayHaveHappened) journal.sentKey = null;
      throw err;
    });
    journal.sentKey = null;
    if (revision === null) await this.#compare(batch);
    else this.#noteWritten(batch, batch.length, revision);
  }

  /** Reads the keys of a transaction that has failed or whose outcome is unknown, and takes the changed ones out of the plan. */
  async #compare(batch: readonly Write[]): Promise<void> {
    const plan = this.#plan;
    const keys = batch.map(({ key }) => key);
    const currents = await this.#live.keys.getMany(keys, 0);
    const fulfilled = batch.map((write, i) => isFulfilled(write, currents[i]));
    const outcomes = outcomesOf(batch, currents, fulfilled, { mayBeApplied: plan.journal.sentKey !== null });
    for (const [i, outcome] of outcomes.entries())
      if (outcome === 'conflict' || outcome === 'unchanged') plan.leaveAlone(batch[i]!, outcome);
    if (outcomes.includes('written')) this.#noteWritten(batch, fulfilled.filter(Boolean).length, 0);
    plan.journal.sentKey = null;
    await plan.save();
  }

  #noteWritten(batch: readonly Write[], count: number, revision: number): void {
    const { journal } = this.#plan;
    journal.nextKey = batch.at(-1)!.key + ZERO;
    journal.written += count;
    journal.transactions++;
    journal.lastRevision = revision;
  }

  /** A server does not tell its limits, other than by refusing a request. */
  async #shrink(batch: readonly Write[], refusal: KeelError): Promise<void> {
    const plan = this.#plan;
    plan.journal.sentKey = null;
    if (batch.length === 1) {
      plan.leaveAlone(batch[0]!, 'oversized');
      return plan.save();
    }
    if (!plan.isKept) this.#events.onSplit(refusal);
    this.#limits = limitsAfter(refusal, batch, this.#limits);
  }
}
