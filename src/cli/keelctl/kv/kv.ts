import { parseDurationMs } from '../../../base/go/duration.js';
import { quote } from '../../../base/go/quote.js';
import { parseInteger } from '../../../base/go/strconv.js';
import * as wire from '../../../base/wire/index.js';
import { bytePrefixEnd } from '../../../client/messages/bytes.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import type { Io } from '../../../tools/terminal/io.js';
import { bytesOf, keyOf } from '../../../tools/terminal/raw-text.js';
import { between, exactly } from '../../common/arguments.js';
import type { Command } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import type { Flags } from '../../common/flags.js';
import { flag } from '../../common/flags.js';
import { parseLeaseId } from '../ids.js';
import { keyCandidates } from '../lazy.js';
import { call, callStream } from '../rpc.js';
import { CONDITION_FLAGS, expectedRevision, writeIf } from './condition.js';
import { deleteInParts } from './delete-in-parts.js';
import * as output from './output.js';

const OPEN_END = '\0';
const NO_VALUE = 'put command needs 1 argument and input from stdin or 2 arguments';
const NO_RANGE = 'command needs one argument as key and an optional argument as range_end';

/** @returns key and range end, from the arguments and the flags --prefix and --from-key. @throws Fail (128) */
function rangeOf(flags: Flags, args: readonly string[]): { key: string; rangeEnd: string } {
  const prefix = flags.bool('prefix');
  const fromKey = flags.bool('from-key');
  if (prefix && fromKey) throw badArgs('`--prefix` and `--from-key` cannot be set at the same time, choose one');
  if (args.length > 1 && (prefix || fromKey)) {
    throw badArgs('too many arguments, only accept one argument when `--prefix` or `--from-key` is set');
  }
  const key = keyOf(args[0]!);
  if (prefix) return key === '' ? { key: '\0', rangeEnd: OPEN_END } : { key, rangeEnd: bytePrefixEnd(key) };
  if (fromKey) return { key: key === '' ? '\0' : key, rangeEnd: OPEN_END };
  return { key, rangeEnd: args.length > 1 ? keyOf(args[1]!) : '' };
}

const SORT_ORDER: Readonly<Record<string, number>> = { ASCEND: 1, DESCEND: 2 };
const SORT_TARGET: Readonly<Record<string, number>> = { CREATE: 2, KEY: 0, MODIFY: 3, VALUE: 4, VERSION: 1 };

/** @throws Fail */
export function getRequest(flags: Flags, args: readonly string[]): wire.RangeRequest {
  const request = wire.makeRangeRequest();
  Object.assign(request, rangeOf(flags, args));
  const consistency = flags.string('consistency');
  if (consistency === 's') request.serializable = true;
  else if (consistency !== 'l') throw new Fail(Exit.BAD_FEATURE, `unknown consistency flag ${quote(consistency)}`);
  request.limit = flags.int('limit');
  request.revision = Math.max(0, flags.int('rev'));
  const order = flags.string('order');
  if (order !== '') {
    const known = SORT_ORDER[order.toUpperCase()];
    if (known === undefined) throw new Fail(Exit.BAD_FEATURE, `bad sort order ${order}`);
    request.sortOrder = known;
  }
  const target = flags.string('sort-by');
  if (target !== '') {
    const known = SORT_TARGET[target.toUpperCase()];
    if (known === undefined) throw new Fail(Exit.BAD_FEATURE, `bad sort target ${target}`);
    request.sortTarget = known;
  }
  // This is the default order. Requesting it would only make the server sort.
  if (request.sortTarget === 0 && request.sortOrder === 1) request.sortOrder = 0;
  // A sort target without an order means ascending.
  else if (request.sortOrder === 0 && request.sortTarget !== 0) request.sortOrder = 1;
  request.keysOnly = flags.bool('keys-only');
  request.countOnly = flags.bool('count-only');
  if (request.keysOnly && request.countOnly) {
    throw badArgs('`--keys-only` and `--count-only` cannot be set at the same time, choose one');
  }
  [request.minCreateRevision, request.maxCreateRevision] = bounds(flags, 'Create');
  [request.minModRevision, request.maxModRevision] = bounds(flags, 'Mod');
  return request;
}

/** @returns the lowest and the highest revision of a filter, 0 for none. @throws Fail (4) */
function bounds(flags: Flags, kind: 'Create' | 'Mod'): [number, number] {
  const bound = (end: string): number => Math.max(0, flags.int(`${end}-${kind.toLowerCase()}-rev`));
  const min = bound('min');
  const max = bound('max');
  if (max > 0 && min > max) throw new Fail(Exit.BAD_FEATURE, `getMin${kind}Rev(=${min}) > getMax${kind}Rev(=${max})`);
  return [min, max];
}

/** Reads a range with KV.RangeStream, and joins its chunks. The last one has the header and the count. */
async function streamRange(context: Context, request: wire.RangeRequest): Promise<wire.RangeResponse> {
  const chunks = await callStream(context, wire.KV.RangeStream, request);
  const parts = chunks.flatMap(({ rangeResponse }) => rangeResponse ?? []);
  return { ...(parts.at(-1) ?? wire.RangeResponse.make()), kvs: parts.flatMap(({ kvs }) => kvs) };
}

async function runGet(context: Context, args: string[]): Promise<void> {
  const { flags } = context;
  const request = getRequest(flags, args);
  const format = flags.string('write-out');
  if (request.countOnly && format !== 'fields') throw badArgs('--count-only is only for `--write-out=fields`');
  if (flags.bool('print-value-only') && format !== 'simple') {
    throw badArgs('print-value-only is only for `--write-out=simple`');
  }
  const reply = await orFail(
    flags.bool('stream') ? streamRange(context, request) : call(context, wire.KV.Range, request, 'read'),
  );
  context.printer.print(flags.bool('print-value-only') ? output.VALUES : output.RANGE, reply);
}

/** @param stdin source of a value that is not in the arguments; null for none. @throws Fail */
export async function putRequest(flags: Flags, args: readonly string[], stdin: Io | null): Promise<wire.PutRequest> {
  const request = wire.makePutRequest();
  request.key = keyOf(args[0]!);
  request.ignoreValue = flags.bool('ignore-value');
  request.ignoreLease = flags.bool('ignore-lease');
  request.prevKv = flags.bool('prev-kv');
  if (request.ignoreValue) {
    if (args.length > 1) throw badArgs("put command needs only 1 argument when 'ignore-value' is set");
  } else if (args.length > 1) request.value = bytesOf(args[1]!);
  else {
    const value = stdin === null ? null : await stdin.readAll();
    if (value === null || value.length === 0) {
      throw badArgs(NO_VALUE);
    }
    request.value = value;
  }
  request.lease = parseLeaseId(flags.string('lease'), 'lease ID');
  return request;
}

/** Grants the lease of `put --ttl`. A bare number means seconds, as in `lease grant`. */
async function grantLease(context: Context): Promise<bigint> {
  const { flags, io } = context;
  if (flags.changed('lease') || flags.bool('ignore-lease')) {
    throw badArgs('`--ttl` makes a new lease, so it cannot be used with `--lease` or `--ignore-lease`');
  }
  const text = flags.string('ttl');
  const ms = parseDurationMs(/^\d+$/.test(text) ? `${text}s` : text);
  if (typeof ms === 'string' || ms <= 0) throw badArgs(`--ttl ${quote(text)} is not a time such as 30s, 5m or 2h`);
  const { id, ttl } = await orFail(call(context, wire.Lease.LeaseGrant, { ttl: Math.ceil(ms / 1000) }, 'write'));
  if (1000 * ttl !== ms) io.err(`The cluster has granted a TTL of ${ttl}s.\n`);
  return id;
}

async function runPut(context: Context, args: string[]): Promise<void> {
  const expected = expectedRevision(context.flags);
  const request = await putRequest(context.flags, args, context.io);
  const hasOwnLease = context.flags.changed('ttl');
  if (hasOwnLease) request.lease = await grantLease(context);
  try {
    const reply =
      expected === null
        ? call(context, wire.KV.Put, request, 'write')
        : writeIf<wire.PutResponse>(context, request.key, expected, wire.makeRequestOp(wire.OpKind.PUT, request));
    context.printer.print(output.PUT, await orFail(reply));
  } catch (err) {
    // The lease has no key, and expires by itself if this fails.
    if (hasOwnLease && err instanceof Fail && err.exitCode === Exit.CONDITION_FAILED)
      await call(context, wire.Lease.LeaseRevoke, { id: request.lease }, 'write').catch(() => {});
    throw err;
  }
}

/** @throws Fail */
export function delRequest(flags: Flags, args: readonly string[]): wire.DeleteRangeRequest {
  const request = wire.makeDeleteRangeRequest();
  Object.assign(request, rangeOf(flags, args));
  request.prevKv = flags.bool('prev-kv');
  return request;
}

/** Time to cancel a deletion whose second argument was not meant as a range end. */
const RANGE_WARNING_MS = 2000;

async function runDel(context: Context, args: string[]): Promise<void> {
  const request = delRequest(context.flags, args);
  const expected = expectedRevision(context.flags);
  if (expected !== null) {
    if (request.rangeEnd !== '' || context.flags.bool('in-parts'))
      throw badArgs('a condition applies to one key, not to a range or `--in-parts`; use `txn` for a range');
    const op = wire.makeRequestOp(wire.OpKind.DELETE_RANGE, request);
    return context.printer.print(
      output.DELETE_RANGE,
      await writeIf<wire.DeleteRangeResponse>(context, request.key, expected, op),
    );
  }
  if (args.length > 1 && !context.flags.bool('range')) {
    context.io.err(
      `Warning: Keys between ${quote(args[0]!)} and ${quote(args[1]!)} will be deleted. Please interrupt the command within next 2 seconds to cancel. You can provide \`--range\` flag to avoid the delay.\n`,
    );
    await new Promise((resolve) => setTimeout(resolve, RANGE_WARNING_MS));
  }
  const reply = context.flags.bool('in-parts')
    ? deleteInParts(context, request)
    : call(context, wire.KV.DeleteRange, request, 'write');
  context.printer.print(output.DELETE_RANGE, await orFail(reply));
}

async function runCompaction(context: Context, args: string[]): Promise<void> {
  const revision = parseInteger(args[0]!, 10, 'ParseInt');
  if (typeof revision === 'string') throw new Fail(Exit.ERROR, revision);
  const request = { revision: Number(revision), physical: context.flags.bool('physical') };
  await orFail(call(context, wire.KV.Compact, request, 'write'));
  context.io.out(`compacted revision ${revision}\n`);
}

export const GET: Command = {
  name: 'get',
  use: 'get [options] <key> [range_end]',
  args: { min: [1, `get ${NO_RANGE}`], max: 2, bytesAt: [0, 1] },
  short: 'Gets the key or a range of keys',
  flags: [
    { ...flag('consistency', 'string', 'l', 'Linearizable(l) or Serializable(s)'), choices: ['l', 's'] },
    {
      ...flag('order', 'string', '', 'Order of results; ASCEND or DESCEND (ASCEND by default)'),
      choices: Object.keys(SORT_ORDER),
    },
    {
      ...flag('sort-by', 'string', '', 'Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION'),
      choices: Object.keys(SORT_TARGET),
    },
    flag('limit', 'int', '0', 'Maximum number of results'),
    flag('prefix', 'bool', 'false', 'Get keys with matching prefix'),
    flag('from-key', 'bool', 'false', 'Get keys that are greater than or equal to the given key using byte compare'),
    flag('rev', 'int', '0', 'Specify the kv revision'),
    flag('keys-only', 'bool', 'false', 'Get only the keys'),
    flag('count-only', 'bool', 'false', 'Get only the count'),
    flag('print-value-only', 'bool', 'false', 'Only write values when using the "simple" output format'),
    flag('min-create-rev', 'int', '0', 'Minimum create revision'),
    flag('max-create-rev', 'int', '0', 'Maximum create revision'),
    flag('min-mod-rev', 'int', '0', 'Minimum modification revision'),
    flag('max-mod-rev', 'int', '0', 'Maximum modification revision'),
    flag('stream', 'bool', 'false', 'Use the RangeStream RPC'),
  ],
  candidates: keyCandidates,
  run: runGet,
};

export const PUT: Command = {
  name: 'put',
  use: 'put [options] <key> <value> (<value> can also be given from stdin)',
  args: { min: [1, NO_VALUE], max: 2, bytesAt: [0, 1] },
  short: 'Puts the given key into the store',
  long: `Puts the given key into the store.

When <value> begins with '-', <value> is interpreted as a flag.
Insert '--' for workaround:

$ put <key> -- <value>
$ put -- <key> <value>

If <value> isn't given as a command line argument and '--ignore-value' is not specified,
this command tries to read the value from standard input.

If <lease> isn't given as a command line argument and '--ignore-lease' is not specified,
this command tries to read the value from standard input.

For example,
$ cat file | put <key>
will store the content of the file to <key>.`,
  flags: [
    flag('lease', 'string', '0', 'lease ID (in hexadecimal) to attach to the key'),
    flag('prev-kv', 'bool', 'false', 'return the previous key-value pair before modification'),
    flag('ignore-value', 'bool', 'false', 'updates the key using its current value'),
    flag('ignore-lease', 'bool', 'false', 'updates the key using its current lease'),
    flag('ttl', 'string', '', 'attach the key to a new lease that expires after this time, such as 30s or 2h'),
    ...CONDITION_FLAGS,
  ],
  suggestFor: 'set',
  candidates: keyCandidates,
  run: runPut,
};

export const DEL: Command = {
  name: 'del',
  use: 'del [options] <key> [range_end]',
  args: { ...between(1, 2, `del ${NO_RANGE}`), bytesAt: [0, 1] },
  short: 'Removes the specified key or range of keys [key, range_end)',
  flags: [
    flag('prefix', 'bool', 'false', 'delete keys with matching prefix'),
    flag('prev-kv', 'bool', 'false', 'return deleted key-value pairs'),
    flag('from-key', 'bool', 'false', 'delete keys that are greater than or equal to the given key using byte compare'),
    flag('range', 'bool', 'false', 'delete range of keys'),
    flag(
      'in-parts',
      'bool',
      'false',
      'delete a large range with several requests, and show the progress; this is not atomic',
    ),
    ...CONDITION_FLAGS,
  ],
  suggestFor: 'rm',
  candidates: keyCandidates,
  run: runDel,
};

export const COMPACTION: Command = {
  name: 'compaction',
  aliases: ['compact'],
  use: 'compaction [options] <revision>',
  args: exactly(1, 'compaction command needs 1 argument'),
  short: 'Compacts the event history in etcd',
  flags: [flag('physical', 'bool', 'false', "'true' to wait for compaction to physically remove all old revisions")],
  run: runCompaction,
};
