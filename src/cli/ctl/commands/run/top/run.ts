import { setTimeout as sleep } from 'node:timers/promises';
import type { TopResponse } from '../../../../../base/wire/index.js';
import { Keel, TOP_LIMIT_MAX, TOP_SORTS, TOP_TABLES } from '../../../../../base/wire/index.js';
import { KeelError } from '../../../../../client/index.js';
import type { Context } from '../../../context.js';
import { errorText, orFail } from '../../../context.js';
import { badArgs, Exit, Fail } from '../../../fail.js';
import type { Io } from '../../../io.js';
import { interruption } from '../interruption.js';
import { TOP_OUTPUT, topLines } from './output.js';

const REFRESH_MS = 2000;
const UNIMPLEMENTED = 12;
/** Moves the cursor to the top left, and erases the screen. */
const CLEAR = '\x1b[H\x1b[J';

export async function runTop(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
  const [limit, sort] = [flags.int('limit'), flags.string('sort')];
  if (args.length > 0) throw badArgs('top command takes no arguments');
  if (limit < 1 || limit > TOP_LIMIT_MAX) throw badArgs(`--limit must be between 1 and ${TOP_LIMIT_MAX}`);
  if (!Object.hasOwn(TOP_SORTS, sort)) throw badArgs(`--sort must be one of ${Object.keys(TOP_SORTS).join(', ')}`);
  const { screen } = io;
  if (screen === undefined || flags.string('write-out') !== 'simple' || io.env.TERM === 'dumb') {
    return context.printer.print(TOP_OUTPUT, await orFail(ask(context, limit, sort)));
  }
  const most = flags.changed('limit') ? limit : TOP_LIMIT_MAX;
  let report = await orFail(ask(context, most, sort));
  let trouble: string[] = [];
  const { signal, done } = interruption(io);
  while (!signal.aborted) {
    io.out(CLEAR + fitted(report, trouble, screen(), flags.bool('hex')));
    try {
      await sleep(REFRESH_MS, undefined, { signal });
      report = (await Promise.race([ask(context, most, sort), done])) ?? report;
      trouble = [];
    } catch (err) {
      trouble = [`These figures are old: ${errorText(err)}`];
    }
  }
}

/** Asks the first endpoint that has the call. In a mixed cluster, some may be etcd's. */
async function ask(context: Context, limit: number, sort: string): Promise<TopResponse> {
  const { caller } = context.client;
  const request = Keel.Top.request.encode({ limit, sort });
  for (const endpoint of [undefined, ...(context.endpoints.length > 1 ? context.endpoints : [])]) {
    try {
      return await caller.call(Keel.Top.path, request, Keel.Top.response, 'read', {}, endpoint);
    } catch (err) {
      if (!(err instanceof KeelError) || (err.grpcCode !== UNIMPLEMENTED && endpoint === undefined)) throw err;
    }
  }
  throw new Fail(Exit.BAD_FEATURE, 'top needs Keel 0.4.0 or later, and this server is etcd or an older Keel');
}

/** Text with as many rows of each table as fit the screen. */
function fitted(
  report: TopResponse,
  trouble: string[],
  size: ReturnType<NonNullable<Io['screen']>>,
  hex: boolean,
): string {
  let lines: string[] = [];
  for (let rows = Math.min(TOP_LIMIT_MAX, size.rows); rows >= 1; rows--) {
    const cut = { ...report };
    for (const table of TOP_TABLES) cut[table] = { rows: report[table]?.rows.slice(0, rows) ?? [], partial: true };
    lines = [...trouble, ...topLines(cut, hex)];
    if (lines.length < size.rows) break;
  }
  return lines.map((line) => `${[...line].slice(0, size.columns).join('')}\n`).join('');
}
