/*
 * A frame between members:
 *
 *   0        4      5
 *   +--------+------+-------------------+
 *   | length | type | payload           |     length: u32 little endian, of type and payload
 *   +--------+------+-------------------+
 */

import { isMalformed } from './malformed.js';

export const FrameType = {
  /** First frame of a dialer, msgpack: its identity and the member it expects; see handshake.ts. */
  Hello: 1,
  /** Accepts a Hello. */
  Welcome: 2,
  /** Refuses a Hello with a reason. The dialer then closes the connection. */
  Refuse: 3,
  /** Raft messages; see envelope.ts. */
  Messages: 4,
  /** Proposals of a follower: u32 count, a u32 length for each proposal, then the bytes of all proposals. */
  Forward: 5,
  /** msgpack [id, kind, body] */
  Request: 6,
  /** msgpack [id, error or null, body] */
  Reply: 7,
  /** Bytes of a snapshot. */
  Chunk: 8,
  /** The snapshot is complete. */
  ChunkEnd: 9,
  /** Acknowledges a stored chunk. */
  ChunkTaken: 10,
  /** Result of a snapshot, msgpack: error text or null. */
  ChunkDone: 11,
  Ping: 12,
  Pong: 13,
  /** Tells the dialer that its bytes are arriving. On a slow link, the next ping or the end of a frame may be a long way off. */
  Alive: 14,
  /** A term as f64, then a Forward payload. The proposals are appended in that term or not at all. Sent only if the Welcome allows. */
  ForwardInTerm: 15,
  /** Asks the dialer for a connection in the other direction (reverse-dials.ts). Sent only if the dialer's Hello allows. */
  DialBack: 16,
  /** Tells the dialer of a link that this connection will close in a few seconds, so that it dials anew. */
  GoAway: 17,
} as const;

export const FRAME_HEADER_BYTES = 5;
/** Largest frame that a member sends. A longer frame closes the connection. */
export const FRAME_BYTES_MAX = 256 << 20;

export function frameHeader(type: number, payloadBytes: number): Buffer {
  const header = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
  header.writeUInt32LE(payloadBytes + 1, 0);
  header[4] = type;
  return header;
}

/** Splits a byte stream into frames. A payload is a view into the received chunk, or a copy if it came in several. */
export class PeerFrameReader {
  /** Length of the longest frame that is accepted. */
  bytesMax = FRAME_BYTES_MAX;
  /** Returns the memory for a frame that came in several chunks. */
  allocate: (bytes: number) => Buffer = Buffer.allocUnsafe;
  #chunks: Buffer[] = [];
  #bytes = 0;
  /** Bytes of the incomplete frame, with its header; 0 until its length is known. */
  #need = 0;

  /**
   * Adds a chunk and calls `onFrame` for each frame that it completes.
   * @returns an error text if the stream is invalid, or if `onFrame` throws because a payload is malformed; else null
   */
  push(chunk: Buffer, onFrame: (type: number, payload: Buffer) => void): string | null {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    for (;;) {
      if (this.#need === 0) {
        if (this.#bytes < FRAME_HEADER_BYTES) return null;
        const length = this.#peekLength();
        if (length < 1 || length > this.bytesMax) return `frame of ${length} bytes`;
        this.#need = 4 + length;
      }
      if (this.#bytes < this.#need) return null;
      const frame = this.#take(this.#need);
      this.#need = 0;
      try {
        onFrame(frame[4] as number, frame.subarray(FRAME_HEADER_BYTES));
      } catch (err) {
        if (!isMalformed(err)) throw err;
        return (err as Error).message;
      }
    }
  }

  #peekLength(): number {
    const first = this.#chunks[0] as Buffer;
    if (first.length >= 4) return first.readUInt32LE(0);
    const all = Buffer.concat(this.#chunks);
    this.#chunks = [all];
    return all.readUInt32LE(0);
  }

  #take(n: number): Buffer {
    const chunks = this.#chunks;
    const first = chunks[0] as Buffer;
    this.#bytes -= n;
    if (first.length >= n) {
      if (first.length === n) chunks.shift();
      else chunks[0] = first.subarray(n);
      return first.subarray(0, n);
    }
    const frame = this.allocate(n);
    this.#chunks = [];
    let at = 0;
    for (const chunk of chunks) {
      const copied = chunk.copy(frame, at);
      at += copied;
      if (copied < chunk.length) this.#chunks.push(chunk.subarray(copied));
    }
    return frame;
  }
}
