/** The time in which the learner runs: it catches up, and is then compared and measured. */
import type { RunningMember } from '../../../index.js';
import { formatBytes } from '../../ctl/format-bytes.js';
import { Comparisons } from './comparisons.js';
import type { Facts } from './inspect.js';
import { DISK_RESERVE_BYTES } from './inspect.js';
import type { Learner, LearnerParts } from './learner.js';
import { Meter } from './meter.js';
import { pause } from './pause.js';
import type { Findings } from './report.js';
import { TrialError } from './trial-error.js';

export interface ObserveParts extends Omit<LearnerParts, 'options'> {
  readonly options: { readonly durationMs: number; readonly compareIntervalMs: number };
  readonly learner: Learner;
  readonly running: RunningMember;
  readonly stop: AbortSignal;
}

const POLL_MS = 200;
const STATUS_INTERVAL_MS = 10_000;
/** A learner that neither stores nor applies anything for this long will not catch up. */
const STALLED_MS = 120_000;
/** The learner leaves without its last comparison if that takes longer. */
const LAST_COMPARISON_MS = 10_000;

/** Shows a progress bar until the learner has caught up. @throws TrialError if the trial ends before that */
export async function catchUp(parts: ObserveParts, { raftIndex, dbSize, dbSizeInUse }: Facts): Promise<void> {
  const { directory, output, running } = parts;
  let isReady = false;
  running.ready.then(
    () => (isReady = true),
    () => {},
  );
  let last = { position: '', at: 0 };
  while (!isReady) {
    const ending = endingOf(parts);
    if (ending !== null) throw new TrialError(`the learner has not caught up. ${ending}`);
    const { appliedIndex } = running.member.metrics();
    const copiedBytes = directory.databaseBytes();
    if (appliedIndex > 0) output.progress.show('Applying the log', appliedIndex, Math.max(appliedIndex, raftIndex));
    else output.progress.show('Receiving and converting the database', copiedBytes, dbSize + dbSizeInUse, formatBytes);
    const position = `${appliedIndex} ${copiedBytes}`;
    if (position !== last.position) last = { position, at: performance.now() };
    if (performance.now() - last.at > STALLED_MS) {
      throw new TrialError("the learner gets no data from the leader; --debug shows the learner's log");
    }
    await pause(POLL_MS, parts.stop);
  }
}

/** Compares and measures the learner until the trial has to end. */
export async function observe(parts: ObserveParts, { referenceEndpoint }: Facts): Promise<Findings> {
  const { etcd, directory, output, options, learner, running } = parts;
  const { member } = running;
  const meter = new Meter(etcd, referenceEndpoint, member, directory);
  const comparisons = new Comparisons(etcd, member);
  const end = new AbortController();
  const deadline = performance.now() + options.durationMs;

  let status = await meter.sample();
  const keepMeasuring = async (): Promise<void> => {
    while (!end.signal.aborted) {
      output.emit({ type: 'status', ...status });
      await pause(STATUS_INTERVAL_MS, end.signal);
      status = await meter.sample();
    }
  };
  let isOver = false;
  let hasCompared = false;
  const comparing = comparisons.run(options.compareIntervalMs, end.signal, (result) => {
    hasCompared = true;
    if (!isOver) output.emit({ type: 'comparison', ...result });
  });
  const finished = Promise.all([keepMeasuring(), comparing]);

  let ending: string | null = null;
  while (ending === null) {
    await pause(POLL_MS, parts.stop);
    learner.failure ??= comparisons.failure;
    ending = endingOf(parts);
    if (learner.votes)
      ending ??= 'Somebody has promoted the learner. It leaves, so that the quorum does not depend on it.';
    // The first comparison of a large database can take longer than the whole trial was meant to.
    if (hasCompared && performance.now() >= deadline) ending ??= 'The time of --for is over.';
  }
  output.step(ending);
  end.abort();
  if (learner.failure === null && !learner.isRemoved) await Promise.race([finished, pause(LAST_COMPARISON_MS)]);
  isOver = true;
  return {
    counts: { ...comparisons.counts },
    firstDifference: comparisons.firstDifference,
    failure: learner.failure ?? comparisons.failure,
    disputes: member.inside.agreement.met,
    keysBytes: meter.keysBytesMax,
    status,
  };
}

function endingOf({ stop, learner, directory }: ObserveParts): string | null {
  if (learner.isRemoved) return 'Somebody has removed the learner from the cluster.';
  if (learner.failure !== null) return `The learner has failed: ${learner.failure.message}`;
  if (stop.aborted) return 'The trial was interrupted.';
  return directory.freeBytes() < DISK_RESERVE_BYTES ? `The disk of ${directory.path} is nearly full.` : null;
}
