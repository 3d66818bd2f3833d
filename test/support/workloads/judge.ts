/** Compares what Keel and another server did with the same workload. */
import type { Ending } from '../clients/h2-stream.js';
import type { StepResult } from './stage.js';
import type { Watched } from './watch-client.js';
import type { Step, Workload } from './workload.js';
import { COMPACT, races, writes } from './workload.js';

export interface Finding {
  /**
   * - `wrong`: Keel has crashed, or has answered differently.
   * - `unserved`: Keel has refused or cut off what the other server completed, or has needed more than its budget.
   * - `excused`: the same, but the other server needed more than the budget.
   * - `cost`: Keel has needed too much CPU time.
   */
  readonly kind: 'wrong' | 'unserved' | 'excused' | 'cost';
  /** Step 0 writes the store. */
  readonly step: number;
  readonly text: string;
}

export interface Verdict {
  readonly findings: readonly Finding[];
  /** Steps that could be compared, with the writing of the store. */
  readonly steps: number;
  /** Why the other server did not get further, if it did not. */
  readonly otherFailure: string | null;
}

const COST_FACTOR = 2;
const COST_SLACK_MS = 200;

/** Canceled, DeadlineExceeded, ResourceExhausted, Unimplemented, Internal and Unavailable say nothing about the request. */
const UNSERVED_CODES = new Set([1, 4, 8, 12, 13, 14]);

const isUnserved = ({ code }: Ending): boolean => UNSERVED_CODES.has(code);

type Difference = Pick<Finding, 'kind' | 'text'>;

export function judge(workload: Workload, keel: readonly StepResult[], other: readonly StepResult[]): Verdict {
  const findings: Finding[] = [];
  /** Watchers that have ended on either side. */
  const ended = new Set<number>();
  let steps = 0;
  for (const [at, ours] of keel.entries()) {
    const theirs = other[at] as StepResult;
    const step = workload.steps[at - 1] ?? [];
    if (ours.failure?.kind === 'crash') findings.push({ kind: 'wrong', step: at, text: ours.failure.text });
    const otherFailure = theirs.failure?.text ?? unservedWrite(step, theirs)?.text;
    if (otherFailure !== undefined) return { findings, steps, otherFailure };
    steps++;

    const differences = differencesOf(step, ours, theirs, ended);
    const { budgetMiB } = workload;
    if (budgetMiB > 0 && ours.peakMiB > budgetMiB) {
      differences.push({ kind: 'unserved', text: `a member took ${ours.peakMiB} MiB of ${budgetMiB}` });
    }
    const isExcused = budgetMiB > 0 && theirs.peakMiB > budgetMiB;
    for (const { kind, text } of differences) {
      if (kind === 'wrong' || !isExcused) findings.push({ kind, step: at, text });
      else findings.push({ kind: 'excused', step: at, text: `${text}; the other took ${theirs.peakMiB} MiB` });
    }
    // The stores differ from here on.
    if (ours.failure || unservedWrite(step, ours)) break;

    const hasOtherServedAll = !theirs.endings.flat().some(isUnserved);
    if (hasOtherServedAll && ours.cpuMs > COST_FACTOR * theirs.cpuMs + COST_SLACK_MS) {
      const ratio = (ours.cpuMs / Math.max(10, theirs.cpuMs)).toFixed(1);
      findings.push({ kind: 'cost', step: at, text: `${ours.cpuMs} ms against ${theirs.cpuMs} ms (${ratio}x)` });
    }
  }
  return { findings, steps, otherFailure: null };
}

function unservedWrite(step: Step, { endings }: StepResult): Ending | undefined {
  return step.flatMap((action, at) => (writes(action) ? (endings[at] ?? []) : [])).find(isUnserved);
}

function differencesOf(step: Step, ours: StepResult, theirs: StepResult, ended: Set<number>): Difference[] {
  if (ours.failure) return ours.failure.kind === 'crash' ? [] : [{ kind: 'unserved', text: ours.failure.text }];
  const differences: Difference[] = [];
  for (const [at, action] of step.entries()) {
    const ourEndings = ours.endings[at] ?? [];
    const theirEndings = theirs.endings[at] ?? [];
    if (theirEndings.some(isUnserved)) continue;
    const unserved = ourEndings.filter(isUnserved);
    if (unserved.length > 0) {
      const text = `${unserved.length} of ${ourEndings.length} calls of ${action.rpc}: ${unserved[0]?.text}`;
      differences.push({ kind: 'unserved', text });
      if (writes(action)) return differences;
    } else if (!races(action)) {
      const text = differentAnswer(ourEndings, theirEndings);
      if (text !== null) differences.push({ kind: 'wrong', text: `${action.rpc}: ${text}` });
    }
  }
  return [...differences, ...watcherDifferences(step, ours.watched, theirs.watched, ended)];
}

/** Calls that are sent at once end in any order, so the answers are compared as multisets. */
function differentAnswer(ours: readonly Ending[], theirs: readonly Ending[]): string | null {
  const sorted = (endings: readonly Ending[]) => endings.map(({ code, text }) => `${code} ${text}`).sort();
  const expected = sorted(theirs);
  for (const [at, answer] of sorted(ours).entries()) {
    if (answer !== expected[at]) return `Keel answers "${answer}", and the other "${expected[at]}"`;
  }
  return null;
}

function watcherDifferences(step: Step, ours: readonly Watched[], theirs: readonly Watched[], ended: Set<number>) {
  // etcd looks up a previous value when it sends the event, and leaves it out if a compaction was faster.
  const compacts = step.some(({ rpc }) => rpc === COMPACT);
  const shown = ({ events, checksum, previousChecksum }: Watched): string =>
    `${events} events with checksum ${checksum}${compacts ? '' : ` and ${previousChecksum} for previous values`}`;
  const cutOff: string[] = [];
  const wrong: string[] = [];
  for (const [at, our] of ours.entries()) {
    const their = theirs[at] as Watched;
    if (ended.has(at)) continue;
    if (our.end !== null || their.end !== null) ended.add(at);
    const hasLostRace = (our.wasOvertaken || their.end !== null) && compacts;
    if (hasLostRace || their.end?.startsWith('the stream')) continue;
    if (our.end !== null && their.end === null) cutOff.push(our.end);
    else if (our.end !== their.end) wrong.push(`Keel's is ${our.end ?? 'running'}, and the other's is ${their.end}`);
    else if (shown(our) !== shown(their) && !step.some(races)) {
      wrong.push(`Keel sends ${shown(our)}, and the other ${shown(their)}`);
    }
  }
  const summed = (kind: Finding['kind'], texts: readonly string[]): Difference[] =>
    texts.length === 0 ? [] : [{ kind, text: `${texts.length} of ${ours.length} watchers: ${texts[0]}` }];
  return [...summed('unserved', cutOff), ...summed('wrong', wrong)];
}
