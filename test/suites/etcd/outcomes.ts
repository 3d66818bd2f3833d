/** Reads the output of a Go test program, and knows which of etcd's tests cannot pass on Keel. */
import { KNOWN } from './known.js';

export interface Outcome {
  readonly name: string;
  readonly result: 'passed' | 'failed' | 'skipped';
  /** Set if the test is known not to pass, and its output shows the known cause. */
  readonly reason: string | undefined;
  /** The release in which that cause was seen. */
  readonly release?: string;
}

const RESULTS: Record<string, Outcome['result']> = { PASS: 'passed', FAIL: 'failed', SKIP: 'skipped' };

/**
 * Lists the tests in the output of `-test.v`. A test that began and has no result has failed. A test with subtests is listed
 * only if none of them accounts for its failure.
 */
export function readOutcomes(log: string): Outcome[] {
  const tests = new Map<string, { result: Outcome['result']; output: string }>();
  for (const part of log.split(/^(?==== | *--- )/m)) {
    const [, word, name] = /^ *(?:===|---) (RUN|NAME|PASS|FAIL|SKIP):? +(\S+)/.exec(part) ?? [];
    if (name === undefined) continue;
    const { result, output } = tests.get(name) ?? { result: 'failed', output: '' };
    tests.set(name, { result: RESULTS[word!] ?? result, output: output + part });
  }
  // A panic ends the last test, though it may be printed under the name of another.
  const last = [...tests.values()].at(-1);
  if (last !== undefined) last.output += /^panic: .*/ms.exec(log)?.[0] ?? '';
  return [...tests].flatMap(([name, { result, output }]) => {
    const below = [...tests].filter(([other]) => other.startsWith(`${name}/`)).map(([, test]) => test.result);
    if (below.length > 0 && (result !== 'failed' || below.includes('failed'))) return [];
    return outcomeOf(name, result, output);
  });
}

export function outcomeOf(name: string, result: Outcome['result'], output: string): Outcome {
  for (const [release, all] of Object.entries(KNOWN)) {
    const known = all.find(
      ([expected, names, text]) => expected === result && names.test(name) && output.includes(text),
    );
    if (known !== undefined) return { name, result, reason: known[3], release };
  }
  return { name, result, reason: undefined };
}
