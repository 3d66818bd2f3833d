/** Decoded responses in the form that the model of the store gives them. */
import type {
  DeleteRangeResponse,
  KeyValue,
  PutResponse,
  RangeResponse,
  ResponseOp,
  TxnResponse,
} from '../../../src/base/wire/index.js';
import { OpKind } from '../../../src/base/wire/index.js';
import type { Kv } from '../../store/mvcc/support/twin.js';

export function kvOf(kv: KeyValue | null): Kv | null {
  if (kv === null) return null;
  const { key, value, createRevision: create, modRevision: mod, version, lease } = kv;
  return { key, value: value.toString('latin1'), create, mod, version, lease };
}

export function rangeReply({ header, kvs, more, count }: RangeResponse): object {
  return { revision: header?.revision, kvs: kvs.map(kvOf), more, count };
}

export function putReply({ header, prevKv }: PutResponse): object {
  return { revision: header?.revision, prev: kvOf(prevKv) };
}

export function deleteReply({ header, deleted, prevKvs }: DeleteRangeResponse): object {
  return { revision: header?.revision, deleted, prevs: prevKvs.map(kvOf) };
}

export function txnReply({ header, succeeded, responses }: TxnResponse): object {
  return { revision: header?.revision, succeeded, parts: responses.map(partOf) };
}

function partOf(op: ResponseOp): object {
  switch (op.kind) {
    case OpKind.RANGE:
      return { op: 'range', result: rangeReply(op.response) };
    case OpKind.PUT:
      return { op: 'put', ...putReply(op.response) };
    case OpKind.DELETE_RANGE:
      return { op: 'delete', ...deleteReply(op.response) };
    case OpKind.TXN:
      return { op: 'txn', succeeded: op.response.succeeded, parts: op.response.responses.map(partOf) };
    default:
      return op;
  }
}
