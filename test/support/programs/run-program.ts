import { spawn } from 'node:child_process';
import { PATIENCE_MS } from '../time/until.js';
import { COMPILE_CACHE } from './compile-cache.js';

export interface CtlRun {
  args: readonly string[];
  stdin?: string | Buffer;
  /** Leaves standard input open after `stdin`. */
  keepsInputOpen?: boolean;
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

/** @param untilMs then it is killed (SIGTERM), and the code is 124 */
export function runProgram(program: string, run: CtlRun, untilMs = PATIENCE_MS): Promise<CtlResult> {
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
    child.stdin.write(run.stdin ?? '');
    if (!run.keepsInputOpen) child.stdin.end();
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

export function matches(interrupt: CtlRun['interrupt'], out: readonly Buffer[]): boolean {
  return interrupt instanceof RegExp && interrupt.test(Buffer.concat(out).toString('latin1'));
}
