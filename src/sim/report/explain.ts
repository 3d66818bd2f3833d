import { changedBy, concerns, overlaps, writesKeys } from '../history/subjects.js';
import type { BrokenPromise, ClientCall, Report } from './report.js';

/** The last lines show about this many calls, faults and changes of members each. */
const SHOWN_MAX = 6;
const ERRORS_MAX = 4;
const SUBJECTS_MAX = 2;
/** Longer requests and answers are cut, unless their call is marked. */
const CHARS_MAX = 130;

/** A call, a fault or a change of a member that led to a failure. */
export interface Step {
  readonly startMs: number;
  readonly endMs: number;
  readonly who: string;
  readonly text: string;
  readonly kind: ClientCall['outcome'] | 'marked' | 'fault' | 'member';
  readonly call?: ClientCall;
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

export function callText({ member, request, answer, effect }: ClientCall): string {
  return `${member && `at ${member}: `}${request}${answer && ` -> ${answer}`}${effect ? `; ${effect}` : ''}`;
}

/** Returns the last lines of a failed run. @param picture the path of its HTML file */
export function explain(report: Report, picture?: string): string {
  const { title, failure, replay } = report;
  if (failure === null) return `${title} passed.`;
  const steps = stepsTo(failure, report);
  const width = Math.max(0, ...steps.map(({ who }) => who.length));
  const legend = steps.some(({ kind }) => kind === 'marked') ? ' (> marks the offending calls)' : '';
  return [
    ...(failure.promise === undefined ? [] : [`Broken promise: ${failure.promise}`]),
    failure.details,
    '',
    `${title} failed at ${seconds(failure.atMs)}. What led there${legend}:`,
    ...steps.map(
      ({ kind, startMs, who, text }) =>
        `${kind === 'marked' ? '>' : ' '}${seconds(startMs).padStart(10)}  ${who.padEnd(width)}  ${text}`,
    ),
    '',
    ...(picture === undefined ? [] : [`picture: ${picture}`]),
    ...(replay === undefined ? [] : [`reproduce: ${replay}`]),
  ].join('\n');
}

/** Marks the calls whose answers arrived at the very moment at which a program's own check failed. */
export function markAnsweredAt(calls: readonly ClientCall[], atMs: number): ClientCall[] {
  return calls.map((call) => (call.endMs === atMs && call.answer !== '' ? { ...call, isMarked: true } : call));
}

/** Chooses the few steps that explain a failure, in the order of time. */
export function stepsTo(failure: BrokenPromise, { calls, faults, spans, errors = [] }: Report): Step[] {
  const { atMs } = failure;
  const last = <T extends { startMs: number }>(items: readonly T[]): T[] =>
    items.filter(({ startMs }) => startMs <= atMs).slice(-SHOWN_MAX);
  const shownCalls = new Set([
    ...(failure.calls ?? relatedCalls(failure, calls)),
    ...last(calls.filter(({ isMarked }) => isMarked)),
  ]);
  return [
    ...last(faults).map((fault): Step => ({ ...fault, who: 'fault', kind: 'fault' })),
    ...[...last(spans.filter(({ isNotable }) => isNotable)), ...last(errors).slice(-ERRORS_MAX)].map(
      ({ startMs, member, text }): Step => ({ startMs, endMs: startMs, who: member, text, kind: 'member' }),
    ),
    ...[...shownCalls].map(
      (call): Step => ({
        startMs: call.startMs,
        endMs: call.endMs ?? atMs,
        who: call.client,
        text: callText(
          call.isMarked ? call : { ...call, request: shortened(call.request), answer: shortened(call.answer) },
        ),
        kind: call.isMarked ? 'marked' : call.outcome,
        call,
      }),
    ),
  ].sort((a, b) => a.startMs - b.startMs);
}

function shortened(text: string): string {
  return text.length > CHARS_MAX ? `${text.slice(0, text.lastIndexOf(' ', CHARS_MAX))} ...` : text;
}

/** Returns the last calls on the first keys and leases of a failure and of its marked calls, or else of all. */
function relatedCalls({ subjects = [], atMs }: BrokenPromise, calls: readonly ClientCall[]): ClientCall[] {
  // Only the last of equal calls is kept, so that polls and renewals do not hide all else.
  const distinct = new Map<string, ClientCall>();
  for (const call of calls) {
    if (call.startMs <= atMs && !call.isMarked) distinct.set(`${call.client} ${call.request} ${call.outcome}`, call);
  }
  const earlier = [...distinct.values()].sort((a, b) => a.startMs - b.startMs);
  const all = [...subjects, ...calls.flatMap((call) => (call.isMarked ? call.subjects : []))];
  const first = all
    .filter((subject, i) => all.findIndex((other) => overlaps(subject, other)) === i)
    .slice(0, SUBJECTS_MAX);
  const onSubjects = first.flatMap((subject) => {
    const on = earlier.filter((call) => concerns(call.subjects, [subject]));
    const writes = on.filter((call) => call.outcome === 'ok' && concerns(changedBy(call), [subject]));
    return [...writes.slice(-SHOWN_MAX / first.length), ...on.slice(-1)];
  });
  if (onSubjects.length > 0) return [...new Set(onSubjects)];
  const writes = earlier.filter((call) => call.outcome !== 'fail' && writesKeys(call));
  return [...new Set([...writes.slice(-SHOWN_MAX), ...earlier.slice(-2)])];
}
