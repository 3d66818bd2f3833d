import type { KeelClient } from '../../client/index.js';
import { Op } from '../../client/index.js';
import { BatchWriter } from '../../client/recipe-parts/batch-writer.js';
import { overlapped } from '../../client/recipe-parts/overlapped.js';
import { inTransactions } from '../../client/recipe-parts/txn-limits.js';
import type { GuardedWrite } from '../keys/guard.js';
import { outcomesOf, writeIfUnchanged } from '../keys/guard.js';
import { KeyReader } from '../keys/key-reader.js';
import type { WriterEvents } from '../undo/writer.js';
import type { ImportPlan, ImportStep } from './import-plan.js';
import { WRITES } from './import-plan.js';

/** Carries out a plan, with several transactions in flight. A key is written with the guard of the plan or not at all. */
export class ImportWriter {
  written = 0;
  readonly revisions = new Set<number>();
  /** Number of batches that were sent and whose outcome is unknown. */
  unsettled = 0;
  readonly #client: KeelClient;
  readonly #keys: KeyReader;
  readonly #plan: ImportPlan;
  readonly #events: WriterEvents;
  readonly #batches: BatchWriter;

  constructor(client: KeelClient, plan: ImportPlan, events: WriterEvents) {
    this.#client = client;
    this.#keys = new KeyReader(client);
    this.#plan = plan;
    this.#events = events;
    this.#batches = new BatchWriter(client.caller, plan.limits);
  }

  run(): Promise<void> {
    return overlapped(inTransactions(this.#plan.steps(WRITES), this.#batches.limits), (steps) => this.#write(steps));
  }

  async #write(steps: ImportStep[]): Promise<void> {
    const plan = this.#plan;
    // A request whose response was lost can still be applied after later attempts have begun.
    let mayBeApplied = false;
    await this.#batches.write(steps, {
      prepare: () => !plan.isBlocked,
      send: async (part, timeoutMs) => {
        const revision = await this.#send(part, timeoutMs);
        if (revision === null) return await this.#settle(part, mayBeApplied);
        this.#noteWritten(part.length, revision);
        return [];
      },
      onFailure: (err) => {
        if (err.mayHaveHappened && !mayBeApplied) this.unsettled++;
        mayBeApplied ||= err.mayHaveHappened;
      },
      recover: async (part) => (mayBeApplied ? await this.#settle(part, true) : part),
      // An atomic import stays so, since the cause of a timeout may be an election.
      splitsAtTimeout: () => !plan.isAtomic,
      onOversized: (step) => plan.leaveOut(step, 'oversized'),
      onSplit: (refusal) => {
        if (plan.isAtomic) this.#events.onSplit(refusal);
        plan.isAtomic = false;
      },
      onProgress: () => this.#events.onProgress(),
    });
    if (mayBeApplied) this.unsettled--;
  }

  #send(steps: readonly ImportStep[], timeoutMs: number): Promise<number | null> {
    this.unsettled++;
    return writeIfUnchanged(this.#client, steps.map(guarded), { timeoutMs }).finally(() => this.unsettled--);
  }

  /** Reads the keys of a transaction that has failed or whose outcome is unknown. @returns the steps to send again */
  async #settle(steps: readonly ImportStep[], mayBeApplied: boolean): Promise<ImportStep[]> {
    const currents = await this.#keys.getMany(
      steps.map(({ key }) => key),
      0,
    );
    const fulfilled = steps.map(({ value }, i) => currents[i]?.value.equals(value) ?? false);
    const outcomes = outcomesOf(steps, currents, fulfilled, { mayBeApplied });
    for (const [i, outcome] of outcomes.entries()) {
      if (outcome === 'written') this.#noteWritten(1, currents[i]!.modRevision);
      else if (outcome !== 'pending') this.#plan.leaveOut(steps[i]!, outcome);
    }
    return steps.filter((_, i) => outcomes[i] === 'pending');
  }

  #noteWritten(count: number, revision: number): void {
    this.written += count;
    this.revisions.add(revision);
  }
}

function guarded({ key: name, value, action, modRevision }: ImportStep): GuardedWrite {
  const key = Buffer.from(name, 'latin1');
  return {
    key,
    modRevision,
    op: action === 'keep-lease' ? Op.put(key, value, { ignoreLease: true }) : Op.put(key, value),
  };
}
