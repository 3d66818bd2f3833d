/** Reads the body of a request up to a maximum size. */
import type { IncomingMessage } from 'node:http';
import { finished } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { ApiError, badRequest, tooLarge } from '../../api/api-error.js';

/** Same limit as in kube-apiserver, in bytes after decompression. */
export const BODY_BYTES_MAX = 3 * 1024 * 1024;

/** A larger body is read and dropped up to this size, so that a client which is still sending receives the refusal. */
const DROPPED_BYTES_MAX = 32 * 1024 * 1024;

/** Time for a whole body: that of a whole request in kube-apiserver. */
const BODY_MS = 60_000;

const SHORT_BYTES_MAX = 64 * 1024;
const SHORT_BODY_MS = 1000;

/** @throws ApiError 400, 408, 413, 415 */
export async function readBody(request: IncomingMessage, bytesMax = BODY_BYTES_MAX): Promise<Buffer> {
  const coding = (request.headers['content-encoding'] ?? 'identity').toLowerCase();
  if (coding !== 'identity' && coding !== 'gzip') {
    throw new ApiError(415, 'UnsupportedMediaType', `the encoding ${coding} of the body is not known; gzip is`);
  }
  // Reading a destroyed request would never end.
  if (request.destroyed) throw badRequest('the body could not be read: the client has gone');
  const source = coding === 'gzip' ? request.pipe(createGunzip()) : request;
  if (source !== request) request.once('error', (err) => source.destroy(err));
  const chunks: Buffer[] = [];
  let size = 0;
  let timer: NodeJS.Timeout | undefined;
  await new Promise<void>((resolve, reject) => {
    const late = (): void => {
      // Drop what has come and what still comes.
      chunks.length = 0;
      size = Number.POSITIVE_INFINITY;
      reject(new ApiError(408, 'Timeout', `the body of the request did not arrive within ${BODY_MS / 1000} s`));
    };
    if (!request.complete) timer = setTimeout(late, BODY_MS);
    const broken = (err: Error): void => reject(badRequest(`the body could not be read: ${err.message}`));
    source
      .on('data', (chunk: Buffer) => {
        size += chunk.length;
        if (size <= bytesMax) chunks.push(chunk);
        else chunks.length = 0;
        if (size > DROPPED_BYTES_MAX) resolve();
      })
      .on('end', resolve)
      .on('error', broken)
      .on('close', () => {
        if (!source.readableEnded) broken(new Error('the client has gone'));
      });
  }).finally(() => clearTimeout(timer));
  if (size > bytesMax) throw tooLarge(bytesMax);
  return chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks, size);
}

/**
 * Waits briefly for a short body that nobody has read. Over HTTP/2, a response that ends first resets the stream, and curl
 * then reports a broken transfer instead of the response.
 */
export async function skipShortBody(request: IncomingMessage): Promise<void> {
  const isShort = Number(request.headers['content-length']) <= SHORT_BYTES_MAX;
  if (request.complete || request.httpVersion !== '2.0' || !isShort) return;
  await finished(request.resume(), { signal: AbortSignal.timeout(SHORT_BODY_MS) }).catch(() => {});
}
