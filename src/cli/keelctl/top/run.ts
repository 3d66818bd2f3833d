import { setTimeout as sleep } from 'node:timers/promises';
import type { TopResponse } from '../../../base/wire/index.js';
import { Keel, TOP_LIMIT_MAX, TOP_SORTS, TOP_TABLES } from '../../../base/wire/index.js';
import { badArgs } from '../../../tools/terminal/fail.js';
import type { Io } from '../../../tools/terminal/io.js';
import type { Context } from '../../common/context.js';
import { errorText, orFail } from '../../common/context.js';
import { askKeel } from '../ask-keel.js';
import { interruption } from '../interruption.js';
import { TOP_OUTPUT, topLines } from './output.js';

const REFRESH_MS = 2000;
/** Moves the cursor to the top left, and erases the screen. */
const CLEAR = '\x1b[H\x1b[J';

export async function runTop(context: Context): Promise<void> {
  const { flags, io } = context;
  const limit = flags.int('limit');
  const sort = flags.string('sort');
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

function ask(context: Context, limit: number, sort: string): Promise<TopResponse> {
  return askKeel(context, Keel.Top, { limit, sort }, 'top');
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
