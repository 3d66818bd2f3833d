/** Cuts an expression into tokens. Source: the grammar of cel-spec. */
import { UINT64_MAX } from '../../../base/util/bytes/int64.js';
import type { Issue } from './syntax-error.js';
import { SyntaxIssue } from './syntax-error.js';
import { Uint } from './values.js';

export interface Token {
  readonly kind: 'name' | 'quoted-name' | 'literal' | 'sign' | 'end';
  readonly text: string;
  readonly at: number;
  /** Value of a literal. */
  readonly value?: bigint | number | string | Uint | Uint8Array;
}

const SPACE = /(?:[\t\r\n\f ]+|\/\/[^\n]*)+/y;
const NUMBER = /0x[0-9a-fA-F]+[uU]?|(?:\d+\.\d+(?:[eE][+-]?\d+)?|\d+[eE][+-]?\d+|\.\d+(?:[eE][+-]?\d+)?|\d+[uU]?)/y;
const STRING =
  /([bB]?)(?:([rR])("""[\s\S]*?"""|'''[\s\S]*?'''|"[^"\n\r]*"|'[^'\n\r]*')|("""(?:\\[\s\S]|[^\\])*?"""|'''(?:\\[\s\S]|[^\\])*?'''|"(?:\\.|[^\\"\n\r])*"|'(?:\\.|[^\\'\n\r])*'))/y;
const NAME = /[A-Za-z_][A-Za-z0-9_]*/y;
const QUOTED_NAME = /`[A-Za-z0-9_.\-/ ]+`/y;
const SIGN = /==|!=|<=|>=|&&|\|\||[[\]{}().,\-!?:+*/%<>]/y;
const ESCAPE =
  /\\(?:([abfnrtv"'\\?`])|[xX]([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([0-3][0-7]{2})|([\s\S]?))/g;
const CHARS: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/**
 * @param issues gets what is no token, which is then left out
 * @throws SyntaxIssue
 */
export function tokensOf(text: string, issues: Issue[]): Token[] {
  const tokens: Token[] = [];
  let at = 0;
  const read = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at;
    return pattern.exec(text);
  };
  for (;;) {
    at += read(SPACE)?.[0].length ?? 0;
    if (at === text.length) break;
    const token = tokenAt(text, at, read);
    if (token === undefined) {
      const rest = /^(?:(["'])[^\n]*|=\s?|[\s\S])/.exec(text.slice(at))![0];
      issues.push({ at, message: `Syntax error: token recognition error at: '${rest}'` });
      at += rest.length;
      continue;
    }
    tokens.push(token);
    at += token.text.length;
  }
  tokens.push({ kind: 'end', text: '<EOF>', at });
  return tokens;
}

function tokenAt(text: string, at: number, read: (pattern: RegExp) => RegExpExecArray | null): Token | undefined {
  const string = read(STRING);
  if (string !== null) return { kind: 'literal', text: string[0], at, value: stringValue(string, at) };
  const [name] = read(NAME) ?? [];
  if (name !== undefined) return { kind: name === 'in' ? 'sign' : 'name', text: name, at };
  const [number] = read(NUMBER) ?? [];
  if (number !== undefined) return { kind: 'literal', text: number, at, value: numberValue(number, at) };
  const [quoted] = read(QUOTED_NAME) ?? [];
  if (quoted !== undefined) return { kind: 'quoted-name', text: quoted, at };
  const [sign] = read(SIGN) ?? [];
  return sign === undefined ? undefined : { kind: 'sign', text: text.slice(at, at + sign.length), at };
}

/** Integers are checked by the parser, which knows their sign. */
function numberValue(text: string, at: number): bigint | number | Uint {
  if (/[uU]$/.test(text)) {
    const value = BigInt(text.slice(0, -1));
    if (value > UINT64_MAX) throw new SyntaxIssue(at, 'invalid uint literal');
    return new Uint(value);
  }
  if (/^(0x[0-9a-fA-F]+|\d+)$/.test(text)) return BigInt(text);
  const value = Number(text);
  if (!Number.isFinite(value)) throw new SyntaxIssue(at, 'invalid double literal');
  return value;
}

function stringValue([, bytes, raw, rawText, text]: RegExpExecArray, at: number): string | Uint8Array {
  const quoted = (raw === undefined ? text : rawText)!;
  const marks = /^("""|''')/.test(quoted) ? 3 : 1;
  const inner = quoted.slice(marks, -marks).replaceAll('\r\n', '\n');
  if (bytes !== '') return bytesValue(inner, raw !== undefined, at);
  return raw === undefined ? inner.replace(ESCAPE, (...found) => unescaped(found, at)) : inner;
}

function unescaped([, char, hex, short, long, octal]: (string | undefined)[], at: number): string {
  if (char !== undefined) return CHARS[char] ?? char;
  const code = octal === undefined ? Number.parseInt((hex ?? short ?? long) || 'x', 16) : Number.parseInt(octal, 8);
  if (Number.isNaN(code) || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) {
    throw new SyntaxIssue(at, 'unable to unescape string');
  }
  return String.fromCodePoint(code);
}

/** Numbers stand for bytes here, not for characters. */
function bytesValue(text: string, raw: boolean, at: number): Uint8Array {
  if (raw) return Buffer.from(text);
  const parts: Buffer[] = [];
  let from = 0;
  for (const found of text.matchAll(ESCAPE)) {
    const [all, , hex, , , octal] = found;
    parts.push(Buffer.from(text.slice(from, found.index)));
    from = found.index + all.length;
    if (hex !== undefined) parts.push(Buffer.from(hex, 'hex'));
    else if (octal !== undefined) parts.push(Buffer.from([Number.parseInt(octal, 8) & 0xff]));
    else parts.push(Buffer.from(unescaped([...found], at)));
  }
  return Buffer.concat([...parts, Buffer.from(text.slice(from))]);
}
