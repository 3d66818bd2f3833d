import { join } from 'node:path';
import type { Command } from '../../../src/cli/common/command.js';
import type { Context } from '../../../src/cli/common/context.js';
import { runCommandLine } from '../../../src/cli/keelctl/main.js';
import { ROOT } from '../../../src/cli/keelctl/tree.js';
import type { Io } from '../../../src/tools/terminal/io.js';
import { textOf } from '../../../src/tools/terminal/raw-text.js';
import { LONG_TIMEOUTS } from '../servers/cluster/etcdctl.js';
import { PATIENCE_MS } from '../time/until.js';
import { etcdctlBinary, REPO_ROOT } from './binaries.js';
import type { CtlResult, CtlRun } from './run-program.js';
import { matches, runProgram } from './run-program.js';

export type { CtlResult, CtlRun };
export { runProgram };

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
      yield* textOf(stdin).match(/[^\n]*\n|[^\n]+/g) ?? [];
      if (run.keepsInputOpen) await new Promise(() => {});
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

/** The real etcdctl. It gives a login only the 2 s of its dial timeout, in which a busy machine may not check a password. */
export function runEtcdctl(run: CtlRun): Promise<CtlResult> {
  const settings = [...run.args, ...Object.keys(run.env ?? {})].join(' ');
  const needsTime = /--user|ETCDCTL_USER/.test(settings) && !/timeout/i.test(settings);
  const args = needsTime ? [...LONG_TIMEOUTS, ...run.args] : run.args;
  return runProgram(etcdctlBinary()!, { ...run, args });
}

/** The built program. */
export const keelctlProgram = join(REPO_ROOT, 'dist', 'cli', 'keelctl.js');

/** keelctl as users start it; needs a build. */
export function runKeelctlProgram(run: CtlRun, untilMs = PATIENCE_MS): Promise<CtlResult> {
  return runProgram(process.execPath, { ...run, args: [keelctlProgram, ...run.args] }, untilMs);
}

/** Removes the lines of a help text or of suggestions that name a command or a flag which only keelctl has. */
export function withoutOwnCommands(text: string): string {
  return text
    .replace(/^( {2}|\t)(backup|diff|export|history|import|limit|ls|quota|top|undo|usage|versions)( {2,}.*)?\n/gm, '')
    .replace(/^ +--(ttl string|if-missing|if-mod-rev uint) .*\n/gm, '');
}
