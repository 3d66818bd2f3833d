import { Checker } from './check.js';
import { parse } from './parse.js';
import type { Run, Step } from './run.js';
import { Meter, runResumable } from './run.js';
import { formatIssues, SyntaxIssue } from './syntax-error.js';
import type { CelType } from './types.js';
import type { Value } from './values.js';

/** Most that one evaluation may cost, in Kubernetes' units. */
const CALL_COST_MAX = 1_000_000;

/** Expression that cannot be read, or whose types do not fit. */
export class CompileError extends Error {
  override readonly name = 'CompileError';
}

export interface Program {
  readonly type: CelType;
  /** Declared variables that it reads. */
  readonly used: ReadonlySet<string>;
  readonly step: Step;
}

/** @throws CompileError with the places of all faults */
export function compile(text: string, variables: ReadonlyMap<string, CelType>): Program {
  const checker = new Checker(variables);
  try {
    const { type, step } = checker.whole(parse(text, checker.issues));
    if (checker.issues.length === 0) return { type, used: checker.used, step };
  } catch (error) {
    if (!(error instanceof SyntaxIssue)) throw error;
    checker.issues.push(error);
  }
  throw new CompileError(formatIssues(text, checker.issues));
}

export interface Result {
  readonly value: Value;
  readonly cost: number;
}

/** Prepares an evaluation. It may throw a Pause, and then goes on at the next call. */
export function begin({ step }: Program, global: Run['global']): () => Result {
  const meter = new Meter(CALL_COST_MAX);
  const run: Run = { meter, global, locals: [], kept: [] };
  return () => {
    meter.cost = 0;
    const value = step(run);
    return { value, cost: Math.floor(meter.cost) };
  };
}

/**
 * Evaluates a program, and lets others in whenever that has taken long.
 * @throws CostExceeded
 */
export function evaluate(program: Program, global: Run['global']): Promise<Result> {
  return runResumable(begin(program, global));
}
