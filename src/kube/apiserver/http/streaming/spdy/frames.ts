/**
 * Frames of SPDY/3.1: 8 bytes of header, then the body.
 *   control: 0x8003, type (16 bits), flags (8), length (24)
 *   data:    stream (31 bits), flags (8), length (24)
 * Source: SPDY protocol draft 3.1, section 2.2.
 */
export const SYN_STREAM = 1;
export const SYN_REPLY = 2;
export const RST_STREAM = 3;
export const PING = 6;
export const GOAWAY = 7;

export const FLAG_FIN = 1;

const HEAD_BYTES = 8;
const CONTROL_MARK = 0x8003;
/** Kubernetes clients send no headers of this size. */
const CONTROL_BYTES_MAX = 16 * 1024;
const EMPTY = Buffer.alloc(0);

export interface ControlFrame {
  readonly type: number;
  readonly flags: number;
  readonly body: Buffer;
}

/** Part of a data frame, as received. `fin` is only set on the last part. */
export interface DataPiece {
  readonly stream: number;
  readonly bytes: Buffer;
  readonly fin: boolean;
}

/** Protocol violation, after which the connection is unusable. */
export class SpdyError extends Error {
  override readonly name = 'SpdyError';
}

/** Splits a byte stream into frames, whatever its chunks. */
export class FrameReader {
  /** Incomplete frame header or control frame. */
  #rest: Buffer = EMPTY;
  #stream = 0;
  #fin = false;
  /** Bytes of the current data frame still to come. */
  #left = 0;

  /** Iterate to the end before the next call. @throws SpdyError */
  *read(chunk: Buffer): Generator<ControlFrame | DataPiece, void> {
    let bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    this.#rest = EMPTY;
    for (;;) {
      if (this.#left > 0) {
        if (bytes.length === 0) return;
        const piece = bytes.subarray(0, this.#left);
        bytes = bytes.subarray(piece.length);
        this.#left -= piece.length;
        yield { stream: this.#stream, bytes: piece, fin: this.#fin && this.#left === 0 };
        continue;
      }
      const length = bytes.length < HEAD_BYTES ? 0 : bytes.readUIntBE(5, 3);
      const control = bytes.length > 0 && (bytes[0] as number) >= 0x80;
      if (control && length > CONTROL_BYTES_MAX) throw new SpdyError(`a control frame of ${length} bytes`);
      if (bytes.length < HEAD_BYTES + (control ? length : 0)) {
        // Copied, since a few bytes would keep the whole chunk in memory.
        this.#rest = Buffer.from(bytes);
        return;
      }
      const flags = bytes[4] as number;
      if (control) {
        if (bytes.readUInt16BE(0) !== CONTROL_MARK) throw new SpdyError('a frame of another version');
        const type = bytes.readUInt16BE(2);
        const body = bytes.subarray(HEAD_BYTES, HEAD_BYTES + length);
        bytes = bytes.subarray(HEAD_BYTES + length);
        yield { type, flags, body };
        continue;
      }
      this.#stream = bytes.readUInt32BE(0);
      this.#fin = (flags & FLAG_FIN) !== 0;
      this.#left = length;
      bytes = bytes.subarray(HEAD_BYTES);
      if (length === 0) yield { stream: this.#stream, bytes: EMPTY, fin: this.#fin };
    }
  }
}

export function controlFrame(type: number, flags: number, ...body: readonly Buffer[]): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt16BE(CONTROL_MARK, 0);
  head.writeUInt16BE(type, 2);
  return finished(head, flags, body);
}

/** @param bytes less than 16 MiB */
export function dataFrame(stream: number, flags: number, bytes: Buffer): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt32BE(stream, 0);
  return finished(head, flags, [bytes]);
}

function finished(head: Buffer, flags: number, body: readonly Buffer[]): Buffer {
  head[4] = flags;
  head.writeUIntBE(
    body.reduce((sum, one) => sum + one.length, 0),
    5,
    3,
  );
  return Buffer.concat([head, ...body]);
}

export function uint32(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length);
  values.forEach((value, i) => void bytes.writeUInt32BE(value, 4 * i));
  return bytes;
}
