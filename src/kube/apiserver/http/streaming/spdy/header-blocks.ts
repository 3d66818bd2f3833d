/**
 * Names and values of a stream's headers. All blocks of one direction are one zlib stream, flushed after each block.
 * Uncompressed: count (32 bits), then for each header the name's length, the name, the value's length, the value.
 * Source: SPDY protocol draft 3.1, section 2.6.10.
 */
import type { Inflate } from 'node:zlib';
import { constants, createInflate } from 'node:zlib';
import { DICTIONARY } from './dictionary.js';
import { SpdyError } from './frames.js';

const BLOCK_BYTES_MAX = 64 * 1024;
const HEADERS_MAX = 100;

export class HeaderBlockReader {
  readonly #inflate: Inflate;
  #pieces: Buffer[] = [];
  #size = 0;

  constructor() {
    this.#inflate = createInflate({ dictionary: DICTIONARY, flush: constants.Z_SYNC_FLUSH });
    this.#inflate.on('data', (piece: Buffer) => {
      this.#size += piece.length;
      this.#pieces.push(piece);
      if (this.#size > BLOCK_BYTES_MAX) this.#inflate.destroy(new SpdyError('a header block that is too large'));
    });
    this.#inflate.on('error', () => {});
  }

  /**
   * Call for one block at a time, in the order received.
   * @returns names in lower case
   * @throws SpdyError
   */
  async read(block: Buffer): Promise<Map<string, string>> {
    await new Promise<void>((resolve, reject) => {
      const inflate = this.#inflate;
      const fail = (): void => reject(new SpdyError(`a header block that cannot be read: ${inflate.errored?.message}`));
      if (inflate.destroyed) return fail();
      inflate.once('close', fail);
      inflate.write(block, () => {
        // The last `data` event may follow the callback.
        setImmediate(() => {
          inflate.off('close', fail);
          if (inflate.destroyed) fail();
          else resolve();
        });
      });
    });
    const bytes = Buffer.concat(this.#pieces);
    this.#pieces = [];
    this.#size = 0;
    return headersOf(bytes);
  }

  close(): void {
    this.#inflate.destroy();
  }
}

/** @throws SpdyError */
function headersOf(bytes: Buffer): Map<string, string> {
  let at = 0;
  const number = (): number => {
    if (at + 4 > bytes.length) throw new SpdyError('a header block that ends too soon');
    at += 4;
    return bytes.readUInt32BE(at - 4);
  };
  const text = (): string => {
    const length = number();
    if (length > bytes.length - at) throw new SpdyError('a header block that ends too soon');
    at += length;
    return bytes.toString('utf8', at - length, at);
  };
  const count = number();
  if (count > HEADERS_MAX) throw new SpdyError(`${count} headers`);
  const headers = new Map<string, string>();
  for (let i = 0; i < count; i++) {
    const name = text();
    headers.set(name.toLowerCase(), text());
  }
  return headers;
}

/** RFC 1950: deflate, no dictionary. */
const ZLIB_HEAD = Buffer.from([0x78, 0x01]);
/** RFC 1951: a stored block with the number 0, then an empty one, which is a flush. */
const NO_HEADERS = Buffer.from([0, 4, 0, 0xfb, 0xff, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]);

/** Blocks without headers, the only ones that this server sends. */
export class EmptyBlockWriter {
  #begun = false;

  next(): Buffer {
    if (this.#begun) return NO_HEADERS;
    this.#begun = true;
    return Buffer.concat([ZLIB_HEAD, NO_HEADERS]);
  }
}
