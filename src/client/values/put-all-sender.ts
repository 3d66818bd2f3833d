import type { CallOptions } from '../calls/caller.js';
import type { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { toBuffer } from '../messages/bytes.js';
import { guardFailed } from '../messages/guard.js';
import { Compare, Op } from '../messages/ops.js';
import type { Sender } from '../recipe-parts/batch-writer.js';
import type { Write } from '../recipe-parts/txn-limits.js';
import type { BasicClient } from '../services/basic-client.js';
import { KeyLeases } from '../services/key-leases.js';

/** After this many conflicts in a row, a single key is written as `put` writes it. Busy writers could otherwise keep it out for ever. */
const CONFLICTS_MAX = 10;

export interface Entry extends Write {
  /** The key as the client's calls take it. */
  readonly name: Bytes;
}

/**
 * Sends one batch of `putAll`. Each transaction requires that none of its keys has changed since a revision that was read just before.
 * Its own success makes that false, and so does any later put. So it can be repeated, and a late attempt undoes nothing.
 */
export class PutAllSender implements Sender<Entry> {
  /** Number of the batch's entries that are written. They are its first ones. */
  written = 0;
  /** Number of entries after those that an attempt without a response may have written. */
  inDoubt = 0;
  readonly #client: BasicClient;
  readonly #guard: readonly Compare[];
  readonly #options: CallOptions;
  readonly #isStopped: () => boolean;
  #revision = 0;
  /** Conflicts since the last write. Each one halves the transaction, to set busy keys apart. */
  #conflicts = 0;
  /** The latest attempt. */
  #sent = { count: 0, isRepeatable: true };
  /** The error that has left entries in doubt. */
  #cause: KeelError | undefined;
  /** Whether the keys have changed in a way that does not tell what became of the entries in doubt. */
  #isUndecidable = false;

  constructor(client: BasicClient, guard: readonly Compare[], options: CallOptions, isStopped: () => boolean) {
    this.#client = client;
    this.#guard = guard;
    this.#options = options;
    this.#isStopped = isStopped;
  }

  async prepare(part: Entry[]): Promise<boolean> {
    if (this.#isStopped()) return false;
    const { succeeded, header } = await this.#ask(this.#guard, part, this.#options);
    // An attempt in doubt may have been applied while the guard still held, so `send` first settles it.
    if (!succeeded && (this.inDoubt === 0 || this.#isUndecidable)) throw guardFailed();
    if (this.#isUndecidable) throw this.#cause;
    if (this.inDoubt === 0) this.#revision = header.revision;
    return !this.#isStopped();
  }

  async send(part: Entry[], timeoutMs: number): Promise<Entry[]> {
    const count = Math.min(part.length, this.inDoubt || Math.ceil(part.length / 2 ** this.#conflicts));
    const entries = [...new Map(part.slice(0, count).map((entry) => [entry.key, entry])).values()];
    const isRepeatable = this.#conflicts < CONFLICTS_MAX;
    const unchanged = isRepeatable ? entries.map(({ name }) => Compare.modRevision(name, '<', this.#revision + 1)) : [];
    const success = entries.map(({ name, value }) => Op.put(name, value));
    const options = { ...this.#options, timeoutMs };
    const leases = new KeyLeases(this.#client.caller);
    const freed = entries.map(({ name }) => leases.take(name));
    this.#sent = { count, isRepeatable };
    try {
      if ((await this.#client.txn({ compare: [...this.#guard, ...unchanged], success }, options)).succeeded) {
        this.inDoubt = 0;
      } else if (this.inDoubt === 0) {
        this.#conflicts++;
        return part;
      } else {
        const asWritten = entries.map(({ name, value }) => Compare.value(name, '=', value));
        this.#isUndecidable = !(await this.#ask(asWritten, entries, options)).succeeded;
        if (this.#isUndecidable) return part;
        this.inDoubt -= count;
      }
    } finally {
      for (const lease of freed) leases.release(lease);
    }
    this.written += count;
    this.#conflicts = 0;
    return part.slice(count);
  }

  onFailure(err: KeelError): void {
    if (!err.mayHaveHappened) return;
    this.inDoubt = Math.max(this.inDoubt, this.#sent.count);
    this.#cause = err;
    if (!this.#sent.isRepeatable || err.code === 'ERR_NO_SPACE') throw err;
  }

  onOversized({ name }: Entry, refusal: KeelError): never {
    throw Object.assign(refusal, { key: `${toBuffer(name)}` });
  }

  /** Tests conditions. The read makes that linearizable: etcd serves a transaction without operations from the member's own state. */
  #ask(compare: readonly Compare[], [first]: readonly Entry[], options: CallOptions) {
    return this.#client.txn({ compare, success: [Op.get((first as Entry).name, { countOnly: true })] }, options);
  }
}
