/**
 * The little of HTTP/2 and gRPC that a load generator or a simulated client needs (RFC 9113, RFC 7541): requests whose bytes are made once
 * and repeated, and a reader that only tells messages and ends of streams apart.
 */
import { FRAME_HEAD_BYTES, FrameType, putFrameHead } from './frame.js';

/** @returns one frame with its header */
export function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const out = Buffer.allocUnsafe(FRAME_HEAD_BYTES + payload.length);
  putFrameHead(out, 0, payload.length, type, flags, stream);
  payload.copy(out, FRAME_HEAD_BYTES);
  return out;
}

/** Our SETTINGS: windows so large that flow control never holds the server back. */
export function clientSettings(): Buffer {
  const payload = Buffer.alloc(12);
  payload.writeUInt16BE(4, 0); // SETTINGS_INITIAL_WINDOW_SIZE
  payload.writeUInt32BE(0x7fffffff, 2);
  payload.writeUInt16BE(2, 6); // SETTINGS_ENABLE_PUSH
  payload.writeUInt32BE(0, 8);
  return frame(FrameType.SETTINGS, 0, 0, payload);
}

export function windowUpdate(stream: number, bytes: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(bytes, 0);
  return frame(FrameType.WINDOW_UPDATE, 0, stream, payload);
}

/** The length-prefixed, uncompressed form of one message. */
export function grpcMessage(body: Buffer): Buffer {
  const out = Buffer.allocUnsafe(5 + body.length);
  out[0] = 0;
  out.writeUInt32BE(body.length, 1);
  body.copy(out, 5);
  return out;
}

/**
 * Header blocks of one connection. A path's first block enters its fields into the peer's dynamic table, later ones
 * are six bytes of indices, as any real client would have it.
 */
export class HeaderBlocks {
  readonly #authority: string;
  /** Fields in the order they were entered; the newest has index 62. */
  readonly #entered: string[] = [];

  readonly #scheme: number;
  /** The field `token`, which is never entered: it may be larger than the table. */
  readonly #token: Buffer[];

  constructor(authority: string, isSecure = false, token?: string) {
    this.#authority = authority;
    this.#scheme = isSecure ? 0x87 : 0x86;
    this.#token = token === undefined ? [] : [Buffer.from([0]), text('token'), text(token)];
  }

  block(path: string): Buffer {
    return Buffer.concat([
      Buffer.from([0x83, this.#scheme]), // :method POST
      this.#field(':path', 4, path),
      this.#field(':authority', 1, this.#authority),
      this.#field('content-type', 31, 'application/grpc'),
      this.#field('te', 0, 'trailers'),
      ...this.#token,
    ]);
  }

  /** Would this path's block be the short one? Then it may be made once and kept. */
  settled(path: string): boolean {
    return this.#entered.includes(`:path=${path}`);
  }

  #field(name: string, staticIndex: number, value: string): Buffer {
    const known = this.#entered.indexOf(`${name}=${value}`);
    if (known >= 0) return Buffer.from([0x80 | (62 + this.#entered.length - 1 - known)]);
    this.#entered.push(`${name}=${value}`);
    if (staticIndex > 0) return Buffer.concat([Buffer.from([0x40 | staticIndex]), text(value)]);
    return Buffer.concat([Buffer.from([0x40]), text(name), text(value)]);
  }
}

/** Encodes a string of HPACK, without Huffman's code. */
function text(value: string): Buffer {
  const length = [Math.min(value.length, 127)];
  for (let rest = value.length - 127; rest >= 0; rest = rest < 128 ? -1 : rest >>> 7)
    length.push(rest < 128 ? rest : 0x80 | (rest & 0x7f));
  return Buffer.concat([Buffer.from(length), Buffer.from(value, 'latin1')]);
}
