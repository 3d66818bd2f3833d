/** Sessions with a container: a command beside its own process, or that process itself. */

import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { setTimeout as delay } from 'node:timers/promises';
import type { AgentCommand, AgentSession } from '../../apiserver/http/index.js';
import { commandArgs, toolsDir, toolsEnv } from './command.js';
import type { CommandOutcome } from './container-access.js';
import type { ContainerRun } from './container-run.js';
import { TERMINAL_SCRIPT } from './launch-script.js';
import type { Namespaces } from './machine.js';

const TTY_MS = 20;
const TTY_TRIES = 250;

/** Runs a command in the container's view, with its environment and working directory. */
export function execIn(run: ContainerRun, namespaces: Namespaces | null, command: AgentCommand): AgentSession {
  const { pid, hasView, viewRoot = 'root' } = run.record;
  const env = command.tty ? { TERM: 'xterm', ...run.record.env } : run.record.env;
  const root = hasView ? openSync(`/proc/${pid}/${viewRoot}`, 'r') : undefined;
  let terminal: Terminal | null;
  let child: ChildProcess;
  try {
    terminal = command.tty ? new Terminal(run.dir) : null;
    const [program = '', ...args] = [
      ...(hasView ? (namespaces?.enter(pid) ?? []) : []),
      // Start the terminal inside, so that a shell sees the other processes on it.
      ...(terminal?.words ?? []),
      ...commandArgs({ ...run.record, env }, run.dir, hasView, false),
      ...command.command,
    ];
    child = spawn(program, args, {
      cwd: toolsDir(run.dir),
      env: toolsEnv(env, hasView),
      detached: true,
      stdio: [command.stdin ? 'pipe' : 'ignore', 'pipe', 'pipe', 'ignore', root ?? 'ignore'],
    });
  } finally {
    if (root !== undefined) closeSync(root);
  }
  child.stdin?.on('error', () => {});
  const exited = new Promise<number>((resolve, reject) => {
    child.on('error', reject);
    // Output is complete when the streams close. Do not wait long: a process left behind may hold them open.
    child.on('exit', (code, signal) => {
      const status = code ?? 128 + constants.signals[signal as NodeJS.Signals];
      const done = (): void => resolve(status);
      const late = setTimeout(done, 1000);
      child.on('close', () => {
        clearTimeout(late);
        done();
      });
    });
  }).finally(() => terminal?.close());
  return {
    stdin: child.stdin,
    stdout: child.stdout as Readable,
    stderr: command.tty ? null : (child.stderr as Readable),
    resize: (columns, rows) => terminal?.resize(columns, rows),
    exited,
    close() {
      if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
      try {
        process.kill(-child.pid, 'SIGKILL');
      } catch {
        // Ended already.
      }
    },
  };
}

/** Limit of a command's output that is kept, as in the kubelet: it may be endless. */
const OUTPUT_BYTES_MAX = 10 * 1024;

/** First part of a command's output, and its exit status. @param timeoutMs time after which it is killed; 0: never */
export async function outcomeOf(session: AgentSession, timeoutMs: number): Promise<CommandOutcome> {
  const chunks: Buffer[] = [];
  let left = OUTPUT_BYTES_MAX;
  const collect = (chunk: Buffer): void => {
    if (left > 0) chunks.push(chunk.subarray(0, left));
    left -= chunk.length;
  };
  for (const stream of [session.stdout, session.stderr]) stream?.on('data', collect);
  const timer = timeoutMs > 0 ? setTimeout(() => session.close(), timeoutMs) : undefined;
  try {
    const status = await session.exited;
    return { status, output: Buffer.concat(chunks).toString('utf8') };
  } finally {
    clearTimeout(timer);
  }
}

/** Attaches to the container's output from now on, and to its input if it has one. */
export function attachTo(run: ContainerRun, { stdin, tty }: AgentCommand): AgentSession {
  const closing = new AbortController();
  const input = stdin ? new PassThrough() : null;
  if (run.stdin === null) input?.resume();
  else input?.pipe(run.stdin, { end: run.record.stdinOnce });
  const stdout = Readable.from(run.log.bytes(run.log.end, closing.signal), { objectMode: false });
  const stderr = tty ? null : new PassThrough();
  // Rejects if the client goes away.
  const ended = finished(stdout).catch(() => closing.abort());
  const exited = ended.then(async () => {
    stderr?.end();
    input?.destroy();
    return closing.signal.aborted ? 0 : (await run.exited).exitCode;
  });
  const terminal = run.record.tty ? new Terminal(run.dir, run.dir) : null;
  return {
    stdin: input,
    stdout,
    stderr,
    resize: (columns, rows) => terminal?.resize(columns, rows),
    exited,
    close: () => closing.abort(),
  };
}

/** Terminal that `script` of util-linux keeps. Its size is set from outside, by its name. */
class Terminal {
  readonly #dir: string;
  readonly #isOurs: boolean;
  /** Arguments of stty. */
  #size: readonly string[] = [];
  #isSetting = false;
  #isClosed = false;

  /** @param dir of an existing terminal; default: a new one below `parent` */
  constructor(parent: string, dir?: string) {
    this.#isOurs = dir === undefined;
    this.#dir = dir ?? mkdtempSync(join(parent, 'terminal-'));
    if (this.#isOurs) writeFileSync(join(this.#dir, 'terminal.sh'), TERMINAL_SCRIPT);
  }

  /** Prefix that runs a command in the terminal. */
  get words(): readonly string[] {
    return ['sh', `${this.#dir}/terminal.sh`, this.#dir];
  }

  resize(columns: number, rows: number): void {
    this.#size = ['cols', `${columns}`, 'rows', `${rows}`];
    if (!this.#isSetting) void this.#apply();
  }

  close(): void {
    this.#isClosed = true;
    if (this.#isOurs) rmSync(this.#dir, { recursive: true, force: true });
  }

  /** Sets one size at a time, so that the last one wins. */
  async #apply(): Promise<void> {
    this.#isSetting = true;
    let size: readonly string[] = [];
    for (let tries = 0; size !== this.#size && tries < TTY_TRIES && !this.#isClosed; tries++) {
      const name = this.#name();
      if (name === '') {
        await delay(TTY_MS, undefined, { ref: false });
        continue;
      }
      size = this.#size;
      await once(spawn('stty', ['-F', name, ...size], { stdio: 'ignore' }), 'exit').catch(() => {});
    }
    this.#isSetting = false;
  }

  #name(): string {
    try {
      return readFileSync(join(this.#dir, 'tty'), 'utf8').trim();
    } catch {
      return '';
    }
  }
}
