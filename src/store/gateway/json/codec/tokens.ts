import { isUtf8 } from 'node:buffer';
import { JsonError } from './json-error.js';

export interface Token {
  /** `{ } [ ]` are themselves; `"` is a string, `0` a number, `t` true or false, `n` null, '' the end. */
  readonly kind: '{' | '}' | '[' | ']' | '"' | '0' | 't' | 'n' | '';
  /** Offset of the token's first byte. */
  readonly at: number;
  /** Text of the token as in the input. */
  readonly raw: string;
  /** Decoded string; empty for other tokens. */
  readonly text: string;
}

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const PLAIN = /[^"\\]*/y;
const SKIPPED = /[\s,:]*/y;

/**
 * Tokens of a value that is valid JSON. Strings are checked like in protojson, which is stricter than encoding/json:
 * they must be UTF-8 with paired surrogates.
 */
export class Tokens {
  readonly #bytes: Buffer;
  /** Input with one character per byte. */
  readonly #chars: string;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.#chars = bytes.toString('latin1');
  }

  /** Returns the kind of the next token, without consuming the token. */
  peek(): Token['kind'] {
    this.#at = endOf(SKIPPED, this.#chars, this.#at);
    const c = this.#chars.charAt(this.#at);
    if (c === 't' || c === 'f') return 't';
    return c === '-' || (c >= '0' && c <= '9') ? '0' : (c as Token['kind']);
  }

  /** @throws JsonError for an invalid string */
  next(): Token {
    const kind = this.peek();
    const at = this.#at;
    if (kind === '"') return this.#string(at);
    if (kind === '0') this.#at = endOf(NUMBER, this.#chars, at);
    else if (kind === 't') this.#at += this.#chars.charAt(at) === 't' ? 4 : 5;
    else if (kind === 'n') this.#at += 4;
    else if (kind !== '') this.#at++;
    return { kind, at, raw: this.#chars.slice(at, this.#at), text: '' };
  }

  /** Skips one value. @throws JsonError */
  skip(): void {
    let depth = 0;
    do {
      const { kind } = this.next();
      if (kind === '{' || kind === '[') depth++;
      else if (kind === '}' || kind === ']') depth--;
    } while (depth > 0);
  }

  /** Position as `(line 1:8)`: both count from 1, columns in characters. */
  position(at: number): string {
    let [line, column] = [1, 1];
    for (let i = 0; i < at; i++) {
      const byte = this.#bytes[i] as number;
      if (byte === NEWLINE) {
        line++;
        column = 1;
      } else if (!isContinuation(byte)) column++;
    }
    return `(line ${line}:${column})`;
  }

  syntaxError(at: number, text: string): JsonError {
    return new JsonError(`proto: syntax error ${this.position(at)}: ${text}`);
  }

  /** Checks a string, and then decodes it as a whole: a text that is joined from its pieces would take 32 bytes for each escape. */
  #string(at: number): Token {
    const chars = this.#chars;
    for (let from = at + 1; ; ) {
      const end = endOf(PLAIN, chars, from);
      const isValid = !HIGH.test(chars.slice(from, end)) || isUtf8(this.#bytes.subarray(from, end));
      if (!isValid) throw this.syntaxError(at, 'invalid UTF-8 in string');
      if (chars.charAt(end) === '"') {
        this.#at = end + 1;
        const raw = this.#bytes.toString('utf8', at, end + 1);
        return { kind: '"', at, raw, text: from === at + 1 ? raw.slice(1, -1) : (JSON.parse(raw) as string) };
      }
      from = chars.charAt(end + 1) === 'u' ? this.#endOfUnicode(at, end) : end + 2;
    }
  }

  /** Skips the escape of a UTF-16 unit at `from`, and the second half of a surrogate pair, which must follow the first. */
  #endOfUnicode(at: number, from: number): number {
    const first = Number.parseInt(this.#chars.slice(from + 2, from + 6), 16);
    if (first < 0xd800 || first > 0xdfff) return from + 6;
    const second = this.#chars.slice(from + 6, from + 12);
    if (second.length < 6) throw new JsonError('proto: unexpected EOF');
    const unit = /^\\u[0-9a-fA-F]{4}$/.test(second) ? Number.parseInt(second.slice(2), 16) : 0;
    if (first > 0xdbff || unit < 0xdc00 || unit > 0xdfff) {
      throw this.syntaxError(at, `invalid escape code ${JSON.stringify(second)} in string`);
    }
    return from + 12;
  }
}

const HIGH = /[^\0-\x7f]/;
const NEWLINE = 0x0a;

/** Whether a byte of UTF-8 is not the first of its character. */
function isContinuation(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}

function endOf(pattern: RegExp, text: string, from: number): number {
  pattern.lastIndex = from;
  pattern.test(text);
  return pattern.lastIndex;
}
