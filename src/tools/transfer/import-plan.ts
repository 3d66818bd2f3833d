import type { KeyValue } from '../../base/wire/index.js';
import { overlapped } from '../../client/recipe-parts/overlapped.js';
import type { TxnLimits } from '../../client/recipe-parts/txn-limits.js';
import { inTransactions, isTooLarge } from '../../client/recipe-parts/txn-limits.js';
import type { KeyReader } from '../keys/key-reader.js';
import { ZERO } from '../keys/ranges.js';
import { hasCode } from '../keys/retry.js';
import type { Entry } from './formats/entry.js';
import type { Spool, SpooledEntry } from './spool.js';

/** `keep-lease` overwrites a key that has a lease in the cluster. */
export const WRITES = ['create', 'overwrite', 'keep-lease'] as const;
/** The reasons for leaving a key out that give an error status. */
export const FAILURES = ['differs', 'conflict', 'oversized'] as const;
export const IMPORT_ACTIONS = [...WRITES, ...FAILURES, 'leased', 'unchanged'] as const;
export type ImportAction = (typeof IMPORT_ACTIONS)[number];

export interface ImportStep {
  readonly index: number;
  readonly key: string;
  readonly value: Buffer;
  readonly action: ImportAction;
  /** The guard of a write: the key's mod revision when the plan was made, or 0 if it did not exist. */
  readonly modRevision: number;
}

export interface ImportChoices {
  readonly overwrites: boolean;
  readonly dropsLeases: boolean;
}

/**
 * What an import does with each key, in nine bytes of memory for each. Unlike the plan of an undo, it need not outlast the command:
 * the file still has the values, and a second run skips the keys that the first has written.
 */
export class ImportPlan {
  readonly counts = Object.fromEntries(IMPORT_ACTIONS.map((action) => [action, 0])) as Record<ImportAction, number>;
  readonly limits: TxnLimits;
  /**
   * Whether all keys of the file fit into one transaction, and so are written all or not at all. Equal keys count too. Otherwise the
   * second run of a large import could refuse what the first would have written.
   */
  isAtomic: boolean;
  readonly #spool: Spool;
  readonly #actions: Uint8Array;
  readonly #guards: Float64Array;

  constructor(spool: Spool, limits: TxnLimits) {
    this.#spool = spool;
    this.limits = limits;
    this.#actions = new Uint8Array(spool.count);
    this.#guards = new Float64Array(spool.count);
    const [first = []] = inTransactions(spool.entries(), limits);
    this.isAtomic = first.length === spool.count;
  }

  /** Compares each key with its newest state, which no compaction can take away. */
  async compare(keys: KeyReader, choices: ImportChoices, onProgress: (done: number) => void): Promise<void> {
    const areAllNew = this.#spool.count === 0 || (await this.#isRangeEmpty(keys));
    await overlapped(inTransactions(this.#spool.entries(), this.limits), async (batch) => {
      const currents = areAllNew
        ? []
        : await keys.getMany(
            batch.map(({ key }) => key),
            0,
          );
      for (const [i, entry] of batch.entries()) {
        this.#guards[entry.index] = currents[i]?.modRevision ?? 0;
        this.#set(entry, actionOf(entry, currents[i], choices));
      }
      onProgress(this.total(IMPORT_ACTIONS));
    });
  }

  /** Whether a key that is left out keeps all others from being written. */
  get isBlocked(): boolean {
    return this.isAtomic && this.total(FAILURES) > 0;
  }

  total(actions: readonly ImportAction[]): number {
    return actions.reduce((sum, action) => sum + this.counts[action], 0);
  }

  *steps(actions: readonly ImportAction[]): Generator<ImportStep> {
    if (this.total(actions) === 0) return;
    for (const { index, key, value } of this.#spool.entries()) {
      const action = IMPORT_ACTIONS[this.#actions[index]!]!;
      if (actions.includes(action)) yield { index, key, value, action, modRevision: this.#guards[index]! };
    }
  }

  leaveOut(step: ImportStep, reason: ImportAction): void {
    this.counts[step.action]--;
    this.#set(step, reason);
  }

  #set({ index }: SpooledEntry | ImportStep, action: ImportAction): void {
    this.#actions[index] = IMPORT_ACTIONS.indexOf(action);
    this.counts[action]++;
  }

  /** If the cluster has no key between the file's lowest and highest, one call replaces a read of each key. */
  async #isRangeEmpty(keys: KeyReader): Promise<boolean> {
    let [lowest, highest] = ['', ''];
    for (const { key } of this.#spool.entries()) {
      if (lowest === '' || key < lowest) lowest = key;
      if (key > highest) highest = key;
    }
    try {
      return (await keys.count({ start: lowest, end: highest + ZERO }, 0)).count === 0;
    } catch (err) {
      // The user may have rights on each key, but not on the gaps between them.
      if (hasCode(err, 'ERR_PERMISSION_DENIED') || isTooLarge(err)) return false;
      throw err;
    }
  }
}

function actionOf(entry: Entry, current: KeyValue | undefined, choices: ImportChoices): ImportAction {
  if (entry.isLeased && !choices.dropsLeases) return 'leased';
  if (current === undefined) return 'create';
  if (current.value.equals(entry.value)) return 'unchanged';
  if (!choices.overwrites) return 'differs';
  return current.lease === 0n ? 'overwrite' : 'keep-lease';
}
