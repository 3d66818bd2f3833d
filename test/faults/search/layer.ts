import type { FaultKind } from '../../../src/sim/selftest/faults/kinds.js';

/** What the flags of `npm run test:faults` tell the layers. */
export interface LayerOptions {
  /** Null stands for all kinds. */
  readonly kinds: readonly FaultKind[] | null;
  readonly mutants: readonly string[];
  readonly isPlain: boolean;
  /** The name of the bug in planted-bugs.ts that this build has. */
  readonly planted?: string | undefined;
}

export interface RunContext extends LayerOptions {
  /** The command that repeats this run alone. */
  readonly replay: string;
  /** Called once, as soon as the run has failed. */
  failed(report: string): void;
  /** Called before each attempt to shrink the failure. */
  mayShrink(): boolean;
}

export interface Broken {
  /** The smallest failure in words, with its replay command. */
  readonly report: string;
  /** The end of the sentence that begins with "FAILED:". */
  readonly verdict: string;
}

/** Numbers of what passing runs have done, by a plural noun. */
export type Counts = Record<string, number>;

export function addCounts(totals: Counts, counts: Counts): Counts {
  for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
  return totals;
}

export interface Passed {
  readonly counts: Counts;
  /** How often each rule has applied, with 0 for the others. Only some layers count that. */
  readonly reached?: Counts;
}

export function unreachedRules(reached: Counts): string[] {
  return Object.keys(reached).filter((rule) => reached[rule] === 0);
}

/** Plays the one run that a seed stands for, and shrinks it if it fails. */
export type Layer = (seed: number, context: RunContext) => Promise<Passed | Broken>;
