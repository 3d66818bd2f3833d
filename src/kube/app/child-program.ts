/** A program that runs as long as `keel kube` does: it is restarted when it exits, and never outlives this process. */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { basename } from 'node:path';
import { createInterface } from 'node:readline';
import type { Logger } from '../../base/util/interfaces/log.js';

/**
 * The shell becomes the program, and leaves a watcher in its process group. The watcher kills the group when its
 * input closes, which also happens when this process is killed.
 */
const WATCHED = 'exec 3<&0; { read -r _ <&3; kill -s KILL 0; } 2>/dev/null & exec "$@" </dev/null 3<&-';
/** The pause before a restart doubles between these bounds. A run longer than the upper one resets it. */
const PAUSE_MS = { min: 1000, max: 30_000 };
/** A program that kept crashing has recovered once it has run for this long. */
const RECOVERED_MS = 10_000;
const STOP_MS = 5000;
/** Start of an error line of Kubernetes' programs: `E0102 15:04:05`. */
const ERROR_LINE = /^[EF]\d{4} /;

export class ChildProgram {
  readonly #path: string;
  readonly #args: readonly string[];
  readonly #log: Logger;
  #child: ChildProcess | undefined;
  #timer: NodeJS.Timeout | undefined;
  #pauseMs = 0;
  #startedAt = 0;
  #isStopped = false;

  /** Starts the program. Its errors become warnings in the log, and its other lines have the level info. */
  constructor(path: string, args: readonly string[], log: Logger) {
    this.#path = path;
    this.#args = args;
    this.#log = log;
    this.#start();
  }

  /** Whether the program has exited at least twice in a row, and has not recovered yet. */
  get keepsCrashing(): boolean {
    if (this.#pauseMs <= PAUSE_MS.min) return false;
    return this.#child === undefined || performance.now() - this.#startedAt < RECOVERED_MS;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    const child = this.#child;
    if (child?.pid === undefined) return;
    const late = setTimeout(() => child.kill('SIGKILL'), STOP_MS);
    child.kill('SIGTERM');
    await once(child, 'close');
    clearTimeout(late);
  }

  #start(): void {
    const program = basename(this.#path);
    this.#startedAt = performance.now();
    const child = spawn('/bin/sh', ['-c', WATCHED, program, this.#path, ...this.#args], {
      detached: true,
      stdio: ['pipe', 'ignore', 'pipe'],
    });
    this.#child = child;
    let lastLine = '';
    child.on('error', (err) => {
      lastLine = err.message;
    });
    // Without free file descriptors the child has no streams.
    if (child.stderr) {
      createInterface({ input: child.stderr }).on('line', (line) => {
        lastLine = line;
        this.#log[ERROR_LINE.test(line) ? 'warn' : 'info'](line, { program });
      });
    }
    child.once('close', (status, signal) => {
      this.#child = undefined;
      if (this.#isStopped) return;
      if (performance.now() - this.#startedAt > PAUSE_MS.max) this.#pauseMs = 0;
      this.#pauseMs = Math.min(Math.max(this.#pauseMs * 2, PAUSE_MS.min), PAUSE_MS.max);
      this.#log.warn(`${program} exited, and is restarted in ${this.#pauseMs / 1000} s`, {
        status: signal ?? status,
        'last-line': lastLine,
      });
      this.#timer = setTimeout(() => this.#start(), this.#pauseMs);
    });
  }
}
