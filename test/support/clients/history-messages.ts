/** Converts between the operations of the checkers' history and etcd's messages. */
import type {
  CompareOp,
  InnerOp,
  InnerResponse,
  Kv,
  KvEvent,
  SimpleOp,
  SimpleResponse,
  TxnOp,
} from '../../../src/sim/history/index.js';
import type { Decoded } from './etcd-proto.js';

/** Empty bytes are left out, not sent as an empty field: to an etcd before 3.7.5 a range_end that is there but empty is an open end. */
export const binary = (text: string) => (text === '' ? undefined : Buffer.from(text, 'latin1'));

function toKv(kv: Decoded): Kv {
  return {
    key: kv.key.toString('latin1'),
    value: kv.value.toString('latin1'),
    create: Number(kv.create_revision),
    mod: Number(kv.mod_revision),
    version: Number(kv.version),
    lease: kv.lease,
  };
}

export function watchEvent(event: Decoded): KvEvent & { prev: Kv | null } {
  return {
    type: event.type === 1 ? 'delete' : 'put',
    kv: toKv(event.kv),
    prev: event.prev_kv ? toKv(event.prev_kv) : null,
  };
}

export function putRequest(op: SimpleOp & { kind: 'put' }): Record<string, unknown> {
  return { key: binary(op.key), value: binary(op.value), lease: op.lease, prev_kv: op.prev };
}

export function rangeRequest(op: SimpleOp & { kind: 'range' }): Record<string, unknown> {
  const { revision, serializable } = op;
  return { key: binary(op.key), range_end: binary(op.rangeEnd), revision, serializable };
}

export function deleteRequest(op: SimpleOp & { kind: 'delete' }): Record<string, unknown> {
  return { key: binary(op.key), range_end: binary(op.rangeEnd), prev_kv: op.prev };
}

function requestOp(op: InnerOp): Record<string, unknown> {
  switch (op.kind) {
    case 'txn':
      return { request_txn: txnRequest(op) };
    case 'put':
      return { request_put: putRequest(op) };
    case 'range':
      return { request_range: rangeRequest(op) };
    case 'delete':
      return { request_delete_range: deleteRequest(op) };
  }
}

const RESULTS = { '=': 0, '>': 1, '<': 2, '!=': 3 };
const TARGETS = { version: 0, create: 1, mod: 2, value: 3 };
const UNIONS = { version: 'version', create: 'create_revision', mod: 'mod_revision', value: 'value' };

function compareRequest({ key, target, result, operand }: CompareOp): Record<string, unknown> {
  const value = typeof operand === 'string' ? binary(operand) : operand;
  return { key: binary(key), result: RESULTS[result], target: TARGETS[target], [UNIONS[target]]: value };
}

export function putResponse(r: Decoded): SimpleResponse {
  return { kind: 'put', revision: Number(r.header.revision), prev: r.prev_kv ? toKv(r.prev_kv) : null };
}

export function rangeResponse(r: Decoded): SimpleResponse {
  return { kind: 'range', revision: Number(r.header.revision), kvs: r.kvs.map(toKv) };
}

export function deleteResponse(r: Decoded): SimpleResponse {
  return {
    kind: 'delete',
    revision: Number(r.header.revision),
    deleted: Number(r.deleted),
    prevs: r.prev_kvs.map(toKv),
  };
}

export function txnRequest(op: TxnOp): Record<string, unknown> {
  return {
    compare: op.compare.map(compareRequest),
    success: op.success.map(requestOp),
    failure: op.failure.map(requestOp),
  };
}

/** A nested transaction's header has no revision. */
function innerTxnResponse(r: Decoded): InnerResponse {
  return { kind: 'txn', revision: 0, succeeded: r.succeeded, responses: r.responses.map(responseOp) };
}

export function responseOp(r: Decoded): InnerResponse {
  if (r.response_txn) return innerTxnResponse(r.response_txn);
  if (r.response_put) return putResponse(r.response_put);
  if (r.response_range) return rangeResponse(r.response_range);
  return deleteResponse(r.response_delete_range);
}
