import type * as wire from '../../base/wire/index.js';
import { makeRequestOp, OpKind } from '../../base/wire/index.js';
import { GrpcCode } from '../core/status.js';
import { KeelError } from '../errors.js';
import { bytePrefixEnd, OPEN_END } from './bytes.js';

/** Marks conditions whose key is that of the whole keyspace, so that a lock guards transactions in any namespace. */
const ABSOLUTE = Symbol.for('keel.Compare.absolute');

export function markAbsolute<T extends object>(compare: T): T {
  return Object.freeze({ ...compare, [ABSOLUTE]: true });
}

export function isAbsolute(compare: object): boolean {
  return ABSOLUTE in compare;
}

/** Moves a request of a namespace to the whole keyspace. An open range ends where the namespace does. */
export function prefixed<T extends { readonly key: string; readonly rangeEnd?: string }>(
  prefix: string,
  request: T,
): T {
  if (prefix === '') return request;
  if (request.key === '') {
    throw new KeelError('ERR_EMPTY_KEY', 'etcdserver: key is not provided', { grpcCode: GrpcCode.INVALID_ARGUMENT });
  }
  const { key, rangeEnd } = request;
  if (!rangeEnd) return { ...request, key: prefix + key };
  return { ...request, key: prefix + key, rangeEnd: rangeEnd === OPEN_END ? bytePrefixEnd(prefix) : prefix + rangeEnd };
}

export function prefixedTxn(prefix: string, txn: wire.TxnRequest): wire.TxnRequest {
  if (prefix === '') return txn;
  const operation = (op: wire.RequestOp): wire.RequestOp => {
    if (op.kind === OpKind.NONE) return op;
    return makeRequestOp(
      op.kind,
      op.kind === OpKind.TXN ? prefixedTxn(prefix, op.request) : prefixed(prefix, op.request),
    );
  };
  return {
    compare: txn.compare.map((compare) => (isAbsolute(compare) ? compare : prefixed(prefix, compare))),
    success: txn.success.map(operation),
    failure: txn.failure.map(operation),
  };
}
