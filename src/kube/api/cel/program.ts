import { Checker } from './check.js';
import { estimateCost } from './estimate.js';
import { objections } from './objections.js';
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
  /** Most that it may cost; 0 unless it was asked for. */
  readonly estimate: number;
}

export interface CompileOptions {
  /** Takes what was accepted once, even if a new expression would be refused for it. */
  readonly isStored?: boolean;
  /** Asks for an estimate: the type of the variables, with the bounds of its schema. */
  readonly bounds?: CelType;
  /** The expression selects a device: it may use `cel.bind`, and the bounds are those of the variable `device`. */
  readonly isForDevice?: boolean;
}

/** @throws CompileError with the places of all faults */
export function compile(text: string, variables: ReadonlyMap<string, CelType>, options: CompileOptions = {}): Program {
  const { isStored = false, bounds, isForDevice = false } = options;
  const checker = new Checker(variables);
  try {
    const expr = parse(text, checker.issues);
    const { type, step } = checker.whole(expr);
    const facts = isStored || checker.issues.length > 0 ? undefined : checker.facts();
    for (const issue of facts === undefined ? [] : objections(facts, isForDevice)) checker.issues.push(issue);
    if (checker.issues.length === 0) {
      if (checker.failure && !isStored)
        throw new CompileError(`program instantiation failed: ${checker.failure.message}`);
      return {
        type,
        used: checker.used,
        step,
        estimate: facts && bounds ? estimateCost(expr, facts, bounds, isForDevice ? 'device' : undefined) : 0,
      };
    }
  } catch (error) {
    if (!(error instanceof SyntaxIssue)) throw error;
    checker.issues.push(error);
  }
  throw new CompileError(`compilation failed: ${formatIssues(text, checker.issues)}`);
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
