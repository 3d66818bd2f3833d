import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { onFile } from './system-error.js';

export const ZERO_BYTE = 'the text has a zero byte, as UTF-16 without a byte-order mark has; save the file as UTF-8';

/**
 * Reads a text file written by a user: UTF-8, or UTF-16 with a byte-order mark, as Windows saves it. Line ends
 * become \n.
 * @throws Error naming the file and line, for another encoding or a no-break space that would confuse a parser
 */
export function readText(path: string): string {
  const bytes = readUtf8(path);
  const text = new TextDecoder().decode(bytes).replace(/\r\n?/g, '\n');
  if (text.includes('\0')) throw new Error(`${path}, line ${lineOf(text, /\0/)}: ${ZERO_BYTE}`);
  if (!isUtf8(bytes)) {
    throw new Error(`${path} is not UTF-8 (see line ${lineOf(text, /\ufffd/)}): save it in this encoding`);
  }
  if (ODD_BLANK.test(text)) {
    throw new Error(`${path} has a no-break space on line ${lineOf(text, ODD_BLANK)}: type a plain one`);
  }
  return text;
}

/** A no-break space before a line's text or after its key, as copied from a web page. Parsers do not take it for a blank. */
const ODD_BLANK = /^[ \t]*(?:\u00a0|(?:- +)?["'\w./-]+:\u00a0)/m;

/** Reads a PEM file in UTF-8, or in UTF-16 with a byte-order mark. */
export function readPem(path: string): Buffer {
  return Buffer.from(readUtf8(path));
}

function readUtf8(path: string): Uint8Array {
  return utf8Of(onFile(path, () => readFileSync(path)));
}

/** Converts text to UTF-8 without a byte-order mark. Binary data, such as a DER certificate, stays as it is. */
export function utf8Of(bytes: Uint8Array): Uint8Array {
  const encoding = markedEncoding(bytes);
  if (encoding === null) return bytes;
  // Invalid UTF-8 must stay invalid, so that the caller can reject it.
  return encoding === 'utf-8' ? bytes.subarray(3) : new TextEncoder().encode(new TextDecoder(encoding).decode(bytes));
}

/** @returns the encoding that the byte-order mark names, or null without a mark */
export function markedEncoding([a, b, c]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | null {
  if (a === 0xef && b === 0xbb && c === 0xbf) return 'utf-8';
  if (a === 0xff && b === 0xfe) return 'utf-16le';
  return a === 0xfe && b === 0xff ? 'utf-16be' : null;
}

function lineOf(text: string, what: RegExp): number {
  return text.split('\n').findIndex((line) => what.test(line)) + 1;
}
