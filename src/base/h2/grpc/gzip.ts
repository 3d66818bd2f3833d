import { constants, gunzip, gunzipSync, gzip } from 'node:zlib';
import { RingBuffer } from '../../util/collections/ring-buffer.js';
import type { Status } from '../handlers.js';
import { tooLargeInflated } from './texts.js';

const HEADER_BYTES = 10;
/** A smaller message fits into one packet as it is. gRPC lets the sender decide for each message whether to compress it. */
const DEFLATED_BYTES_MIN = 1024;
/** Decompressing this much takes less time than handing it to another thread. */
const INLINE_BYTES_MAX = 4000;
/** zlib's thread returns to the main thread each time that it has filled a chunk. */
const CHUNK_BYTES_MAX = 256 << 10;
/** zlib allocates about 300 KB for each job, outside all pools of the memory budget. Node runs the jobs on four threads. */
const JOBS_MAX = 4;

type Job = (done: () => void) => void;

const waiting = new RingBuffer<Job>(16);
let running = 0;

function inTurn(job: Job): void {
  if (running === JOBS_MAX) {
    waiting.push(job);
    return;
  }
  running++;
  job(() => {
    running--;
    const next = waiting.shift();
    if (next !== undefined) inTurn(next);
  });
}

function chunkSizeFor(message: Buffer): number {
  return Math.min(message.length + constants.Z_DEFAULT_CHUNK, CHUNK_BYTES_MAX);
}

/** Decompresses a message, outside the main thread unless it is small. Always calls back later. */
export function inflate(message: Buffer, bytesMax: number, cb: (err: Status | null, plain: Buffer) => void): void {
  const maxOutputLength = Math.max(bytesMax, 1);
  const small = inflateSmall(message, maxOutputLength);
  if (small !== null) {
    queueMicrotask(() => cb(null, small));
    return;
  }
  inTurn((done) =>
    gunzip(message, { maxOutputLength, chunkSize: chunkSizeFor(message) }, (err, plain) => {
      done();
      if (err === null) cb(null, plain);
      else cb(refusal(err as NodeJS.ErrnoException, message, bytesMax), message);
    }),
  );
}

/** @returns null if the message is large or invalid */
function inflateSmall(message: Buffer, bytesMax: number): Buffer | null {
  if (message.length < HEADER_BYTES || message.length > INLINE_BYTES_MAX) return null;
  // A gzip file ends with its plain size. A client may lie about it, so zlib gets it as a limit.
  const bytes = message.readUInt32LE(message.length - 4);
  if (bytes > Math.min(bytesMax, INLINE_BYTES_MAX)) return null;
  try {
    return gunzipSync(message, { maxOutputLength: Math.max(bytes, 1), chunkSize: bytes + constants.Z_MIN_CHUNK });
  } catch {
    // The caller tries again in the usual way, which reports the error.
    return null;
  }
}

export function isWorthDeflating(message: Buffer): boolean {
  return message.length >= DEFLATED_BYTES_MIN;
}

/** Compresses a message outside the main thread. Calls back with null if memory is short. */
export function deflate(message: Buffer, cb: (packed: Buffer | null) => void): void {
  inTurn((done) =>
    gzip(message, { level: 1, chunkSize: chunkSizeFor(message) }, (err, packed) => {
      done();
      if (err !== null) cb(null);
      // A short result is a slice of a chunk, which it would keep in memory for as long as a slow client makes it wait.
      else cb(packed.length < CHUNK_BYTES_MAX ? Buffer.from(packed) : packed);
    }),
  );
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
