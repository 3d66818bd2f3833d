import { Duplex } from 'node:stream';

/** Stream that Node's HTTP client and server take for a socket. It keeps no process alive. */
export abstract class StreamSocket extends Duplex {
  #idleMs = 0;
  #idle: ReturnType<typeof setTimeout> | undefined;

  constructor() {
    super({ allowHalfOpen: false });
    this.once('close', () => clearTimeout(this.#idle));
  }

  /** Emits `timeout` after this time without data; 0 turns it off. */
  setTimeout(ms: number, listener?: () => void): this {
    this.#idleMs = ms;
    if (listener !== undefined && ms === 0) this.removeListener('timeout', listener);
    else if (listener !== undefined) this.once('timeout', listener);
    this.touch();
    return this;
  }

  /** Data went in or out: the idle time starts anew. */
  protected touch(): void {
    clearTimeout(this.#idle);
    if (this.#idleMs > 0 && !this.destroyed) {
      this.#idle = setTimeout(() => this.emit('timeout'), this.#idleMs);
      this.#idle.unref();
    }
  }

  // Called by Node's HTTP agent for idle connections.
  setKeepAlive = (): this => this;
  setNoDelay = (): this => this;
  ref = (): this => this;
  unref = (): this => this;
}
