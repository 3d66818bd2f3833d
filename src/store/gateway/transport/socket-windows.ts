import type { Socket } from 'node:net';
import type { ClientMonitor } from '../../../base/memory/index.js';
import { SendWindow } from '../../../base/memory/index.js';
import { remoteOf } from '../../../base/util/net/addresses.js';
import { endsOf, resetConnection } from '../../../base/util/net/tcp-reset.js';

/** Bounds of the time for which a blocked socket waits for the next poll. */
const POLL_MS_MIN = 2;
const POLL_MS_MAX = 1000;
/** The pause after a poll is the poll's duration times this factor. A poll takes longer the more sockets the machine has. */
const PAUSE_FACTOR = 2;
/**
 * Send windows grow slowly: the kernel of a stalled client may acknowledge half a megabyte, and hundreds of such clients must not take
 * all the capacity.
 */
const GROWTH = 1 / 8;

/** Returns the unacknowledged bytes of each of the machine's connections of one address family, keyed by `endsOf`. */
export type ReadSendQueues = (family: string) => Promise<ReadonlyMap<string, number>>;

interface Polled {
  readonly socket: Socket;
  readonly ends: string;
  readonly family: string;
  readonly window: SendWindow;
  readonly blocked: Set<() => void>;
  /** Poll interval. It doubles with each poll that finds no newly acknowledged bytes. */
  pollMs: number;
}

/**
 * The send windows of HTTP/1.1 and WebSocket connections. HTTP/1.1 has no acknowledgement of its own, so the kernel is
 * polled for what has arrived, as long as any bytes are in flight.
 */
export class SocketWindows {
  readonly monitor: ClientMonitor;
  readonly #read: ReadSendQueues | null;
  readonly #sockets = new WeakMap<Socket, Polled>();
  readonly #inFlight = new Set<Polled>();
  #timer: NodeJS.Timeout | undefined;
  #pollAt = Number.POSITIVE_INFINITY;
  /** Earliest time of the next poll. Infinity while a poll runs. */
  #pauseEndsAt = 0;

  /** @param read null on a system that does not report its send queues. Sockets then have no send windows. */
  constructor(monitor: ClientMonitor, read: ReadSendQueues | null) {
    this.monitor = monitor;
    this.#read = read;
  }

  /** Reserves at most `bytesMax` bytes of the send window. If it returns 0, it calls `resume` when there may be room again. */
  take(socket: Socket, bytesMax: number, resume: () => void): number {
    if (this.#read === null || socket.destroyed || socket.localPort === undefined) return bytesMax;
    const polled = this.#sockets.get(socket) ?? this.#open(socket);
    const bytes = Math.max(0, Math.min(bytesMax, polled.window.room));
    if (bytes === 0) {
      polled.blocked.add(resume);
      this.#pollWithin(polled.pollMs);
    } else if (polled.window.wrote(bytes)) {
      this.#inFlight.add(polled);
      this.#pollWithin(POLL_MS_MAX);
    }
    return bytes;
  }

  #open(socket: Socket): Polled {
    const window = new SendWindow(this.monitor, remoteOf(socket), () => resetConnection(socket));
    window.growth = GROWTH;
    const family = socket.remoteFamily ?? '';
    const polled: Polled = { socket, ends: endsOf(socket), family, window, blocked: new Set(), pollMs: POLL_MS_MIN };
    this.#sockets.set(socket, polled);
    // Keep the window open while bytes are in flight: the kernel holds the bytes of a closed socket until they arrive.
    socket.once('close', () => this.#inFlight.has(polled) || window.close());
    return polled;
  }

  #pollWithin(ms: number): void {
    const now = performance.now();
    const at = Math.max(now + ms, this.#pauseEndsAt);
    if (at >= this.#pollAt) return;
    this.#pollAt = at;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#poll(), at - now).unref();
  }

  async #poll(): Promise<void> {
    const start = performance.now();
    this.#pollAt = this.#pauseEndsAt = Number.POSITIVE_INFINITY;
    for (const family of new Set([...this.#inFlight].map((polled) => polled.family))) {
      const sockets = [...this.#inFlight].filter((polled) => polled.family === family);
      const written = sockets.map(({ window }) => window.writtenBytes);
      // If the read fails, as it does without a free file descriptor, count all bytes as acknowledged. Otherwise clients could be blocked
      // forever.
      const queues = await this.#read!(family).catch(() => new Map<string, number>());
      for (const [i, polled] of sockets.entries()) this.#acknowledge(polled, written[i]!, queues.get(polled.ends) ?? 0);
    }
    const end = performance.now();
    this.#pauseEndsAt = end + PAUSE_FACTOR * (end - start);
    for (const { blocked, pollMs } of this.#inFlight) this.#pollWithin(blocked.size > 0 ? pollMs : POLL_MS_MAX);
  }

  #acknowledge(polled: Polled, writtenBytes: number, queuedBytes: number): void {
    const { window, socket, blocked } = polled;
    const { pendingBytes } = window;
    window.acknowledge(writtenBytes - queuedBytes);
    polled.pollMs = window.pendingBytes < pendingBytes ? POLL_MS_MIN : Math.min(2 * polled.pollMs, POLL_MS_MAX);
    if (window.pendingBytes === 0) {
      this.#inFlight.delete(polled);
      if (socket.destroyed) window.close();
    }
    for (const resume of [...blocked]) {
      blocked.delete(resume);
      resume();
    }
  }
}
