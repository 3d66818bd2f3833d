import { LimitSyntaxError, parseClient, parseLimit, unknownUserWarning } from '../../../base/store/client-limits.js';
import type { Input, LimitRequest, TopMember } from '../../../base/wire/index.js';
import { Keel } from '../../../base/wire/index.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import { askKeel } from '../ask-keel.js';
import { LIMIT_OUTPUT, memberName, shownText } from './output.js';

const FORMATS = ['simple', 'table', 'json'];

export async function runLimitSet(context: Context, args: string[]): Promise<void> {
  mustParse(args, parseLimit);
  const forMs = context.flags.duration('for');
  if (forMs <= 0) throw badArgs('--for must be above 0; for a limit without an end, give the members --client-limits');
  await change(context, { set: args, seconds: Math.ceil(forMs / 1000) });
}

export async function runLimitRemove(context: Context, args: string[]): Promise<void> {
  mustParse(args, parseClient);
  await change(context, { remove: args });
}

export async function runLimitList(context: Context): Promise<void> {
  for (const member of await askAndPrint(context, {}))
    context.io.err(`${memberName(member)} is not listed: ${member.error}\n`);
}

async function change(context: Context, request: Input<LimitRequest>): Promise<void> {
  const failed = await askAndPrint(context, request);
  if (failed.length === 0) return;
  const reasons = failed.map((member) => `${memberName(member)} has not confirmed the change: ${member.error}`);
  throw new Fail(Exit.ERROR, reasons.join('; '));
}

/** @returns the members that have failed */
async function askAndPrint(context: Context, request: Input<LimitRequest>): Promise<TopMember[]> {
  // A format that cannot be printed must be refused before anything has changed.
  const format = context.flags.string('write-out');
  if (!FORMATS.includes(format)) throw new Fail(Exit.BAD_FEATURE, `${format} not supported as output format`);
  const response = await orFail(askKeel(context, Keel.Limit, request, 'limit'));
  context.printer.print(LIMIT_OUTPUT, response);
  for (const user of response.unknownUsers) context.io.err(`Warning: ${unknownUserWarning(shownText(user))}\n`);
  return response.members.filter(({ error }) => error !== '');
}

function mustParse(args: readonly string[], parse: (text: string) => unknown): void {
  try {
    for (const arg of args) parse(arg);
  } catch (err) {
    throw err instanceof LimitSyntaxError ? badArgs(err.message) : err;
  }
}
