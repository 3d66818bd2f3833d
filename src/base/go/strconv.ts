/** Integers and booleans as Go's strconv reads them. */
import { INT64_MAX, INT64_MIN, UINT64_MAX } from '../util/bytes/int64.js';
import { quote } from './quote.js';

export type IntKind = 'ParseInt' | 'ParseUint';

/**
 * Parses an integer as strconv.ParseInt or ParseUint with 64 bits.
 * @param base 10 or 16; 0 for the base of a prefix 0x, 0o, 0b or 0
 * @returns the number, or Go's error text
 */
export function parseInteger(text: string, base: 0 | 10 | 16, kind: IntKind): bigint | string {
  const complain = (why: string) => `strconv.${kind}: parsing ${quote(text)}: ${why}`;
  const m = /^([+-]?)(.*)$/s.exec(text)!;
  const digits = base === 0 ? m[2]!.replaceAll('_', '') : m[2]!;
  if (kind === 'ParseUint' && m[1] !== '') return complain('invalid syntax');
  let value: bigint;
  if (base === 16 && /^[0-9a-fA-F]+$/.test(digits)) value = BigInt(`0x${digits}`);
  else if (base === 0 && /^0([xX][0-9a-fA-F]+|[oO][0-7]+|[bB][01]+)$/.test(digits))
    value = BigInt(digits.toLowerCase());
  else if (base === 0 && /^0[0-7]+$/.test(digits)) value = BigInt(`0o${digits.slice(1)}`);
  else if (base !== 16 && /^\d+$/.test(digits) && !(base === 0 && /^0\d/.test(digits))) value = BigInt(digits);
  else return complain('invalid syntax');
  if (m[1] === '-') value = -value;
  const [low, high] = kind === 'ParseInt' ? [INT64_MIN, INT64_MAX] : [0n, UINT64_MAX];
  return value < low || value > high ? complain('value out of range') : value;
}

/** Parses a boolean as strconv.ParseBool. @returns Go's error text for an invalid one */
export function parseBool(text: string): boolean | string {
  if (['1', 't', 'T', 'TRUE', 'true', 'True'].includes(text)) return true;
  if (['0', 'f', 'F', 'FALSE', 'false', 'False'].includes(text)) return false;
  return `strconv.ParseBool: parsing ${quote(text)}: invalid syntax`;
}
