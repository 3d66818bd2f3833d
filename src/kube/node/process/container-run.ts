/** Runs a container once: a group of processes, and a folder that records their state. */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { isAlive, pidsWithEnv, startTimeOf } from '../host/processes.js';
import type { Exit, RunningContainer } from '../runtime/runtime.js';
import { RuntimeError } from '../runtime/runtime.js';
import { CONTAINER_MARK, toolsDir, toolsEnv } from './command.js';
import { openInput, reopenInput } from './input.js';
import type { Launch } from './launch-script.js';
import { launchScript, TERMINAL_SCRIPT } from './launch-script.js';
import { LogFile, lastOf } from './log-file.js';
import type { Namespaces } from './machine.js';
import type { User } from './user.js';
import { ROOT_FD } from './view-script.js';

interface RunSettings extends User, Pick<Launch, 'workingDir' | 'env' | 'tty'> {
  readonly id: string;
  readonly stdin: boolean;
  readonly stdinOnce: boolean;
  /** Name of the signal; '' for SIGTERM. */
  readonly stopSignal: string;
  /** File with the termination message; '' for none. */
  readonly messageFile: string;
  readonly messageFromLog: boolean;
}

export interface RunOptions extends RunSettings, Launch {
  readonly namespaces: Namespaces | null;
  /** See Namespaces.create. */
  readonly holder: number | null;
  readonly now: () => number;
}

/** Content of `run.json`, by which a later process adopts the run. */
export interface RunRecord extends RunSettings {
  /** Id of the launch script's process, outside of the container's namespace. */
  readonly pid: number;
  /** See ProcessFacts. */
  readonly began: string;
  readonly group: number;
  readonly startedAt: number;
  /** The container has its own view of the file system. */
  readonly hasView: boolean;
  /** Path of the view's root below /proc/<pid>. Absent in runs of the first release, where it is `root`. */
  readonly viewRoot?: string;
}

/** Interval of checks. Only the parent sees the exit of a process at once. */
const CHECK_MS = 250;
/** Longest start, as the kubelet's timeout of requests to its runtime. */
const START_MS = 120_000;
const KILLED = 137;
/** First real-time signal in the C library of Linux. */
const SIGRTMIN = 34;
const MESSAGE_BYTES = 4096;
const LOG_MESSAGE_BYTES = 2048;
const LOG_MESSAGE_LINES = 80;

export class ContainerRun implements RunningContainer {
  readonly id: string;
  readonly dir: string;
  readonly record: RunRecord;
  readonly exited: Promise<Exit>;
  readonly log: LogFile;
  readonly #now: () => number;
  readonly #timer: NodeJS.Timeout;
  /** Input of the container, while it can be written. */
  stdin: Writable | null = null;
  #killer: NodeJS.Timeout | null = null;
  #resolve!: (exit: Exit) => void;
  #over = false;
  /** The processes ended unobserved, and others may have their ids. */
  #isLost = false;
  /** Reason of a kill for the container's status, if it has one. */
  #reason = '';

  private constructor(dir: string, record: RunRecord, now: () => number) {
    this.id = record.id;
    this.dir = dir;
    this.record = record;
    this.#now = now;
    this.log = new LogFile(join(dir, 'log'), { now }).follow();
    this.exited = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.#timer = setInterval(() => this.#check(), CHECK_MS);
  }

  get startedAt(): number {
    return this.record.startedAt;
  }

  get isOver(): boolean {
    return this.#over;
  }

  /** @throws RuntimeError RunContainerError with the cause */
  static async start(options: RunOptions): Promise<ContainerRun> {
    const { dir, namespaces, holder, now, command, view: _, hostname: __, ...settings } = options;
    const script = join(dir, 'launch.sh');
    writeFileSync(script, launchScript(options), { mode: 0o600 });
    if (options.tty) writeFileSync(join(dir, 'terminal.sh'), TERMINAL_SCRIPT, { mode: 0o644 });
    const log = openSync(join(dir, 'log'), 'a', 0o600);
    const input = options.stdin ? await openInput(dir) : null;
    /** Ids of the process and its group, which are killed if the start cannot be recorded. */
    let begun: readonly number[] = [];
    const hasView = namespaces !== null;
    let root: number | undefined;
    try {
      mkdirSync(toolsDir(dir), { recursive: true });
      root = hasView ? openSync('/', 'r') : undefined;
      const words = [...(namespaces?.create(holder) ?? []), 'sh', script, ...command];
      const child = spawn(words[0] as string, words.slice(1), {
        cwd: toolsDir(dir),
        env: toolsEnv(settings.env, hasView),
        detached: true,
        stdio: [input?.read ?? 'ignore', log, log, 'pipe', root ?? 'ignore'],
      });
      if (child.pid !== undefined) begun = [-child.pid];
      const pid = await startedPid(child);
      begun = [pid, -(child.pid as number)];
      const group = child.pid as number;
      const record = {
        ...settings,
        pid,
        began: startTimeOf(pid),
        group,
        startedAt: now(),
        hasView,
        viewRoot: `fd/${ROOT_FD}`,
      };
      writeFileSync(join(dir, 'run.json'), JSON.stringify(record), { mode: 0o600 });
      const run = new ContainerRun(dir, record, now);
      run.stdin = input?.write ?? null;
      child.on('exit', () => run.#check());
      // The container outlives this process.
      child.unref();
      return run;
    } catch (err) {
      input?.write.destroy();
      for (const id of begun) signal(id, 'SIGKILL');
      throw new RuntimeError('RunContainerError', `failed to start the container: ${(err as Error).message}`);
    } finally {
      closeSync(log);
      if (root !== undefined) closeSync(root);
      if (input !== null) closeSync(input.read);
    }
  }

  /**
   * Takes over a run of an earlier process, whether it still runs or has ended.
   * @returns null if the folder holds none
   */
  static adopt(dir: string, now: () => number): ContainerRun | null {
    const record = recordOf(dir);
    if (record === null || !existsSync(join(dir, 'log'))) return null;
    const run = new ContainerRun(dir, record, now);
    // After a reboot the ids may belong to other processes.
    run.#isLost = startTimeOf(record.pid) !== record.began;
    if (record.stdin) run.stdin = reopenInput(dir);
    run.#check();
    return run;
  }

  stop(graceMs: number): void {
    if (this.#over) return;
    if (this.#killer !== null) clearTimeout(this.#killer);
    this.#killer = setTimeout(() => this.#kill(), Math.max(0, graceMs));
    if (graceMs <= 0) this.#kill();
    else if (this.#isAlive()) signal(-this.record.group, signalOf(this.record.stopSignal));
  }

  /** @param reason for the container's status: `OOMKilled` */
  kill(reason: string): void {
    this.#reason = reason;
    this.#kill();
  }

  #kill(): void {
    if (this.#isAlive()) {
      signal(this.record.pid, 'SIGKILL');
      signal(-this.record.group, 'SIGKILL');
    }
    this.#check();
  }

  /** While the process is alive, its group id cannot belong to others. */
  #isAlive(): boolean {
    return !this.#isLost && isAlive(this.record.pid, this.record.began);
  }

  #check(): void {
    if (this.#over) return;
    // Check the process before its exit file, which it may write in between.
    const alive = this.#isAlive();
    const { startedAt } = this.record;
    let status = '';
    let finishedAt = this.#now();
    try {
      const file = join(this.dir, 'exit');
      status = readFileSync(file, 'utf8').trim();
      finishedAt = Math.max(startedAt, Math.round(statSync(file).mtimeMs));
    } catch (err) {
      // No free descriptor to read the file with: the next check will do it.
      if (['EMFILE', 'ENFILE'].includes((err as NodeJS.ErrnoException).code ?? '')) return;
    }
    if (status === '' && alive) return;
    this.#over = true;
    const exitCode = status === '' ? KILLED : Number(status);
    this.#release();
    this.#sweep();
    this.log.close();
    const message = this.#message(exitCode);
    const reason = this.#reason === '' ? {} : { reason: this.#reason };
    this.#resolve({ exitCode, startedAt, finishedAt, ...reason, ...(message === '' ? {} : { message }) });
  }

  /** Kills processes that the container left behind. In a namespace they died with its first process. */
  #sweep(): void {
    if (this.record.hasView) return;
    // Without /proc only their process group is known.
    if (process.platform !== 'linux' && !this.#isLost) signal(-this.record.group, 'SIGKILL');
    for (const pid of pidsWithEnv(`${CONTAINER_MARK}=${this.id}`)) signal(pid, 'SIGKILL');
  }

  #message(exitCode: number): string {
    const { messageFile, messageFromLog } = this.record;
    const message = messageFile === '' ? '' : lastOf(messageFile, MESSAGE_BYTES).toString('utf8');
    if (message !== '' || !messageFromLog || exitCode === 0) return message;
    const lines = lastOf(this.log.path, LOG_MESSAGE_BYTES).toString('utf8').split('\n');
    return lines.slice(-LOG_MESSAGE_LINES - 1).join('\n');
  }

  #release(): void {
    clearInterval(this.#timer);
    if (this.#killer !== null) clearTimeout(this.#killer);
    this.stdin?.destroy();
    this.stdin = null;
  }
}

/**
 * Waits for the process id and `ok` from the launch script. Only the first line is surely not the pod's.
 * @throws Error with what it says instead
 */
async function startedPid(child: ChildProcess): Promise<number> {
  const answer = await new Promise<string>((resolve, reject) => {
    child.on('error', reject);
    // Without free descriptors there is no pipe, and an error event follows.
    const pipe = child.stdio?.[3] as Socket | undefined;
    let text = '';
    const end = (): void => {
      resolve(text);
      pipe?.destroy();
    };
    pipe?.on('data', (chunk) => {
      text += chunk;
      if (/^ok\n/m.test(text) || text.length > MESSAGE_BYTES) end();
    });
    pipe?.on('end', end).on('error', end).setTimeout(START_MS, end);
  });
  const [, pid, said = answer] = /^(\d+)\n(.*)$/s.exec(answer) ?? [];
  if (pid === undefined || !/^ok$/m.test(said)) throw new Error(said.trim() || 'it ended before it began');
  return Number(pid);
}

/** @returns null if there is no complete record */
export function recordOf(dir: string): RunRecord | null {
  try {
    return JSON.parse(readFileSync(join(dir, 'run.json'), 'utf8')) as RunRecord;
  } catch {
    return null;
  }
}

/** Does nothing if the process has ended. */
function signal(pid: number, name: NodeJS.Signals | number): void {
  try {
    process.kill(pid, name);
  } catch {
    // Ended, or no longer ours.
  }
}

/** @param name `SIGUSR1`, `SIGRTMIN+3` */
function signalOf(name: string): number {
  const realtime = /^SIGRTMIN(?:\+(\d+))?$/.exec(name);
  if (realtime !== null) return SIGRTMIN + Number(realtime[1] ?? 0);
  return (constants.signals as Readonly<Record<string, number>>)[name] ?? constants.signals.SIGTERM;
}
