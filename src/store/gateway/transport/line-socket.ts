import type { Socket } from 'node:net';
import { WebSocket } from 'ws';

export const NEWLINE: Buffer = Buffer.from('\n');
/** First byte of a text frame that is a whole message, and the marks of its longer lengths (RFC 6455 section 5.2). */
const FINAL_TEXT = 0x81;
const LENGTH_16 = 126;
const LENGTH_64 = 127;
/**
 * Clients limit the fragments of a message: ws accepts 16,384. So each fragment but the last has a minimum size, which grows with the
 * message. A message of 4 GiB then has fewer than 14,000 fragments.
 */
const FRAGMENT_BYTES_MIN = 8 << 10;
const FRAGMENT_SHARE_MIN = 1 / 2048;

/**
 * WebSocket that sends lines piece by piece, without their newlines. A line of known length is one frame, as in etcd, because some
 * clients parse each frame by itself. ws can only send a frame that is whole in memory, so this class writes such frames itself.
 */
export class LineSocket extends WebSocket {
  /** Lengths of the lines that have not begun, and the bytes still to come of the current line. */
  readonly #announced: number[] = [];
  #restBytes = 0;
  readonly #afterFrame: (() => void)[] = [];
  /** For a message of unknown length: its bytes so far, and the pieces of a fragment that is still too small to send. */
  #messageBytes = 0;
  readonly #fragment: Buffer[] = [];
  #fragmentBytes = 0;

  get isWithinFrame(): boolean {
    return this.#restBytes > 0;
  }

  /** Declares the length of the next line, including its newline. */
  announce(lineBytes: number): void {
    this.#announced.push(lineBytes);
  }

  /** Sends the next bytes of one line. If no line was announced, they are sent in fragments, up to `endFragments`. */
  sendPiece(piece: Buffer, socket: Socket): void {
    if (this.readyState !== WebSocket.OPEN) return;
    if (!this.isWithinFrame && this.#announced.length === 0) return this.#addToFragment(piece);
    socket.cork();
    if (!this.isWithinFrame) {
      this.#restBytes = this.#announced.shift()!;
      socket.write(frameHead(this.#restBytes - NEWLINE.length));
    }
    this.#restBytes -= piece.length;
    socket.write(this.isWithinFrame ? piece : piece.subarray(0, -NEWLINE.length));
    socket.uncork();
    if (!this.isWithinFrame) for (const send of this.#afterFrame.splice(0)) send();
  }

  endFragments(): void {
    if (this.#messageBytes > 0) this.send(Buffer.concat(this.#fragment.splice(0)), { binary: false, fin: true });
  }

  /** Delays a control frame until it cannot become part of another frame's payload. */
  betweenFrames(send: () => void): void {
    if (this.isWithinFrame) this.#afterFrame.push(send);
    else send();
  }

  /** ws also calls this method itself, to answer the client's close frame. */
  override close(code?: number, reason?: string | Buffer): void {
    this.betweenFrames(() => super.close(code, reason));
  }

  #addToFragment(piece: Buffer): void {
    this.#messageBytes += piece.length;
    this.#fragmentBytes += piece.length;
    if (this.#fragmentBytes >= Math.max(FRAGMENT_BYTES_MIN, FRAGMENT_SHARE_MIN * this.#messageBytes)) {
      const earlier = this.#fragment.splice(0);
      this.#fragmentBytes = 0;
      this.send(earlier.length === 0 ? piece : Buffer.concat([...earlier, piece]), { binary: false, fin: false });
    } else {
      // Copy the piece: a subarray would keep its whole chunk in memory while the client stalls.
      this.#fragment.push(Buffer.from(piece));
    }
  }
}

function frameHead(length: number): Buffer {
  if (length < LENGTH_16) return Buffer.from([FINAL_TEXT, length]);
  if (length <= 0xffff) return Buffer.from([FINAL_TEXT, LENGTH_16, length >> 8, length & 0xff]);
  const head = Buffer.alloc(10);
  head.set([FINAL_TEXT, LENGTH_64]);
  head.writeBigUInt64BE(BigInt(length), 2);
  return head;
}
