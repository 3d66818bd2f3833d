import { readFileSync } from 'node:fs';

/**
 * Decodes UTF-8 without loss, as keys may be any bytes. An invalid byte becomes the lone surrogate U+DC00 + byte, which no
 * decoder returns. With U+FFFD, different keys would become equal.
 */
export function textOf(bytes: Buffer): string {
  const text = bytes.toString('utf8');
  if (!text.includes('\ufffd')) return text;
  let out = '';
  for (let i = 0; i < bytes.length; ) {
    const first = bytes[i]!;
    const size = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    const rune = bytes.subarray(i, i + size);
    const decoded = rune.toString('utf8');
    const whole = Buffer.from(decoded, 'utf8').equals(rune);
    out += whole ? decoded : String.fromCharCode(0xdc00 + first);
    i += whole ? size : 1;
  }
  return out;
}

const RAW = /([\udc80-\udcff]+)/u;

/** Reverses `textOf`. */
export function bytesOf(text: string): Buffer {
  if (!RAW.test(text)) return Buffer.from(text, 'utf8');
  return Buffer.concat(
    text
      .split(RAW)
      .map((part, i) =>
        i % 2 === 0 ? Buffer.from(part, 'utf8') : Buffer.from(part, 'utf16le').filter((_, at) => at % 2 === 0),
      ),
  );
}

/** Whether a text of `textOf` was valid UTF-8. */
export function isUtf8(text: string): boolean {
  return !RAW.test(text);
}

export function keyOf(text: string): string {
  return bytesOf(text).toString('latin1');
}

/** Reads the original arguments from /proc, because Node replaces invalid UTF-8 by U+FFFD. Linux only. */
export function rawArguments(args: readonly string[]): readonly string[] {
  if (!args.some((arg) => arg.includes('\ufffd'))) return args;
  try {
    const line = readFileSync('/proc/self/cmdline').toString('latin1');
    const all = line.split('\0').slice(0, -1);
    return all.slice(-args.length).map((arg) => textOf(Buffer.from(arg, 'latin1')));
  } catch {
    return args;
  }
}
