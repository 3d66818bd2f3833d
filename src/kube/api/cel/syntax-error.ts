/** Faults of an expression's text, told as cel-go does: clients and tests know these texts. */

export interface Issue {
  /** Offset in the text. */
  readonly at: number;
  readonly message: string;
}

/** Thrown by the parser, which stops at the first fault. */
export class SyntaxIssue extends Error implements Issue {
  override readonly name = 'SyntaxIssue';
  readonly at: number;

  constructor(at: number, message: string) {
    super(message);
    this.at = at;
  }
}

/** Longest line that is shown with an error. */
const LINE_MAX = 16_384;
/** Most faults that are told, as in cel-go. */
const ISSUES_MAX = 100;

export function formatIssues(text: string, issues: readonly Issue[]): string {
  const sorted = issues.slice(0, ISSUES_MAX).sort((a, b) => a.at - b.at);
  const more = issues.length > ISSUES_MAX ? [`${issues.length - ISSUES_MAX} more errors were truncated`] : [];
  return [...sorted.map((issue) => formatIssue(text, issue)), ...more].join('\n');
}

function formatIssue(text: string, { at, message }: Issue): string {
  const before = text.slice(0, at).split('\n');
  const column = [...before.at(-1)!].length;
  const line = text.split('\n')[before.length - 1]!.replaceAll('\t', ' ');
  const head = `ERROR: <input>:${before.length}:${column + 1}: ${message}`;
  if (line.length > LINE_MAX) return head;
  const wide = (char: string | undefined): boolean => char !== undefined && char.charCodeAt(0) > 0x7f;
  const chars = [...line];
  const dots = chars.slice(0, column).map((char) => (wide(char) ? '\uff0e' : '.'));
  return `${head}\n | ${line}\n | ${dots.join('')}${wide(chars[column]) ? '\uff3e' : '^'}`;
}
