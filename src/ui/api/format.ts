import { indentJson } from '../../base/util/text/indent-json.js';
import type { Bytes } from './bytes.js';
import { fromHex, fromText, toHex, toHexDump, toText } from './bytes.js';

export type Format = 'text' | 'json' | 'hex';

/** Formats that can show a value, the most helpful one first. */
export function formatsOf(value: Bytes): readonly Format[] {
  const text = toText(value);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: text does not contain them.
  if (text === null || /[\0-\x08\x0e-\x1f]/.test(text)) return ['hex'];
  return /^\s*[[{]/.test(text) && flawOfJson(text) === null ? ['json', 'text', 'hex'] : ['text', 'hex'];
}

export function formatted(value: Bytes, format: Format): string {
  if (format === 'hex') return toHexDump(value);
  const text = toText(value) ?? '';
  return format === 'json' ? indentJson(text) : text;
}

/** Text to edit: JSON stays as it was written, and bytes are digits. */
export function editable(value: Bytes, format: Format): string {
  return format === 'hex' ? toHex(value) : (toText(value) ?? '');
}

/** Bytes of an edited text; null: these are no hexadecimal digits. */
export function parsed(text: string, format: Format): Bytes | null {
  return format === 'hex' ? fromHex(text) : fromText(text);
}

/** What is wrong with a text as JSON; null if nothing is. */
export function flawOfJson(text: string): string | null {
  try {
    JSON.parse(text);
    return null;
  } catch (err) {
    return (err as Error).message;
  }
}
