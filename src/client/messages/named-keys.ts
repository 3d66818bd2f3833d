/** Finds what a request is about, for the fields of its error. */
import { isUtf8 } from 'node:buffer';
import type { RangeRequest, TxnRequest } from '../../base/wire/index.js';
import { OpKind } from '../../base/wire/index.js';
import { fromKey } from './bytes.js';
import { isAbsolute } from './prefixed.js';

/** A request, an operation or a condition, before the prefix of its namespace is added. */
export interface Keyed {
  readonly key: string;
  readonly rangeEnd?: string;
}

/** Returns the key, or the start of the range, as text. Undefined for other bytes, whose text would name another key. */
export function nameOf({ key, rangeEnd }: Keyed): string | undefined {
  // The empty prefix is sent as the smallest key.
  if (key === '\0' && rangeEnd) return '';
  const bytes = fromKey(key);
  return isUtf8(bytes) ? `${bytes}` : undefined;
}

/** Returns undefined for several keys, since a member does not say which of them it has rejected. */
export function onlyName(parts: readonly Keyed[]): string | undefined {
  const [first] = parts;
  return first && parts.every((part) => part.key === first.key && !isAbsolute(part)) ? nameOf(first) : undefined;
}

/** Returns the conditions and operations of a transaction, at any depth. */
export function partsOf({ compare, success, failure }: TxnRequest): Keyed[] {
  const operations = [...success, ...failure].flatMap((op): Keyed[] => {
    if (op.kind === OpKind.NONE) return [];
    return op.kind === OpKind.TXN ? partsOf(op.request) : [op.request];
  });
  return [...compare, ...operations];
}

/** Returns the read of the oldest past revision. */
export function oldestRead(parts: readonly Keyed[]): (Keyed & Pick<RangeRequest, 'revision'>) | undefined {
  const reads = parts.filter((part): part is RangeRequest => (part as RangeRequest).revision > 0);
  return reads.sort((a, b) => a.revision - b.revision)[0];
}
