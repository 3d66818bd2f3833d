/** Reads the responses of the API server: whole ones, refusals, and the lines of a watch. */
import type { IncomingMessage } from 'node:http';
import { parseWhole } from '../api/encoding/whole-json.js';
import { ApiStatusError } from './api-status-error.js';

/** Longest line accepted in a watch. */
const LINE_BYTES_MAX = 64 * 1024 * 1024;

export interface Answer {
  readonly status: number;
  readonly body: string;
  readonly retryAfterMs: number | undefined;
}

export function readAnswer(response: IncomingMessage): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    response.on('data', (chunk: Buffer) => chunks.push(chunk));
    response.once('error', reject);
    response.once('end', () => {
      const wait = Number(response.headers['retry-after']);
      resolve({
        status: response.statusCode ?? 0,
        body: Buffer.concat(chunks).toString(),
        retryAfterMs: Number.isFinite(wait) && wait >= 0 ? wait * 1000 : undefined,
      });
    });
  });
}

/** Returns the error for an answer. A Retry-After header becomes its `details.retryAfterSeconds`. */
export function refusal({ status, body, retryAfterMs }: Answer): ApiStatusError {
  const wait = retryAfterMs === undefined ? undefined : { retryAfterSeconds: retryAfterMs / 1000 };
  try {
    const parsed = parseWhole(body);
    if (parsed?.kind === 'Status') {
      return ApiStatusError.from(status, wait ? { ...parsed, details: { ...wait, ...parsed.details } } : parsed);
    }
  } catch {
    // Not a Status: the body is the message.
  }
  return new ApiStatusError(status, 'Unknown', body.trim() || `HTTP ${status}`, wait);
}

export interface LineReader {
  onLine(line: string): void;
  /** Called whenever bytes arrive, also in the middle of a line. */
  onBytes(): void;
  readonly signal: AbortSignal;
}

/** Resolves when the response ends cleanly. @throws ApiStatusError if its status is not 200 */
export async function readLines(response: IncomingMessage, { onLine, onBytes, signal }: LineReader): Promise<void> {
  if (response.statusCode !== 200) throw refusal(await readAnswer(response));
  let rest: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    onBytes();
    let from = 0;
    for (let at = chunk.indexOf(10); at >= 0; at = chunk.indexOf(10, from)) {
      const last = chunk.subarray(from, at);
      const line = rest.length === 0 ? last.toString() : Buffer.concat([...rest, last]).toString();
      rest = [];
      bytes = 0;
      from = at + 1;
      if (signal.aborted) return;
      if (line !== '') onLine(line);
    }
    if (from < chunk.length) rest.push(chunk.subarray(from));
    bytes += chunk.length - from;
    if (bytes > LINE_BYTES_MAX) throw new Error('a line of the watch has no end');
  }
  if (rest.length > 0) throw new Error('the watch ended within an event');
}
