/** Decides which arguments a command takes. A command never gets one that it would drop or alter. */

import { quote } from '../../base/go/quote.js';
import { badArgs } from '../../tools/terminal/fail.js';
import { bytesOf, isUtf8 } from '../../tools/terminal/raw-text.js';
import { FlagError } from './flags.js';

/** The text of an error with status 128, or a function that makes the error. */
type Complaint = string | ((args: readonly string[]) => Error);

export interface ArgumentRule {
  readonly max: number;
  /** The least number of arguments, and the error for fewer. */
  readonly min?: readonly [count: number, tooFew: Complaint];
  /** Replaces the usual error, mostly by that of etcdctl. */
  readonly tooMany?: Complaint;
  /** Indexes of the keys and values, which may be any bytes. Names, paths and programs must be UTF-8. */
  readonly bytesAt?: readonly number[];
  /** Whether the words after `--` are a program to run, and do not count. */
  readonly endsAtDash?: boolean;
}

export function between(min: number, max: number, complaint: Complaint): ArgumentRule {
  return { min: [min, complaint], max, tooMany: complaint };
}

export function exactly(count: number, complaint: Complaint): ArgumentRule {
  return between(count, count, complaint);
}

/** One argument, with the error of etcdctl's command library. */
export const ONE_ARGUMENT = exactly(1, ({ length }) => new FlagError(`accepts 1 arg(s), received ${length}`));

/**
 * @param command without a rule, it takes no arguments
 * @param parsed the arguments, and the number of them before `--` (or -1)
 * @throws Fail (128), or the rule's own error
 */
export function checkArguments(
  command: { readonly use: string; readonly args?: ArgumentRule },
  { args, dash }: { readonly args: readonly string[]; readonly dash: number },
): void {
  const { min, max, tooMany, bytesAt = [], endsAtDash }: ArgumentRule = command.args ?? { max: 0 };
  const count = endsAtDash && dash >= 0 ? dash : args.length;
  const errorOf = (complaint: Complaint): Error =>
    typeof complaint === 'string' ? badArgs(complaint) : complaint(args);
  if (min !== undefined && count < min[0]) throw errorOf(min[1]);
  if (count > max) {
    const advice = max > 0 ? '; put a text with spaces in quotes' : '';
    throw errorOf(tooMany ?? `unexpected argument ${quote(bytesOf(args[max]!))}${advice}. Usage: ${command.use}`);
  }
  const invalid = args.find((arg, i) => !isUtf8(arg) && !(i < count && bytesAt.includes(i)));
  if (invalid !== undefined)
    throw badArgs(`argument ${quote(bytesOf(invalid))} is not UTF-8; only keys and values may be any bytes`);
}
