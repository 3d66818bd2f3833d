import { readFileSync } from 'node:fs';
import type { Load } from '../options.js';
import type { FaultMark, Result, Second, StepResult, StoreResult } from './result.js';
import { FORMAT } from './result.js';
import { flagOf, settingText } from './settings.js';

type Check = (value: unknown) => boolean;

const isText: Check = (value) => typeof value === 'string';
const isNumber: Check = Number.isFinite;
const isFigure: Check = (value) => value === null || isNumber(value);
const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;
const listOf = (check: Check) => (value: unknown) => Array.isArray(value) && value.every(check);

/** Checks some fields of a `T`. The compiler rejects a field that `T` does not have. */
function having<T>(fields: Partial<Record<keyof T, Check>>): Check {
  return (value) => isObject(value) && Object.keys(fields).every((name) => fields[name as keyof T]!(value[name]));
}

const POINT = { perSecond: isNumber, p50Ms: isFigure, p99Ms: isFigure };
const isStore = having<StoreResult>({
  name: isText,
  figures: (figures) => isObject(figures) && Object.values(figures).every(isFigure),
  percentiles: listOf(having<StoreResult['percentiles'][number]>({ percent: isNumber, ms: isNumber })),
  seconds: listOf(having<Second>({ second: isNumber, ...POINT })),
  faults: listOf(having<FaultMark>({ label: isText, fromSecond: isNumber, toSecond: isNumber })),
  steps: listOf(having<StepResult>({ rate: isNumber, ...POINT })),
});
const isResult = having<Result>({
  format: (format) => format === FORMAT,
  startedAt: isText,
  settings: isObject,
  stores: listOf(isStore),
  notes: listOf(isText),
  errors: listOf(isText),
});

/** @throws Error with a line for the user */
export function readBaseline(path: string, work: Load['work']): Result {
  const baseline = readResult(path);
  // The figures of all works have the same names, so the rate of reads would be divided by one of puts.
  if (baseline.settings.work === work) return baseline;
  throw new Error(`--baseline ${path}: it has measured --work ${baseline.settings.work}; name a run of the same work`);
}

function readResult(path: string): Result {
  try {
    const result: Result = JSON.parse(readFileSync(path, 'utf8'));
    if (isResult(result) && result.stores.length > 0) return result;
    throw new Error(`its content does not have the format ${FORMAT}`);
  } catch (err) {
    throw new Error(`--baseline ${path}: ${(err as Error).message}; name a file with the output of keel bench --json`);
  }
}

/** What the user must know before comparing a run with the baseline. */
export function caveatsOf(baseline: Result, settings: Result['settings']): string[] {
  const differences = Object.keys(settings).flatMap((name) => {
    const [then, now] = [settingText(name, baseline.settings), settingText(name, settings)];
    return then === now ? [] : [`${flagOf(name)} was ${then} and is ${now}`];
  });
  return [
    `The baseline is from ${baseline.startedAt}. Runs at different times are only roughly comparable.`,
    ...(differences.length > 0 ? [`The baseline had other settings: ${differences.join('; ')}.`] : []),
    ...baseline.notes.filter((note) => !note.startsWith('The baseline')).map((note) => `The baseline noted: ${note}`),
    ...baseline.errors.map((error) => `The baseline had an error: ${error}`),
  ];
}
