import type { RequestOp, TxnRequest } from '../../base/wire/index.js';
import { OpKind } from '../../base/wire/index.js';
import type { TxnResult } from '../mvcc/index.js';

type Fields = Record<string, unknown>;
type Branch = Pick<TxnResult, 'succeeded' | 'parts'>;

/** Fields of requests that are logged, by their names in the log. No other field is, so no value and no password. */
const SHOWN = Object.entries({
  key: 'key',
  range_end: 'rangeEnd',
  name: 'name',
  user: 'user',
  role: 'role',
  id: 'id',
  memberId: 'memberId',
  targetId: 'targetId',
  action: 'action',
  alarm: 'alarm',
  revision: 'revision',
  start_revision: 'startRevision',
  lease: 'lease',
  ttl: 'ttl',
  peer_urls: 'peerUrls',
});

/** Fields of answers that are logged. */
const OUTCOME = ['revision', 'succeeded', 'deleted', 'count', 'id', 'ttl', 'key'];

/** By OpKind. */
const OP_NAMES = ['', 'range', 'put', 'delete', 'txn'];

/** Fields of a line that describe the request. @param result marks the operations of a transaction that ran */
export function detailsOf(request: unknown, result: unknown = null): Fields {
  const fields = (request ?? {}) as Fields;
  const details: Fields = {};
  for (const [shown, name] of SHOWN) {
    if (fields[name]) details[shown] = printable(fields[name]);
  }
  if (Array.isArray(fields.success)) details.ops = opsOf(request as TxnRequest, result as Branch | null);
  for (const name of ['perm', 'leader']) if (fields[name]) details[name] = detailsOf(fields[name]);
  return details;
}

/** The field `result` of a line, or of an operation in it. */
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
    ops.map(({ kind, request }, i) => {
      const part = (hasRun ? ran?.parts[i] : undefined) ?? null;
      return {
        op: OP_NAMES[kind],
        branch,
        ...detailsOf(request, part),
        ...(part !== null && { result: outcomeOf(part) }),
      };
    });
  return [
    ...txn.compare.map((compare) => ({ op: 'compare', ...detailsOf(compare) })),
    ...branchOf('success', txn.success, ran?.succeeded === true),
    ...branchOf('failure', txn.failure, ran?.succeeded === false),
  ];
}

function deletedBy({ parts }: Branch): number {
  let deleted = 0;
  for (const part of parts) {
    if (part.kind === OpKind.DELETE_RANGE) deleted += part.deleted;
    else if (part.kind === OpKind.TXN) deleted += deletedBy(part);
  }
  return deleted;
}
