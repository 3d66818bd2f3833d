import type { Member } from '../../../store/server/index.js';
import { SimCluster } from '../../env/cluster.js';
import type { Violation } from '../../history/index.js';
import { PROMISES } from '../../history/rules.js';
import { Recorder } from '../../report/recorder.js';
import type { ClientCall, Report } from '../../report/report.js';
import type { RunInput } from '../run/run.js';
import type { History } from '../workload/history.js';
import { callsOf, KEY_METHODS, OTHER_METHODS, recordAtMember } from './calls.js';
import { faultText, hasDuration } from './fault-words.js';
import type { SeedResult } from './seed.js';
import { runSeed } from './seed.js';
import { Timeline } from './trace.js';

export interface Replay extends SeedResult {
  readonly report: Report;
  /** Returns the lines of `--trace`. */
  trace(): string[];
}

interface Observed {
  readonly recorder: Recorder;
  readonly timeline: Timeline;
}

/**
 * Runs a seed, and records each cluster that it makes. The first is the seed's own, and the others belong to side
 * scenarios. A failure ends the run, so the cluster that has failed is the one that ran last.
 */
export function replaySeed(input: RunInput, debug = false): Replay {
  let own: Observed | undefined;
  let last: Observed | undefined;
  let history: History | undefined;
  SimCluster.observer = (cluster) => {
    const recorder = new Recorder(cluster);
    const observed = { recorder, timeline: new Timeline(() => recorder.nowMs, debug) };
    own ??= observed;
    const methods = observed === own ? OTHER_METHODS : { ...KEY_METHODS, ...OTHER_METHODS };
    const known = new WeakSet<Member>();
    cluster.engine.afterEvent.push(() => {
      last = observed;
      for (const { name, member } of cluster.nodes) {
        if (member === null || known.has(member)) continue;
        known.add(member);
        recordAtMember(recorder, name, member, methods);
      }
    });
    cluster.onFault = (kind, victims, forMs) =>
      recorder.fault(faultText(kind, victims, forMs), hasDuration(kind) ? forMs : 0);
    return observed.timeline.logger();
  };
  const { result, failure } = runSeed({
    ...input,
    note: (_atUs, text) => own?.timeline.note(text),
    onHistory: (made) => (history = made),
  });
  SimCluster.observer = null;

  const shown = failure === null ? own : (last ?? own);
  const recording = shown?.recorder.recording() ?? { endMs: 0, spans: [], calls: [], faults: [] };
  const violation = result?.violations[0];
  const ofHistory = shown === own && history !== undefined ? callsOf(history, violation) : [];
  // The history has some of the calls on leases, and knows their clients.
  const requests = new Set(ofHistory.map(({ request }) => request));
  const calls = [...ofHistory, ...recording.calls.filter(({ request }) => !requests.has(request))];
  calls.sort((a, b) => a.startMs - b.startMs);
  const atMs = blamedUntilMs(calls) ?? recording.endMs;
  if (violation !== undefined) markEntries(calls, violation);
  const report: Report = {
    ...recording,
    calls,
    errors: [...(shown?.timeline.errors.values() ?? [])],
    title: `${shown === own ? 'Seed' : 'A side scenario of seed'} ${input.options.seed}`,
    failure: failure && {
      promise: `${PROMISES[failure.rule]} (${failure.rule})`,
      details: failure.message,
      atMs,
      subjects: violation?.subjects ?? [],
    },
  };
  return { result, failure, report, trace: () => shown?.timeline.lines(report) ?? [] };
}

/** The history is checked at the end of a run, but a promise broke when the last of the offending calls ended. */
function blamedUntilMs(calls: readonly ClientCall[]): number | null {
  const ends = calls.filter(({ isMarked }) => isMarked).map(({ startMs, endMs }) => endMs ?? startMs);
  return ends.length === 0 ? null : Math.max(...ends);
}

/** An entry does not name its client, so this marks the last call with the same request. */
function markEntries(calls: readonly ClientCall[], { requests = [] }: Violation): void {
  for (const request of requests) {
    const call = calls.findLast((one) => one.request === request);
    if (call !== undefined) call.isMarked = true;
  }
}
