import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import type { Clock, Net, TimerHandle, Timers } from '../../base/util/interfaces/env.js';
import type { Rng } from '../../base/util/rng.js';
import type { NewClientMessage } from '../../client/calls/diagnostics.js';
import { newClient } from '../../client/calls/diagnostics.js';
import type { Dialer } from '../../client/index.js';
import type { Incarnation } from '../env/engine.js';
import { WALL_START } from '../env/objects.js';
import type { ClientStage } from '../stage/client-stage.js';
import { userLine } from './user-line.js';

/** Code takes no virtual time, so a loop that waits for the clock without an `await` would never end. */
const CLOCK_READS_MAX = 1_000_000;

const context = new AsyncLocalStorage<SimProcess>();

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

/** A wait of a process in real time. */
export interface RealWait {
  readonly kind: 'timer' | 'response';
  readonly line: string | undefined;
  isPending(): boolean;
  /** Whether the program has canceled it because virtual time ran ahead, as a service's `stop()` or a timeout does. */
  wasGivenUp?(): boolean;
}

export interface Supervisor {
  /** Starts the function of the process again. */
  restart(): void;
  /** Resolves the promise of the process. */
  finish(): void;
}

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
  readonly rng: Rng;
  /** The numbers of node:crypto. A draw from `rng` would change the runs that earlier releases have printed. */
  readonly cryptoRng: Rng;
  /** The types of the real I/O that it has started. */
  readonly realIo = new Set<string>();
  readonly realWaits: RealWait[] = [];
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
  #clockReads = 0;

  constructor(stage: ClientStage, name: string, host: string) {
    this.#stage = stage;
    this.name = name;
    this.host = host;
    this.rng = stage.cluster.rng.split(host);
    this.cryptoRng = this.rng.split('crypto');
    const { life, timers, net } = stage.addHost(host, (event) => {
      this.#clockReads = 0;
      noteExitCode();
      this.enter(event);
      this.enter(claimExitCode);
    });
    this.life = life;
    this.timers = timers;
    this.waits = timers;
    this.net = net;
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
  }

  /** `process.exit`. Only an exception can stop the running code, and `fail` ignores it. */
  exit(code: number | string | undefined): never {
    claimExitCode();
    const status = Number(code ?? this.exitCode);
    const error = new Error(`${this.name} has called process.exit(${status}) at ${userLine()}`);
    if (this.supervisor === null) this.fail(error);
    else if (this.life.alive) {
      this.#stage.recorder?.fault(error.message);
      if (status === 0) this.supervisor.finish();
      else void this.#stage.sleep(RESTART_MS).then(this.supervisor.restart);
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

  /** The timeout of a call that the test has made through a service's handler outlives that service, so the call fails after a crash. */
  #clientTimers(): Timers {
    const { timers, life } = this;
    const pending = new Set<TimerHandle>();
    return {
      defer: timers.defer,
      set: (delayMs, fire) => {
        const caller = currentProcess();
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
          if (recorder !== null) this.linesOnWire.set(wireKey(path, request), this.lineOf(request));
          if (this.hasReturned && userLine() !== undefined) this.lateRequests.add(wireKey(path, request));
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
