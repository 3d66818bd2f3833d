import { quote, unquote } from '../../../base/go/quote.js';
import { parseInteger } from '../../../base/go/strconv.js';
import { getOwn } from '../../../base/util/objects/own.js';
import * as wire from '../../../base/wire/index.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import type { Command } from '../../common/command.js';
import { match } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import { FlagError, Flags, flag, HelpRequested } from '../../common/flags.js';
import { call } from '../rpc.js';
import { DEL, delRequest, GET, getRequest, PUT, putRequest } from './kv.js';
import * as output from './output.js';
import { splitWords } from './words.js';

function invalid(text: string): Fail {
  return new Fail(Exit.INVALID_INPUT, text);
}

async function runTxn(context: Context, args: string[]): Promise<void> {
  if (args.length > 0) throw badArgs('txn command does not accept argument');
  const prompt = (text: string) => {
    if (context.flags.bool('interactive')) context.io.out(`${text}\n`);
  };
  const lines = context.io.lines();
  const request = wire.makeTxnRequest();
  prompt('compares:');
  for await (const line of paragraph(lines)) request.compare.push(parseCompare(line));
  prompt('success requests (get, put, del):');
  for await (const line of paragraph(lines)) request.success.push(await parseOp(line));
  prompt('failure requests (get, put, del):');
  for await (const line of paragraph(lines)) request.failure.push(await parseOp(line));
  context.printer.print(output.TXN, await orFail(call(context, wire.KV.Txn, request, 'write')));
}

/** Yields lines until an empty one. @throws Fail (3) if the input ends first */
async function* paragraph(lines: AsyncIterableIterator<string>): AsyncGenerator<string> {
  for (;;) {
    const next = await lines.next();
    if (next.done || !next.value.endsWith('\n')) throw invalid('EOF');
    const line = next.value.trim();
    if (line === '') return;
    yield line;
  }
}

const RESULTS: Readonly<Record<string, number>> = {
  '=': wire.CompareResult.EQUAL,
  '!=': wire.CompareResult.NOT_EQUAL,
  '<': wire.CompareResult.LESS,
  '>': wire.CompareResult.GREATER,
};

type Target = 'version' | 'create' | 'mod' | 'value' | 'lease';
const TARGETS: Readonly<Record<string, Target>> = {
  ver: 'version',
  version: 'version',
  c: 'create',
  create: 'create',
  m: 'mod',
  mod: 'mod',
  val: 'value',
  value: 'value',
  lease: 'lease',
};

/** Parses a comparison such as `mod("key") > "0"`. @throws Fail (3) */
export function parseCompare(line: string): wire.Compare {
  const open = line.indexOf('(');
  if (open < 0) throw invalid(`malformed comparison: ${line}`);
  const name = line.slice(0, open);
  const { key, op, value } = scanCompare(line.slice(open + 1));
  if (key === undefined || op === undefined || value === undefined) {
    const got = `${name}(${quote(key ?? '')}) ${op ?? ''} ${quote(value ?? '')}`;
    throw invalid(`malformed comparison: ${line}; got ${got}`);
  }
  const target = getOwn(TARGETS, name);
  if (target === undefined) throw invalid(`malformed comparison: ${line} (unknown target ${name})`);
  const result = getOwn(RESULTS, op);
  if (result === undefined) throw invalid(`malformed comparison: ${line} (unknown operator ${op})`);
  const compare = wire.makeCompare();
  compare.key = key.toString('latin1');
  compare.result = result;
  setOperand(compare, target, value, line);
  return compare;
}

interface Scanned {
  key: Buffer | undefined;
  op: string | undefined;
  value: Buffer | undefined;
}

/** Scans `"key") > "value"`. Parts after an error are undefined. */
function scanCompare(text: string): Scanned {
  const scanned: Scanned = { key: undefined, op: undefined, value: undefined };
  const first = /^\s*("(?:[^"\\]|\\.)*"|`[^`]*`)\)/.exec(text);
  if (first === null) return scanned;
  scanned.key = unquote(first[1]!);
  const second = /^\s+(\S+)/.exec(text.slice(first[0].length));
  if (second === null) return scanned;
  scanned.op = second[1];
  const third = /^\s+("(?:[^"\\]|\\.)*"|`[^`]*`)/.exec(text.slice(first[0].length + second[0].length));
  if (third !== null) scanned.value = unquote(third[1]!);
  return scanned;
}

function setOperand(compare: wire.Compare, target: Target, value: Buffer, line: string): void {
  const number = (base: 10 | 16): bigint => {
    const parsed = parseInteger(value.toString('latin1'), base, 'ParseInt');
    if (typeof parsed === 'string') throw invalid(`invalid txn compare request: ${line}`);
    return parsed;
  };
  switch (target) {
    case 'version':
      compare.target = wire.CompareTarget.VERSION;
      compare.targetUnion = wire.TargetUnion.VERSION;
      compare.version = Number(number(10));
      break;
    case 'create':
      compare.target = wire.CompareTarget.CREATE;
      compare.targetUnion = wire.TargetUnion.CREATE_REVISION;
      compare.createRevision = Number(number(10));
      break;
    case 'mod':
      compare.target = wire.CompareTarget.MOD;
      compare.targetUnion = wire.TargetUnion.MOD_REVISION;
      compare.modRevision = Number(number(10));
      break;
    case 'lease':
      compare.target = wire.CompareTarget.LEASE;
      compare.targetUnion = wire.TargetUnion.LEASE;
      compare.lease = number(16);
      break;
    case 'value':
      compare.target = wire.CompareTarget.VALUE;
      compare.targetUnion = wire.TargetUnion.VALUE;
      compare.value = value;
  }
}

/** Parses `put key value`, `get key --prefix` or `del key`, with the flags of these commands. @throws Fail (3) */
export async function parseOp(line: string): Promise<wire.RequestOp> {
  const words = splitWords(line);
  if (words.length < 2) throw invalid(`invalid txn compare request: ${line}`);
  const command = match([PUT, GET, DEL], words[0]!);
  if (command === undefined) throw invalid(`invalid txn request: ${line}`);
  const flags = new Flags(command.flags ?? []);
  let args: string[];
  try {
    args = flags.parse(words.slice(1)).args;
  } catch (err) {
    if (!(err instanceof FlagError || err instanceof HelpRequested)) throw err;
    throw invalid(`invalid txn request: ${line}${err instanceof FlagError ? ` (${err.message})` : ''}`);
  }
  if (flags.changed('ttl')) throw badArgs('`--ttl` cannot be used in a transaction; use `lease grant` and `--lease`');
  if (command === PUT) return wire.makeRequestOp(wire.OpKind.PUT, await putRequest(flags, args, null));
  if (command === GET) return wire.makeRequestOp(wire.OpKind.RANGE, getRequest(flags, args));
  if (flags.bool('in-parts')) throw badArgs('`--in-parts` cannot be used in a transaction, which is atomic');
  return wire.makeRequestOp(wire.OpKind.DELETE_RANGE, delRequest(flags, args));
}

export const TXN: Command = {
  name: 'txn',
  use: 'txn [options]',
  short: 'Txn processes all the requests in one transaction',
  flags: [flag('interactive', 'bool', 'false', 'Input transaction in interactive mode', 'i')],
  run: runTxn,
};
