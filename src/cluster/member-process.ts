import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { SERVES, SUPERVISED } from './member-channel.js';

export type ProcessState = 'down' | 'starting' | 'up' | 'stopping';

/** Runs a member as a child process. `onLine` gets each line of its output. */
export class MemberProcess {
  readonly name: string;
  readonly #command: readonly string[];
  readonly #onLine: (line: string) => void;
  readonly #onExit: (how: string, was: ProcessState) => void;
  #child: ChildProcess | null = null;
  #state: ProcessState = 'down';
  #exited: Promise<void> = Promise.resolve();

  constructor(
    name: string,
    command: readonly string[],
    onLine: (line: string) => void,
    onExit: (how: string, was: ProcessState) => void,
  ) {
    this.name = name;
    this.#command = command;
    this.#onLine = onLine;
    this.#onExit = onExit;
  }

  get state(): ProcessState {
    return this.#state;
  }

  get child(): ChildProcess | null {
    return this.#child;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** @param flags follow the command */
  start(flags: readonly string[] = []): void {
    if (this.#child !== null) return;
    const [file, ...args] = this.#command as [string, ...string[]];
    // Use a separate process group, so that the supervisor, not the terminal, handles Ctrl-C and stops members in
    // order. The IPC channel closes when this process ends for any reason, and the member stops with it.
    const env = { ...process.env, [SUPERVISED]: '1' };
    const child = spawn(file, [...args, ...flags], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      detached: true,
      windowsHide: true,
      env,
    });
    this.#child = child;
    this.#state = 'starting';
    for (const stream of [child.stdout, child.stderr]) {
      if (stream === null) continue;
      createInterface({ input: stream }).on('line', this.#onLine);
    }
    child.on('message', (message) => {
      if (this.#child === child && this.#state === 'starting' && message === SERVES) this.#state = 'up';
    });
    this.#exited = new Promise((resolve) => {
      const over = (how: string): void => {
        if (this.#child !== child) return;
        const was = this.#state;
        this.#child = null;
        this.#state = 'down';
        this.#onExit(how, was);
        resolve();
      };
      child.once('error', (err) => over(err.message));
      child.once('exit', (code, signal) => over(signal === null ? `status ${code}` : `signal ${signal}`));
    });
  }

  /** Stops the member, and kills it after `timeoutMs`. */
  async stop(timeoutMs: number): Promise<void> {
    if (this.#child === null) return;
    this.#state = 'stopping';
    // On Windows every signal kills at once. A member also stops cleanly when its channel is closed.
    if (process.platform !== 'win32') this.#child.kill('SIGTERM');
    else if (this.#child.connected) this.#child.disconnect();
    const timer = setTimeout(() => this.#child?.kill('SIGKILL'), timeoutMs);
    await this.#exited;
    clearTimeout(timer);
  }

  /** Kills the member with SIGKILL. */
  async kill(): Promise<void> {
    if (this.#child === null) return;
    this.#state = 'stopping';
    this.#child.kill('SIGKILL');
    await this.#exited;
  }
}
