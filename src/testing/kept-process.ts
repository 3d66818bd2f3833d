import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MemberProcess } from '../cluster/member-process.js';
import { DIST } from './dist.js';
import type { Flags } from './keeper-api.js';

const KEEL = join(DIST, 'cli', 'keel.js');
const WAIT_MS = 60_000;
const POLL_MS = 20;
const LOG_LINES_MAX = 10_000;

/** A `keel server` or `keel kube` of the keeper. Its last lines of output explain a failed start. */
export class KeptProcess {
  static readonly #all: KeptProcess[] = [];
  static #isOver = false;
  readonly #process: MemberProcess;
  /** The lines of all runs. It is cut to the limit when it has twice as many. */
  #log: string[] = [];

  constructor(name: string, command: 'server' | 'kube', flags: Flags) {
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    this.#process = new MemberProcess(
      name,
      [process.execPath, KEEL, command, ...args],
      (line) => {
        if (this.#log.push(line) > 2 * LOG_LINES_MAX) this.#log = this.#log.slice(-LOG_LINES_MAX);
      },
      () => {},
    );
    KeptProcess.#all.push(this);
  }

  /** Kills every process, and lets none start again. */
  static async killAll(): Promise<void> {
    KeptProcess.#isOver = true;
    await Promise.all(KeptProcess.#all.map((kept) => kept.kill()));
  }

  get isRunning(): boolean {
    return this.#process.state === 'starting' || this.serves;
  }

  get serves(): boolean {
    return this.#process.state === 'up';
  }

  get pid(): number | undefined {
    return this.#process.pid;
  }

  get child(): ChildProcess | null {
    return this.#process.child;
  }

  get log(): string {
    return this.#log
      .slice(-LOG_LINES_MAX)
      .map((line) => `${line}\n`)
      .join('');
  }

  start(): void {
    if (KeptProcess.#isOver) return;
    this.#process.start();
  }

  kill(): Promise<void> {
    return this.#process.kill();
  }

  /** Waits until `isReady` holds or the process is killed. @throws Error with its output if it ends or is late */
  async ready(isReady: () => boolean | Promise<boolean>): Promise<void> {
    const isOver = await poll(async () => !this.isRunning || (await isReady()) || undefined);
    const { name, failure } = this.#process;
    if (isOver && failure === null) return;
    const reason = isOver ? `${name} ended with ${failure!.how}` : `${name} is not ready after ${WAIT_MS / 1000} s`;
    throw new Error([reason, ...(await this.#process.lastLines())].join('\n'));
  }
}

/** @returns the first result of `look` that is not undefined; undefined after a minute */
export async function poll<T>(look: () => Promise<T | undefined>): Promise<T | undefined> {
  for (const until = performance.now() + WAIT_MS; performance.now() < until; await sleep(POLL_MS)) {
    const found = await look();
    if (found !== undefined) return found;
  }
  return undefined;
}
