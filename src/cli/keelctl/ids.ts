import { parseInteger } from '../../base/go/strconv.js';
import { badArgs } from '../../tools/terminal/fail.js';

/** @throws Fail (128) */
export function parseLeaseId(text: string, what = 'lease ID arg'): bigint {
  const id = parseInteger(text, 16, 'ParseInt');
  if (typeof id === 'string') throw badArgs(`bad ${what} (${id}), expecting ID in Hex`);
  return id;
}
