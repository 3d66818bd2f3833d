import { spawn } from 'node:child_process';
import { join } from 'node:path';
import type { Command } from '../../src/cli/ctl/command.js';
import type { Context } from '../../src/cli/ctl/context.js';
import type { Io } from '../../src/cli/ctl/io.js';
import { runCommandLine } from '../../src/cli/ctl/main.js';
import { ROOT } from '../../src/cli/ctl/tree.js';
import { etcdctlBinary, REPO_ROOT } from './binaries.js';
import { COMPILE_CACHE } from './compile-cache.js';

export interface CtlRun {
  args: readonly string[];
  stdin?: string | Buffer;
  /** Runs when keelctl, in this process, asks for its first line of input. */
  onPrompt?: () => Promise<unknown>;
  env?: Record<string, string>;
  /** Whether stderr of keelctl counts as a terminal. */
  isTerminal?: boolean;
  /** Size of the terminal, if stdout of keelctl counts as one. */
  screen?: { rows: number; columns: number };
  /** Sends SIGINT when the output matches, after this many ms, or when the promise resolves. */
  interrupt?: RegExp | number | Promise<unknown>;
}

export interface CtlResult {
  code: number;
  /** latin1, so that no byte is lost. */
  out: string;
  err: string;
}

/** keelctl inside this process: as fast as the store answers. */
export async function runKeelctl(run: CtlRun): Promise<CtlResult> {
  const out: Buffer[] = [];
  const err: Buffer[] = [];
  const stdin = Buffer.from(run.stdin ?? '');
  const { screen } = run;
  let interrupt = (): void => {};
  /** Exit like a process that is killed by an unhandled signal. */
  const killed = new Promise<number>((resolve) => {
    interrupt = () => resolve(KILLED);
  });
  const shown = (): void => {
    if (matches(run.interrupt, out)) setImmediate(() => interrupt());
  };
  const io: Io = {
    out: (data) => {
      out.push(Buffer.from(data));
      shown();
    },
    onInterrupt: (fn) => {
      interrupt = fn;
      shown();
    },
    err: (text) => void err.push(Buffer.from(text)),
    isTerminal: run.isTerminal ?? false,
    ...(screen && { screen: () => screen }),
    readAll: async () => stdin,
    async *lines() {
      await run.onPrompt?.();
      yield* stdin.toString('utf8').match(/[^\n]*\n|[^\n]+/g) ?? [];
    },
    env: { PATH: process.env.PATH, ...run.env },
  };
  if (typeof run.interrupt === 'number') setTimeout(() => interrupt(), run.interrupt);
  if (run.interrupt instanceof Promise) void run.interrupt.then(() => interrupt());
  let running: Context | undefined;
  const root = run.interrupt === undefined ? ROOT : observed(ROOT, (context) => (running = context));
  const code = await Promise.race([runCommandLine(root, run.args, io), killed]);
  const result = { code, out: Buffer.concat(out).toString('latin1'), err: Buffer.concat(err).toString('latin1') };
  // A killed process loses its connections. A command that kept them would reach the next servers on the same ports.
  if (code === KILLED) await running?.close();
  return result;
}

/** @returns a copy of the command and its subcommands that reports the context in which one of them runs */
function observed(command: Command, onRun: (context: Context) => void): Command {
  const { run, commands } = command;
  return {
    ...command,
    ...(commands && { commands: commands.map((each) => observed(each, onRun)) }),
    ...(run && {
      run(context, args) {
        onRun(context);
        return run(context, args);
      },
    }),
  };
}

const KILLED = 128;

function matches(interrupt: CtlRun['interrupt'], out: readonly Buffer[]): boolean {
  return interrupt instanceof RegExp && interrupt.test(Buffer.concat(out).toString('latin1'));
}

/** The real etcdctl. */
export function runEtcdctl(run: CtlRun): Promise<CtlResult> {
  return runProgram(etcdctlBinary()!, run);
}

/** The built program. */
export const keelctlProgram = join(REPO_ROOT, 'dist', 'cli', 'keelctl.js');

/** keelctl as users start it; needs a build. */
export function runKeelctlProgram(run: CtlRun, untilMs = 40_000): Promise<CtlResult> {
  return runProgram(process.execPath, { ...run, args: [keelctlProgram, ...run.args] }, untilMs);
}

/** @param untilMs then it is killed (SIGTERM), and the code is 124 */
export function runProgram(program: string, run: CtlRun, untilMs = 40_000): Promise<CtlResult> {
  return new Promise((resolve, reject) => {
    const env = { PATH: process.env.PATH, HOME: process.env.HOME, ...COMPILE_CACHE, ...run.env };
    const child = spawn(program, run.args, { env, stdio: ['pipe', 'pipe', 'pipe'] });
    const out: Buffer[] = [];
    const err: Buffer[] = [];
    let late = false;
    const timer = setTimeout(() => {
      late = true;
      child.kill('SIGTERM');
    }, untilMs);
    child.stdout.on('data', (chunk: Buffer) => {
      out.push(chunk);
      if (matches(run.interrupt, out)) child.kill('SIGINT');
    });
    if (typeof run.interrupt === 'number') setTimeout(() => child.kill('SIGINT'), run.interrupt);
    if (run.interrupt instanceof Promise) void run.interrupt.then(() => child.kill('SIGINT'));
    child.stderr.on('data', (chunk: Buffer) => err.push(chunk));
    // A program that does not read its input may be gone before we have written it.
    child.stdin.on('error', () => {});
    child.stdin.end(run.stdin ?? '');
    child.once('error', reject);
    child.once('close', (code) => {
      clearTimeout(timer);
      resolve({
        code: late ? 124 : (code ?? 128),
        out: Buffer.concat(out).toString('latin1'),
        err: Buffer.concat(err).toString('latin1'),
      });
    });
  });
}

/** Removes the lines of a help text or of suggestions that name a command which only keelctl has. */
export function withoutOwnCommands(text: string): string {
  return text.replace(/^( {2}|\t)(backup|diff|history|limit|top|undo|usage)( {2,}.*)?\n/gm, '');
}
