import * as wire from '../../base/wire/index.js';
import type { Caller, CallOptions } from '../calls/caller.js';
import { abortable } from '../calls/iterators.js';
import { serverStream } from '../calls/server-stream.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import type { GuardOptions } from '../messages/guard.js';
import { checkGuard, GUARD_ALIASES, guarded, guardFailed } from '../messages/guard.js';
import type { Keyed } from '../messages/named-keys.js';
import { oldestRead, onlyName, partsOf } from '../messages/named-keys.js';
import type { DeleteOptions, GetOptions, PutOptions, TxnInput } from '../messages/ops.js';
import {
  DELETE_ALIASES,
  DELETE_NAMES,
  deleteRequest,
  GET_ALIASES,
  GET_NAMES,
  IN_TXN_ALIASES,
  isReadOnly,
  Op,
  PUT_ALIASES,
  PUT_NAMES,
  putRequest,
  rangeRequest,
  txnRequest,
} from '../messages/ops.js';
import { callOptions, callPart } from '../messages/option-names.js';
import { CLEAR_RANGE, KEY_TTL } from '../messages/option-values.js';
import { prefixed, prefixedTxn } from '../messages/prefixed.js';
import type { DeleteResult, Header, PutResult, RangeResult, TxnResult } from '../messages/results.js';
import { toDeleteResult, toHeader, toPutResult, toRangeResult, toTxnResult, withJson } from '../messages/results.js';
import { compactRevisionOf } from './compact-revision.js';
import { KeyLeases } from './key-leases.js';

const { KV } = wire;

/** Options of `put`, for bytes, text and JSON. */
export interface WriteOptions extends PutOptions, GuardOptions, CallOptions {
  /** Seconds after which the key is deleted. The key gets a new lease of its own, which nobody renews. Attach no other keys to it. */
  readonly ttl?: number | undefined;
}

const readPutOptions = callOptions(
  'put',
  { ...PUT_NAMES, ttl: true, guard: true },
  { ...PUT_ALIASES, ...GUARD_ALIASES, ttlMs: 'ttl (in seconds)', ttlSeconds: 'ttl' },
  { ttl: KEY_TTL },
);
const readGetOptions = callOptions('get', GET_NAMES, GET_ALIASES);
const readStreamOptions = callOptions('stream', GET_NAMES, GET_ALIASES);
const readDeleteOptions = callOptions(
  'delete',
  { ...DELETE_NAMES, guard: true },
  { ...DELETE_ALIASES, ...GUARD_ALIASES },
  CLEAR_RANGE,
);
const readTxnOptions = callOptions('txn', { idempotent: true }, IN_TXN_ALIASES);
const readCompactOptions = callOptions('compact', { physical: true });

/** Keys and values. Reads are retried on other members; a write only if it was certainly not executed. */
export class KvService {
  readonly #caller: Caller;
  readonly #keyLeases: KeyLeases;

  constructor(caller: Caller) {
    this.#caller = caller;
    this.#keyLeases = new KeyLeases(caller);
  }

  /** Sets the value of a key, and creates the key if it does not exist. */
  async put(key: Bytes, value: Bytes, options: WriteOptions = {}): Promise<PutResult> {
    options = readPutOptions(options);
    checkGuard(options.guard);
    if (options.ttl) return await this.#putWithTtl(key, value, options.ttl, options);
    const freed = options.lease || options.ignoreLease ? undefined : this.#keyLeases.take(key);
    const result = await this.#put(key, value, options);
    this.#keyLeases.release(freed);
    return result;
  }

  async #put(key: Bytes, value: Bytes, options: WriteOptions): Promise<PutResult> {
    if (options.guard) {
      const { lease = 0n, prevKv = false, ignoreValue = false, ignoreLease = false } = options;
      const put = Op.put(key, value, { lease, prevKv, ignoreValue, ignoreLease });
      const { header, responses } = await this.txn(guarded(options.guard, put), callPart(options));
      const [result] = responses;
      if (result?.type !== 'put') throw guardFailed(options.guard, responses);
      return withJson({ header, prevKv: result.prevKv });
    }
    const { prefix } = this.#caller;
    const own = putRequest(key, value, options);
    const request = wire.encodePutRequest(prefixed(prefix, own));
    const reply = await this.#caller
      .call(KV.Put.path, request, wire.PutResponse, 'write', options)
      .catch((err) => this.#fail(err, [own], options));
    return toPutResult(reply, prefix.length);
  }

  async #putWithTtl(key: Bytes, value: Bytes, ttl: number, options: WriteOptions): Promise<PutResult> {
    if (options.lease || options.ignoreLease) {
      throw new KeelError('ERR_INVALID_ARGUMENT', 'put: give at most one of ttl, lease and ignoreLease');
    }
    // A key or value of the wrong type is refused before a lease is granted for it.
    putRequest(key, value, options);
    const { clock } = this.#caller.core.env;
    const { timeoutMs = this.#caller.timeoutMs } = options;
    const began = clock.now();
    const lease = await this.#keyLeases.grant(key, ttl, callPart(options));
    const remembered = this.#keyLeases.take(key);
    const put = (more: PutOptions) => {
      const leftMs = timeoutMs && Math.max(1, timeoutMs - (clock.now() - began));
      return this.#put(key, value, { ...options, ...more, lease, timeoutMs: leftMs });
    };
    try {
      const { header, prevKv } = await this.#keyLeases.withPrevious(put);
      const previous = prevKv && this.#keyLeases.isGrantedFor(key, prevKv.lease) ? prevKv.lease : remembered;
      this.#keyLeases.release(previous);
      this.#keyLeases.remember(key, lease);
      return withJson({ header, prevKv: options.prevKv ? prevKv : null });
    } catch (err) {
      if (!(err as KeelError).mayHaveHappened) {
        this.#keyLeases.release(lease);
        if (remembered !== undefined) this.#keyLeases.remember(key, remembered);
      }
      throw err;
    }
  }

  /** Reads one key, or the range that the options name. If no key matches, `kvs` is empty. */
  async get(key: Bytes, options: GetOptions & CallOptions = {}): Promise<RangeResult> {
    options = readGetOptions(options);
    const { prefix } = this.#caller;
    const own = rangeRequest(key, options);
    const request = wire.encodeRangeRequest(prefixed(prefix, own));
    const reply = await this.#caller
      .call(KV.Range.path, request, wire.RangeResponse, 'read', options)
      .catch((err) => this.#fail(err, [own], options));
    return toRangeResult(reply, prefix.length);
  }

  /**
   * Yields the response of `get` in chunks, in the order of keys. Only the last chunk has `header`, `more` and `count`.
   * `timeoutMs` holds for each chunk. Needs etcd 3.7 or Keel, and is not retried; `scan` works with every version, and is retried.
   */
  stream(key: Bytes, options: GetOptions & CallOptions = {}): AsyncGenerator<RangeResult> {
    return abortable(
      'finite',
      () => readStreamOptions(options),
      (signal, read) => this.#chunks(key, read, signal),
    );
  }

  async *#chunks(key: Bytes, options: GetOptions & CallOptions, signal: AbortSignal): AsyncGenerator<RangeResult> {
    const { prefix } = this.#caller;
    const { timeoutMs = this.#caller.timeoutMs } = options;
    const own = rangeRequest(key, options);
    const request = wire.encodeRangeRequest(prefixed(prefix, own));
    try {
      for await (const reply of serverStream(this.#caller, KV.RangeStream.path, request, { signal, timeoutMs })) {
        const { rangeResponse } = wire.RangeStreamResponse.decode(reply);
        if (rangeResponse !== null) yield toRangeResult(rangeResponse, prefix.length);
      }
    } catch (err) {
      await this.#fail(err, [own], { signal, timeoutMs });
    }
  }

  /** Deletes one key, or the range that the options name. A missing key is no error. */
  async delete(key: Bytes, options: DeleteOptions & GuardOptions & CallOptions = {}): Promise<DeleteResult> {
    options = readDeleteOptions(options);
    checkGuard(options.guard);
    const freed = this.#keyLeases.take(key);
    const result = await this.#delete(deleteRequest(key, options), options);
    this.#keyLeases.release(freed);
    return result;
  }

  async #delete(range: wire.DeleteRangeRequest, options: GuardOptions & CallOptions): Promise<DeleteResult> {
    if (options.guard) {
      const op = wire.makeRequestOp(wire.OpKind.DELETE_RANGE, range);
      const { header, responses } = await this.txn(guarded(options.guard, op), callPart(options));
      const [result] = responses;
      if (result?.type !== 'delete') throw guardFailed(options.guard, responses);
      return withJson({ header, deleted: result.deleted, prevKvs: result.prevKvs });
    }
    const { prefix } = this.#caller;
    const request = wire.encodeDeleteRangeRequest(prefixed(prefix, range));
    const reply = await this.#caller
      .call(KV.DeleteRange.path, request, wire.DeleteRangeResponse, 'write', options)
      .catch((err) => this.#fail(err, [range], options));
    return toDeleteResult(reply, prefix.length);
  }

  /**
   * Runs a transaction atomically. `succeeded` tells whether all its conditions held.
   * @param options.idempotent retries the transaction like a read. An attempt may then be applied after the call has returned,
   * and undo a later write. To prevent that, compare the `modRevision` of a key that the transaction changes.
   */
  async txn(
    txn: TxnInput,
    options: CallOptions & { readonly idempotent?: boolean | undefined } = {},
  ): Promise<TxnResult> {
    options = readTxnOptions(options);
    const { prefix } = this.#caller;
    const own = txnRequest(txn);
    const request = prefixedTxn(prefix, own);
    const asWrite = options.idempotent ? 'idempotent' : 'write';
    const repeat = isReadOnly(request) ? 'read' : asWrite;
    const reply = await this.#caller
      .call(KV.Txn.path, wire.encodeTxnRequest(request), wire.TxnResponse, repeat, options)
      .catch((err) => this.#fail(err, partsOf(own), options));
    return toTxnResult(reply, prefix.length);
  }

  /**
   * Drops history below `revision`.
   * @param options.physical answer only after the history has been deleted from the database
   * @throws KeelError ERR_COMPACTED, ERR_FUTURE_REV
   */
  async compact(
    revision: number,
    options: CallOptions & { readonly physical?: boolean | undefined } = {},
  ): Promise<{ header: Header }> {
    options = readCompactOptions(options);
    const reply = await this.#caller
      .ask(KV.Compact, { revision, physical: options.physical ?? false }, 'write', callPart(options))
      .catch(async (err: KeelError) => {
        if (err.code !== 'ERR_COMPACTED') throw err;
        // The revision may be that of the last compaction, which can still be watched.
        const before = Math.max(1, revision - 1);
        throw err.with({ compactRevision: await compactRevisionOf(this.#caller, { key: '\0' }, before, options) });
      });
    return { header: toHeader(reply.header) };
  }

  /** Throws the error of a request with what the server's text leaves out. */
  async #fail(err: unknown, parts: readonly Keyed[], options: CallOptions): Promise<never> {
    if (!(err instanceof KeelError)) throw err;
    const key = onlyName(parts);
    const read = err.code === 'ERR_COMPACTED' ? oldestRead(parts) : undefined;
    if (read === undefined) throw err.with({ key });
    const range = prefixed(this.#caller.prefix, read);
    throw err.with({ key, compactRevision: await compactRevisionOf(this.#caller, range, read.revision, options) });
  }
}
