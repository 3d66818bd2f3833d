import type { Conn, IoError } from '../../../base/util/interfaces/env.js';

/** A connection that is handed out before its socket exists. */
export class PendingConn implements Conn {
  onOpen: (() => void) | null = null;
  onData: ((chunk: Buffer) => void) | null = null;
  onClose: ((err: IoError | null) => void) | null = null;
  onDrain: (() => void) | null = null;
  onClosingSoon?: () => void;
  remote: string;
  isDestroyed = false;
  #conn: Conn | null = null;

  constructor(remote: string) {
    this.remote = remote;
  }

  open(conn: Conn): void {
    this.#conn = conn;
    conn.onData = (chunk) => this.onData?.(chunk);
    conn.onDrain = () => this.onDrain?.();
    conn.onClose = (err) => this.onClose?.(err);
    conn.onClosingSoon = () => this.onClosingSoon?.();
    this.onOpen?.();
  }

  write(chunks: Buffer[]): boolean {
    return this.#conn?.write(chunks) ?? false;
  }

  get pendingBytes(): number {
    return this.#conn?.pendingBytes ?? 0;
  }

  pause(): void {
    this.#conn?.pause();
  }

  resume(): void {
    this.#conn?.resume();
  }

  destroy(): void {
    this.isDestroyed = true;
    this.#conn?.destroy();
  }
}
