/** Go's string literals: strconv.Quote and strconv.Unquote. */

const PRINTABLE = /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u;

const ESCAPES: Readonly<Record<string, string>> = {
  '\u0007': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '"': '\\"',
  '\\': '\\\\',
};

/** Formats a string as Go's %q: invalid UTF-8 becomes \xNN, unprintable characters \uNNNN. */
export function quote(bytes: Buffer | string): string {
  const buf = typeof bytes === 'string' ? Buffer.from(bytes, 'utf8') : bytes;
  let out = '"';
  for (let i = 0; i < buf.length; ) {
    const size = runeLength(buf, i);
    if (size === 0) {
      out += `\\x${hex2(buf[i]!)}`;
      i++;
      continue;
    }
    const rune = buf.toString('utf8', i, i + size);
    out += ESCAPES[rune] ?? (PRINTABLE.test(rune) ? rune : escapeRune(rune.codePointAt(0)!));
    i += size;
  }
  return `${out}"`;
}

/** @returns the length of the UTF-8 character at `i`; 0 if invalid, as overlong forms and surrogates are */
function runeLength(buf: Buffer, i: number): number {
  const first = buf[i]!;
  if (first < 0x80) return 1;
  const size = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
  if (first < 0xc2 || first > 0xf4 || i + size > buf.length) return 0;
  const text = buf.toString('utf8', i, i + size);
  return text.length > 0 && !text.includes('\ufffd') ? size : isReplacement(buf, i) ? 3 : 0;
}

/** Whether the bytes are a valid U+FFFD, not a decoding error. */
function isReplacement(buf: Buffer, i: number): boolean {
  return buf[i] === 0xef && buf[i + 1] === 0xbf && buf[i + 2] === 0xbd;
}

function escapeRune(code: number): string {
  if (code < 0x80) return `\\x${hex2(code)}`;
  if (code < 0x10000) return `\\u${code.toString(16).padStart(4, '0')}`;
  return `\\U${code.toString(16).padStart(8, '0')}`;
}

function hex2(byte: number): string {
  return byte.toString(16).padStart(2, '0');
}

/** Reads a Go string literal in double quotes or backquotes, and keeps bytes that are not UTF-8. @returns undefined if it is invalid */
export function unquote(source: Buffer | string): Buffer | undefined {
  const text = (typeof source === 'string' ? Buffer.from(source, 'utf8') : source).toString('latin1');
  if (text.length < 2 || text[0] !== text[text.length - 1]) return undefined;
  const inner = text.slice(1, -1);
  if (text[0] === '`') return inner.includes('`') ? undefined : Buffer.from(inner, 'latin1');
  if (text[0] !== '"') return undefined;
  const parts: Buffer[] = [];
  const literal =
    /\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([0-3][0-7]{2})|([abfnrtv\\"]))|[^\\"\n]+/gy;
  let at = 0;
  while (at < inner.length) {
    literal.lastIndex = at;
    const m = literal.exec(inner);
    if (m === null) return undefined;
    at = literal.lastIndex;
    const [whole, x, u, U, octal, simple] = m;
    if (x !== undefined) parts.push(Buffer.from([Number.parseInt(x, 16)]));
    else if (octal !== undefined) parts.push(Buffer.from([Number.parseInt(octal, 8)]));
    else if (u !== undefined || U !== undefined) {
      const point = Number.parseInt((u ?? U)!, 16);
      if (point > 0x10ffff || (point >= 0xd800 && point <= 0xdfff)) return undefined;
      parts.push(Buffer.from(String.fromCodePoint(point), 'utf8'));
    } else if (simple !== undefined) parts.push(Buffer.from(UNESCAPES[simple]!));
    else parts.push(Buffer.from(whole, 'latin1'));
  }
  return Buffer.concat(parts);
}

const UNESCAPES: Readonly<Record<string, string>> = {
  a: '\u0007',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  '"': '"',
};

/** Quotes a text that has one character for each byte, such as a header's value. */
export function quoteLatin1(text: string): string {
  return quote(Buffer.from(text, 'latin1'));
}
