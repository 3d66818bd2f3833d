import { inspect, types } from 'node:util';
import { explain } from '../report/explain.js';
import { writePicture } from '../report/picture.js';
import type { ClientCall, Report } from '../report/report.js';
import type { Schedule } from './api.js';
import { SimulationError } from './error.js';
import type { Struck } from './injector.js';
import type { Outcome } from './run.js';

/** The explanation shows this many calls before each fault, during it, after it, and before the failure. */
const AROUND = 3;

/** @param outcome of a recorded run */
export function explained(cause: unknown, schedule: Schedule, { recording, struck, realIo }: Outcome): SimulationError {
  const { calls, endMs } = recording!;
  const shown = new Set([...struck.flatMap((fault) => markCallsAround(fault, calls)), ...calls.slice(-AROUND)]);
  const faults = ['without any fault', 'with one fault'][struck.length] ?? `with ${struck.length} faults`;
  const warning = `\nThe run has used real I/O (${realIo.join(', ')}). Virtual time does not wait for that, so it may be the cause.`;
  const report: Report = {
    ...recording!,
    title: `A run ${faults}`,
    failure: { details: textOf(cause) + (realIo.length > 0 ? warning : ''), atMs: endMs, calls: [...shown] },
    replay: `add the option ${replayOption(schedule)}`,
  };
  const picture = writePicture(report);
  return new SimulationError(explain(report, picture), { cause, schedule, picture });
}

export function notReplayed(cause: unknown, schedule: Schedule): SimulationError {
  const message =
    `A run has failed, but the failure does not replay: ${textOf(cause)}\n\n` +
    'The same schedule gave two different runs. The likely causes are real I/O, such as files, sockets, import() or a client that was made before the run, and state ' +
    "from outside the run, such as a variable that an earlier run has changed. Make all state inside the test's function.\n" +
    `The run had the option ${replayOption(schedule)}`;
  return new SimulationError(message, { cause, schedule, picture: null });
}

function replayOption(schedule: Schedule): string {
  return `replay: ${JSON.stringify(schedule)}`;
}

function textOf(error: unknown): string {
  return types.isNativeError(error) || error instanceof Error
    ? `${error.name}: ${error.message}`.trimEnd()
    : inspect(error);
}

/** Marks the call at which a fault has struck. @returns the calls of its process around it, and the writes of others meanwhile */
function markCallsAround({ process, request, startMs, endMs }: Struck, calls: readonly ClientCall[]): ClientCall[] {
  const own = calls.filter(({ client }) => client === process);
  const before = own.filter((call) => call.startMs <= startMs);
  const hit = before.findLast((call) => call.request === request);
  if (hit !== undefined) hit.isMarked = true;
  const writes = calls.filter((call) => call.client !== process && /\b(put|delete) /.test(call.request));
  return [
    ...before.slice(-AROUND),
    ...writes.filter((call) => call.startMs > startMs && call.startMs < endMs).slice(-AROUND),
    ...own.slice(before.length, before.length + AROUND),
  ];
}
