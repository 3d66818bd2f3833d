import type { Compare } from './compare.js';
import { CompareResult, CompareTarget } from './compare.js';
import type { RequestOp, TxnRequest } from './txn.js';

/** Fields that must never be logged. */
const SECRET = new Set(['password', 'hashedPassword', 'token', 'value']);
const TEXT_MAX = 256;
/** Comparisons or operations of one list that are shown, and the depth up to which nested transactions are. */
const LISTED_MAX = 8;
const DEPTH_MAX = 2;
/** By OpKind. */
const OP_NAMES = ['', 'request_range', 'request_put', 'request_delete_range', 'request_txn'];

/**
 * Formats a decoded request as one line for a log, like `key:"a" range_end:"b" limit:5`. Shows only the size of values, and no
 * passwords. A transaction is shown with its first comparisons and operations, and any other list by its length.
 */
export function describeRequest(request: unknown, depth = 0): string {
  if (depth < DEPTH_MAX && isTxn(request)) return describeTxn(request, depth + 1);
  const parts: string[] = [];
  for (const [name, value] of Object.entries(request as object)) {
    const field = name.replace(/[A-Z]/g, (c) => `_${c.toLowerCase()}`);
    if (Array.isArray(value)) {
      if (value.length > 0) parts.push(`${field}_count:${value.length}`);
    } else if (Buffer.isBuffer(value) || SECRET.has(name)) {
      const { length } = value as Buffer | string;
      if (name === 'value' && length > 0) parts.push(`value_size:${length}`);
    } else if (typeof value === 'string') {
      if (value !== '') parts.push(`${field}:${JSON.stringify(value.slice(0, TEXT_MAX))}`);
    } else if (typeof value === 'object') {
      if (value !== null) parts.push(`${field}:<${describeRequest(value, depth)}>`);
    } else if (value !== 0 && value !== 0n && value !== false) {
      parts.push(`${field}:${value}`);
    }
  }
  return parts.join(' ');
}

function isTxn(request: unknown): request is TxnRequest {
  return Array.isArray((request as TxnRequest).success);
}

function describeTxn({ compare, success, failure }: TxnRequest, depth: number): string {
  const op = ({ kind, request }: RequestOp): string =>
    request === null ? '' : `${OP_NAMES[kind]}:<${describeRequest(request, depth)}>`;
  return `compare:<${listed(compare, describeCompare)}> success:<${listed(success, op)}> failure:<${listed(failure, op)}>`;
}

function describeCompare({ result, target, targetUnion: _, ...operands }: Compare): string {
  const nameIn = (table: object, value: number): string | number => Object.keys(table)[value] ?? value;
  return `result:${nameIn(CompareResult, result)} target:${nameIn(CompareTarget, target)} ${describeRequest(operands)}`;
}

function listed<T>(items: readonly T[], describe: (item: T) => string): string {
  const shown = items.slice(0, LISTED_MAX).map(describe).join(' ');
  return items.length > LISTED_MAX ? `${shown} and ${items.length - LISTED_MAX} more` : shown;
}
