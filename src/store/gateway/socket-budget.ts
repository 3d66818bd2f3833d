import type { Socket } from 'node:net';
import type { Clock, TimerHandle, Timers } from '../../base/util/env.js';
import type { Family, TcpQueues } from '../../base/util/send-queues.js';
import type { Meter } from './metered-socket.js';
import { MeteredSocket } from './metered-socket.js';

/** Parts of the share: up to the first nobody is held back, and above the second clients that have stopped reading are closed. */
const CALM_PART = 1 / 4;
const FULL_PART = 1 / 2;
/** Part of the share that is written between two quick looks at the kernel's total. */
const GLANCE_PART = 1 / 32;
/** Bounds of the window that every socket has, however full the share is. */
const LEAST_WINDOW_MIN = 4 << 10;
const LEAST_WINDOW_MAX = 32 << 10;
/** Bytes that a client's system takes even if the client reads nothing. Only those beyond them earn a larger window. */
const RECEIVE_BUFFER_BYTES = 256 << 10;
/** A measurement is followed by a pause of so many times its duration, which grows with the sockets of the machine. */
const PAUSE_FACTOR = 4;
/** While only slow clients wait, the pause is longer, up to this many ms. */
const PAUSE_MS_MAX = 500;

export interface SocketBudgetParts {
  readonly queues: TcpQueues;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Called with the address of a client that is closed because it has stopped reading. */
  onCutOff(remote: string): void;
}

/**
 * Bounds the bytes that wait in the kernel for all clients together. A cgroup counts them against the member's memory limit,
 * and the kernel takes up to 4 MiB for each client that does not read.
 *
 * While the sockets hold less than a quarter of the share, every write passes. Above that each socket has a window, which grows
 * with what its client has lately taken. So a frozen client holds little, and one that reads is slowed down at worst.
 */
export class SocketBudget implements Meter {
  readonly #bytesMax: number;
  readonly #parts: SocketBudgetParts;
  readonly #sockets = new Set<MeteredSocket>();
  readonly #families = new Set<Family>();
  /** The kernel keeps the bytes of a closed connection for a while, and only its port tells that they are ours. */
  readonly #ports = new Set<number>();
  readonly #held = new Set<MeteredSocket>();
  /** Bytes that the kernel holds, at most: those of the last look, and all that were written since. */
  #total = 0;
  #writtenSinceGlance = 0;
  #timer: TimerHandle | null = null;
  /** Time at which the timer is due, and the earliest time for the next measurement. */
  #measureAt = 0;
  #pauseEndsAt = 0;

  constructor(bytesMax: number, parts: SocketBudgetParts) {
    this.#bytesMax = bytesMax;
    this.#parts = parts;
  }

  /** Meters all further writes to the socket. @param tcp the same socket, or the one below its TLS */
  add(socket: Socket, tcp: Socket): void {
    const metered = new MeteredSocket(socket, tcp, this, this.#parts.clock.now());
    this.#sockets.add(metered);
    this.#ports.add(metered.localPort);
    this.#families.add(socket.remoteFamily === 'IPv6' ? 'IPv6' : 'IPv4');
    socket.once('close', () => {
      this.#sockets.delete(metered);
      this.#held.delete(metered);
      if (this.#held.size === 0) this.#cancelTimer();
    });
  }

  get #isCalm(): boolean {
    return this.#total < this.#bytesMax * CALM_PART;
  }

  get #leastWindow(): number {
    const equalPart = (this.#bytesMax * CALM_PART) / this.#sockets.size;
    return Math.min(Math.max(equalPart, LEAST_WINDOW_MIN), LEAST_WINDOW_MAX);
  }

  // --- called by sockets ---

  roomFor({ queued, recentBytes }: MeteredSocket): number {
    if (!this.#isCalm) this.#maybeGlance();
    const free = this.#bytesMax - this.#total;
    if (this.#isCalm) return free / 4;
    const earned = Math.min(recentBytes - RECEIVE_BUFFER_BYTES, free / 2);
    return Math.max(this.#leastWindow, earned) - queued;
  }

  wrote(bytes: number): void {
    this.#total += bytes;
    this.#writtenSinceGlance += bytes;
  }

  hold(socket: MeteredSocket): void {
    this.#held.add(socket);
    const now = this.#parts.clock.now();
    this.#measureBy(Math.max(this.#pauseEndsAt, now + Math.min(socket.patienceMs(now), PAUSE_MS_MAX)));
  }

  // --- measuring ---

  /** Spares fast clients the slow measurement: most written bytes have long left. */
  #maybeGlance(): void {
    if (this.#writtenSinceGlance < this.#bytesMax * GLANCE_PART) return;
    this.#writtenSinceGlance = 0;
    this.#total = Math.min(this.#total, this.#parts.queues.upperBound());
  }

  #measureBy(at: number): void {
    if (this.#timer !== null && this.#measureAt <= at) return;
    const { clock, timers } = this.#parts;
    this.#cancelTimer();
    this.#measureAt = at;
    this.#timer = timers.set(Math.max(0, at - clock.now()), this.#onTimer);
  }

  #cancelTimer(): void {
    if (this.#timer !== null) this.#parts.timers.clear(this.#timer);
    this.#timer = null;
  }

  readonly #onTimer = (): void => {
    this.#timer = null;
    this.#measure();
    this.#closeStopped();
    for (const socket of [...this.#held]) {
      this.#held.delete(socket);
      if (this.roomFor(socket) < this.#leastWindow / 2) this.hold(socket);
      else socket.resume();
    }
  };

  #measure(): void {
    const { clock, queues } = this.#parts;
    const start = clock.now();
    const all = [...this.#families].flatMap((family) => queues.read(family));
    const ours = all.filter(({ localPort }) => this.#ports.has(localPort));
    const bytesOf = new Map(ours.map(({ localPort, remote, bytes }) => [`${localPort} ${remote}`, bytes]));
    const end = clock.now();
    for (const socket of this.#sockets) socket.measured(bytesOf.get(`${socket.localPort} ${socket.remote}`) ?? 0, end);
    this.#total = ours.reduce((sum, { bytes }) => sum + bytes, 0);
    this.#pauseEndsAt = end + PAUSE_FACTOR * (end - start);
  }

  /** Makes room for the clients that read, from those that hold the most. */
  #closeStopped(): void {
    const fullBytes = this.#bytesMax * FULL_PART;
    if (this.#total <= fullBytes) return;
    const worthClosing = this.#leastWindow / 2;
    const stopped = [...this.#sockets].filter((socket) => socket.hasStoppedReading && socket.queued >= worthClosing);
    for (const socket of stopped.sort((a, b) => b.queued - a.queued)) {
      if (this.#total <= fullBytes) return;
      this.#total -= socket.queued;
      this.#sockets.delete(socket);
      this.#held.delete(socket);
      socket.reset();
      this.#parts.onCutOff(socket.remote);
    }
  }
}
