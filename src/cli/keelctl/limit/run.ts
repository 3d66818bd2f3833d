import { LimitSyntaxError, parseClient, parseLimit, unknownUserWarning } from '../../../base/store/client-limits.js';
import type { Input, LimitRequest, LimitResponse } from '../../../base/wire/index.js';
import { Keel } from '../../../base/wire/index.js';
import { badArgs } from '../../../tools/terminal/fail.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import { askKeel } from '../ask-keel.js';
import { LIMIT_OUTPUT, shownText } from './output.js';
import { mustBePrintable, reportChange, reportList } from './spread.js';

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
  reportList(context, await askAndPrint(context, {}));
}

async function change(context: Context, request: Input<LimitRequest>): Promise<void> {
  reportChange(context, await askAndPrint(context, request));
}

async function askAndPrint(context: Context, request: Input<LimitRequest>): Promise<LimitResponse> {
  mustBePrintable(context);
  const response = await orFail(askKeel(context, Keel.Limit, request, 'limit'));
  context.printer.print(LIMIT_OUTPUT, response);
  for (const user of response.unknownUsers) context.io.err(`Warning: ${unknownUserWarning(shownText(user))}\n`);
  for (const name of response.forgetfulMembers)
    context.io.err(`Warning: ${shownText(name)} runs an older Keel, which forgets its limits when it restarts\n`);
  return response;
}

function mustParse(args: readonly string[], parse: (text: string) => unknown): void {
  try {
    for (const arg of args) parse(arg);
  } catch (err) {
    throw err instanceof LimitSyntaxError ? badArgs(err.message) : err;
  }
}
