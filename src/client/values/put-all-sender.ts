import { TextMap } from '../../base/util/collections/text-map.js';
import {
  CompareResult,
  CompareTarget,
  makeCompare,
  makeRequestOp,
  OpKind,
  TargetUnion,
} from '../../base/wire/index.js';
import type { CallOptions } from '../calls/caller.js';
import type { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { toBuffer } from '../messages/bytes.js';
import { guarded, guardFailed } from '../messages/guard.js';
import { Compare, Op, putRequest } from '../messages/ops.js';
import type { Sender } from '../recipe-parts/batch-writer.js';
import type { Write } from '../recipe-parts/txn-limits.js';
import type { BasicClient } from '../services/basic-client.js';
import { KeyLeases } from '../services/key-leases.js';

/** After this many conflicts in a row, a single key is written as `put` writes it. Busy writers could otherwise keep it out for ever. */
const CONFLICTS_MAX = 10;

/** For this long, the revision of a response spares the next transaction a read. An older revision would often cause a conflict. */
const FRESH_MS = 250;

/** What the batches of one call share. */
export interface Shared {
  readonly client: BasicClient;
  readonly guard: readonly Compare[];
  readonly options: CallOptions;
  /** The newest revision that the call has written, and the time of that response. */
  latest?: { readonly revision: number; readonly atMs: number };
}

export interface Entry extends Write {
  /** The key as the client's calls take it. */
  readonly name: Bytes;
}

/**
 * Sends one batch of `putAll`. Each transaction requires that none of its keys has changed since a revision that was seen just before.
 * Its own success makes that false, and so does any later put. So it can be repeated, and a late attempt undoes nothing.
 */
export class PutAllSender implements Sender<Entry> {
  /** Number of the batch's entries that are written. They are its first ones. */
  written = 0;
  /** Number of entries after those that an attempt without a response may have written. */
  inDoubt = 0;
  readonly #shared: Shared;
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

  constructor(shared: Shared, isStopped: () => boolean) {
    this.#shared = shared;
    this.#isStopped = isStopped;
  }

  async prepare(part: Entry[]): Promise<boolean> {
    if (this.#isStopped()) return false;
    const { client, guard, options, latest } = this.#shared;
    const hasFailed = this.#conflicts > 0 || this.#cause !== undefined;
    if (!hasFailed && latest !== undefined && this.#now() - latest.atMs < FRESH_MS) {
      this.#revision = latest.revision;
      return true;
    }
    const { succeeded, header, responses } = await client.txn(guarded(guard, readOf(part)), options);
    // A restore may have lowered the revision.
    if (header.revision < (latest?.revision ?? 0)) delete this.#shared.latest;
    // An attempt in doubt may have been applied while the guard still held, so `send` first settles it.
    if (!succeeded && (this.inDoubt === 0 || this.#isUndecidable)) throw guardFailed(guard, responses);
    if (this.#isUndecidable) throw this.#cause;
    if (this.inDoubt === 0) this.#revision = header.revision;
    return !this.#isStopped();
  }

  async send(part: Entry[], timeoutMs: number): Promise<Entry[]> {
    const { client, guard } = this.#shared;
    const count = Math.min(part.length, this.inDoubt || Math.ceil(part.length / 2 ** this.#conflicts));
    const entries = [...new TextMap(part.slice(0, count).map((entry) => [entry.key, entry])).values()];
    const isRepeatable = this.#conflicts < CONFLICTS_MAX;
    const unchanged = isRepeatable ? entries.map(({ key }) => unchangedSince(key, this.#revision)) : [];
    const success = entries.map(({ name, value }) => makeRequestOp(OpKind.PUT, putRequest(name, value, {})));
    const options = { ...this.#shared.options, timeoutMs };
    const leases = new KeyLeases(client.caller);
    const freed = entries.map(({ name }) => leases.take(name));
    this.#sent = { count, isRepeatable };
    try {
      const { succeeded, header } = await client.txn({ compare: [...guard, ...unchanged], success }, options);
      if (succeeded) {
        const revision = Math.max(header.revision, this.#shared.latest?.revision ?? 0);
        this.#shared.latest = { revision, atMs: this.#now() };
        this.inDoubt = 0;
      } else if (this.inDoubt === 0) {
        this.#conflicts++;
        return part;
      } else {
        const compare = entries.map(({ name, value }) => Compare.value(name, '=', value));
        this.#isUndecidable = !(await client.txn({ compare, success: [readOf(entries)] }, options)).succeeded;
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
    throw refusal.with({ key: `${toBuffer(name)}` });
  }

  #now(): number {
    return this.#shared.client.caller.core.env.clock.now();
  }
}

/** Makes a test of conditions linearizable: etcd serves a transaction without operations from the member's own state. */
function readOf([first]: readonly Entry[]): Op {
  return Op.get((first as Entry).name, { countOnly: true });
}

/** Hot path: `Compare.modRevision` would check, copy and freeze each condition. */
function unchangedSince(key: string, revision: number): Compare {
  const compare = makeCompare();
  compare.key = key;
  compare.target = CompareTarget.MOD;
  compare.targetUnion = TargetUnion.MOD_REVISION;
  compare.result = CompareResult.LESS;
  compare.modRevision = revision + 1;
  return compare;
}
