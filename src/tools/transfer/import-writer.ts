import type { KeelClient } from '../../client/index.js';
import { KeelError, Op } from '../../client/index.js';
import type { GuardedWrite } from '../keys/guard.js';
import { outcomesOf, writeIfUnchanged } from '../keys/guard.js';
import { KeyReader } from '../keys/key-reader.js';
import { backOff, hasCode } from '../keys/retry.js';
import type { TxnLimits } from '../keys/txn-limits.js';
import { inTransactions, isTooLarge, limitsAfter } from '../keys/txn-limits.js';
import type { WriterEvents } from '../undo/writer.js';
import type { ImportPlan, ImportStep } from './import-plan.js';
import { WRITES } from './import-plan.js';
import { overlapped } from './overlapped.js';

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
  #limits: TxnLimits;

  constructor(client: KeelClient, plan: ImportPlan, events: WriterEvents) {
    this.#client = client;
    this.#keys = new KeyReader(client);
    this.#plan = plan;
    this.#events = events;
    this.#limits = plan.limits;
  }

  run(): Promise<void> {
    return overlapped(inTransactions(this.#plan.steps(WRITES), this.#limits), (steps) => this.#write(steps));
  }

  /** Writes a batch, in parts if the server has lower limits than the plan. */
  async #write(steps: ImportStep[]): Promise<void> {
    let pending = steps;
    // A request whose response was lost can still be applied after later attempts have begun.
    let mayBeApplied = false;
    for (let attempt = 0; pending.length > 0 && !this.#plan.isBlocked; ) {
      const [part = []] = inTransactions(pending, this.#limits);
      let again: ImportStep[] = [];
      try {
        const revision = await this.#send(part, attempt);
        if (revision === null) again = await this.#settle(part, mayBeApplied);
        else this.#noteWritten(part.length, revision);
        attempt = 0;
      } catch (err) {
        if (isTooLarge(err)) {
          again = this.#shrink(part, err);
        } else {
          if (!(err instanceof KeelError)) throw err;
          if (err.mayHaveHappened && !mayBeApplied) this.unsettled++;
          mayBeApplied ||= err.mayHaveHappened;
          // A slow link needs smaller transactions. An atomic import stays so, since the cause may be an election.
          if (!this.#plan.isAtomic && hasCode(err, 'ERR_DEADLINE_EXCEEDED'))
            this.#limits = limitsAfter(err, part, this.#limits);
          await backOff(err, attempt++);
          again = mayBeApplied ? await this.#settle(part, true) : part;
        }
      }
      pending = [...again, ...pending.slice(part.length)];
      this.#events.onProgress();
    }
    if (mayBeApplied) this.unsettled--;
  }

  /** Each attempt gets twice the time of the one before, so that an atomic import crosses a slow link too. */
  #send(steps: readonly ImportStep[], attempt: number): Promise<number | null> {
    this.unsettled++;
    const timeoutMs = this.#client.caller.timeoutMs * 2 ** attempt;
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

  /** @returns the steps to send again */
  #shrink(steps: ImportStep[], refusal: KeelError): ImportStep[] {
    if (steps.length === 1) {
      this.#plan.leaveOut(steps[0]!, 'oversized');
      return [];
    }
    if (this.#plan.isAtomic) this.#events.onSplit(refusal);
    this.#plan.isAtomic = false;
    this.#limits = limitsAfter(refusal, steps, this.#limits);
    return steps;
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
