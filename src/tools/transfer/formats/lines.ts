import { TextDecoder } from 'node:util';
import { markedEncoding, ZERO_BYTE } from '../../../base/util/files/text-file.js';
import { InputError } from './entry.js';

/** The limit of a line, and of a JSON document, which is often one line. */
export const JSON_MIB_MAX = 64;

const LF = 10;
const CR = 13;

/** Splits a text into lines as it arrives. It is UTF-8 unless its byte-order mark says otherwise. LF, CRLF and CR end a line. */
export class LineSplitter {
  readonly #onLine: (text: string, line: number) => void;
  #decoder: TextDecoder | undefined;
  /** The first bytes, until there are enough to tell the mark of UTF-16. */
  #start: Buffer = Buffer.alloc(0);
  /** The line so far. */
  #partial = '';
  #endedWithCr = false;
  #line = 1;

  constructor(onLine: (text: string, line: number) => void) {
    this.#onLine = onLine;
  }

  push(chunk: Buffer): void {
    let bytes = chunk;
    if (this.#decoder === undefined) {
      bytes = this.#start = Buffer.concat([this.#start, chunk]);
      if (bytes.length < 2) return;
    }
    // The decoder gets one line at a time, because its error does not say where the invalid bytes are.
    const lineEndBytes = markedEncoding(this.#start) === 'utf-16le' ? 2 : 1;
    for (let from = 0, to = 0; from < bytes.length; from = to) {
      while (to < bytes.length && bytes[to] !== LF && bytes[to] !== CR) to++;
      to += lineEndBytes;
      this.#split(this.#decode(bytes.subarray(from, to), { stream: true }));
    }
  }

  /** Delivers the text after the last line end, even if it is empty. */
  end(): void {
    this.#split(this.#decode(this.#decoder === undefined ? this.#start : undefined, { stream: false }));
    this.#endLine();
  }

  #decode(bytes: Buffer | undefined, options: { stream: boolean }): string {
    this.#decoder ??= new TextDecoder(markedEncoding(this.#start) ?? 'utf-8', { fatal: true });
    try {
      return this.#decoder.decode(bytes, options);
    } catch {
      const encoding = this.#decoder.encoding.toUpperCase();
      throw new InputError(
        this.#line,
        `the text is not ${encoding}, or is cut off within a character; save the file as UTF-8`,
      );
    }
  }

  #split(text: string): void {
    if (text === '') return;
    const rest = this.#endedWithCr && text.startsWith('\n') ? text.slice(1) : text;
    this.#endedWithCr = text.endsWith('\r');
    for (const [i, part] of rest.split(rest.includes('\r') ? /\r\n?|\n/ : '\n').entries()) {
      if (i > 0) this.#endLine();
      this.#partial += part;
      if (this.#partial.length > JSON_MIB_MAX << 20)
        throw new InputError(
          this.#line,
          `a line may have at most ${JSON_MIB_MAX} MiB; use JSON Lines, with one key on each line`,
        );
    }
  }

  #endLine(): void {
    const text = this.#partial;
    this.#partial = '';
    if (text.includes('\0')) throw new InputError(this.#line, ZERO_BYTE);
    this.#onLine(this.#line === 1 ? text.replace(/^\ufeff+/, '') : text, this.#line++);
  }
}
