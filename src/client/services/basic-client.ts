import type { Caller, CallOptions } from '../calls/caller.js';
import type { Bytes } from '../messages/bytes.js';
import type { GuardOptions } from '../messages/guard.js';
import type { DeleteOptions, GetOptions, TxnInput } from '../messages/ops.js';
import type { DeleteResult, PutResult, RangeResult, TxnResult } from '../messages/results.js';
import type { WriteOptions } from './kv.js';
import { KvService } from './kv.js';
import { LeaseService } from './lease.js';
import type { WatchOptions } from './watch.js';
import { readWatchOptions, Watch } from './watch.js';

/** etcd's own calls for keys, watches and leases, of which locks, STM and live maps are made. */
export class BasicClient {
  /** The methods for keys, and `compact`. */
  readonly kv: KvService;
  /** Grants, renews and revokes leases. */
  readonly lease: LeaseService;
  /** Calls any method by its path and codec, with the client's retries. Its keys get no prefix. */
  readonly caller: Caller;

  /** @internal use KeelClient */
  constructor(caller: Caller) {
    this.caller = caller;
    this.kv = new KvService(caller);
    this.lease = new LeaseService(caller);
  }

  /** Writes a key. */
  put(key: Bytes, value: Bytes, options?: WriteOptions): Promise<PutResult> {
    return this.kv.put(key, value, options);
  }

  /** Reads a key or a range. */
  get(key: Bytes, options?: GetOptions & CallOptions): Promise<RangeResult> {
    return this.kv.get(key, options);
  }

  /** Deletes a key or a range. */
  delete(key: Bytes, options?: DeleteOptions & GuardOptions & CallOptions): Promise<DeleteResult> {
    return this.kv.delete(key, options);
  }

  /**
   * Compares, then runs one of two lists of operations, all in one revision.
   * @param options.idempotent retries the transaction like a read. An attempt may then be applied after the call has returned,
   * and undo a later write. To prevent that, compare the `modRevision` of a key that the transaction changes.
   */
  txn(txn: TxnInput, options?: CallOptions & { readonly idempotent?: boolean | undefined }): Promise<TxnResult> {
    return this.kv.txn(txn, options);
  }

  /** Watches keys from a revision on. Survives the loss of members. */
  watch(key: Bytes, options: WatchOptions = {}): Watch {
    options = readWatchOptions(options);
    return new Watch(this.caller.core.watches(options.requireLeader ?? true), key, options, this.caller.prefix);
  }
}
