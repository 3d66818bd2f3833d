/** Breaks long messages between their clauses, since a terminal would break them inside a word or a port. */

/** The places where a line may break, the best first. There is none inside a command, which must stay whole to be pasted. */
const BREAKS = [
  /(?<= \| |[;.] )/,
  /(?<=, |(?<!^keel|^Error): )/,
  // The commas of a list of URLs that is a whole clause.
  /(?<=^\S*,)(?=https?:\S* ?$)/,
];
const QUOTED = /"[^"]*"|(?<=[ =])'[^']*'/g;
/** The first column of a table's row, with the gap after it. */
const FIRST_COLUMN = /^ +\S.*? {2,}/;
const INDENT = 2;

/** Fits a text into the terminal that the stream writes to. For a pipe or a file, the text stays as it is. */
export function fitTo({ isTTY, columns }: NodeJS.WriteStream, text: string): string {
  return isTTY ? breakLines(text, columns || 80) : text;
}

/** A clause that is longer than a line stays whole. */
export function breakLines(text: string, columns: number): string {
  return text.replace(/.+/g, (line) => (line.length <= columns ? line : fitLine(line, columns)));
}

function fitLine(line: string, columns: number): string {
  const indent = ' '.repeat(FIRST_COLUMN.exec(line)?.[0].length ?? INDENT);
  const rows = [''];
  const fits = (row: string): boolean => trimmed(row).length <= columns;
  let done = 0;
  const place = (part: string, level: number): void => {
    const text = line.slice(done, done + part.length);
    const row = rows.at(-1)!;
    const isFirst = row === '';
    if (!fits(isFirst ? text : indent + text) && level < BREAKS.length) {
      for (const smaller of part.split(BREAKS[level]!)) place(smaller, level + 1);
      return;
    }
    if (isFirst || fits(row + text)) rows[rows.length - 1] += text;
    else rows.push(indent + text);
    done += part.length;
  };
  place(
    line.replace(QUOTED, (quoted) => '_'.repeat(quoted.length)),
    0,
  );
  return rows.map(trimmed).join('\n');
}

/** The end of a line takes the place of a bar between two parts. */
function trimmed(row: string): string {
  return row.replace(/ \| $/, '').trimEnd();
}
