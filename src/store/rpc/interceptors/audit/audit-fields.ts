import type { RequestOp, Rpc, TxnRequest, WatchCreateRequest } from '../../../../base/wire/index.js';
import { KV, OpKind, Watch } from '../../../../base/wire/index.js';
import type { TxnResult } from '../../../mvcc/index.js';
import type { Fields } from './audit-requests.js';
import {
  DESCRIBERS,
  describeCompare,
  describeDeleteRange,
  describePut,
  describeRange,
  describeWatch,
} from './audit-requests.js';

type Branch = Pick<TxnResult, 'succeeded' | 'parts'>;

/** Fields of responses that are logged. */
const OUTCOME = ['revision', 'succeeded', 'deleted', 'count', 'id', 'ttl', 'key'];

/** Names of the operations, indexed by OpKind. */
const OP_NAMES = ['', 'range', 'put', 'delete', 'txn'];

/**
 * Returns the fields of an audit line that describe the request. On a watch stream, the request is the creation of a watch.
 * @param result shows which operations of a transaction ran
 */
export function detailsOf(rpc: Rpc, request: unknown, result: unknown): Fields {
  if (request === null) return {};
  if (rpc === KV.Txn) return { ops: opsOf(request as TxnRequest, result as Branch | null) };
  if (rpc === Watch.Watch) return describeWatch(request as WatchCreateRequest);
  return DESCRIBERS.get(rpc)?.(request as never) ?? {};
}

/** Returns the field `result` of an audit line, or of one operation in the line. */
export function outcomeOf(result: unknown): Fields {
  const fields = (result ?? {}) as Fields;
  const outcome: Fields = {};
  for (const name of OUTCOME) {
    if (fields[name] !== undefined) outcome[name] = printable(fields[name]);
  }
  if (Array.isArray(fields.parts)) outcome.deleted = deletedBy(result as Branch);
  return outcome;
}

function printable(value: unknown): unknown {
  return typeof value === 'bigint' ? value.toString(16) : value;
}

function opsOf(txn: TxnRequest, ran: Branch | null): Fields[] {
  const branchOf = (branch: string, ops: readonly RequestOp[], hasRun: boolean): Fields[] =>
    ops.map((op, i) => {
      const part = (hasRun ? ran?.parts[i] : undefined) ?? null;
      return {
        op: OP_NAMES[op.kind],
        branch,
        ...describeOp(op, part as Branch | null),
        ...(part !== null && { result: outcomeOf(part) }),
      };
    });
  return [
    ...txn.compare.map((compare) => ({ op: 'compare', ...describeCompare(compare) })),
    ...branchOf('success', txn.success, ran?.succeeded === true),
    ...branchOf('failure', txn.failure, ran?.succeeded === false),
  ];
}

function describeOp(op: RequestOp, ran: Branch | null): Fields {
  switch (op.kind) {
    case OpKind.RANGE:
      return describeRange(op.request);
    case OpKind.PUT:
      return describePut(op.request);
    case OpKind.DELETE_RANGE:
      return describeDeleteRange(op.request);
    case OpKind.TXN:
      return { ops: opsOf(op.request, ran) };
    case OpKind.NONE:
      return {};
  }
}

function deletedBy({ parts }: Branch): number {
  let deleted = 0;
  for (const part of parts) {
    if (part.kind === OpKind.DELETE_RANGE) deleted += part.deleted;
    else if (part.kind === OpKind.TXN) deleted += deletedBy(part);
  }
  return deleted;
}
