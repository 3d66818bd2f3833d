import type { Conn, IoError } from '../util/interfaces/env.js';

/** A connection that is dialed only once `ready` has resolved. It keeps earlier calls until then. */
export class DeferredConn implements Conn {
  onOpen: Conn['onOpen'] = null;
  onData: Conn['onData'] = null;
  onClose: Conn['onClose'] = null;
  onDrain: Conn['onDrain'] = null;
  onClosingSoon?: () => void;
  #conn: Conn | null = null;
  readonly #unsent: Buffer[] = [];
  #isPaused = false;
  #isDestroyed = false;

  constructor(ready: Promise<void>, dial: () => Conn) {
    void ready.then(() => {
      if (this.#isDestroyed) return this.onClose?.(null);
      try {
        this.#attach(dial());
      } catch (err) {
        this.onClose?.(err as IoError);
      }
    });
  }

  #attach(conn: Conn): void {
    this.#conn = conn;
    conn.onOpen = () => this.onOpen?.();
    conn.onData = (chunk) => this.onData?.(chunk);
    conn.onClose = (err) => this.onClose?.(err);
    conn.onDrain = () => this.onDrain?.();
    conn.onClosingSoon = () => this.onClosingSoon?.();
    if (this.#isPaused) conn.pause();
    if (this.#unsent.length > 0 && conn.write(this.#unsent.splice(0))) this.onDrain?.();
  }

  get remote(): string {
    return this.#conn?.remote ?? '';
  }

  get pendingBytes(): number {
    return this.#conn?.pendingBytes ?? this.#unsent.reduce((sum, { length }) => sum + length, 0);
  }

  write(chunks: Buffer[]): boolean {
    if (this.#conn !== null) return this.#conn.write(chunks);
    this.#unsent.push(...chunks);
    return false;
  }

  pause(): void {
    this.#isPaused = true;
    this.#conn?.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#conn?.resume();
  }

  destroy(): void {
    this.#isDestroyed = true;
    this.#conn?.destroy();
  }
}
