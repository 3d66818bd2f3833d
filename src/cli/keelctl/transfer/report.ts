/** What `keelctl import` prints. */
import type { ImportAction, ImportPlan } from '../../../tools/transfer/import-plan.js';
import { FAILURES, IMPORT_ACTIONS, WRITES } from '../../../tools/transfer/import-plan.js';
import type { ImportWriter } from '../../../tools/transfer/import-writer.js';
import type { Context } from '../../common/context.js';
import type { Flags } from '../../common/flags.js';
import { shownName } from '../../common/printers/columns.js';
import { base64, keyCount, printJson } from '../history/output.js';

/** Without --verbose, a report lists so many keys of each action. */
const LISTED_MAX = 20;

const PLANNED: Readonly<Record<ImportAction, string>> = {
  create: 'to create',
  overwrite: 'to overwrite',
  'keep-lease': 'to overwrite, keeping the lease in the cluster',
  differs: 'in conflict with another value in the cluster (--overwrite replaces it)',
  conflict: 'in conflict with a change during the import',
  oversized: "too large for a request (see the server's --max-request-bytes)",
  leased: 'left out because of a lease (--drop-leases imports such keys as permanent)',
  unchanged: 'unchanged',
};
const DONE = {
  ...PLANNED,
  create: 'created',
  overwrite: 'overwritten',
  'keep-lease': 'overwritten, keeping the lease in the cluster',
};

export function printReport({ flags, io }: Context, plan: ImportPlan, writer: ImportWriter): void {
  for (const action of listedActions(flags)) {
    let listed = 0;
    for (const { key } of plan.steps([action])) {
      if (listed++ === LISTED_MAX && !flags.bool('verbose')) {
        io.out('  ... (--verbose lists all keys)\n');
        break;
      }
      io.out(`  ${action.padEnd(10)} ${shownName(key, { hex: flags.bool('hex') })}\n`);
    }
  }
  const summaries = writer.written > 0 ? DONE : PLANNED;
  for (const action of IMPORT_ACTIONS)
    if (plan.counts[action] > 0) io.out(`${keyCount(plan.counts[action])} ${summaries[action]}\n`);
  if (flags.bool('dry-run')) {
    if (!plan.isAtomic) io.out('The file does not fit into one transaction, so the import is not atomic.\n');
    io.out('This was a dry run, so nothing was written.\n');
  } else {
    io.out(`${writtenText(writer)}\n`);
  }
}

export function printJsonReport({ flags, io }: Context, plan: ImportPlan, writer: ImportWriter): Promise<void> {
  function* keys(): Generator<object> {
    for (const { key, action } of plan.steps(listedActions(flags))) yield { key: base64(key), action };
  }
  const fields = {
    counts: plan.counts,
    atomic: plan.isAtomic,
    written: writer.written,
    revisions: revisionsOf(writer),
  };
  return printJson(io, Object.entries(fields), 'keys', keys());
}

export function failureText(plan: ImportPlan, { written }: ImportWriter): string {
  const text = `${keyCount(plan.total(FAILURES))} cannot be imported`;
  const holdsBackOthers = plan.isBlocked && written === 0 && plan.total(WRITES) > 0;
  return holdsBackOthers ? `${text}, and a file that fits into one transaction is written whole or not at all` : text;
}

/** Tells the user where an import that ends early has left the cluster. */
export function standingText(writer: ImportWriter | null): string {
  if (writer === null || writer.written + writer.unsettled === 0) return 'Nothing was written.';
  const known = writer.written > 0 ? `${writtenText(writer)} ` : '';
  const unknown = writer.unsettled > 0 ? 'The outcome of the last writes is unknown. ' : '';
  return `${known}${unknown}Run the import again to finish it.`;
}

function listedActions(flags: Flags): ImportAction[] {
  return [...(flags.bool('dry-run') || flags.bool('verbose') ? WRITES : []), ...FAILURES, 'leased'];
}

function revisionsOf({ revisions }: ImportWriter): number[] {
  return [...revisions].sort((a, b) => a - b);
}

/** Names the revisions in runs, such as "5 to 9, 11". The gaps are the writes of other clients. */
function writtenText(writer: ImportWriter): string {
  const all = revisionsOf(writer);
  if (all.length === 0) return 'Nothing was written.';
  const firsts = all.filter((revision) => !writer.revisions.has(revision - 1));
  const lasts = all.filter((revision) => !writer.revisions.has(revision + 1));
  const runs = firsts.map((first, i) => (first === lasts[i] ? `${first}` : `${first} to ${lasts[i]}`));
  return `Wrote ${keyCount(writer.written)} at ${all.length === 1 ? 'revision' : 'revisions'} ${runs.join(', ')}.`;
}
