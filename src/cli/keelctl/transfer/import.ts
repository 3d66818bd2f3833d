/** `keelctl import`: checks the file, compares it with the cluster, and writes what differs. */

import { TXN_BYTES_MAX } from '../../../client/recipe-parts/txn-limits.js';
import { KeyReader } from '../../../tools/keys/key-reader.js';
import { hasCode } from '../../../tools/keys/retry.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import { Progress } from '../../../tools/terminal/progress.js';
import { exitOnInterrupt } from '../../../tools/terminal/save-file.js';
import { FAILURES, ImportPlan, WRITES } from '../../../tools/transfer/import-plan.js';
import { ImportWriter } from '../../../tools/transfer/import-writer.js';
import { Spool } from '../../../tools/transfer/spool.js';
import { stateFolder } from '../../../tools/undo/sources/work-folder.js';
import type { Context } from '../../common/context.js';
import { errorText } from '../../common/context.js';
import { wantsJson } from '../history/arguments.js';
import { connectForTransfer } from './connect.js';
import { readInput } from './input.js';
import { failureText, printJsonReport, printReport, standingText } from './report.js';

export async function runImport(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
  const path = pathOf(context, args);
  const print = wantsJson(flags) ? printJsonReport : printReport;
  const limits = { ops: flags.int('max-txn-ops'), bytes: flags.int('max-request-bytes') || TXN_BYTES_MAX };
  if (limits.ops < 1) throw badArgs('--max-txn-ops must be 1 or more');
  const choices = { overwrites: flags.bool('overwrite'), dropsLeases: flags.bool('drop-leases') };
  const client = await connectForTransfer(context);
  const spool = new Spool(() => stateFolder(io));
  const progress = new Progress(io);
  let writer: ImportWriter | null = null;
  try {
    await readInput(context, path, spool, progress);
    const plan = new ImportPlan(spool, limits);
    exitOnInterrupt(io, () => `interrupted\n${standingText(writer)}`);
    await plan.compare(new KeyReader(client), choices, (done) => progress.show('Comparing keys', done, spool.count));
    progress.clear();
    writer = new ImportWriter(client, plan, {
      onProgress() {
        if (!plan.isAtomic) progress.showOrLog('Writing keys', writer!.written, plan.total(WRITES));
      },
      onSplit: (reason) =>
        io.err(`Warning: ${errorText(reason)}; so the import takes several transactions, and is not atomic\n`),
    });
    if (!flags.bool('dry-run')) await writer.run();
    progress.clear();
    // Nothing goes to stdout before the writes, so that a closed pipe cannot stop them.
    await print(context, plan, writer);
    if (plan.total(FAILURES) > 0) throw new Fail(Exit.ERROR, failureText(plan, writer));
  } catch (err) {
    const isDenied = hasCode(err, 'ERR_PERMISSION_DENIED');
    if (err instanceof Fail || (writer === null && !isDenied)) throw err;
    const advice = isDenied ? '; the user must be allowed to read and write each key of the file' : '';
    throw new Fail(Exit.ERROR, `${errorText(err)}${advice}\n${standingText(writer)}`);
  } finally {
    progress.clear();
    spool.close();
    await client.close();
  }
}

function pathOf({ io, needsPassword }: Context, args: readonly string[]): string {
  const isTyped = io.hidden !== undefined;
  if (args.length === 0 && isTyped) throw badArgs('import command needs one file, or its content on standard input');
  const [path = '-'] = args;
  if ((path === '-' || path === '/dev/stdin') && needsPassword && !isTyped)
    throw badArgs('standard input cannot carry both the password and the keys; name a file, or set ETCDCTL_PASSWORD');
  return path;
}
