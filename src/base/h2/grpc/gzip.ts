import { gunzip, gzip } from 'node:zlib';
import type { Status } from '../handlers.js';
import { tooLargeInflated } from './texts.js';

const HEADER_BYTES = 10;

/** Decompresses a message outside the main thread. Always calls back later. */
export function inflate(message: Buffer, bytesMax: number, cb: (err: Status | null, plain: Buffer) => void): void {
  gunzip(message, { maxOutputLength: Math.max(bytesMax, 1) }, (err, plain) => {
    if (err === null) cb(null, plain);
    else cb(refusal(err as NodeJS.ErrnoException, message, bytesMax), message);
  });
}

/** Compresses a message outside the main thread. Calls back with null if memory is short. */
export function deflate(message: Buffer, cb: (packed: Buffer | null) => void): void {
  gzip(message, { level: 1 }, (err, packed) => cb(err === null ? packed : null));
}

/** Error texts of Go, as far as zlib reports the cause. */
function refusal(err: NodeJS.ErrnoException, message: Buffer, bytesMax: number): Status {
  if (err.code === 'ERR_BUFFER_TOO_LARGE') return tooLargeInflated(bytesMax);
  if (message.length < HEADER_BYTES) return failed('decompress the message: unexpected EOF');
  if (message[0] !== 0x1f || message[1] !== 0x8b || message[2] !== 8) {
    return failed('decompress the message: gzip: invalid header');
  }
  if (err.code === 'Z_BUF_ERROR') return failed('read decompressed data: unexpected EOF');
  if (/check/.test(err.message)) return failed('read decompressed data: gzip: invalid checksum');
  return failed('read decompressed data: flate: corrupt input');
}

function failed(what: string): Status {
  return { code: 13, message: `grpc: failed to ${what}` };
}
