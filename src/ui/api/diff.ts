import { structuredPatch } from 'diff';

/** Lines around a change that are shown with it. */
const CONTEXT = 2;
/** The page is frozen during a comparison. After this time, the texts are shown as removed and added as a whole. */
const TIMEOUT_MS = 500;

/** Compares two texts. @returns the lines of a unified diff, with a line `…` between its hunks */
export function diff(before: string, after: string): readonly string[] {
  if (before === '' || after === '') return replaced(before, after);
  // With the added line ends, a line end that only one text has at its end shows as an empty line.
  const patch = structuredPatch('', '', `${before}\n`, `${after}\n`, '', '', { context: CONTEXT, timeout: TIMEOUT_MS });
  if (patch === undefined) return replaced(before, after);
  return patch.hunks.flatMap(({ lines }, i) => (i === 0 ? lines : ['…', ...lines]));
}

function replaced(before: string, after: string): readonly string[] {
  const signed = (sign: string, text: string) => (text === '' ? [] : text.split('\n').map((line) => sign + line));
  return [...signed('-', before), ...signed('+', after)];
}
