import { quote, unquote } from '../../../base/go/quote.js';
import { parseInteger } from '../../../base/go/strconv.js';
import { getOwn } from '../../../base/util/objects/own.js';
import * as wire from '../../../base/wire/index.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import type { Io } from '../../../tools/terminal/io.js';
import { nextLine, unreadLine, withoutLineEnd } from '../../../tools/terminal/lines.js';
import { bytesOf } from '../../../tools/terminal/raw-text.js';
import { checkArguments, exactly } from '../../common/arguments.js';
import type { Command } from '../../common/command.js';
import { match } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import { FlagError, Flags, flag, HelpRequested, saturate } from '../../common/flags.js';
import { call } from '../rpc.js';
import { DEL, delRequest, GET, getRequest, PUT, putRequest } from './kv.js';
import * as output from './output.js';
import { QUOTED, splitWords } from './words.js';

const FORM = 'txn reads comparisons, success requests and failure requests, and one empty line ends each list';

function invalid(text: string): Fail {
  return new Fail(Exit.INVALID_INPUT, text);
}

async function runTxn(context: Context): Promise<void> {
  const { flags, io } = context;
  const prompt = (text: string) => {
    if (flags.bool('interactive')) io.out(`${text}\n`);
  };
  const request = wire.makeTxnRequest();
  prompt('compares:');
  for await (const line of paragraph(io, 'comparisons')) request.compare.push(parseCompare(line.trimEnd()));
  prompt('success requests (get, put, del):');
  for await (const line of paragraph(io, 'success requests')) request.success.push(await parseOp(line));
  prompt('failure requests (get, put, del):');
  for await (const line of paragraph(io, 'failure requests')) request.failure.push(await parseOp(line));
  const extra = await unreadLine(io);
  if (extra !== null) throw invalid(`unexpected line ${quote(extra)} after the end of the transaction; ${FORM}`);
  context.printer.print(output.TXN, await orFail(call(context, wire.KV.Txn, request, 'write')));
}

/** Yields lines until an empty one. @throws Fail (3) if the input ends first */
async function* paragraph(io: Io, name: string): AsyncGenerator<string> {
  for (;;) {
    const text = await nextLine(io);
    if (!text?.endsWith('\n')) throw invalid(`standard input lacks the empty line after the ${name}; ${FORM}`);
    const line = withoutLineEnd(text).replace(/^\p{White_Space}+/u, '');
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
  const { key, op, value, rest } = scanCompare(line.slice(open + 1));
  if (key === undefined || op === undefined || value === undefined) {
    const got = `${name}(${quote(key ?? '')}) ${op ?? ''} ${quote(value ?? '')}`;
    throw invalid(`malformed comparison: ${line}; got ${got}`);
  }
  if (rest !== '')
    throw invalid(`malformed comparison: ${line} (unexpected ${quote(rest)}; write one comparison on each line)`);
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
  /** Text after the value. */
  rest: string;
}

const LITERAL = `(${QUOTED}|\`[^\`]*\`)`;
const KEY = new RegExp(`^\\s*${LITERAL}\\)`);
const OPERAND = new RegExp(`^\\s+${LITERAL}(.*)`, 's');

/** Scans `"key") > "value"`. Parts after an error are undefined. */
function scanCompare(text: string): Scanned {
  const scanned: Scanned = { key: undefined, op: undefined, value: undefined, rest: '' };
  const first = KEY.exec(text);
  if (first === null) return scanned;
  scanned.key = unquote(bytesOf(first[1]!));
  const second = /^\s+(\S+)/.exec(text.slice(first[0].length));
  if (second === null) return scanned;
  scanned.op = second[1];
  const third = OPERAND.exec(text.slice(first[0].length + second[0].length));
  return third === null ? scanned : { ...scanned, value: unquote(bytesOf(third[1]!)), rest: third[2]! };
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
      compare.version = saturate(number(10));
      break;
    case 'create':
      compare.target = wire.CompareTarget.CREATE;
      compare.targetUnion = wire.TargetUnion.CREATE_REVISION;
      compare.createRevision = saturate(number(10));
      break;
    case 'mod':
      compare.target = wire.CompareTarget.MOD;
      compare.targetUnion = wire.TargetUnion.MOD_REVISION;
      compare.modRevision = saturate(number(10));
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

/** Flags that need requests or output of their own. */
const NOT_IN_TXN: Readonly<Record<string, string>> = {
  ttl: '; use `lease grant` and `--lease`',
  'in-parts': ', which is atomic',
  'if-missing': '; use a comparison',
  'if-mod-rev': '; use a comparison',
  stream: '',
  'print-value-only': '',
};

/** Parses `put key value`, `get key --prefix` or `del key`, with the flags of these commands. @throws Fail (3) */
export async function parseOp(line: string): Promise<wire.RequestOp> {
  const words = splitWords(line);
  // etcdctl trims such a space, although it keeps one at the end of an earlier word.
  const space = /[^\P{White_Space}\t\n\f\r ](?=[\t\n\f\r ]*$)/u.exec(line)?.[0];
  if (space !== undefined)
    throw invalid(`invalid line: ${line} (it ends in ${quote(space)}; quote or remove that space)`);
  if (words.length < 2) throw invalid(`invalid txn compare request: ${line}`);
  const command = match([PUT, GET, DEL], words[0]!);
  if (command === undefined) throw invalid(`invalid txn request: ${line}`);
  const flags = new Flags(command.flags ?? []);
  let parsed: { args: string[]; dash: number };
  try {
    parsed = flags.parse(words.slice(1));
  } catch (err) {
    if (!(err instanceof FlagError || err instanceof HelpRequested)) throw err;
    throw invalid(`invalid txn request: ${line}${err instanceof FlagError ? ` (${err.message})` : ''}`);
  }
  checkArguments(command, parsed);
  const { args } = parsed;
  for (const [name, advice] of Object.entries(NOT_IN_TXN))
    if (flags.changed(name)) throw badArgs(`\`--${name}\` cannot be used in a transaction${advice}`);
  if (command === PUT) return wire.makeRequestOp(wire.OpKind.PUT, await putRequest(flags, args, null));
  if (command === GET) return wire.makeRequestOp(wire.OpKind.RANGE, getRequest(flags, args));
  return wire.makeRequestOp(wire.OpKind.DELETE_RANGE, delRequest(flags, args));
}

export const TXN: Command = {
  name: 'txn',
  use: 'txn [options]',
  args: exactly(0, 'txn command does not accept argument'),
  short: 'Txn processes all the requests in one transaction',
  flags: [flag('interactive', 'bool', 'false', 'Input transaction in interactive mode', 'i')],
  run: runTxn,
};
