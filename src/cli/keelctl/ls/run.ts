import * as wire from '../../../base/wire/index.js';
import { KeyReader } from '../../../tools/keys/key-reader.js';
import { rangeOfPrefix } from '../../../tools/keys/ranges.js';
import { keyOf } from '../../../tools/terminal/raw-text.js';
import type { Candidates } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { shownName } from '../../common/printers/columns.js';
import { jsonObject } from '../../common/printers/json.js';
import type { Output } from '../../common/printers/output.js';
import { findReadable } from '../readable.js';
import { call } from '../rpc.js';
import type { Entry } from './level.js';
import { listLevel } from './level.js';

const bytesOf = (name: string): Buffer => Buffer.from(name, 'latin1');
const countOf = ({ isFolder, keys }: Entry): string => (isFolder ? `${keys} ${keys === 1 ? 'key' : 'keys'}` : '');

async function* entriesBelow(context: Context, prefix: string): AsyncGenerator<Entry[]> {
  const reader = new KeyReader(context.client);
  const range = rangeOfPrefix(prefix);
  const { parts, isPartial } = await findReadable(context, range, (part) => reader.mustBeReadable(part));
  if (isPartial) context.io.err('Only the keys that this user may read are listed.\n');
  yield* listLevel((request) => call(context, wire.KV.Range, request, 'read'), prefix, parts);
}

export async function runLs(context: Context, args: string[]): Promise<void> {
  const output = outputOf({ isTerminal: context.io.screen !== undefined });
  const batches: Entry[][] = [];
  for await (const batch of entriesBelow(context, keyOf(args[0] ?? ''))) {
    if (context.flags.string('write-out') === 'simple') context.printer.print(output, batch);
    else batches.push(batch);
  }
  context.printer.print(output, batches.flat());
}

function outputOf({ isTerminal }: { isTerminal: boolean }): Output<readonly Entry[]> {
  const line = (entry: Entry, hex: boolean): Buffer[] => [
    isTerminal || hex ? Buffer.from(shownName(entry.name, { hex })) : bytesOf(entry.name),
    Buffer.from(entry.isFolder ? `\t${countOf(entry)}\n` : '\n'),
  ];
  const json = ({ name, isFolder, keys }: Entry) =>
    jsonObject(Object.entries({ name: bytesOf(name).toString('base64'), folder: isFolder, keys }));
  return {
    simple: (entries, hex) => Buffer.concat(entries.flatMap((entry) => line(entry, hex))),
    rows: (entries) => ({
      header: ['name', 'keys'],
      rows: entries.map(({ name, isFolder, keys }) => [shownName(name), isFolder ? `${keys}` : '']),
    }),
    json: (entries) => jsonObject([['entries', entries.map(json)]]),
  };
}

export async function keyCandidates(context: Context, word: string): Promise<Candidates> {
  const batches: Entry[][] = [];
  for await (const batch of entriesBelow(context, keyOf(word))) batches.push(batch);
  return batches.flat().map((entry) => [bytesOf(entry.name).toString(), countOf(entry)]);
}
