import { unquote } from '../../../base/go/quote.js';
import { textOf } from '../../../tools/terminal/raw-text.js';

const WORD = /"(?:[^"\\]|\\.)*"|'[^']*'|[^'"\s]\S*/g;

/** Splits an interactive line into words. Double quotes are Go string literals, single quotes have no escapes. */
export function splitWords(line: string): string[] {
  return (line.match(WORD) ?? []).map((word) => {
    if (word.startsWith("'")) return word.slice(1, -1);
    if (word.startsWith('"')) {
      const bytes = unquote(word);
      return bytes === undefined ? word.slice(1, -1) : textOf(bytes);
    }
    return word;
  });
}
