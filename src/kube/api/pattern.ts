import { RE2JS, RE2JSSyntaxException } from 're2js';

/** Recently used patterns: compiled, or their syntax error. */
const patterns = new Map<string, RE2JS | Error>();
const PATTERNS_MAX = 1000;
/** Steps of one pattern, and of all that are kept. A step takes 2 us to compile and some 600 bytes. */
const STEPS_MAX = 50_000;
const KEPT_STEPS_MAX = 250_000;
let keptSteps = 0;

const TOKEN = /\\[pPx]\{\w*\}|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*\]?|\{(\d+)(?:,(\d*))?\}|./gs;

/** Estimates the steps of a pattern's program, in which repetitions are written out: `(ab){1000}` has thousands. */
export function patternSteps(pattern: string): number {
  if (pattern.length > STEPS_MAX) return pattern.length;
  /** Steps before each open group. */
  const starts: number[] = [];
  let [steps, last] = [0, 0];
  for (const [token, least, most] of pattern.replace(/\\Q.*?(?:\\E|$)|\\./gs, unquoted).matchAll(TOKEN)) {
    if (token === '(') starts.push(steps);
    if (least !== undefined) steps += last * Math.min(Number(most || least), 1000);
    else last = ++steps - (token === ')' ? (starts.pop() ?? 0) : steps - 1);
  }
  return steps;
}

/** Replaces quoted text by as many letters. */
const unquoted = (text: string): string => (text.startsWith('\\Q') ? 'a'.repeat(text.length) : text);

/**
 * Compiles a schema's `pattern` in the syntax of RE2, as Kubernetes does. Matching takes linear time, so that a
 * definition with `^(a+)+$` cannot block the server, as it could with a RegExp.
 */
function compiled(pattern: string): RE2JS | Error {
  let known = patterns.get(pattern);
  if (known === undefined) {
    const steps = patternSteps(pattern);
    if (steps > STEPS_MAX) return new Error('error parsing regexp: expression too large');
    known = compile(pattern);
    keptSteps += steps;
    if (patterns.size >= PATTERNS_MAX || keptSteps > KEPT_STEPS_MAX) {
      patterns.clear();
      keptSteps = steps;
    }
    patterns.set(pattern, known);
  }
  return known;
}

function compile(pattern: string): RE2JS | Error {
  try {
    return RE2JS.compile(pattern);
  } catch (error) {
    if (error instanceof RE2JSSyntaxException) return error;
    throw error;
  }
}

/** Syntax error of a pattern, in RE2's words: ``error parsing regexp: missing closing ): `(` ``. */
export function patternProblem(pattern: string): string | undefined {
  const known = compiled(pattern);
  return known instanceof Error ? known.message : undefined;
}

/** Whether the pattern matches anywhere in the value. An invalid one never matches. */
export function matchesPattern(pattern: string, value: string): boolean {
  const known = compiled(pattern);
  return !(known instanceof Error) && known.test(value);
}

/** Yields the matches of a valid pattern from left to right. */
export function* findPattern(pattern: string, value: string): Generator<{ text: string; end: number }, void> {
  const known = compiled(pattern);
  if (known instanceof Error) return;
  const matcher = known.matcher(value);
  while (matcher.find()) yield { text: matcher.group() ?? '', end: matcher.end() };
}
