import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import type { Clock, Net, TimerHandle, Timers } from '../../base/util/interfaces/env.js';
import type { Rng } from '../../base/util/rng.js';
import type { NewClientMessage } from '../../client/calls/diagnostics.js';
import { newClient } from '../../client/calls/diagnostics.js';
import type { Dialer } from '../../client/index.js';
import type { Incarnation } from '../env/engine.js';
import { WALL_START } from '../env/objects.js';
import type { ClientStage } from '../stage/client-stage.js';
import { Activity } from './activity.js';
import type { RealWait } from './real-waits.js';
import { userLine } from './user-line.js';
import type { WorkQueue } from './work-queue.js';

/** Code takes no virtual time, so a loop that waits for the clock without an `await` would never end. */
const CLOCK_READS_MAX = 1_000_000;

const context = new AsyncLocalStorage<SimProcess>();
/** The process that has called a service's client, while that call runs in the service. */
export const visitor = new AsyncLocalStorage<SimProcess>();

/** @returns the simulated process whose code is running, or undefined for code outside of all runs */
export function currentProcess(): SimProcess | undefined {
  return context.getStore();
}

// The subscription stays after the runs, since real I/O can wake their code later.
newClient.subscribe((message) => currentProcess()?.adopt(message as NewClientMessage));

let realExitCode: typeof process.exitCode;

function noteExitCode(): void {
  realExitCode = process.exitCode;
}

/** Gives the running process the `process.exitCode` that it has set, which would otherwise become that of the test runner. */
function claimExitCode(): void {
  if (process.exitCode === realExitCode) return;
  const caller = currentProcess();
  if (caller?.supervisor) {
    caller.exitCode = Number(process.exitCode ?? 0);
    process.exitCode = realExitCode;
  } else noteExitCode();
}

/** Node does not let anybody replace `process.exitCode`, so this hook compares it before and after each callback. */
export const exitCodeHook = createHook({ before: noteExitCode, after: claimExitCode });

export interface Supervisor {
  /** Starts the function of the process again. */
  restart(): void;
  /** Resolves the promise of the process. */
  finish(): void;
}

/** Stops the code that has called `process.exit`. */
export class ProcessExit extends Error {}

export const RESTART_MS = 1000;

export function wireKey(path: string, request: Buffer | null): string {
  return path + request?.toString('latin1');
}

/** A process from its start to its crash, or the test's own code. */
export class SimProcess {
  readonly name: string;
  /** Its name on the network, which no other start has. */
  readonly host: string;
  readonly life: Incarnation;
  readonly timers: Timers;
  /** The timers that the program sets for itself. Faults strike at them. */
  waits: Timers;
  /** The further events at which faults strike. A fault names them by `step`. */
  steps: Timers;
  readonly work: WorkQueue;
  activity = new Activity();
  /** The files that it has opened. */
  readonly descriptors = new Set<unknown>();
  readonly fileHandles = new Set<{ close(): Promise<void> }>();
  /** The number of real connections and look-ups that it has begun. */
  dials = 0;
  /** Each of these functions rejects a call that another process has made into this one. */
  readonly calls = new Set<() => void>();
  /** The types of the real I/O that it has started. */
  readonly realIo = new Set<string>();
  readonly realWaits: RealWait[] = [];
  /** Whether a real timer has woken its code, as the timer of Vitest's `expect.poll` does. */
  hasSleptInRealTime = false;
  /** Each function tells whether a real timer of Vitest's `expect.poll` or `vi.waitFor` is still running. */
  pollTimers: (() => boolean)[] = [];
  readonly clock: Clock = { now: () => this.#readClock(), wall: () => WALL_START + Math.floor(this.#readClock()) };
  net: Net;
  /** It is null for the test's own code. */
  supervisor: Supervisor | null = null;
  hasReturned = false;
  exitCode = 0;
  /** The requests that its own code has made since its function returned, by `wireKey`. The client's renewals are not among them. */
  readonly lateRequests = new Set<string>();
  /** The last line of the user's code that has made a request or set a timer. Only a recorded run follows it. */
  lastLine: string | undefined;
  /** The other process whose client this one has called last, as a test does through a service's handler. */
  callee: SimProcess | undefined;
  /** Maps each request or timer to the user's line that has made it. The client's own requests have none. */
  readonly #lines = new WeakMap<object, string>();
  /** The same for requests by `wireKey`, since only their copies reach the wire. */
  readonly linesOnWire = new Map<string, string | undefined>();
  readonly #stage: ClientStage;
  readonly #rng: Rng;
  readonly #cryptoRng: Rng;
  #clockReads = 0;
  /** The real event that has woken its code last, and the turn in which it did. */
  #waking: { readonly wait: RealWait; readonly turn: number } | undefined;
  /** The turn in which its last call of a service ended, and the number of real waits that it had then. */
  #callEnd: { readonly turn: number; readonly realWaits: number } | undefined;

  constructor(stage: ClientStage, work: WorkQueue, name: string, host: string) {
    this.work = work;
    this.#stage = stage;
    this.name = name;
    this.host = host;
    this.#rng = stage.cluster.rng.split(host);
    this.#cryptoRng = this.#rng.split('crypto');
    const { life, timers, net } = stage.addHost(host, (event) => {
      this.#clockReads = 0;
      noteExitCode();
      this.enter(event);
      this.enter(claimExitCode);
    });
    this.life = life;
    this.timers = timers;
    this.waits = timers;
    this.steps = timers;
    this.net = net;
  }

  /** A visitor draws its own numbers. */
  get rng(): Rng {
    return (visitor.getStore() ?? this).#rng;
  }

  /** The numbers of node:crypto. */
  get cryptoRng(): Rng {
    return (visitor.getStore() ?? this).#cryptoRng;
  }

  get #turn(): number {
    return this.#stage.cluster.engine.events;
  }

  sharesRunWith(other: SimProcess): boolean {
    return other.#stage === this.#stage;
  }

  /** A wait of the test counts only right after a call of a service, where the code may be that service's handler, and only while faults can strike. */
  noteRealWait(wait: RealWait): RealWait {
    const mayBeInHandler = this.#callEnd?.turn === this.#turn && !this.#stage.isHealed;
    if (this.supervisor !== null || mayBeInHandler) this.realWaits.push(wait);
    return wait;
  }

  /** What the test has started beside a call, such as a watchdog, has not held it up. */
  beginCall(service: SimProcess): void {
    this.callee = service;
    this.noteProgress();
    if (this.supervisor === null && this.#callEnd?.turn === this.#turn) this.realWaits.length = this.#callEnd.realWaits;
    this.#callEnd = undefined;
  }

  endCall(): void {
    this.#callEnd = { turn: this.#turn, realWaits: this.realWaits.length };
  }

  /** Says which real event is about to run its code. It is undefined for a module that has been loaded. */
  wake(wait: RealWait | undefined): void {
    this.#waking = wait && { wait, turn: this.#turn };
  }

  /** If the program goes on before the next simulated event, then it has waited for the real event that woke it. */
  noteProgress(isProgress = () => true): void {
    if (this.#waking?.turn === this.#turn && isProgress()) this.#waking.wait.hasResumed = true;
  }

  /** Node warns or throws if it has to close a FileHandle during garbage collection. */
  closeFiles(): void {
    for (const handle of this.fileHandles) handle.close().catch(() => {});
    this.fileHandles.clear();
  }

  /** Runs a function at once, as code of this process. */
  enter<T>(code: () => T): T {
    return context.run(this, code);
  }

  /** Runs a function in this process, in a turn of its own. */
  start<T>(main: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve) => this.timers.defer(() => resolve(main())));
  }

  /** Fails the run, unless the process has crashed. */
  fail(error: unknown): void {
    if (this.life.alive) this.#stage.fail(error);
  }

  kill(): void {
    this.life.end();
    this.#stage.cluster.net.down(this.host);
    for (const abandon of this.calls) abandon();
  }

  /** `process.exit`. Only an exception can stop the running code, and `fail` ignores it. */
  exit(code: number | string | undefined): never {
    claimExitCode();
    this.noteProgress();
    const status = Number(code ?? this.exitCode);
    const error = new ProcessExit(`${this.name} has called process.exit(${status}) at ${userLine()}`);
    if (this.supervisor === null) this.fail(error);
    else if (this.life.alive) {
      this.#stage.recorder?.fault(error.message);
      this.exitCode = status;
      if (status === 0) this.supervisor.finish();
      else void this.#stage.sleep(RESTART_MS).then(this.supervisor.restart);
      if (status !== 0) this.activity.noteExit(error.message, this.#stage.now());
      this.kill();
    }
    throw error;
  }

  /** Returns the user's line that makes a request or sets a timer now, or that did so before a retry or a repetition. */
  lineOf(requestOrTimer: object): string | undefined {
    const line = this.#lines.get(requestOrTimer) ?? userLine();
    if (line === undefined) return undefined;
    this.#lines.set(requestOrTimer, line);
    this.lastLine = line;
    return line;
  }

  /** Connects a client that this process is making to the simulated cluster, whatever its options say. */
  adopt(message: NewClientMessage): void {
    message.overrides = {
      endpoints: this.#stage.endpoints,
      dialer: this.#withLines(this.#stage.dialer(this.name, this.net, this.timers)),
      env: { clock: this.clock, timers: this.#clientTimers(), rng: this.rng.split(this.rng.u32()) },
    };
  }

  /** A timer that the client sets in the test's context, as for `close()`, outlives the service, so that the call ends after a crash. */
  #clientTimers(): Timers {
    const { timers, life } = this;
    const pending = new Set<TimerHandle>();
    return {
      defer: timers.defer,
      set: (delayMs, fire) => {
        const caller = currentProcess();
        caller?.noteProgress();
        if (caller === undefined || caller === this || caller.#stage !== this.#stage) return timers.set(delayMs, fire);
        const fireOnce = () => pending.delete(handle) && fire();
        const handle = timers.set(delayMs, fireOnce);
        pending.add(handle);
        // A service that is paused may still crash.
        const check = (): void => {
          if (!life.alive) fireOnce();
          else if (pending.has(handle)) caller.timers.set(RESTART_MS, check);
        };
        caller.timers.set(delayMs, check);
        return handle;
      },
      clear(handle) {
        pending.delete(handle);
        timers.clear(handle);
      },
    };
  }

  /** A stack trace is slow, so a search takes one only where it must know whether a request is the program's own. */
  #withLines(dialer: Dialer): Dialer {
    const { recorder } = this.#stage;
    return {
      dial: (endpoint) => {
        const connection = dialer.dial(endpoint);
        const unary = connection.unary.bind(connection);
        connection.unary = (path, request, ...rest) => {
          this.noteProgress();
          if (recorder !== null) this.linesOnWire.set(wireKey(path, request), this.lineOf(request));
          if (this.hasReturned && (this.calls.size > 0 || userLine() !== undefined))
            this.lateRequests.add(wireKey(path, request));
          return unary(path, request, ...rest);
        };
        return connection;
      },
    };
  }

  /** Each call of a client reads the clock of the process that has made the client. */
  #readClock(): number {
    const caller = currentProcess();
    if (caller !== undefined && caller !== this) caller.#noteCall(this);
    if (++this.#clockReads > CLOCK_READS_MAX) {
      throw new Error(
        `${this.name} waits for the clock in a busy loop, but virtual time passes only while code awaits a timer or a call`,
      );
    }
    return this.#stage.now();
  }

  /** The test may call a service's handler, also after that service has crashed. Any other use of a dead client is a mistake. */
  #noteCall(maker: SimProcess): void {
    const isSameRun = maker.#stage === this.#stage;
    if (isSameRun && maker.name !== this.name) this.callee = maker;
    if (maker.life.alive || this.callee === maker) return;
    const made = isSameRun ? `${this.name} made before its crash` : 'an earlier run has made';
    this.fail(
      new Error(
        `${this.name} uses a client that ${made}. Make each client inside of its process, and keep it in no global`,
      ),
    );
  }
}
