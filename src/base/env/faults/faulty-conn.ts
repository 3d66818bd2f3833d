import type { Conn, IoError } from '../../util/interfaces/env.js';
import { DelayLine } from './delay-line.js';

export interface LinkFault {
  /** A silent cut holds everything until it ends, as TCP retransmits. The other kind resets connections, and refuses dials. */
  readonly cut: 'silent' | 'reset' | null;
  /** The delay in each direction. */
  readonly delayMs: number;
}

/** With more bytes in flight, the sender has to wait. This is the largest send buffer of a socket on Linux. */
const WINDOW_BYTES = 4 << 20;

/** A dialed connection on a link that can be cut or slowed. The dial and the close cross that link just as the bytes do. */
export class FaultyConn implements Conn {
  onOpen: Conn['onOpen'] = null;
  onData: Conn['onData'] = null;
  onClose: Conn['onClose'] = null;
  onDrain: Conn['onDrain'] = null;
  onClosingSoon?: () => void;
  readonly #outgoing = new DelayLine();
  readonly #incoming = new DelayLine();
  readonly #onGone: () => void;
  /** Null until the dial has crossed the link. */
  #conn: Conn | null = null;
  #outgoingBytes = 0;
  #incomingBytes = 0;
  #isSocketFull = false;
  #awaitsDrain = false;
  #isPaused = false;
  #isClosed = false;

  /** @param onGone is called when no change of the fault can matter any more */
  constructor(fault: LinkFault, dial: () => Conn, onGone: () => void) {
    this.#onGone = onGone;
    this.setFault(fault);
    this.#outgoing.send(() => {
      if (!this.#isClosed) this.#attach(dial());
    });
  }

  setFault({ cut, delayMs }: LinkFault): void {
    for (const line of [this.#outgoing, this.#incoming]) line.setDelay(cut === null ? delayMs : Infinity);
    if (cut !== 'reset') return;
    this.#conn?.destroy();
    const code = this.#conn === null ? 'ECONNREFUSED' : 'ECONNRESET';
    this.#closeSoon(Object.assign(new Error(`${code}: the link is cut`), { code }));
    setImmediate(this.#onGone);
  }

  #attach(conn: Conn): void {
    this.#conn = conn;
    conn.onOpen = () => this.#receive(() => this.onOpen?.());
    conn.onClosingSoon = () => this.onClosingSoon?.();
    conn.onData = (chunk) => {
      if (this.#isClosed) return;
      if (this.#incoming.isDirect) return this.onData?.(chunk);
      this.#countIncoming(chunk.length);
      this.#receive(() => {
        this.#countIncoming(-chunk.length);
        this.onData?.(chunk);
      });
    };
    conn.onDrain = () => {
      this.#isSocketFull = false;
      this.#maybeDrain();
    };
    conn.onClose = (err) =>
      this.#receive(() => {
        this.#isClosed = true;
        this.#onGone();
        this.onClose?.(err);
      });
    if (this.#isPaused) conn.pause();
  }

  #receive(deliver: () => void): void {
    this.#incoming.send(() => {
      if (!this.#isClosed) deliver();
    });
  }

  #countIncoming(bytes: number): void {
    this.#incomingBytes += bytes;
    this.#pauseOrResume();
  }

  #pauseOrResume(): void {
    if (this.#isPaused || this.#incomingBytes > WINDOW_BYTES) this.#conn?.pause();
    else this.#conn?.resume();
  }

  get remote(): string {
    return this.#conn?.remote ?? '';
  }

  get pendingBytes(): number {
    return this.#outgoingBytes + (this.#conn?.pendingBytes ?? 0);
  }

  write(chunks: Buffer[]): boolean {
    if (this.#isClosed) return false;
    if (this.#outgoing.isDirect) {
      this.#writeToSocket(chunks);
    } else {
      const bytes = Buffer.concat(chunks);
      this.#outgoingBytes += bytes.length;
      this.#outgoing.send(() => {
        this.#outgoingBytes -= bytes.length;
        this.#writeToSocket([bytes]);
        this.#maybeDrain();
      });
    }
    if (this.#hasRoom) return true;
    this.#awaitsDrain = true;
    return false;
  }

  #writeToSocket(chunks: Buffer[]): void {
    this.#isSocketFull = this.#conn?.write(chunks) !== true;
  }

  get #hasRoom(): boolean {
    return !this.#isSocketFull && this.#outgoingBytes <= WINDOW_BYTES;
  }

  #maybeDrain(): void {
    if (!this.#awaitsDrain || !this.#hasRoom || this.#isClosed) return;
    this.#awaitsDrain = false;
    this.onDrain?.();
  }

  pause(): void {
    this.#isPaused = true;
    this.#pauseOrResume();
  }

  resume(): void {
    this.#isPaused = false;
    this.#pauseOrResume();
  }

  destroy(): void {
    if (this.#isClosed) return;
    this.#closeSoon(null);
    const conn = this.#conn;
    if (conn === null) return this.#onGone();
    this.#outgoing.send(() => {
      conn.destroy();
      this.#onGone();
    });
  }

  #closeSoon(err: IoError | null): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    setImmediate(() => this.onClose?.(err));
  }
}
