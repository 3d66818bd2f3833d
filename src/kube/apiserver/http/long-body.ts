/** Bodies that hold objects. Long ones are packed for clients that take gzip, as a kube-apiserver does it. */
import type { Writable } from 'node:stream';
import { createGzip } from 'node:zlib';
import type { Exchange } from './exchange.js';
import { respondText } from './respond.js';

/** Shorter bodies are not worth the time. */
const PACKED_BYTES_MIN = 128 * 1024;
/** Compression level: higher ones take much longer and save little. */
const LEVEL = 1;

function takesGzip({ request }: Exchange): boolean {
  const accepted = request.headers['accept-encoding'];
  return typeof accepted === 'string' && accepted.split(',').some((coding) => coding.trim() === 'gzip');
}

/** Sends the head of an answer whose body is longer than one piece. @returns stream that takes the body */
export function openLongBody(exchange: Exchange, status: number, contentType: string): Writable {
  const { response } = exchange;
  if (!takesGzip(exchange)) {
    exchange.writeHead(status, { 'Content-Type': contentType });
    return response;
  }
  exchange.writeHead(status, {
    'Content-Type': contentType,
    'Content-Encoding': 'gzip',
    Vary: 'Accept-Encoding',
  });
  const gzip = createGzip({ level: LEVEL });
  response.on('close', () => gzip.destroy());
  gzip.pipe(response);
  return gzip;
}

/** Sends a body that is one piece. */
export function respondBody(exchange: Exchange, status: number, body: Buffer, contentType: string): void {
  if (body.length <= PACKED_BYTES_MIN || exchange.isHead || !takesGzip(exchange)) {
    return respondText(exchange, status, body, { 'Content-Type': contentType });
  }
  openLongBody(exchange, status, contentType).end(body);
}
