/**
 * Removes all characters of `last` from the end of the text. A regular expression like /0+$/ takes quadratic time for a
 * long run in the middle: seconds for the size of a request.
 */
export function trimEnd(text: string, last: string): string {
  let end = text.length;
  while (end > 0 && last.includes(text[end - 1] as string)) end--;
  return text.slice(0, end);
}
