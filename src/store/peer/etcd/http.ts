/** First line and headers of a request or a response. */
export interface HttpHead {
  /** Method, path and version of a request; version, status and reason of a response. */
  readonly line: readonly [string, string, string];
  /** Header values, keyed by lower-case name. */
  readonly headers: ReadonlyMap<string, string>;
}

export interface HttpEvents {
  onHead(head: HttpHead): void;
  onBody(chunk: Buffer): void;
  onEnd(): void;
}

/** Maximum size of a start line with its headers, or of a line between chunks, in bytes. */
const HEAD_BYTES_MAX = 64 << 10;

/** Splits a connection's bytes into HTTP/1.1 messages (RFC 9112), whose bodies are passed on as they arrive. */
export class HttpReader {
  readonly #events: HttpEvents;
  #state: 'start' | 'headers' | 'body' | 'chunk size' | 'chunk' | 'chunk end' | 'trailers' = 'start';
  #line = '';
  /** Bytes read so far of the current start line and headers. */
  #headBytes = 0;
  #start: readonly [string, string, string] = ['', '', ''];
  #headers = new Map<string, string>();
  /** Bytes left of the body or chunk. */
  #left = 0;

  constructor(events: HttpEvents) {
    this.#events = events;
  }

  /** @throws RangeError if the bytes are not valid HTTP/1.1 */
  push(chunk: Buffer): void {
    for (let at = 0; at < chunk.length; ) {
      if (this.#left > 0) {
        const part = chunk.subarray(at, Math.min(chunk.length, at + this.#left));
        at += part.length;
        this.#left -= part.length;
        this.#events.onBody(part);
        if (this.#left > 0) continue;
        if (this.#state === 'chunk') this.#state = 'chunk end';
        else this.#end();
        continue;
      }
      const newline = chunk.indexOf(10, at);
      const end = newline < 0 ? chunk.length : newline + 1;
      this.#headBytes += end - at;
      if (this.#headBytes > HEAD_BYTES_MAX) throw new RangeError(`more than ${HEAD_BYTES_MAX} bytes of headers`);
      this.#line += chunk.toString('latin1', at, end);
      at = end;
      if (newline < 0) return;
      const line = this.#line.replace(/\r?\n$/, '');
      this.#line = '';
      this.#take(line);
    }
  }

  /** Call when the connection closes. Ends the body of a response that has no length and is not chunked. */
  closed(): void {
    if (this.#state === 'body' && this.#left === Number.POSITIVE_INFINITY) this.#end();
  }

  #take(line: string): void {
    switch (this.#state) {
      case 'start': {
        if (line === '') return;
        const words = /^(\S+) (\S+)(?: (.*))?$/.exec(line);
        if (words === null || !`${words[1]}${words[3]}`.includes('HTTP/1.')) throw new RangeError('no HTTP/1.1');
        this.#start = [words[1] as string, words[2] as string, words[3] ?? ''];
        this.#headers = new Map();
        this.#state = 'headers';
        return;
      }
      case 'headers': {
        if (line === '') return this.#headEnded();
        const colon = line.indexOf(':');
        if (colon < 1) throw new RangeError('a header without a colon');
        this.#headers.set(line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim());
        return;
      }
      case 'chunk size':
        this.#headBytes = 0;
        this.#left = lengthOf(/^[0-9a-f]+/i.exec(line)?.[0], 16);
        this.#state = this.#left === 0 ? 'trailers' : 'chunk';
        return;
      case 'chunk end':
        if (line !== '') throw new RangeError('a chunk longer than its size');
        this.#state = 'chunk size';
        return;
      default:
        if (line === '') this.#end();
    }
  }

  #headEnded(): void {
    this.#headBytes = 0;
    const [version, status] = this.#start;
    const isResponse = version.startsWith('HTTP/');
    if (isResponse && status.startsWith('1')) {
      this.#state = 'start'; // 100 Continue: the response is still to come
      return;
    }
    const length = this.#headers.get('content-length');
    const isChunked = this.#headers.get('transfer-encoding')?.toLowerCase().endsWith('chunked') === true;
    const bodyless = isResponse && (status === '204' || status === '304');
    if (bodyless) this.#left = 0;
    else if (length !== undefined && !isChunked) this.#left = lengthOf(length, 10);
    else this.#left = isResponse && !isChunked ? Number.POSITIVE_INFINITY : 0;
    this.#state = isChunked && !bodyless ? 'chunk size' : 'body';
    this.#events.onHead({ line: this.#start, headers: this.#headers });
    if (this.#state === 'body' && this.#left === 0) this.#end();
  }

  #end(): void {
    this.#left = 0;
    this.#headBytes = 0;
    this.#state = 'start';
    this.#events.onEnd();
  }
}

function lengthOf(digits: string | undefined, radix: 10 | 16): number {
  const length =
    digits === undefined || (radix === 10 && /\D/.test(digits)) ? Number.NaN : Number.parseInt(digits, radix);
  if (!Number.isSafeInteger(length)) throw new RangeError(`a body of ${digits} bytes`);
  return length;
}

/** Encodes a start line, headers and an optional body. Adds Content-Length if there is a body. */
export function httpMessage(line: string, headers: Readonly<Record<string, string>>, body: Buffer | null): Buffer[] {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  if (body !== null) lines.push(`Content-Length: ${body.length}\r\n`);
  const head = Buffer.from(`${line}\r\n${lines.join('')}\r\n`, 'latin1');
  return body === null || body.length === 0 ? [head] : [head, body];
}
