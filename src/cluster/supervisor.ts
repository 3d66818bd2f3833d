import { randomBytes } from 'node:crypto';
import type { Server } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterConfig } from './cluster-config.js';
import type { ControlRequest } from './control.js';
import { listenControl } from './control.js';
import { awaitService, cut, endMember, heal, pause, resume, slow } from './fault-commands.js';
import { LocalMembers } from './local-members.js';
import type { Exit, ProcessState } from './member-process.js';
import { add, remove } from './membership.js';
import { restart } from './restart.js';
import { OwnRunFile, runFilePath } from './run-file.js';
import type { LogSubject } from './short-lines.js';
import type { ReadData } from './start-facts.js';
import { mustBeStartable, Startup } from './startup.js';
import { StatusNews, statusLine } from './status.js';

export interface SupervisorOptions {
  /** Program and first arguments that run a member, before the flags of `server`. */
  readonly command: readonly string[];
  readonly write: (line: string) => void;
  /** Reads the directory of a stopped member. Without it, the start cannot move members to new peer URLs. */
  readonly readData?: ReadData;
  /** Reads the file again, and gives its members the TLS of the running cluster. By default the configuration stays. */
  readonly reread?: (running: ClusterConfig) => ClusterConfig;
  /** Stops the clients in this process, while the members still serve them. */
  readonly beforeStop?: () => Promise<unknown>;
  readonly isDetached?: boolean;
  readonly hasLog?: boolean;
}

const STATUS_MS = 1000;
const RUN_FILE_POLL_MS = 200;
/** Time that members have to elect a leader before their state is printed. */
const FIRST_STATUS_MS = 10_000;

/**
 * Runs a local cluster in one terminal: members are child processes, and their output is prefixed with their names. All
 * members start, or none does. If another program had a member's port, that member's clients would reach the wrong
 * program.
 */
export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #members: LocalMembers;
  #server: Server | null = null;
  #runFile: OwnRunFile | undefined;
  #timer: NodeJS.Timeout | undefined;
  #runFileTimer: NodeJS.Timeout | undefined;
  readonly #news = new StatusNews(Date.now() + FIRST_STATUS_MS);
  readonly #startup: Startup;
  /** Resolves with the names of the members that must serve, once all of them have been started. */
  #admitted: Promise<readonly string[]> = Promise.resolve([]);
  /** Commands run one at a time: two restarts could lose the quorum, and two edits of the file could lose a member. */
  #lastChange: Promise<unknown> = Promise.resolve();
  #stopping: Promise<void> | null = null;
  #ended!: (failed: boolean) => void;
  #failed = false;
  /** Settles when the cluster has stopped: true if a member failed before it served, or the run file was lost. */
  readonly ended: Promise<boolean>;

  constructor(config: ClusterConfig, options: SupervisorOptions) {
    this.#options = options;
    const width = Math.max(...config.members.map((member) => member.name.length));
    this.#members = new LocalMembers(config, options.command, {
      onLine: (name, line) => {
        const isWarning = line.startsWith('{"level":"warn"');
        // Members warn of their peers throughout a stop.
        const isHidden = isWarning && (this.#stopping !== null || this.#startup.handles(name, line));
        if (!isHidden) options.write(`${name.padEnd(width)} | ${line}`);
      },
      onExit: (name, exit, was) => this.#onExit(name, exit, was),
    });
    this.#startup = new Startup(this.#members, options.write, () => this.#stopping !== null);
    this.ended = new Promise((resolve) => {
      this.#ended = resolve;
    });
  }

  get subjects(): LogSubject[] {
    return this.#members.subjects;
  }

  /**
   * @returns false if stop() was called before the members were started
   * @throws Error if a cluster is running on the directory, or the start is rejected; nothing is started then
   */
  async start(): Promise<boolean> {
    const { config } = this.#members;
    const { dataDir, file } = config;
    const plan = await mustBeStartable(config, this.#options.readData ?? (() => null));
    const token = randomBytes(16).toString('hex');
    const { port, server } = await listenControl(token, (request) => this.#control(request));
    try {
      if (this.#stopping !== null) return false;
      this.#runFile = await OwnRunFile.create(dataDir, {
        pid: process.pid,
        port,
        token,
        file,
        isDetached: this.#options.isDetached ?? false,
        hasLog: this.#options.hasLog ?? false,
      });
      this.#server = server;
    } finally {
      if (this.#server === null) server.close();
    }
    this.#admitted = this.#startup.run(plan).catch((err: Error) => {
      this.#fail(err.message);
      return [];
    });
    this.#lastChange = this.#admitted;
    this.#watch();
    this.#runFileTimer = setInterval(() => this.#stopIfLost(), RUN_FILE_POLL_MS).unref();
    return true;
  }

  /** Waits until the members serve, and prints the status. @throws Error with the reason why they do not */
  async untilServes(): Promise<void> {
    const names = await this.#admitted;
    if (this.#stopping !== null) throw new Error('the cluster is being stopped');
    const obstacles = await awaitService(this.#members, names);
    if (!this.#members.states.includes('up')) throw new Error(obstacles[0] ?? 'no member runs');
    await this.#printNews();
  }

  /** Waits without a time limit until a member takes clients. @returns false if the cluster stops before that */
  async untilAnyIsUp(): Promise<boolean> {
    await this.#admitted;
    while (this.#stopping === null && !this.#members.states.includes('up')) await sleep(STATUS_MS / 20);
    return this.#stopping === null;
  }

  #onExit(name: string, { how }: Exit, was: ProcessState): void {
    const { write } = this.#options;
    const wasFirstRun = this.#startup.inFirstRun.delete(name);
    const { wasRemoved } = this.#members.get(name).process;
    if (was === 'stopping' && this.#startup.isMoving) return;
    if (was === 'stopping') return write(`keel: ${name} ended`);
    if (was === 'up' || !wasFirstRun) {
      if (wasRemoved) return write(`keel: ${name} ended, because it was removed from the cluster`);
      return write(`keel: ${name} stopped unexpectedly: ${how}; "keel cluster restart ${name}" starts it again`);
    }
    const { dataDir } = this.#members.get(name).settings;
    const reason = wasRemoved
      ? `${dataDir} has the data of a member that was removed; delete ${name} from ${this.#members.config.file}, or move that directory away`
      : `${how}; see its last lines above`;
    this.#fail(`${name} failed to start: ${reason}. Stopping the others`);
  }

  /** Without the run file, no command could reach the cluster any more. */
  #stopIfLost(): void {
    if (this.#stopping !== null || !this.#runFile?.isLost) return;
    const path = runFilePath(this.#members.config.dataDir);
    this.#fail(`${path} was deleted, overwritten or moved away, so the cluster stops`);
  }

  #fail(reason: string): void {
    this.#options.write(`keel: ${reason}`);
    this.#failed = true;
    void this.stop();
  }

  #watch(): void {
    const look = async (): Promise<void> => {
      await this.#printNews();
      if (this.#stopping === null) this.#watch();
    };
    this.#timer = setTimeout(() => void look(), this.#news.hasBegun ? STATUS_MS : STATUS_MS / 4);
  }

  async #printNews(): Promise<void> {
    const { status } = await this.#members.view();
    if (this.#stopping === null && !this.#startup.isMoving && this.#news.isNews(status))
      this.#options.write(`keel: ${statusLine(status)}`);
  }

  async #control(request: ControlRequest): Promise<string> {
    if (request.command === 'status') {
      const { status } = await this.#members.view(request.answerMs);
      return request.json ? JSON.stringify(status, null, 2) : statusLine(status);
    }
    if (request.command === 'stop' && request.member === undefined) {
      // Reply first, since the process ends with the cluster. The command waits for that end.
      setImmediate(() => void this.stop());
      return 'stopping';
    }
    if (this.#stopping !== null) throw new Error('the cluster is being stopped');
    const message = await this.#change(request);
    void this.#printNews();
    return message;
  }

  #change(request: ControlRequest): Promise<string> {
    const members = this.#members;
    const reread = (): ClusterConfig => {
      // The paths of the members and of the file may now lead into another cluster's directory.
      if (!this.#runFile?.isInPlace) {
        throw new Error(
          `${members.config.dataDir} was moved while the cluster ran; run "keel cluster stop" and "keel cluster up" first`,
        );
      }
      return this.#options.reread?.(members.config) ?? members.config;
    };
    switch (request.command) {
      case 'kill':
      case 'stop':
        return endMember(members, request);
      case 'pause':
        return pause(members, request);
      case 'resume':
        return resume(members, request);
      case 'cut':
        return cut(members, request);
      case 'slow':
        return slow(members, request);
      case 'heal':
        return heal(members);
      case 'restart':
        return this.#inTurn(() => restart(members, reread(), request.member));
      case 'add':
        return this.#inTurn(() => add(members, reread, request));
      case 'remove':
        return this.#inTurn(() => remove(members, reread(), request));
      default:
        throw new Error(
          `the running cluster is of a release without "${request.command}"; stop it, and start it again`,
        );
    }
  }

  #inTurn(change: () => Promise<string>): Promise<string> {
    const result = this.#lastChange.then(change);
    // The command that has asked gets the error.
    this.#lastChange = result.catch(() => {});
    return result;
  }

  /** Ends all faults, and stops all members cleanly. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    clearTimeout(this.#timer);
    clearInterval(this.#runFileTimer);
    const { faults } = this.#members;
    // A member that does not answer is killed in the end.
    if (faults.list().length > 0) await faults.heal().catch(() => {});
    await this.#options.beforeStop?.();
    await this.#members.close();
    this.#runFile?.remove();
    this.#server?.close();
    this.#ended(this.#failed);
  }
}
