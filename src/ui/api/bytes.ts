/**
 * Keys and values are strings with one character a byte, as `atob` gives them: these compare in the order of the store,
 * and hold any bytes. They are decoded only to be shown.
 */
export type Bytes = string;

const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();

export function toBase64(bytes: Bytes): string {
  return btoa(bytes);
}

export function fromBase64(text: string | undefined): Bytes {
  return text === undefined ? '' : atob(text);
}

export function fromText(text: string): Bytes {
  let bytes = '';
  for (const byte of encoder.encode(text)) bytes += String.fromCharCode(byte);
  return bytes;
}

/** Decodes UTF-8; null: the bytes are no text. */
export function toText(bytes: Bytes): string | null {
  try {
    return strict.decode(Uint8Array.from(bytes, (char) => char.charCodeAt(0)));
  } catch {
    return null;
  }
}

/** Text for one line: control characters, and bytes that are no UTF-8, as `\x00`. */
export function shown(bytes: Bytes): string {
  const text = toText(bytes);
  return text === null ? bytes.replace(/[^ -~]/g, asHex) : escaped(text);
}

/** Writes the control characters of a text as `\x00`. */
export function escaped(text: string): string {
  return text.replace(CONTROL, asHex);
}

function asHex(char: string): string {
  return `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`;
}

/** Beginning of a value for one line. */
export function preview(bytes: Bytes, length: number): string {
  if (bytes.length <= length) return shown(bytes);
  // The cut may go through a character, which then is no UTF-8.
  const cuts = [length, length - 1, length - 2, length - 3].map((end) => bytes.slice(0, end));
  return `${shown(cuts.find((cut) => toText(cut) !== null) ?? bytes.slice(0, length))}…`;
}

// Marks that change the direction of text would let one key pass for another.
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are the characters to replace.
const CONTROL = /[\0-\x1f\x7f-\x9f\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

/** First key after all that begin with this prefix. `\0` means the end of the store. */
export function prefixEnd(prefix: Bytes): Bytes {
  const head = prefix.replace(/\xff+$/, '');
  if (head === '') return '\0';
  return head.slice(0, -1) + String.fromCharCode(head.charCodeAt(head.length - 1) + 1);
}

/** Sixteen bytes a line: offset, bytes, characters. */
export function toHexDump(bytes: Bytes): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const part = bytes.slice(at, at + 16);
    const hex = [...part].map((char) => char.charCodeAt(0).toString(16).padStart(2, '0'));
    const cells = `${hex.slice(0, 8).join(' ')}  ${hex.slice(8).join(' ')}`;
    lines.push(`${at.toString(16).padStart(6, '0')}  ${cells.padEnd(49)} ${part.replace(/[^ -~]/g, '.')}`);
  }
  return lines.join('\n');
}

export function toHex(bytes: Bytes): string {
  return [...bytes].map((char) => char.charCodeAt(0).toString(16).padStart(2, '0')).join(' ');
}

/** Reads hexadecimal digits with any white space; null: the text is something else. */
export function fromHex(text: string): Bytes | null {
  const digits = text.replace(/\s+/g, '');
  if (digits.length % 2 !== 0 || /[^\da-f]/i.test(digits)) return null;
  return digits.replace(/../g, (pair) => String.fromCharCode(Number.parseInt(pair, 16)));
}
