import { badArgs } from '../../../../tools/terminal/fail.js';
import type { Revisions, Selection } from '../../../../tools/undo/selection.js';
import type { Flags } from '../../../common/flags.js';
import { revisionFlag, selectionOf, wantsJson } from '../arguments.js';
import { checkSourceFlags } from '../choose-source.js';

/** A selection of null stands for all keys. */
export type NewRequest = { readonly selection: Selection | null } & (
  | ({ readonly form: 'revisions' } & Revisions)
  | { readonly form: 'state'; readonly to: number | null }
);

export type Request = NewRequest | { readonly form: 'continue' } | { readonly form: 'abort' };

/** Flags that make every argument a key, even if it is a number. */
const STATE_FLAGS = ['to', 'time', 'delete-newer'];
const NEW_PLAN_FLAGS = [...STATE_FLAGS, 'prefix', 'all', 'only-deleted', 'snapshot', 'backup'];
const REVISIONS = /^(?:(\d+)\.\.)?(\d+)$/;
const USAGE = 'undo command needs a revision, a range of revisions such as 12..17, or a key together with --to REV';

/** Tells the forms of the command apart. @throws Fail (128) */
export function requestOf(flags: Flags, args: readonly string[]): Request {
  wantsJson(flags);
  if (flags.int('max-txn-ops') < 1) throw badArgs('--max-txn-ops must be at least 1');
  if (flags.bool('abort') && hasAny(flags, ['continue', 'dry-run']))
    throw badArgs('--abort takes neither --continue nor --dry-run');
  if (flags.changed('plan') && !flags.bool('continue')) throw badArgs('--plan needs --continue');
  if (flags.bool('continue') || flags.bool('abort')) {
    const form = flags.bool('abort') ? 'abort' : 'continue';
    if (args.length === 0 && !hasAny(flags, NEW_PLAN_FLAGS)) return { form };
    throw badArgs(`--${form} works on the saved plan, so it takes no key, revision, source or --only-deleted`);
  }
  if (flags.bool('only-deleted') && flags.bool('delete-newer'))
    throw badArgs('give --only-deleted or --delete-newer, not both');
  const index = indexOfRevisions(flags, args);
  if (index >= 0) {
    const revisions = revisionsOf(args[index]!);
    checkSourceFlags(flags, revisions.to, 'a revision');
    const keys = args.toSpliced(index, 1);
    return { form: 'revisions', ...revisions, selection: keys.length === 0 ? null : keysOf(flags, keys) };
  }
  const isWholeStore = flags.bool('all') && args.length === 0;
  if (isWholeStore && !flags.bool('only-deleted'))
    throw badArgs('--all needs --only-deleted, since it would otherwise overwrite every later change in the store');
  const selection = isWholeStore ? null : keysOf(flags, args);
  const to = revisionFlag(flags, 'to');
  checkSourceFlags(flags, to, '--to REV');
  return { form: 'state', to, selection };
}

function hasAny(flags: Flags, names: readonly string[]): boolean {
  return names.some((name) => flags.changed(name));
}

/** Finds the argument that names revisions. It may stand before or after a key. @returns -1 if there is none */
function indexOfRevisions(flags: Flags, args: readonly string[]): number {
  if (hasAny(flags, STATE_FLAGS) || (flags.changed('prefix') && args.length === 1)) return -1;
  const isRevisions = args.map((arg) => REVISIONS.test(arg));
  // In "undo 5 6", the user has hardly meant the key 6.
  if (isRevisions[0] && isRevisions[1] && !flags.bool('prefix')) throw badArgs(USAGE);
  return isRevisions.indexOf(true);
}

function revisionsOf(text: string): Revisions {
  const [, first, last] = REVISIONS.exec(text)!;
  const to = Number(last);
  if (to < 2) throw badArgs(`revision ${to} changed nothing; the first write to a store has revision 2`);
  const from = first === undefined ? to - 1 : Number(first);
  if (from < 1 || from >= to)
    throw badArgs(`A..B takes back the revisions after A up to B, so A must be at least 1 and less than B`);
  return { from, to };
}

/** An empty prefix is refused, because it is often a shell variable that was not set. */
function keysOf(flags: Flags, args: readonly string[]): Selection {
  if (args.length !== 1) throw badArgs(USAGE);
  if (flags.bool('all')) throw badArgs('give a key or --all, not both');
  if (args[0] === '')
    throw badArgs('undo command needs a revision, key or prefix that is not empty; --all takes the whole store');
  return selectionOf(flags, args[0]!, 'undo');
}
