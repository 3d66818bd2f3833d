/** The time in which the learner runs: it catches up, and is then compared and measured. */
import type { RunningMember } from '../../index.js';
import { formatBytes } from '../terminal/format-bytes.js';
import { Comparisons } from './comparisons.js';
import type { Comparison } from './events.js';
import type { Guard } from './guard.js';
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
  readonly guard: Guard;
  readonly running: RunningMember;
  readonly stop: AbortSignal;
}

const POLL_MS = 200;
const STATUS_INTERVAL_MS = 10_000;
/** A learner that neither stores nor applies anything for this long will not catch up. */
const STALLED_MS = 120_000;
/** The learner leaves without its last comparison after this time, plus three times that of the longest comparison. */
const LAST_COMPARISON_MS = 40_000;

const SKIPPED_WRITES =
  'The learner fell so far behind that it got a snapshot instead of the writes. Check its network link and its disk.';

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
    const ending = abortOf(parts) ?? endingOf(parts);
    if (ending !== null) throw new TrialError(`the learner has not caught up. ${ending}`);
    if (!parts.guard.seesQuota) {
      throw new TrialError("no endpoint responds, so the trial cannot watch etcd's quota while the learner catches up");
    }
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
  const { etcd, directory, output, options, learner, guard, running } = parts;
  const { member } = running;
  const meter = new Meter(etcd, referenceEndpoint, member, directory);
  const comparisons = new Comparisons(etcd, member, guard);
  const snapshotsAtStart = snapshotsOf(running);
  const doubt = (): string | null => {
    learner.failure ??= comparisons.failure;
    const hasSkippedWrites = snapshotsOf(running) > snapshotsAtStart;
    return comparisons.rollback.evidence ?? abortOf(parts) ?? (hasSkippedWrites ? SKIPPED_WRITES : null);
  };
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
  void comparisons.rollback.watch(end.signal);
  let isOver = false;
  let hasCompared = false;
  const comparing = comparisons.run(options.compareIntervalMs, end.signal, (result) => {
    hasCompared = true;
    if (!isOver) output.emit({ type: 'comparison', ...result });
  });
  let last: Comparison | null = null;
  void Promise.all([comparing, keepMeasuring()]).then(([result]) => (last = result));

  let ending: string | null = null;
  while (ending === null) {
    await pause(POLL_MS, parts.stop);
    ending = doubt() ?? endingOf(parts);
    if (learner.votes)
      ending ??= 'Somebody has promoted the learner. It leaves, so that the quorum does not depend on it.';
    // The first comparison of a large database can take longer than the whole trial was meant to.
    if (hasCompared && performance.now() >= deadline) ending ??= 'The time of --for is over.';
  }
  output.step(ending);
  end.abort();
  const endedAt = performance.now();
  const mayWait = (): boolean => performance.now() - endedAt < LAST_COMPARISON_MS + 3 * comparisons.longestMs;
  while (last === null && doubt() === null && mayWait()) await pause(20);
  isOver = true;
  return {
    counts: { ...comparisons.counts },
    firstDifference: comparisons.firstDifference,
    last,
    doubt: doubt(),
    coverage: comparisons.coverage,
    longestHashMs: comparisons.longestHashMs,
    disputes: member.inside.agreement.met,
    keysBytes: meter.keysBytesMax,
    status,
  };
}

function snapshotsOf({ member }: RunningMember): number {
  return [...member.metrics().snapshotsReceived.values()].reduce((sum, { succeeded }) => sum + succeeded.count, 0);
}

/** Returns why the trial ends without a last comparison, or null. */
function abortOf({ learner, guard }: ObserveParts): string | null {
  if (learner.isRemoved) return 'Somebody has removed the learner from the cluster.';
  if (learner.failure !== null) return `The learner has failed: ${learner.failure.message}`;
  const { snapshotSender } = learner;
  if (snapshotSender !== null) guard.checkSnapshotSender(snapshotSender);
  return guard.danger;
}

function endingOf({ stop, directory }: ObserveParts): string | null {
  if (stop.aborted) return 'The trial was interrupted.';
  return directory.freeBytes() < DISK_RESERVE_BYTES ? `The disk of ${directory.path} is nearly full.` : null;
}
