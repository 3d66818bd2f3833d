import { isUtf8 } from 'node:buffer';
import { utf16Of } from '../../../base/util/files/text-file.js';
import { InputError } from './entry.js';

/** The limit of a line, and of a JSON document, which is often one line. */
export const JSON_MIB_MAX = 64;

/** Splits UTF-8 or UTF-16 into lines as it arrives. It drops the byte-order mark, and takes LF, CRLF and CR as line ends. */
export class LineSplitter {
  readonly #onLine: (text: string, line: number) => void;
  /** Null stands for UTF-8. It is undefined until two bytes have arrived. */
  #utf16: ReturnType<typeof utf16Of> | undefined;
  #oddByte: Buffer = Buffer.alloc(0);
  /** The line so far. UTF-8 is kept as Latin-1 until the line is whole, since a chunk may end within a character. */
  #partial = '';
  #endedWithCr = false;
  #line = 1;

  constructor(onLine: (text: string, line: number) => void) {
    this.#onLine = onLine;
  }

  push(chunk: Buffer): void {
    const all = Buffer.concat([this.#oddByte, chunk]);
    const bytes = all.subarray(0, all.length - (all.length % 2));
    this.#oddByte = all.subarray(bytes.length);
    if (bytes.length === 0) return;
    if (this.#utf16 === undefined) this.#utf16 = utf16Of(bytes[0], bytes[1]);
    if (this.#utf16 === 'utf-16be') bytes.swap16();
    this.#split(bytes.toString(this.#utf16 ? 'utf16le' : 'latin1'));
  }

  /** Delivers the text after the last line end, even if it is empty. */
  end(): void {
    if (this.#utf16 && this.#oddByte.length > 0)
      throw new InputError(this.#line, 'the file is cut off within a character of UTF-16');
    this.#split(this.#oddByte.toString('latin1'));
    this.#endLine();
  }

  #split(text: string): void {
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
    let text = this.#partial;
    this.#partial = '';
    if (!this.#utf16 && !isAscii(text)) {
      const bytes = Buffer.from(text, 'latin1');
      if (!isUtf8(bytes))
        throw new InputError(
          this.#line,
          'the text is not UTF-8, or is cut off within a character; save the file as UTF-8',
        );
      text = bytes.toString();
    }
    this.#onLine(this.#line === 1 ? text.replace(/^\ufeff+/, '') : text, this.#line++);
  }
}

function isAscii(text: string): boolean {
  return Buffer.byteLength(text) === text.length;
}
