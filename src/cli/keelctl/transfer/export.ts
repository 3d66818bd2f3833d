/** `keelctl export`. */
import { isUtf8 } from 'node:buffer';
import type { KeyValue } from '../../../base/wire/index.js';
import { KeyReader } from '../../../tools/keys/key-reader.js';
import type { KeyRange } from '../../../tools/keys/ranges.js';
import { isUnaskedRule, rangeOfPrefix } from '../../../tools/keys/ranges.js';
import { hasCode } from '../../../tools/keys/retry.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import { Progress } from '../../../tools/terminal/progress.js';
import { keyOf } from '../../../tools/terminal/raw-text.js';
import { exitOnInterrupt, saveFile } from '../../../tools/terminal/save-file.js';
import type { Context } from '../../common/context.js';
import { terminalSafeJson } from '../../common/printers/json.js';
import { revisionFlag, wantsJson } from '../history/arguments.js';
import { keyCount } from '../history/output.js';
import { connectForTransfer } from './connect.js';

const WRITE_LENGTH = 1 << 16;
const RECORD_END = '}\n';

export async function runExport(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
  const path = flags.changed('output') ? flags.string('output') : '-';
  if (path === '') throw badArgs('empty string is passed to --output option');
  // The output is JSON in any case, but other formats are refused.
  wantsJson(flags);
  const client = await connectForTransfer(context);
  const fill = (write: (text: string) => void): Promise<string> =>
    writeKeys(context, new KeyReader(client), rangeOfPrefix(keyOf(args[0]!)), write);
  try {
    if (path !== '-') exitOnInterrupt(io, () => `interrupted; ${path} was not written`);
    io.err(await (path === '-' ? fill(io.out) : saveFile(path, fill, { followsLink: true })));
  } catch (err) {
    if (!hasCode(err, 'ERR_COMPACTED')) throw err;
    throw new Fail(
      Exit.ERROR,
      'the export is incomplete, because its revision has been compacted; export the newest revision',
    );
  } finally {
    await client.close();
  }
}

/** @returns the summary for the user */
async function writeKeys(
  { flags, io }: Context,
  keys: KeyReader,
  range: KeyRange,
  write: (text: string) => void,
): Promise<string> {
  const wanted = revisionFlag(flags, 'rev');
  const { header, count } = await keys.count(range, wanted ?? 0);
  const revision = wanted ?? header!.revision;
  const includesLeased = flags.bool('include-leased');
  const progress = new Progress(io);
  let [exported, leased] = [0, 0];
  let text = '';
  try {
    for await (const kv of keys.scan(range, revision)) {
      if (isUnaskedRule(kv.key, range.start)) continue;
      if (kv.lease !== 0n && !includesLeased) {
        leased++;
        continue;
      }
      exported++;
      text += recordOf(kv);
      if (text.length < WRITE_LENGTH) continue;
      // The last record stays open, so that an import refuses the output of an export that has failed midway.
      write(text.slice(0, -RECORD_END.length));
      text = RECORD_END;
      if (flags.changed('output')) progress.show('Exporting keys', exported + leased, count);
    }
    write(text);
  } finally {
    progress.clear();
  }
  const leftOut = leased > 0 ? `Left out ${keyCount(leased)} with a lease; --include-leased exports such keys.\n` : '';
  return `${leftOut}Exported ${keyCount(exported)} at revision ${revision}.\n`;
}

/** A record has no revisions, so that equal keys give equal files. */
function recordOf({ key, value, lease }: KeyValue): string {
  const record: Record<string, string> = {};
  const set = (name: string, bytes: Buffer): void => {
    if (isUtf8(bytes)) record[name] = bytes.toString();
    else record[`${name}_base64`] = bytes.toString('base64');
  };
  set('key', Buffer.from(key, 'latin1'));
  set('value', value);
  if (lease !== 0n) record.lease = lease.toString(16);
  return `${terminalSafeJson(record).text}\n`;
}
