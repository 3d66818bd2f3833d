import { shellWord } from '../../../../base/util/text/shell-word.js';
import { PROGRAM } from '../../../../tools/terminal/about.js';
import type { Action, Plan } from '../../../../tools/undo/plan.js';
import { ACTIONS, FAILURES } from '../../../../tools/undo/plan.js';
import type { Context } from '../../../common/context.js';
import { shownName } from '../../../common/printers/columns.js';
import { wantsJson } from '../arguments.js';
import { base64, keyCount, printJson } from '../output.js';

/** Without --verbose, a plan lists so many keys of each action. */
const LISTED_KEYS_MAX = 20;

const SUMMARIES: Readonly<Record<Action, string>> = {
  create: 'to create',
  overwrite: 'to overwrite',
  delete: 'to delete',
  conflict: 'left alone because of a conflict with a later change',
  oversized: 'left alone because the value and its guard exceed the size of a request',
  terminating: 'left alone because the old object was being deleted already',
  orphaned:
    'left alone because Kubernetes would delete the object again, since its owners or something else that it needs is gone',
  leased: 'left alone because of a lease, then or now',
  newer: 'left alone as newer than the old state (--delete-newer deletes such keys)',
  skipped: 'left alone because of --only-deleted',
  unchanged: 'in the old state already',
};

/** Prints what is about to be written. With JSON, that goes to stderr. */
export async function printPlan(
  context: Context,
  plan: Plan,
  { isAtomic }: { readonly isAtomic: boolean },
): Promise<void> {
  const { flags, io } = context;
  const print = (text: string): void => (wantsJson(flags) ? io.err(text) : io.out(text));
  const { counts, written } = plan.journal;
  if (!plan.isKept && counts.overwrite + counts.delete > 0)
    print(
      `This plan overwrites ${keyCount(counts.overwrite)} and deletes ${keyCount(counts.delete)}, whoever wrote them. --only-deleted brings back only deleted keys.\n`,
    );
  print(`Plan to ${plan.subject.title}:\n`);
  const listed = ACTIONS.filter((action) => action !== 'unchanged');
  const keysMax = flags.bool('verbose') ? Number.POSITIVE_INFINITY : LISTED_KEYS_MAX;
  for await (const line of keyLines(context, plan, listed, keysMax)) print(line);
  if (listed.some((action) => counts[action] > keysMax)) print('  ... (--verbose lists all keys)\n');
  for (const action of ACTIONS) if (counts[action] > 0) print(`${keyCount(counts[action])} ${SUMMARIES[action]}\n`);
  if (plan.isKept)
    print(
      `An earlier run at ${plan.subject.endpoints.join()} has written at least ${keyCount(written)} of this plan.\n`,
    );
  if (plan.writes === 0) return;
  if (isAtomic) print('The plan is one transaction.\n');
  else
    print(
      `The plan takes several transactions, so it is not atomic. If it is interrupted, "${plan.continueCommand}" finishes it.\n`,
    );
}

/** Prints what was written, and every key that has failed. */
export async function printResult(context: Context, plan: Plan): Promise<void> {
  const { flags, io } = context;
  const { revision, isPartial } = plan.subject;
  const { counts, written, transactions, lastRevision } = plan.journal;
  if (wantsJson(flags)) {
    const fields = {
      plan_revision: revision,
      partial: isPartial,
      counts,
      written,
      transactions,
      revision: lastRevision,
    };
    return printJson(io, Object.entries(fields), 'keys', jsonOf(plan));
  }
  if (flags.bool('dry-run')) return io.out('This was a dry run, so nothing was written.\n');
  if (written === 0) io.out('Nothing was written.\n');
  else if (transactions === 1 && lastRevision > 0) io.out(`Wrote ${keyCount(written)} in revision ${lastRevision}.\n`);
  else io.out(`Wrote ${keyCount(written)}. The plan was made at revision ${revision}.\n`);
  for await (const line of keyLines(context, plan, FAILURES, Number.POSITIVE_INFINITY)) io.out(line);
}

/** Says what `--abort` has done. @param dir where the plan is now, or null if it had no values left to write */
export function abortText(plan: Plan, dir: string | null): string {
  const { title, revision } = plan.subject;
  const aborted = `Aborted the plan to ${title}. What it has written stays. It was made at revision ${revision}.\n`;
  if (dir === null) return aborted;
  return `${aborted}The plan may have the only copy of the values that it has not written, so it is kept, unencrypted. To write them:
  ${plan.continueCommand}
To delete them:
  rm -r ${shellWord(dir)}
`;
}

/** @returns an empty text if no key has failed */
export function failureText({ journal: { counts } }: Plan): string {
  const failed = FAILURES.filter((action) => counts[action] > 0);
  const lines = failed.map((action) => `${keyCount(counts[action])} ${SUMMARIES[action]}`);
  if (counts.conflict > 0)
    lines.push(`"${PROGRAM} history KEY" shows the later changes, and "${PROGRAM} undo KEY --to REV" overwrites them.`);
  if (counts.terminating + counts.orphaned > 0)
    lines.push(
      'Go back to a revision before the deletion began, and include the namespace, the CRD and the owners of each object.',
    );
  return lines.join('\n');
}

async function* keyLines(
  { flags }: Context,
  plan: Plan,
  actions: readonly Action[],
  keysMax: number,
): AsyncGenerator<string> {
  const missing = new Map(actions.map((action) => [action, Math.min(keysMax, plan.journal.counts[action])]));
  let total = [...missing.values()].reduce((sum, count) => sum + count, 0);
  for await (const { key, action } of plan.steps()) {
    if (total === 0) return;
    const count = missing.get(action) ?? 0;
    if (count === 0) continue;
    missing.set(action, count - 1);
    total--;
    yield `  ${action.padEnd(9)} ${shownName(key, { hex: flags.bool('hex') })}\n`;
  }
}

async function* jsonOf(plan: Plan): AsyncGenerator<object> {
  for await (const { key, action } of plan.steps()) if (action !== 'unchanged') yield { key: base64(key), action };
}
