import { unquote } from '../../../base/go/quote.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import { bytesOf, textOf } from '../../../tools/terminal/raw-text.js';

/** The source of a pattern for a text in double quotes. */
export const QUOTED = String.raw`"[^"\\]*(?:\\[^][^"\\]*)*"`;

/** The spaces of Go's regular expressions. JavaScript's `\s` also has the wide and the no-break space, which belong to a word. */
const SPACES = '\t\n\f\r ';

const WORD = new RegExp(`${QUOTED}|'[^']*'|([^${SPACES}]+)`, 'g');

/**
 * Splits a line into words as etcdctl does. Double quotes are Go string literals, and single quotes have no escapes.
 * @throws Fail (3), also where etcdctl drops a quote, or makes two words of `'it''s'`
 */
export function splitWords(line: string): string[] {
  return [...line.matchAll(WORD)].map(({ 0: word, 1: bare, index }) => {
    const invalid = (why: string): Fail => new Fail(Exit.INVALID_INPUT, `invalid line: ${line} (${why})`);
    if (bare !== undefined) {
      if (/^["']/.test(bare)) throw invalid(`the quote of ${bare} is not closed`);
      return bare;
    }
    if (!SPACES.includes(line[index + word.length] ?? ' ')) throw invalid(`${word} needs a space after its quote`);
    if (word.startsWith("'")) return word.slice(1, -1);
    const bytes = unquote(bytesOf(word));
    if (bytes === undefined) throw invalid('invalid escape in double quotes; single quotes keep all backslashes');
    return textOf(bytes);
  });
}
