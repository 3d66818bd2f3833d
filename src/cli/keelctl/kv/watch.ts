import { quote } from '../../../base/go/quote.js';
import * as wire from '../../../base/wire/index.js';
import type { Watch, WatchBatch, WatchOptions } from '../../../client/index.js';
import { KeelError } from '../../../client/index.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import { nextLine, withoutLineEnd } from '../../../tools/terminal/lines.js';
import { bytesOf } from '../../../tools/terminal/raw-text.js';
import { checkArguments } from '../../common/arguments.js';
import type { Command } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { statusText } from '../../common/context.js';
import { FlagError, Flags, flag, HelpRequested } from '../../common/flags.js';
import { startChild } from '../child/start.js';
import { keyCandidates } from '../lazy.js';
import { call } from '../rpc.js';
import { WATCH as OUTPUT } from './output.js';
import { splitWords } from './words.js';

const BAD_NUMBER = 'bad number of arguments';
const NO_COMMAND = 'bad number of arguments (found separator --, but no commands)';
const CONFLICT = 'bad number of arguments (found conflicting environment key)';

const EXCLUSIVE = '`range_end` and `--prefix` are mutually exclusive';

/** A parsed watch command. */
interface Request {
  readonly key: Buffer;
  readonly options: WatchOptions;
  /** Program to run for each event; empty for none. */
  readonly exec: readonly string[];
}

async function runWatch(context: Context, args: string[]): Promise<void> {
  if (context.flags.bool('interactive')) {
    const hasFlags = WATCH.flags!.some(({ name }) => name !== 'interactive' && context.flags.changed(name));
    if (args.length > 0 || hasFlags)
      throw badArgs('watch -i takes keys, their flags and commands only in its lines, such as `watch KEY --prefix`');
    return runInteractive(context);
  }
  const { dash } = context;
  const [words, exec] = dash < 0 ? [args, []] : [args.slice(0, dash), args.slice(dash)];
  if (dash >= 0 && exec.length === 0) throw badArgs(NO_COMMAND);
  const request = makeRequest(withEnvironment(words, context.io.env), exec, context.flags);
  // Creates the printer, so that an invalid format fails before the first event.
  void context.printer;
  const watch = context.client.watch(request.key, request.options);
  await show(context, watch, request.exec);
  throw new Fail(Exit.INTERRUPTED, 'watch is canceled by the server');
}

/** Takes key and range end from the environment if they are not in the arguments. @throws Fail (128) */
function withEnvironment(words: readonly string[], env: NodeJS.ProcessEnv): string[] {
  const key = env.ETCDCTL_WATCH_KEY ?? '';
  const end = env.ETCDCTL_WATCH_RANGE_END ?? '';
  if (key === '') {
    if (words.length === 0) throw badArgs(BAD_NUMBER);
    if (end !== '') throw badArgs(`ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=${quote(end)}`);
    return [...words];
  }
  if (words.length > 0) throw badArgs(CONFLICT);
  return end === '' ? [key] : [key, end];
}

function makeRequest(words: readonly string[], exec: readonly string[], flags: Flags): Request {
  const key = bytesOf(words[0]!);
  const options: { -readonly [K in keyof WatchOptions]: WatchOptions[K] } = {
    startRevision: flags.int('rev'),
    prevKv: flags.bool('prev-kv'),
    progressNotify: flags.bool('progress-notify'),
  };
  if (flags.bool('prefix')) {
    if (words.length > 1) throw badArgs(EXCLUSIVE);
    options.prefix = true;
  } else if (words.length === 2) options.rangeEnd = bytesOf(words[1]!);
  return { key, options, exec };
}

/** InvalidArgument, PermissionDenied, Unauthenticated: etcdctl prints the full status of these. */
const REFUSALS: ReadonlySet<number> = new Set([3, 7, 16]);

/** Prints events until the watch ends, then the reason on stderr. */
async function show(context: Context, watch: Watch, exec: readonly string[]): Promise<void> {
  // A watch waits silently for a reachable member. This call fails instead, and logs the reason.
  const late = setTimeout(
    () => void call(context, wire.Cluster.MemberList, {}, 'read').catch(() => {}),
    context.flags.duration('dial-timeout'),
  );
  watch.once('created', () => clearTimeout(late));
  try {
    for await (const batch of watch) {
      const output = toOutput(batch);
      context.printer.print(OUTPUT, output);
      for (const event of output.events) if (exec.length > 0) await runExec(context, exec, output, event);
    }
  } catch (err) {
    if (!(err instanceof KeelError)) throw err;
    if (ending.has(context)) return new Promise(() => {});
    context.io.err(`watch was canceled (${REFUSALS.has(err.grpcCode) ? statusText(err) : err.message})\n`);
  } finally {
    clearTimeout(late);
  }
}

function toOutput(batch: WatchBatch): wire.WatchResponse {
  const kv = (from: WatchBatch['events'][number]['kv']): wire.KeyValue => ({
    ...from,
    key: from.key.toString('latin1'),
  });
  const events = batch.events.map((e) => ({
    type: e.type === 'delete' ? 1 : 0,
    kv: kv(e.kv),
    prevKv: e.prevKv === null ? null : kv(e.prevKv),
  }));
  return { ...wire.makeWatchResponse(), header: batch.header, events };
}

/** Runs a program for an event. @throws Fail (1) if it cannot start or fails */
async function runExec(
  context: Context,
  command: readonly string[],
  { header }: wire.WatchResponse,
  event: wire.Event,
): Promise<void> {
  const env = {
    ...context.io.env,
    ETCD_WATCH_REVISION: String(header?.revision ?? 0),
    ETCD_WATCH_EVENT_TYPE: quote(event.type === 1 ? 'DELETE' : 'PUT'),
    ETCD_WATCH_KEY: quote(Buffer.from(event.kv?.key ?? '', 'latin1')),
    ETCD_WATCH_VALUE: quote(event.kv?.value ?? ''),
  };
  const problem = await startChild(command, env).ended;
  if (problem === null) return;
  context.io.err(`command [${command.map((c) => quote(c)).join(' ')}] error (${problem.text})\n`);
  throw new Fail(Exit.ERROR, null);
}

/** Finished commands: the end of their watches is not reported. */
const ending = new WeakSet<Context>();

/** Reads lines `watch ...` and `progress`. All watches run concurrently. The end of the input is an error, as in etcdctl. */
async function runInteractive(context: Context): Promise<void> {
  void context.printer;
  const running: Watch[] = [];
  let failure: unknown = null;
  try {
    for (let text = await nextLine(context.io); text !== null; text = await nextLine(context.io)) {
      if (failure !== null) throw failure;
      if (!text.endsWith('\n')) break;
      const line = withoutLineEnd(text);
      const words = splitWords(line);
      if (words[0] === 'progress' && words.length === 1) {
        running[0]?.requestProgress();
        continue;
      }
      const request = parseInteractive(context, line, words);
      if (request === null) continue;
      const watch = context.client.watch(request.key, request.options);
      running.push(watch);
      show(context, watch, request.exec).then(
        () => context.io.err('watch is canceled by the server\n'),
        (err) => {
          failure = err;
        },
      );
    }
    throw new Fail(
      Exit.INVALID_INPUT,
      'standard input has ended, but watch -i needs it open for as long as it watches',
    );
  } catch (err) {
    // Closing the client ends the watches, which should not be reported.
    ending.add(context);
    throw err;
  }
}

/** @returns null for an invalid line, after printing the reason. @throws Fail (128) for errors that end the command */
function parseInteractive(context: Context, line: string, words: string[]): Request | null {
  const wrong = (why: string, colon = ''): null => {
    context.io.err(`Invalid command${colon} ${line} (${why})\n`);
    return null;
  };
  if (words.length === 0) return wrong('watch and progress supported', ':');
  if (words[0] === 'progress') return wrong(`unexpected argument ${quote(words[1]!)}`);
  if (words[0] !== 'watch') return wrong('only support watch');
  if (words.length === 1 && (context.io.env.ETCDCTL_WATCH_KEY ?? '') === '') {
    return wrong('command type or key is not provided');
  }
  const flags = new Flags(WATCH.flags ?? []);
  try {
    const { args, dash } = flags.parse(words.slice(1));
    checkArguments(WATCH, { args, dash });
    const [keys, exec] = dash < 0 ? [args, []] : [args.slice(0, dash), args.slice(dash)];
    if (dash >= 0 && exec.length === 0) throw badArgs(NO_COMMAND);
    return makeRequest(withEnvironment(keys, context.io.env), exec, flags);
  } catch (err) {
    if (err instanceof Fail && err.text !== NO_COMMAND && err.text !== CONFLICT) return wrong(err.message);
    // As in etcdctl, an invalid flag ends the command.
    if (err instanceof FlagError || err instanceof HelpRequested) throw badArgs(err.message);
    throw err;
  }
}

export const WATCH: Command = {
  name: 'watch',
  use: 'watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]',
  args: { max: 2, bytesAt: [0, 1], endsAtDash: true },
  short: 'Watches events stream on keys or prefixes',
  flags: [
    flag('interactive', 'bool', 'false', 'Interactive mode', 'i'),
    flag('prefix', 'bool', 'false', 'Watch on a prefix if prefix is set'),
    flag('rev', 'int', '0', 'Revision to start watching'),
    flag('prev-kv', 'bool', 'false', 'get the previous key-value pair before the event happens'),
    flag('progress-notify', 'bool', 'false', 'get periodic watch progress notification from server'),
  ],
  candidates: keyCandidates,
  run: runWatch,
};
