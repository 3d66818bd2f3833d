import type { Compare } from '../../base/wire/compare.js';
import { CompareTarget } from '../../base/wire/compare.js';
import type { RangeRequest } from '../../base/wire/range.js';
import type { RequestOp, TxnRequest } from '../../base/wire/txn.js';
import { OpKind, rangePart } from '../../base/wire/txn.js';
import { refuseRevision } from './apply-txn.js';
import { evaluate } from './compare.js';
import type { Hits } from './keys/key-index.js';
import type { Keyspace } from './keyspace.js';
import { walkSlice } from './range-plan.js';
import { assemble, fetchLimit, refuseRead } from './read-range.js';
import { RowFetch } from './row-fetch.js';
import type { RangeResult, ReadCallback, TxnResult } from './types.js';

/** Bytes of rows up to which a read waits for no other, and is answered in one piece. */
export const SMALL_BYTES = 512 << 10;
/** Bytes of small reads per tick, and the size up to which a read is small beyond them. */
const BURST_BYTES = 32 << 20;
const TINY_BYTES = 4 << 10;
/** Keys per range up to which a read-only transaction runs at once. */
const SMALL_KEYS_MAX = 64;

/** Decides which reads are small. A round of ReadIndex may release ten thousand at once, which together are not. */
export class SmallReads {
  readonly #wake: () => void;
  #bytes = 0;
  #answeredBytes = 0;

  /** @param wake asks for a call of `turnEnded` */
  constructor(wake: () => void) {
    this.#wake = wake;
  }

  get bytesMax(): number {
    return this.#bytes < BURST_BYTES ? SMALL_BYTES : TINY_BYTES;
  }

  /** Counts a read if it is small. */
  admit(bytes: number): boolean {
    if (bytes > this.bytesMax) return false;
    if (bytes > TINY_BYTES) this.#bytes += bytes;
    return true;
  }

  /** Notes that a counted read is answered. After this turn its connection counts it, so it need not wait for the tick. */
  answered(bytes: number): void {
    if (bytes <= TINY_BYTES) return;
    this.#answeredBytes += bytes;
    if (this.#answeredBytes > BURST_BYTES / 4) this.#wake();
  }

  turnEnded(): void {
    this.#bytes -= this.#answeredBytes;
    this.#answeredBytes = 0;
  }

  tick(): void {
    this.#answeredBytes = 0;
    this.#bytes = 0;
  }
}

/**
 * Reads a range if it takes one slice of the index and its rows are small. Calls back at once if they are in memory.
 * @returns false: the range is not small, and nothing was done
 */
export function readSmallRange(
  space: Keyspace,
  req: RangeRequest,
  small: SmallReads,
  cb: ReadCallback<RangeResult>,
): boolean {
  const { currentRev } = space;
  const refusal = refuseRead(space, req.revision, currentRev);
  if (refusal !== null) {
    cb(null, refusal);
    return true;
  }
  const limit = req.countOnly ? 0 : fetchLimit(req) || Number.POSITIVE_INFINITY;
  const hits = firstSlice(space, req, req.revision, limit);
  if (hits === null) return false;
  const bytes = bytesOf(hits);
  if (!small.admit(bytes)) return false;
  const wanted = new RowFetch(space);
  for (let i = 0; i < hits.mains.length; i++) wanted.add(hits.mains[i]!, hits.subs[i]!);
  if (wanted.isComplete) small.answered(bytes);
  whenFetched(space, wanted, cb, () => assemble(req, wanted.rows, hits.count, currentRev));
  return true;
}

/**
 * Like `readSmallRange`, for a read-only transaction that gets single keys, as software transactional memory does.
 * @returns false: it does more, or is not small, and nothing was done
 */
export function readSmallGets(
  space: Keyspace,
  req: TxnRequest,
  small: SmallReads,
  cb: ReadCallback<TxnResult>,
): boolean {
  if (req.compare.some((one) => bytesOfCompare(space, one) > 0)) return false;
  const { currentRev } = space;
  const succeeded = evaluate(space, req.compare);
  const gets: { readonly request: RangeRequest; readonly hits: Hits }[] = [];
  const wanted = new RowFetch(space);
  let bytes = 0;
  for (const op of succeeded ? req.success : req.failure) {
    if (op.kind !== OpKind.RANGE || op.request.rangeEnd !== '') return false;
    const { request } = op;
    if (refuseRevision(request.revision, currentRev, space.compactRev) !== null) return false;
    const hits = firstSlice(space, request, request.revision, request.countOnly ? 0 : 1) as Hits;
    if (hits.mains.length > 0) wanted.add(hits.mains[0]!, hits.subs[0]!);
    bytes += bytesOf(hits);
    gets.push({ request, hits });
  }
  if (!small.admit(bytes)) return false;
  whenFetched(space, wanted, cb, () => {
    const parts = gets.map(({ request, hits }) => {
      const { kvs, more, count } = assemble(request, wanted.rows.splice(0, hits.mains.length), hits.count, currentRev);
      return rangePart(currentRev, kvs, more, count);
    });
    return { revision: currentRev, succeeded, parts };
  });
  return true;
}

function whenFetched<T>(space: Keyspace, wanted: RowFetch, cb: ReadCallback<T>, result: () => T): void {
  const answer: Parameters<RowFetch['complete']>[2] = (err) => {
    if (space.retired) cb(null, null);
    else cb(err, err === null ? result() : null);
  };
  if (wanted.isComplete) answer(null);
  else wanted.complete(space.backend, true, answer);
}

/** Whether a read-only transaction is small, so that it can run at once. */
export function isSmallTxn(space: Keyspace, { compare, success, failure }: TxnRequest, small: SmallReads): boolean {
  let bytes = 0;
  for (const one of compare) if (bytes <= SMALL_BYTES) bytes += bytesOfCompare(space, one);
  for (const op of success) if (bytes <= SMALL_BYTES) bytes += bytesOfOp(space, op);
  for (const op of failure) if (bytes <= SMALL_BYTES) bytes += bytesOfOp(space, op);
  return small.admit(bytes);
}

function bytesOfCompare(space: Keyspace, compare: Compare): number {
  // The index has versions and revisions.
  return compare.rangeEnd === '' && compare.target < CompareTarget.VALUE ? 0 : bytesAtOnce(space, compare, 0);
}

function bytesOfOp(space: Keyspace, op: RequestOp): number {
  if (op.kind !== OpKind.RANGE) return Number.POSITIVE_INFINITY;
  const { request } = op;
  return request.countOnly && request.rangeEnd === '' ? 0 : bytesAtOnce(space, request, request.revision);
}

type Keys = Pick<RangeRequest, 'key' | 'rangeEnd'>;

/** Bytes of the rows of one key that is in memory, or of a few keys; else Infinity. */
function bytesAtOnce(space: Keyspace, keys: Keys, revision: number): number {
  if (keys.rangeEnd === '') return space.bytesInMemory(keys.key, revision);
  const hits = firstSlice(space, keys, revision, SMALL_KEYS_MAX);
  return hits === null || hits.count > SMALL_KEYS_MAX ? Number.POSITIVE_INFINITY : bytesOf(hits);
}

/** @returns null if the range needs more than one slice */
function firstSlice(space: Keyspace, keys: Keys, revision: number, limit: number): Hits | null {
  const hits: Hits = { mains: [], subs: [], sizes: [], count: 0 };
  const at = revision <= 0 ? space.currentRev : revision;
  return walkSlice(space.index, keys, keys.key, at, limit, hits) === undefined ? hits : null;
}

function bytesOf({ sizes }: Hits): number {
  let bytes = 0;
  for (const size of sizes as number[]) bytes += size;
  return bytes;
}
