import { bytePrefixEnd } from '../../base/util/bytes/prefix-end.js';
import { KeelError } from '../errors.js';
import { wrongType } from './encode.js';

/** A key or value: text stands for its UTF-8 bytes. */
export type Bytes = string | Uint8Array;

// biome-ignore lint/suspicious/noControlCharactersInRegex: all of ASCII is meant.
const ASCII = /^[\x00-\x7f]*$/;

const PRINTABLE = /^[ -~]*$/;

const BYTES = 'text or bytes (a string, Buffer or Uint8Array)';

/** @returns the bytes as the wire's latin1 string, one char a byte. @throws KeelError for other types */
export function toKey(bytes: Bytes): string {
  if (typeof bytes === 'string') {
    return ASCII.test(bytes) ? bytes : Buffer.from(bytes, 'utf8').toString('latin1');
  }
  if (!ArrayBuffer.isView(bytes)) throw wrongType('a key', BYTES, bytes);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
}

export function fromKey(key: string): Buffer {
  return Buffer.from(key, 'latin1');
}

/** @returns a view, not a copy: do not change the bytes before the call has ended. @throws KeelError */
export function toBuffer(bytes: Bytes): Buffer {
  if (typeof bytes === 'string') return Buffer.from(bytes, 'utf8');
  if (Buffer.isBuffer(bytes)) return bytes;
  if (!ArrayBuffer.isView(bytes)) throw wrongType('a value', BYTES, bytes);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Quotes a key for a message. */
export function quoted(key: Bytes): string {
  return JSON.stringify(`${toBuffer(key)}`);
}

/** The range end that stands for "to the end of the key space". */
export const OPEN_END = '\0';

/** Keys from `start` up to, but without, `end`, as the wire's latin1 strings; null is no end. */
export interface KeySpan {
  readonly start: string;
  readonly end: string | null;
}

export function onWire({ start, end }: KeySpan): { key: string; rangeEnd: string } {
  return { key: start, rangeEnd: end ?? OPEN_END };
}

export { bytePrefixEnd };

/**
 * Returns the `rangeEnd` of the keys that begin with `prefix`. The end of text is text, and exact for keys that are UTF-8;
 * among other keys, pass bytes.
 */
export function prefixEnd(prefix: string): string;
/** Returns the `rangeEnd` of the keys that begin with the bytes of `prefix`. */
export function prefixEnd(prefix: Uint8Array): Buffer;
export function prefixEnd(prefix: Bytes): Bytes {
  if (typeof prefix !== 'string') return fromKey(bytePrefixEnd(toKey(prefix)));
  if (PRINTABLE.test(prefix)) return bytePrefixEnd(prefix);
  // UTF-8 sorts as code points do. Encoding replaces lone surrogates, as it does in keys.
  const chars = [...Buffer.from(prefix).toString()];
  for (let last = chars.pop(); last !== undefined; last = chars.pop()) {
    const next = (last.codePointAt(0) as number) + 1;
    if (next <= 0x10ffff) return chars.join('') + String.fromCodePoint(next === 0xd800 ? 0xe000 : next);
  }
  return OPEN_END;
}

/** Extends a key to a range. At most one of the three fields. */
export interface KeyRange {
  /** key <= k < rangeEnd, bytewise. */
  readonly rangeEnd?: Bytes | undefined;
  /** All keys that begin with the key; the empty key means all. */
  readonly prefix?: boolean | undefined;
  /** All keys from the key on. */
  readonly fromKey?: boolean | undefined;
}

/**
 * @returns key and range end as in RangeRequest: an empty end is the single key, `\0` the end of the key space.
 * @throws KeelError if more than one of the fields is set
 */
export function resolveRange(key: Bytes, range: KeyRange): { key: string; rangeEnd: string } {
  const k = toKey(key);
  const named = Number(range.rangeEnd !== undefined) + Number(range.prefix === true) + Number(range.fromKey === true);
  if (named > 1) throw new KeelError('ERR_INVALID_ARGUMENT', 'at most one of rangeEnd, prefix and fromKey');
  if (range.prefix) return k === '' ? { key: '\0', rangeEnd: OPEN_END } : { key: k, rangeEnd: bytePrefixEnd(k) };
  if (range.fromKey) return { key: k === '' ? '\0' : k, rangeEnd: OPEN_END };
  return { key: k, rangeEnd: range.rangeEnd === undefined ? '' : toKey(range.rangeEnd) };
}
