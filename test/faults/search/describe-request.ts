import type { Compare, RequestOp, TxnRequest } from '../../../src/base/wire/index.js';
import { OpKind } from '../../../src/base/wire/index.js';
import { oneLine } from '../../store/mvcc/support/answers.js';

const OPS = {
  [OpKind.NONE]: 'nothing',
  [OpKind.RANGE]: 'range',
  [OpKind.PUT]: 'put',
  [OpKind.DELETE_RANGE]: 'delete',
  [OpKind.TXN]: 'txn',
};

/** Returns the fields of a request that are set, on one line. */
export function describeRequest(request: object): string {
  if ('compare' in request) {
    const { compare, success, failure } = request as TxnRequest;
    return `if [${compare.map(describeCompare).join(', ')}] then [${describeOps(success)}] else [${describeOps(failure)}]`;
  }
  const fields = Object.entries(request).filter(([, value]) => value && value.length !== 0);
  return oneLine(
    Object.fromEntries(fields.map(([name, value]) => [name, Buffer.isBuffer(value) ? `${value}` : value])),
  );
}

function describeOps(ops: readonly RequestOp[]): string {
  return ops.map(({ kind, request }) => `${OPS[kind]} ${describeRequest(request ?? {})}`).join(', ');
}

function describeCompare(compare: Compare): string {
  const target = (['version', 'createRevision', 'modRevision', 'value', 'lease'] as const)[compare.target]!;
  const keys = [compare.key, compare.rangeEnd].filter(Boolean).map(oneLine).join(' up to ');
  const operand = target === 'value' ? `'${compare.value}'` : compare[target];
  return `${target} of ${keys} ${['=', '>', '<', '!='][compare.result]} ${operand}`;
}
