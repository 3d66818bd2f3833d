import { badArgs } from '../../../../fail.js';
import type { Flags } from '../../../../flags.js';
import type { Selection } from '../arguments.js';
import { revisionFlag, selectionOf, wantsJson } from '../arguments.js';
import { checkSourceFlags } from '../sources/choose.js';

export type NewRequest =
  | { readonly form: 'revision'; readonly revision: number }
  | { readonly form: 'state'; readonly revision: number | null; readonly selection: Selection };

export type Request = NewRequest | { readonly form: 'continue' } | { readonly form: 'abort' };

/** Flags that make the argument a key, even if it is a number. */
const STATE_FLAGS = ['to', 'time', 'prefix', 'delete-newer'];

/** Tells the forms of the command apart. @throws Fail (128) */
export function requestOf(flags: Flags, args: readonly string[]): Request {
  wantsJson(flags);
  if (flags.int('max-txn-ops') < 1) throw badArgs('--max-txn-ops must be at least 1');
  const hasAny = (names: readonly string[]): boolean => names.some((name) => flags.changed(name));
  if (flags.bool('abort') && hasAny(['continue', 'dry-run']))
    throw badArgs('--abort takes neither --continue nor --dry-run');
  if (flags.bool('continue') || flags.bool('abort')) {
    const form = flags.bool('abort') ? 'abort' : 'continue';
    if (args.length === 0 && !hasAny([...STATE_FLAGS, 'snapshot', 'backup'])) return { form };
    throw badArgs(`--${form} works on the saved plan, so it takes no key, revision or source`);
  }
  if (args.length !== 1) throw badArgs('undo command needs one argument: a revision, or a key together with --to REV');
  if (args[0] === '') throw badArgs('undo command needs a revision, key or prefix that is not empty');
  if (/^\d+$/.test(args[0]!) && !hasAny(STATE_FLAGS)) {
    const revision = Number(args[0]);
    if (revision < 2) throw badArgs(`revision ${revision} changed nothing; the first write to a store has revision 2`);
    checkSourceFlags(flags, revision, 'a revision');
    return { form: 'revision', revision };
  }
  const revision = revisionFlag(flags, 'to');
  checkSourceFlags(flags, revision, '--to REV');
  return { form: 'state', revision, selection: selectionOf(flags, args, 'undo') };
}
