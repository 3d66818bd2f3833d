import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { SERVES, SUPERVISED } from './member-channel.js';

export type ProcessState = 'down' | 'starting' | 'up' | 'stopping';

/** How a process has ended. */
export interface Exit {
  /** Null if a signal has ended the process, or it could not be started. */
  readonly code: number | null;
  /** For messages: `status 1`, `signal SIGKILL`, or why the process could not be started. */
  readonly how: string;
}

const LAST_LINES = 30;

/** Runs a member as a child process. `onLine` gets each line of its output. */
export class MemberProcess {
  readonly name: string;
  readonly #command: readonly string[];
  readonly #onLine: (line: string) => void;
  readonly #onExit: (exit: Exit, was: ProcessState) => void;
  #child: ChildProcess | null = null;
  #state: ProcessState = 'down';
  #exited: Promise<void> = Promise.resolve();
  #failure: Exit | null = null;
  #lines: string[] = [];
  #outputEnded: Promise<unknown> = Promise.resolve();

  constructor(
    name: string,
    command: readonly string[],
    onLine: (line: string) => void = () => {},
    onExit: (exit: Exit, was: ProcessState) => void = () => {},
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

  /** How the last run has ended, unless it was stopped on request. */
  get failure(): Exit | null {
    return this.#failure;
  }

  /** A member exits by itself with status 0 only when it has been removed from the cluster. */
  get wasRemoved(): boolean {
    return this.#failure?.code === 0;
  }

  /** Returns the last lines that the process has printed. After an exit it waits for them, since Node may report the exit first. */
  async lastLines(): Promise<readonly string[]> {
    if (this.#child === null) await this.#outputEnded;
    return this.#lines;
  }

  /** Starts the process, unless it runs. @param flags the arguments that are appended to the command */
  start(flags: readonly string[] = []): void {
    if (this.#child !== null) return;
    const [file, ...args] = this.#command as [string, ...string[]];
    // Use a separate process group, so that the supervisor, not the terminal, handles Ctrl-C and stops members in
    // order. The IPC channel closes when this process ends for any reason, and the member stops with it.
    const env = { ...environmentBeside(flags), [SUPERVISED]: '1' };
    const child = spawn(file, [...args, ...flags], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      detached: true,
      windowsHide: true,
      env,
    });
    this.#child = child;
    this.#state = 'starting';
    this.#failure = null;
    this.#lines = [];
    const onLine = (line: string): void => {
      if (this.#lines.push(line) > LAST_LINES) this.#lines.shift();
      this.#onLine(line);
    };
    const readers = [child.stdout, child.stderr].flatMap((input) => (input ? [createInterface({ input })] : []));
    this.#outputEnded = Promise.allSettled(readers.map((reader) => once(reader.on('line', onLine), 'close')));
    child.on('message', (message) => {
      if (this.#child === child && this.#state === 'starting' && message === SERVES) this.#state = 'up';
    });
    this.#exited = new Promise((resolve) => {
      const over = (exit: Exit): void => {
        if (this.#child !== child) return;
        const was = this.#state;
        this.#child = null;
        this.#state = 'down';
        if (was !== 'stopping') this.#failure = exit;
        this.#onExit(exit, was);
        resolve();
      };
      child.once('error', (err) => over({ code: null, how: err.message }));
      child.once('exit', (code, signal) =>
        over({ code, how: signal === null ? `status ${code}` : `signal ${signal}` }),
      );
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

/** A member rejects a variable such as ETCD_NAME if it also has the flag, and a configuration file would replace all its flags. */
function environmentBeside(flags: readonly string[]): NodeJS.ProcessEnv {
  const names = ['--config-file', ...flags].map((flag) => flag.split('=')[0]!.slice(2));
  const variables = names.flatMap((name) =>
    ['ETCD', 'KEEL'].map((prefix) => `${prefix}_${name.toUpperCase().replaceAll('-', '_')}`),
  );
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !variables.includes(name)));
}
