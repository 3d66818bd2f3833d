import { rangeOfKey, rangeOfPrefix } from '../../../tools/keys/ranges.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import { keyOf } from '../../../tools/terminal/raw-text.js';
import type { Selection } from '../../../tools/undo/selection.js';
import type { Flags } from '../../common/flags.js';
import { shownName } from '../../common/printers/columns.js';

export function selectionOf(flags: Flags, given: string, command: string): Selection {
  const key = keyOf(given);
  if (flags.bool('prefix'))
    return { range: rangeOfPrefix(key), label: `the prefix ${shownName(key) || '""'}`, hint: '' };
  if (key === '') throw badArgs(`${command} command needs a key that is not empty`);
  return { range: rangeOfKey(key), label: `the key ${shownName(key)}`, hint: '; --prefix takes the keys below it' };
}

/** Refuses 0, which the store would take for its newest revision. @returns null if the flag is not given */
export function revisionFlag(flags: Flags, name: string): number | null {
  if (!flags.changed(name)) return null;
  if (flags.int(name) < 1) throw badArgs(`--${name} must be a revision, which is 1 or more`);
  return flags.int(name);
}

/** @throws Fail for a format other than `simple` and `json` */
export function wantsJson(flags: Flags): boolean {
  const format = flags.string('write-out');
  if (format !== 'simple' && format !== 'json')
    throw new Fail(Exit.BAD_FEATURE, `${format} not supported as output format`);
  return format === 'json';
}
