import { inspect, types } from 'node:util';
import { changedBy, concerns, writesKeys } from '../history/subjects.js';
import { explain, seconds } from '../report/explain.js';
import { writePicture } from '../report/picture.js';
import type { ClientCall, Report } from '../report/report.js';
import type { Schedule } from './api.js';
import { SimulationError } from './error.js';
import type { Struck } from './injector.js';
import type { Outcome } from './run.js';
import { TEST_NAME } from './run.js';

/** The explanation shows this many calls before each fault, during it, after it, and before the failure. */
const AROUND = 3;

/** @param outcome of a recorded run */
export function explained(cause: unknown, schedule: Schedule, outcome: Outcome): SimulationError {
  const { recording, struck, warnings } = outcome;
  const faults = ['without any fault', 'with one fault'][struck.length] ?? `with ${struck.length} faults`;
  const details = [textOf(cause), ...warnings].join('\n');
  const report: Report = {
    ...recording!,
    title: `A run ${faults}`,
    failure: { details, atMs: recording!.endMs, calls: callsToShow(struck, recording!.calls) },
    replay: `add the option ${replayOption(schedule)}`,
  };
  const picture = writePicture(report);
  return new SimulationError(explain(report, picture), { cause, schedule, picture });
}

export function notReplayed(cause: unknown, schedule: Schedule, { struck, warnings }: Outcome): SimulationError {
  const lines = [
    `A run has failed, but the failure does not replay: ${textOf(cause)}`,
    ...warnings,
    '',
    'The same schedule gave two different runs. The likely causes are real I/O, such as sockets or a client that was made before the run, and state ' +
      "from outside the run, such as a variable or a file that an earlier run has changed. Make all state inside the test's function.",
    struck.length === 0 ? 'No fault has struck.' : 'These faults have struck:',
    ...struck.map(({ startMs, text }) => `${seconds(startMs).padStart(11)}  ${text}`),
    `The run had the option ${replayOption(schedule)}`,
  ];
  return new SimulationError(lines.join('\n'), { cause, schedule, picture: null });
}

function replayOption(schedule: Schedule): string {
  return `replay: ${JSON.stringify(schedule)}`;
}

function textOf(error: unknown): string {
  return types.isNativeError(error) || error instanceof Error
    ? `${error.name}: ${error.message}`.trimEnd()
    : inspect(error);
}

/** Marks the calls at which faults have struck. @returns the calls of each victim around its fault, the writes of others meanwhile, and the last calls */
function callsToShow(struck: readonly Struck[], calls: readonly ClientCall[]): ClientCall[] {
  const hits = struck.flatMap(
    ({ process, request, startMs }) =>
      calls.findLast((call) => call.client === process && call.request === request && call.startMs <= startMs) ?? [],
  );
  for (const hit of hits) hit.isMarked = true;
  // This leaves out renewals, and the reads with which the client checks a member's health.
  const written = calls.filter(writesKeys).flatMap(changedBy);
  const onKeys = calls.filter(({ subjects }) => concerns(subjects, written));
  const checks = onKeys.filter((call) => call.client === TEST_NAME && !writesKeys(call)).slice(-AROUND);
  const concerned = [...hits, ...checks].flatMap(({ subjects }) => subjects);
  const narrowed = (some: ClientCall[]): ClientCall[] => {
    const chosen = some.filter(({ subjects }) => concerns(subjects, concerned));
    return chosen.length > 0 ? chosen : some;
  };
  const around = struck.flatMap(({ process, startMs, endMs }) => {
    const own = onKeys.filter(({ client }) => client === process);
    const writes = onKeys.filter((call) => call.client !== process && writesKeys(call));
    return [
      ...narrowed(own.filter((call) => call.startMs <= startMs)).slice(-AROUND),
      ...narrowed(writes.filter((call) => call.startMs > startMs && call.startMs < endMs)).slice(-AROUND),
      ...narrowed(own.filter((call) => call.startMs > startMs)).slice(0, AROUND),
    ];
  });
  return [...new Set([...around, ...(onKeys.length > 0 ? narrowed(onKeys) : calls).slice(-AROUND)])];
}
