import type { Rule } from '../../history/rules.js';
import type { RunInput, RunResult } from '../run/run.js';
import { run } from '../run/run.js';
import { withTrap } from './trap.js';

/** First violation of a run. */
export interface Failure {
  readonly rule: Rule;
  readonly message: string;
}

export interface SeedResult {
  readonly result: RunResult | null;
  readonly failure: Failure | null;
}

/**
 * Runs one seed within the trap. An exception is a failure too: a bug of the simulator, or an assertion of a checker.
 */
export function runSeed(input: RunInput): SeedResult {
  try {
    const result = withTrap(() => run(input));
    const [first] = result.violations;
    return { result, failure: first === undefined ? null : { rule: first.rule, message: first.message } };
  } catch (err) {
    return { result: null, failure: { rule: 'the simulator threw', message: (err as Error).stack ?? String(err) } };
  }
}
