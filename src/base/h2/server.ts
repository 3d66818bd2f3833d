import type { AdmissionLimits } from '../memory/index.js';
import { Admission, ClientMonitor } from '../memory/index.js';
import type { Clock, TimerHandle, Timers } from '../util/interfaces/env.js';
import type { ConnectionHost } from './connection.js';
import { Connection } from './connection.js';
import type { CutOff } from './cut-off.js';
import { cutOffOf } from './cut-off.js';
import { DeadlineWheel } from './deadline-wheel.js';
import { ErrorCode } from './error-code.js';
import type { Handlers } from './handlers.js';
import { Inflow } from './inflow.js';
import type { Limits } from './limits.js';
import { LIMITS } from './limits.js';
import { WriteSlab } from './slab.js';
import type { Socket } from './socket.js';

export interface H2ServerOptions {
  readonly handlers: Handlers;
  /** Fields that are not given have the defaults of LIMITS. */
  readonly limits?: Partial<Limits>;
  /** Default: clients are never slowed down. */
  readonly admission?: AdmissionLimits | undefined;
  /** Default: a monitor for this server alone. */
  readonly monitor?: ClientMonitor | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Called for every connection that is closed because of its client's behaviour. */
  readonly onCutOff?: (cutOff: CutOff) => void;
  /** Called with an exception that ends its connection. Default: throws it again. */
  readonly onError?: ConnectionHost['onError'];
}

const TICK_MS = 1_000;

function rethrow(err: Error): never {
  throw err;
}

/** Serves HTTP/2 connections that others accept. Needs no network. */
export class H2Server implements ConnectionHost {
  /** A connection keeps the limits with which it has begun. */
  limits: Limits;
  readonly clock: Clock;
  readonly handlers: Handlers;
  readonly wheel: DeadlineWheel;
  readonly slab = new WriteSlab();
  readonly inflow: Inflow;
  readonly admission: Admission;
  readonly monitor: ClientMonitor;
  readonly onCutOff: (cutOff: CutOff) => void;
  readonly onError: ConnectionHost['onError'];
  readonly #timers: Timers;
  readonly #connections = new Set<Connection>();
  #scheduled: Connection[] = [];
  #spare: Connection[] = [];
  #ticker: TimerHandle | null = null;
  /** The scheduled connections will get their turn, by a deferred call or by an announced `flush`. */
  #isTurnDue = false;
  #closing = false;
  #graceTimer: TimerHandle | null = null;
  #onClosed: (() => void)[] = [];
  readonly #tick = (): void => {
    this.#ticker = null;
    const now = this.clock.now();
    for (const connection of this.#connections) connection.tick(now);
    this.monitor.check(now);
    this.#boundRequests();
    if (this.#connections.size > 0) this.#ticker ??= this.#timers.set(TICK_MS, this.#tick);
  };
  /** Lets every connection with work write once. */
  readonly #turn = (): void => {
    this.#isTurnDue = false;
    const turns = this.#scheduled;
    this.#scheduled = this.#spare;
    for (const connection of turns) {
      connection.isScheduled = false;
      try {
        connection.turn();
      } catch (err) {
        connection.broke(err as Error);
      }
    }
    turns.length = 0;
    this.#spare = turns;
  };

  constructor({
    handlers,
    limits,
    admission,
    monitor,
    clock,
    timers,
    onCutOff = () => {},
    onError = rethrow,
  }: H2ServerOptions) {
    this.handlers = handlers;
    this.limits = { ...LIMITS, ...limits };
    this.clock = clock;
    this.onCutOff = onCutOff;
    this.onError = onError;
    this.#timers = timers;
    this.inflow = new Inflow(clock, timers);
    this.admission = new Admission(clock, timers, admission);
    this.monitor = monitor ?? this.#ownMonitor();
    this.wheel = new DeadlineWheel(clock, timers);
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  /** Called when the listener accepts a connection of any kind, since others may wait behind it (Inflow). */
  connecting(): void {
    this.inflow.connected();
  }

  /**
   * Serves a connection, and closes it.
   * @param initialBytes bytes that were already read from it: the start of the preface, or null
   * @returns the connection, whose `drain` sends GOAWAY and closes it after its last call
   */
  accept(socket: Socket, initialBytes: Buffer | null = null): { drain(): void } {
    const connection = new Connection(this, socket);
    this.#connections.add(connection);
    this.#ticker ??= this.#timers.set(TICK_MS, this.#tick);
    connection.open(initialBytes);
    if (this.#closing) connection.drain();
    return connection;
  }

  /** Announces a `flush` in this turn, so that the responses until then need no turn of their own. */
  expectFlush(): void {
    this.#isTurnDue = true;
  }

  /** Writes the responses made so far, instead of at the end of the turn, before which more input may be handled. */
  flush(): void {
    this.#turn();
  }

  /**
   * Sends GOAWAY to every client, lets calls finish for `graceMs`, and calls back when all connections are closed.
   * Another call may shorten the time.
   */
  close(graceMs: number, cb: () => void): void {
    this.#onClosed.push(cb);
    this.#closing = true;
    for (const connection of [...this.#connections]) connection.drain();
    if (this.#graceTimer !== null) this.#timers.clear(this.#graceTimer);
    this.#graceTimer = this.#timers.set(graceMs, () => {
      for (const connection of [...this.#connections]) connection.destroy();
    });
    this.#maybeClosed();
  }

  // --- called by connections ---

  schedule(connection: Connection): void {
    this.#scheduled.push(connection);
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#timers.defer(this.#turn);
  }

  closed(connection: Connection): void {
    this.#connections.delete(connection);
    this.#maybeClosed();
  }

  #ownMonitor(): ClientMonitor {
    const queuedBytesMax = this.limits.serverBytesMax;
    const monitor = new ClientMonitor({
      queuedBytesMax,
      inFlightBytesMax: Number.POSITIVE_INFINITY,
      isUnderPressure: false,
    });
    monitor.onEvicted = (queue) => this.onCutOff(cutOffOf(queue));
    return monitor;
  }

  /** Closes the connections with the most requests until the others fit. Those that are being served have twice the bound. */
  #boundRequests(): void {
    let excess = -this.limits.serverBytesMax;
    for (const { inboundBytes } of this.#connections) excess += inboundBytes;
    if (excess <= 0) return;
    for (const connection of [...this.#connections].sort((a, b) => b.inboundBytes - a.inboundBytes)) {
      if (excess <= 0) return;
      if (connection.bytes.isSending && excess <= this.limits.serverBytesMax) continue;
      excess -= connection.inboundBytes;
      const text = 'too much memory is in use, and this connection keeps the most';
      connection.fail(ErrorCode.ENHANCE_YOUR_CALM, text, 'memory');
    }
  }

  #maybeClosed(): void {
    if (!this.#closing || this.#connections.size > 0) return;
    if (this.#graceTimer !== null) this.#timers.clear(this.#graceTimer);
    if (this.#ticker !== null) this.#timers.clear(this.#ticker);
    this.#graceTimer = null;
    this.#ticker = null;
    this.wheel.stop();
    this.admission.stop();
    for (const cb of this.#onClosed.splice(0)) this.#timers.defer(cb);
  }
}
