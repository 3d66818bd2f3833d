import { patternProblem } from '../../../base/store/quota-rules.js';
import { parseByteSize } from '../../../base/util/text/byte-size.js';
import type { Input, QuotaBound, QuotaRequest, QuotaResponse } from '../../../base/wire/index.js';
import { Keel, QUOTA_USES_MAX } from '../../../base/wire/index.js';
import { badArgs } from '../../../tools/terminal/fail.js';
import { keyOf } from '../../../tools/terminal/raw-text.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import { shownName } from '../../common/printers/columns.js';
import { askKeel } from '../ask-keel.js';
import { mustBePrintable, reportChange, reportList } from '../limit/spread.js';
import { boundsText, QUOTA_OUTPUT } from './output.js';

export async function runQuotaSet(context: Context, args: string[]): Promise<void> {
  const quota = {
    pattern: patternOf(args[0]!),
    bytes: boundOf(context, 'bytes', parseByteSize, 'a size, such as 100MB or 1GiB'),
    keys: boundOf(context, 'keys', parseCount, 'a whole number, such as 10000'),
    bytesPerSecond: boundOf(context, 'bytes-per-second', parseByteSize, 'a size, such as 500kB or 1MiB'),
  };
  if (quota.bytes === null && quota.keys === null && quota.bytesPerSecond === null)
    throw badArgs('quota set needs at least one of --bytes, --keys and --bytes-per-second');
  const response = await ask(context, { set: [quota] });
  print(context, response, `Set the quota of ${shownName(quota.pattern)}: ${boundsText(quota)}.\n`);
}

export async function runQuotaRemove(context: Context, args: string[]): Promise<void> {
  const remove = args.map(patternOf);
  const response = await ask(context, { remove });
  const { unknownPatterns } = response;
  for (const pattern of unknownPatterns)
    context.io.err(`Warning: ${shownName(pattern)} had no quota; "keelctl quota list" shows the patterns\n`);
  const removed = remove.filter((pattern) => !unknownPatterns.includes(pattern));
  print(context, response, removed.map((pattern) => `Removed the quota of ${shownName(pattern)}.\n`).join(''));
}

export async function runQuotaList(context: Context): Promise<void> {
  const limit = context.flags.int('limit');
  if (limit < 1 || limit > QUOTA_USES_MAX) throw badArgs(`--limit must be between 1 and ${QUOTA_USES_MAX}`);
  const response = await ask(context, { limit });
  context.printer.print(QUOTA_OUTPUT, response);
  reportList(context, response);
}

function ask(context: Context, request: Input<QuotaRequest>): Promise<QuotaResponse> {
  mustBePrintable(context);
  return orFail(askKeel(context, Keel.Quota, request, 'quota', 'etcd, or Keel before 0.13.0'));
}

function print(context: Context, response: QuotaResponse, summary: string): void {
  if (context.flags.string('write-out') === 'json') context.printer.print(QUOTA_OUTPUT, response);
  else context.io.out(summary);
  reportChange(context, response);
}

function patternOf(arg: string): string {
  const pattern = keyOf(arg);
  const problem = patternProblem(Buffer.from(pattern, 'latin1'));
  if (problem !== null) throw badArgs(`invalid quota ${shownName(pattern.slice(0, 100)) || '""'}: ${problem}`);
  return pattern;
}

function boundOf(
  { flags }: Context,
  name: string,
  parse: (text: string) => number | null,
  wanted: string,
): QuotaBound | null {
  if (!flags.changed(name)) return null;
  const max = parse(flags.string(name));
  if (max === null || !Number.isSafeInteger(max)) throw badArgs(`--${name} must be ${wanted}`);
  return { max };
}

function parseCount(text: string): number | null {
  return /^\d+$/.test(text) ? Number(text) : null;
}
