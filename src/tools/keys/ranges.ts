import { RESERVED_PREFIX } from '../../base/store/quota-rules.js';
import type { KeySpan } from '../../client/messages/bytes.js';
import { bytePrefixEnd } from '../../client/messages/bytes.js';

export { onWire } from '../../client/messages/bytes.js';

export type KeyRange = KeySpan;

/** The lowest key, and as the end of a request's range, no end. */
export const ZERO = '\0';

export function rangeOfPrefix(prefix: string): KeyRange {
  return rangeOf(prefix, bytePrefixEnd(prefix));
}

export function rangeOfKey(key: string): KeyRange {
  return rangeOf(key, '');
}

export function contains({ start, end }: KeyRange, key: string): boolean {
  return start <= key && (end === null || key < end);
}

/**
 * Whether a key holds a limit or a quota, and the user has not asked for such keys by their prefix. A command that copies keys leaves
 * these out: they belong to their cluster, and only root may write them.
 */
export function isUnaskedRule(key: string, prefix: string): boolean {
  return key.startsWith(RESERVED_PREFIX) && !prefix.startsWith(RESERVED_PREFIX);
}

export function rangeOf(key: string, rangeEnd: string): KeyRange {
  return { start: key || ZERO, end: rangeEnd === ZERO ? null : rangeEnd || key + ZERO };
}

/** @returns null if the ranges have no key in common */
export function overlap(a: KeyRange, b: KeyRange): KeyRange | null {
  const { start } = a.start > b.start ? a : b;
  const end = a.end === null || (b.end !== null && b.end < a.end) ? b.end : a.end;
  return end === null || start < end ? { start, end } : null;
}
