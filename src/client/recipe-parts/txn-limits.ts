/** How many guarded writes fit into one transaction. */
import type { KeelError } from '../errors.js';
import { hasCode } from './waits.js';

/** etcd's default of --max-txn-ops. */
export const TXN_OPS_MAX = 128;
/** etcd's default of --max-request-bytes, less the header that it adds to a request. */
export const TXN_BYTES_MAX = 1.5 * 1024 * 1024 - 1024;
/** Bytes that a write and its guard take in a request, beyond the value and twice the key. */
const FRAMING_BYTES = 32;
const TOO_LARGE = ['ERR_TOO_MANY_OPS', 'ERR_REQUEST_TOO_LARGE', 'ERR_RESOURCE_EXHAUSTED'] as const;

export interface TxnLimits {
  readonly ops: number;
  readonly bytes: number;
}

export interface Write {
  /** As the wire's latin1 string. */
  readonly key: string;
  readonly value: Buffer;
}

export function sizeOf({ key, value }: Write): number {
  return 2 * key.length + value.length + FRAMING_BYTES;
}

/** Whether a transaction of `ops` writes has no room for the next write. A single write is tried whatever its size. */
export function isFull(ops: number, bytesWithNext: number, limits: TxnLimits): boolean {
  return ops >= limits.ops || (ops > 0 && bytesWithNext > limits.bytes);
}

export function* inTransactions<T extends Write>(writes: Iterable<T>, limits: TxnLimits): Generator<T[]> {
  let batch: T[] = [];
  let bytes = 0;
  for (const write of writes) {
    if (isFull(batch.length, bytes + sizeOf(write), limits)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(write);
    bytes += sizeOf(write);
  }
  if (batch.length > 0) yield batch;
}

export function isTooLarge(err: unknown): err is KeelError {
  return TOO_LARGE.some((code) => hasCode(err, code));
}

/** Lowers the limits to half of a transaction that was too large. */
export function limitsAfter(refusal: KeelError, batch: readonly Write[], limits: TxnLimits): TxnLimits {
  if (refusal.code === 'ERR_TOO_MANY_OPS') return { ...limits, ops: Math.ceil(batch.length / 2) };
  return { ...limits, bytes: batch.reduce((sum, write) => sum + sizeOf(write), 0) / 2 };
}
