import { RESERVED_END, RESERVED_PREFIX } from '../../../base/store/quota-rules.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Task } from '../../../base/util/time/task.js';
import { wait } from '../../../base/util/time/task.js';
import type { RequestOp, TxnRequest } from '../../../base/wire/index.js';
import {
  Compare,
  CompareTarget,
  DeleteRangeRequest,
  encodeTxnRequest,
  InternalKind,
  makeRequestOp,
  makeTxnRequest,
  OpKind,
  PutRequest,
  TargetUnion,
} from '../../../base/wire/index.js';
import type { MvccStore } from '../../mvcc/index.js';
import { INTERNAL_CALL } from '../requests/callers.js';
import type { Propose } from '../state/results.js';
import type { Change } from './change.js';
import { LIMIT_KEYS, parseChange, QUOTA_KEYS, VALUE_BYTES_MAX } from './change.js';

/** Number of keys that are read of the limits, and of the quotas. It bounds the work that foreign keys can cause. */
const KEYS_MAX = 10_000;
/** No valid key and value make a larger row. */
const ROW_BYTES_MAX = 4 * VALUE_BYTES_MAX;
/** Upper estimates of the bytes that a log entry needs for its header, and for a guarded write besides its key and value. */
const HEADER_BYTES = 100;
const WRITE_BYTES = 50;
const TXN_BYTES_MAX = 64 << 10;

export interface StoredRulesParts {
  readonly log: Logger;
  readonly mvcc: MvccStore;
  readonly proposer: { readonly propose: Propose };
  readonly config: { readonly maxRequestBytes: number };
}

interface Row {
  readonly modRevision: number;
  /** Null if the key is damaged or foreign, or has a lease. */
  readonly change: Change | null;
}

/** Sets a key, or deletes it if `value` is null. */
export interface Write {
  readonly key: string;
  readonly value: string | null;
  /** The write has no effect unless the key still has this revision. It is 0 for a missing key. */
  readonly modRevision: number;
}

/** The keys of limits and quotas, as this member has applied them. They are written by ordinary transactions in root's name. */
export class StoredRules {
  readonly #parts: StoredRulesParts;
  #rows = new Map<string, Row>();
  /** The store's revision at the last `refresh`. */
  #revision = 0;

  constructor(parts: StoredRulesParts) {
    this.#parts = parts;
  }

  get(key: string): Row | undefined {
    return this.#rows.get(key);
  }

  /** Reads the keys again if they may have changed. The store must be readable. @returns the changes that are new in the store */
  refresh(): Change[] {
    const { mvcc, log } = this.#parts;
    const since = this.#revision;
    this.#revision = mvcc.currentRev;
    if (since === this.#revision || !mvcc.mayHaveChanged(RESERVED_PREFIX, RESERVED_END, since + 1)) return [];
    const rows = new Map<string, Row>();
    const changes: Change[] = [];
    const ignored: string[] = [];
    for (const folder of [LIMIT_KEYS, QUOTA_KEYS]) {
      for (const entry of mvcc.firstKeys(folder, `${folder.slice(0, -1)}0`, KEYS_MAX)) {
        const { key, main, size } = entry;
        let row = this.#rows.get(key);
        if (row?.modRevision !== main) {
          const kv = size > ROW_BYTES_MAX ? null : mvcc.readNow(entry);
          row = { modRevision: main, change: kv?.lease === 0n ? parseChange(key, kv.value.toString('latin1')) : null };
          if (row.change === null) ignored.push(key);
          else changes.push(row.change);
        }
        rows.set(key, row);
      }
    }
    this.#rows = rows;
    if (ignored.length > 0) {
      const fields = { keys: ignored.length, first: ignored[0]?.slice(0, 200) };
      log.warn('ignoring keys that are no valid limits or quotas; set them again, or delete them as root', fields);
    }
    return changes;
  }

  /** Writes in as few transactions as fit. Deletes have their own and come first, since only they pass NOSPACE. */
  *write(writes: readonly Write[]): Task<void> {
    const deletes = writes.filter(({ value }) => value === null);
    const puts = writes.filter(({ value }) => value !== null);
    for (const txn of [...this.#inTransactions(deletes), ...this.#inTransactions(puts)]) {
      yield* wait((done) => {
        const completion = { ok: () => done(null), fail: done };
        this.#parts.proposer.propose(InternalKind.TXN, encodeTxnRequest(txn), completion, INTERNAL_CALL);
      });
    }
  }

  *#inTransactions(writes: readonly Write[]): Generator<TxnRequest> {
    const bytesMax = Math.min(TXN_BYTES_MAX, this.#parts.config.maxRequestBytes) - HEADER_BYTES;
    let txn = makeTxnRequest();
    let bytes = 0;
    for (const write of writes) {
      const { key, value, modRevision } = write;
      const size = WRITE_BYTES + 2 * key.length + (value?.length ?? 0);
      if (bytes > 0 && bytes + size > bytesMax) {
        yield txn;
        [txn, bytes] = [makeTxnRequest(), 0];
      }
      bytes += size;
      const target = { target: CompareTarget.MOD, targetUnion: TargetUnion.MOD_REVISION };
      txn.compare.push(Compare.make({ key, ...target, modRevision }));
      txn.success.push(opOf(write));
    }
    if (bytes > 0) yield txn;
  }
}

function opOf({ key, value }: Write): RequestOp {
  if (value === null) return makeRequestOp(OpKind.DELETE_RANGE, DeleteRangeRequest.make({ key }));
  return makeRequestOp(OpKind.PUT, PutRequest.make({ key, value: Buffer.from(value, 'latin1') }));
}
