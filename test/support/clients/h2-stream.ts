import * as http2 from 'node:http2';
import { gunzipSync, gzipSync } from 'node:zlib';
import { Inbox } from './inbox.js';

/** Response of a call, as received. */
export interface Answer {
  http: number;
  /** -1 if the call has ended without a status. */
  code: number;
  message: string;
  messages: Buffer[];
}

/** How a call has ended: gRPC's status code and its message. */
export interface Ending {
  readonly code: number;
  readonly text: string;
}

/** gRPC's libraries report a call without a status as Unavailable. */
export function endingOf({ code, message }: Answer): Ending {
  return code === -1 ? { code: 14, text: 'the call was broken off' } : { code, text: message };
}

/** A message with its five bytes in front. */
export function framed(message: Buffer, compressed = 0): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt8(compressed, 0);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

const HEAD_BYTES = 5;

/** Returns a function that takes the bytes of a stream, and calls `onMessage` with each whole message. */
export function messageReader(onMessage: (message: Buffer, wasCompressed: boolean) => void): (chunk: Buffer) => void {
  const head = Buffer.alloc(HEAD_BYTES);
  let target = head;
  let filled = 0;
  return (chunk) => {
    let at = 0;
    for (;;) {
      const copied = chunk.copy(target, filled, at);
      at += copied;
      filled += copied;
      if (filled < target.length) return;
      const whole = target;
      target = whole === head ? Buffer.allocUnsafe(head.readUInt32BE(1)) : head;
      filled = 0;
      if (whole !== head) onMessage(head[0] === 1 ? gunzipSync(whole) : whole, head[0] === 1);
    }
  };
}

export interface StreamOptions {
  readonly gzip?: boolean;
  /** Gets the bytes of the answer as they arrive. The stream then keeps no messages. */
  readonly onData?: (chunk: Buffer) => void;
}

/** One call of an `H2Client`. */
export class H2Stream {
  readonly ended: Promise<Answer>;
  /** Whether the last message that has arrived was compressed. */
  isLastCompressed = false;
  readonly #stream: http2.ClientHttp2Stream | undefined;
  readonly #gzip: boolean;
  readonly #inbox = new Inbox();

  /** @param stream undefined if the connection is gone; the call then ends at once */
  constructor(stream: http2.ClientHttp2Stream | undefined, { gzip = false, onData }: StreamOptions) {
    this.#stream = stream;
    this.#gzip = gzip;
    const keep = (message: Buffer, wasCompressed: boolean): void => {
      this.isLastCompressed = wasCompressed;
      this.#inbox.add(message);
    };
    stream?.on('data', onData ?? messageReader(keep));
    this.ended = this.#answer();
  }

  async #answer(): Promise<Answer> {
    const stream = this.#stream;
    const answer = { http: 0, code: -1, message: '', messages: this.#inbox.messages };
    if (stream !== undefined) {
      const note = (fields: http2.IncomingHttpHeaders): void => {
        answer.http ||= Number(fields[':status']);
        if (fields['grpc-status'] === undefined) return;
        answer.code = Number(fields['grpc-status']);
        answer.message = decodeURIComponent(String(fields['grpc-message'] ?? ''));
        // A stream closes only when both sides have ended it.
        stream.end();
      };
      stream.on('response', note).on('trailers', note);
      // The server is through with the call, whether we are or not.
      stream.on('end', () => stream.end());
      stream.on('error', () => {});
      await new Promise((resolve) => stream.on('close', resolve));
    }
    this.#inbox.end();
    return answer;
  }

  send(message: Buffer): void {
    if (this.#stream?.writable) this.#stream.write(this.#framed(message));
  }

  /** Sends a message, and ends the client's side of the stream with it. */
  sendLast(message: Buffer): void {
    this.endWith(this.#framed(message));
  }

  #framed(message: Buffer): Buffer {
    return this.#gzip ? framed(gzipSync(message, { level: 1 }), 1) : framed(message);
  }

  halfClose(): void {
    this.#stream?.end();
  }

  endWith(body: Buffer): void {
    this.#stream?.end(body);
  }

  cancel(): void {
    this.#stream?.close(http2.constants.NGHTTP2_CANCEL);
  }

  /** Stops taking data, so that flow control holds the server back. */
  pause(): void {
    this.#stream?.pause();
  }

  resume(): void {
    this.#stream?.resume();
  }

  /** The next message; null when the call is over, 'silence' if nothing came in time. @param ms default: no limit */
  next(ms?: number): Promise<Buffer | null | 'silence'> {
    return this.#inbox.next(ms);
  }
}
