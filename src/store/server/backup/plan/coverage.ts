import type { BackupFile, HistoryMark } from '../layout/layout.js';
import { markOf } from '../layout/layout.js';

/** A state that can be restored. Members do not send each other the lower bound of its time. */
export type SafeMark = Omit<HistoryMark, 'earliest'>;

/**
 * What is known of a history's files: a state that was checked, and a run of the log that was uploaded without a hole.
 *
 *   snapshot ──── log ──── checked
 *                  runAfter ├──────── uploaded ────────┤ shipped
 *
 * The run can be restored if it begins at the checked state or before it. Otherwise there is a gap, which only a snapshot closes.
 */
export interface Coverage {
  /** The newest state that this member or the leader has found restorable; null if there is none. */
  readonly checked: SafeMark | null;
  /** The run begins after this index. */
  readonly runAfter: number;
  /** Entries up to this index are uploaded, or skipped as a gap. It never decreases. */
  readonly shipped: number;
  /** End of the last file that this member has added to the run; null if it has added none. */
  readonly runEnd: SafeMark | null;
  /** Whether the entry at `shipped` was skipped, so that the next log file follows a gap. */
  readonly isResumed: boolean;
}

export function hasGap({ checked, runAfter }: Coverage): boolean {
  return checked === null || checked.index < runAfter;
}

/** Returns the newest state that can be restored. */
export function restorableOf(coverage: Coverage): SafeMark | null {
  return hasGap(coverage) ? coverage.checked : later(coverage.checked, coverage.runEnd);
}

function later(a: SafeMark | null, b: SafeMark | null): SafeMark | null {
  return (b?.index ?? -1) > (a?.index ?? -1) ? b : a;
}

/** Begins a run after the entry at `index`, while nothing is checked. */
export function startingAt(index: number, { isResumed }: { isResumed: boolean }): Coverage {
  return { checked: null, runAfter: index, shipped: index, runEnd: null, isResumed };
}

/** Adds a file of the log that this member has uploaded. */
export function afterUpload(coverage: Coverage, end: HistoryMark): Coverage {
  if (end.index <= coverage.shipped) return coverage;
  return { ...coverage, shipped: end.index, runEnd: end, isResumed: false };
}

/** Skips the entries up to `index`, which this member no longer has, and begins a new run after them. */
export function afterSkip(coverage: Coverage, index: number): Coverage {
  return { ...startingAt(index, { isResumed: true }), checked: restorableOf(coverage) };
}

/** Records the last file that a restore would reach: a snapshot, or a log file that follows a snapshot without a hole. */
export function afterCheck(coverage: Coverage, end: BackupFile): Coverage {
  const checked = later(restorableOf(coverage), markOf(end));
  const isLogOfOthers = end.first > 0 && end.index > coverage.shipped;
  return isLogOfOthers ? { ...coverage, checked, shipped: end.index, isResumed: false } : { ...coverage, checked };
}

/** Discards the uploaded run after files were lost or damaged, since a restore would only reach `end`. */
export function afterLoss({ shipped, isResumed }: Coverage, end: BackupFile | null): Coverage {
  return { ...startingAt(shipped, { isResumed }), checked: end && markOf(end) };
}

/** The coverage in the form that the leader sends to its followers. */
export interface Progress {
  readonly shipped: number;
  readonly isResumed: boolean;
  /** The uploaded log cannot be restored until there is a snapshot at this index or later; -1 if there is no gap. */
  readonly gapAt: number;
  /** The newest state that can be restored. */
  readonly safe: SafeMark | null;
}

export function isProgress(value: unknown): value is Progress {
  const { shipped, isResumed, gapAt, safe } = (value ?? {}) as Partial<Progress>;
  const numbers = [shipped, gapAt, ...(safe === null ? [] : [safe?.index, safe?.revision, safe?.time, safe?.link])];
  return typeof isResumed === 'boolean' && numbers.every(Number.isSafeInteger);
}

export function progressOf(coverage: Coverage): Progress {
  const { shipped, isResumed, runAfter } = coverage;
  return { shipped, isResumed, gapAt: hasGap(coverage) ? runAfter : -1, safe: restorableOf(coverage) };
}

export function coverageOf({ shipped, isResumed, gapAt, safe }: Progress): Coverage {
  const runAfter = gapAt >= 0 ? gapAt : Math.min(shipped, safe?.index ?? shipped);
  return { checked: safe, runAfter, shipped, runEnd: null, isResumed };
}
