import { isTlsHandshake } from '../../../base/util/net/read-head.js';

/** Response to clients that connect to the peer port. */
export const FOR_MEMBERS = 'this port is for the members of the cluster; clients are served at --listen-client-urls';

/** A connection to the peer port that speaks none of the members' protocols. */
export interface ForeignClient {
  /** Description for the log. */
  readonly what: string;
  /** Returns the response to a received chunk. The field is null if the protocol allows no response. */
  readonly respond: ((chunk: Buffer) => Buffer) | null;
}

/** @param first first bytes of a connection. @returns null if they may be a frame (see frame.ts) */
export function detectForeignClient(first: Buffer): ForeignClient | null {
  if (isTlsHandshake(first)) {
    return { what: 'a TLS handshake came to a port without TLS', respond: null };
  }
  const start = first.toString('latin1', 0, 16);
  if (start.startsWith('PRI * HTTP/2.0'))
    return { what: `a gRPC client came: ${FOR_MEMBERS}`, respond: unimplemented() };
  return null;
}

/** Whether a connection begins with an HTTP/1.1 request, as connections from etcd members do. */
export function isHttp(first: Buffer): boolean {
  return /^[A-Z]{3,7} \//.test(first.toString('latin1', 0, 16));
}

const PREFACE_BYTES = 24;
const FRAME_HEADER_BYTES = 9;
const HEADERS = 1;
const SETTINGS = 4;

/** Answers each gRPC call with Unimplemented, with a minimum of HTTP/2 (RFC 9113) and HPACK (RFC 7541). */
function unimplemented(): (chunk: Buffer) => Buffer {
  /** Bytes left of the preface, or of a frame's payload. */
  let skip = PREFACE_BYTES;
  let header = EMPTY;
  return (chunk) => {
    const frames: Buffer[] = [];
    for (let at = 0; at < chunk.length; ) {
      const skipped = Math.min(skip, chunk.length - at);
      skip -= skipped;
      at += skipped;
      const more = chunk.subarray(at, at + FRAME_HEADER_BYTES - header.length);
      at += more.length;
      header = Buffer.concat([header, more]);
      if (header.length < FRAME_HEADER_BYTES) break;
      const [type, flags, stream] = [header[3], header[4], header.readUInt32BE(5)];
      skip = header.readUIntBE(0, 3);
      header = EMPTY;
      if (type === HEADERS) frames.push(frame(HEADERS, END_STREAM | END_HEADERS, stream, UNIMPLEMENTED));
      else if (type === SETTINGS && flags === 0) frames.push(frame(SETTINGS, 0, 0), frame(SETTINGS, ACK, 0));
    }
    return Buffer.concat(frames);
  };
}

const EMPTY = Buffer.alloc(0);
const ACK = 1;
const END_STREAM = 1;
const END_HEADERS = 4;

function frame(type: number, flags: number, stream: number, payload = EMPTY): Buffer {
  const header = Buffer.alloc(FRAME_HEADER_BYTES);
  header.writeUIntBE(payload.length, 0, 3);
  header[3] = type;
  header[4] = flags;
  header.writeUInt32BE(stream, 5);
  return Buffer.concat([header, payload]);
}

/** Encodes a header as a literal without indexing. Name and value must be shorter than 127 bytes. */
function literal(name: string, value: string): Buffer {
  const part = (text: string): Buffer => Buffer.concat([Buffer.from([text.length]), Buffer.from(text)]);
  return Buffer.concat([Buffer.from([0]), part(name), part(value)]);
}

/** `:status: 200` is entry 8 of HPACK's static table. */
const UNIMPLEMENTED = Buffer.concat([
  Buffer.from([0x88]),
  literal('content-type', 'application/grpc'),
  literal('grpc-status', '12'),
  literal('grpc-message', FOR_MEMBERS),
]);
