/** Text as a textarea holds it, which knows only LF, and the true end of each of its lines. */
export interface Lines {
  readonly text: string;
  readonly ends: readonly string[];
  /** End of new lines: the most frequent one. */
  readonly usual: string;
}

export function toLines(text: string): Lines {
  const ends: readonly string[] = text.match(/\r\n?|\n/g) ?? [];
  const count = (end: string): number => ends.filter((one) => one === end).length;
  const usual = ['\n', '\r\n', '\r'].reduce((most, end) => (count(end) > count(most) ? end : most));
  return { text: text.replace(/\r\n?/g, '\n'), ends, usual };
}

export function fromLines({ text, ends }: Lines): string {
  let line = 0;
  return text.replace(/\n/g, () => ends[line++] as string);
}

/** Follows one input, which replaces a single stretch of the text. Lines outside of it keep their ends. */
export function edited({ text: before, ends, usual }: Lines, text: string): Lines {
  const shorter = Math.min(before.length, text.length);
  let [head, tail] = [0, 0];
  while (head < shorter && before[head] === text[head]) head++;
  while (head + tail < shorter && before.at(-1 - tail) === text.at(-1 - tail)) tail++;
  const breaks = (from: number, to: number): number => text.slice(from, to).split('\n').length - 1;
  const kept = ends.slice(ends.length - breaks(text.length - tail, text.length));
  const added = Array<string>(breaks(head, text.length - tail)).fill(usual);
  return { text, ends: [...ends.slice(0, breaks(0, head)), ...added, ...kept], usual };
}
