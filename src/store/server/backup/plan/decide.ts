import type { BackupFile } from '../layout/layout.js';
import type { SafeMark } from './coverage.js';
import { hasGap, restorableOf } from './coverage.js';
import type { Facts, FolderFacts, HistoryFacts, SnapshotFacts, Waiting } from './facts.js';

/** The next step in maintaining the files. One action runs at a time, in parallel with the log's upload and the heartbeat. */
export type Action =
  | { readonly kind: 'wait' }
  | { readonly kind: 'inspect' }
  | { readonly kind: 'snapshot' }
  | { readonly kind: 'read-back'; readonly snapshot: BackupFile }
  | { readonly kind: 'delete-before'; readonly snapshot: BackupFile }
  | { readonly kind: 'sweep-heartbeats' };

export interface Decision {
  /** The newest state that can be restored. */
  readonly restorable: SafeMark | null;
  readonly waiting: Waiting | null;
  /** Whether this member or the leader has verified the destination recently. */
  readonly isVerified: boolean;
  /** 0 only if the newest write can be restored, and `isVerified` holds. */
  readonly lagMs: number;
  readonly uploadsLog: boolean;
  readonly writesHeartbeat: boolean;
  readonly action: Action;
}

export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;
/** If a cluster could once read its files and has been denied for this long, its reads are assumed never to work again. */
const READS_EXPECTED_MS = 7 * DAY_MS;
/** The backup counts as behind if no member has verified the destination for this many heartbeat intervals. */
const VERIFIED_HEARTBEATS = 3;
const WAIT: Action = { kind: 'wait' };

export function inspectEveryMs(retentionMs: number): number {
  return Math.min(30_000, retentionMs / 4);
}

/** Turns the facts into the lag and the next action. DESIGN.md has the rules as a table. */
export function decide(facts: Facts): Decision {
  const { now, role, wantsSnapshot, verifiedAt, history } = facts;
  const restorable = history?.coverage ? restorableOf(history.coverage) : null;
  const waiting = oldestWaiting(facts, restorable?.index ?? -1);
  const isVerified = now - verifiedAt <= VERIFIED_HEARTBEATS * facts.heartbeatMs;
  const behindSince = Math.min(waiting?.since ?? now, isVerified ? now : verifiedAt);
  const lagMs = waiting === null && isVerified ? 0 : Math.max(1, now - behindSince);
  // Write nothing until the coverage is known: the folder may still turn out to be another cluster's.
  const mayWrite = history !== null && history.coverage !== null;
  const mustReadClock = role === 'uploader' && history?.knowsClock === false;
  const isWorking = role !== 'standby' || wantsSnapshot;
  return {
    restorable,
    waiting,
    isVerified,
    lagMs,
    uploadsLog: mayWrite && role !== 'standby' && history.knowsKeys && history.knowsClock,
    writesHeartbeat: mayWrite && (role === 'primary' || mustReadClock),
    action: history !== null && isWorking ? nextAction(facts, history) : WAIT,
  };
}

function oldestWaiting({ now, appliedIndex, oldestUnsentAt, waiting }: Facts, restorableIndex: number): Waiting | null {
  if (restorableIndex >= appliedIndex) return null;
  if (waiting !== null && restorableIndex <= waiting.after) return { after: restorableIndex, since: waiting.since };
  return { after: restorableIndex, since: oldestUnsentAt ?? waiting?.since ?? now };
}

function nextAction(facts: Facts, history: HistoryFacts): Action {
  const { now, role, wantsSnapshot } = facts;
  const { coverage, folder, backoffUntil } = history;
  const inspection: Action = wantsSnapshot || now >= backoffUntil.inspection ? { kind: 'inspect' } : WAIT;
  if (coverage === null) return inspection;
  if (folder === null) return role === 'primary' || wantsSnapshot || !history.knowsKeys ? inspection : WAIT;
  // Try even if the keys are unknown. The snapshot then fails with an error that tells the caller why.
  if (wantsSnapshot) return { kind: 'snapshot' };
  if (role !== 'primary') return WAIT;

  const maySnapshot = history.knowsKeys && now >= backoffUntil.snapshot;
  const needsSnapshot = hasGap(coverage) || isNewestInDoubt(facts, history, folder);
  // After a failed snapshot, retention goes first, since the destination may be full.
  if (maySnapshot && needsSnapshot && !history.hasFailedSnapshot) return { kind: 'snapshot' };
  const retention = now >= backoffUntil.retention ? retentionStep(facts, history, folder) : null;
  if (retention !== null) return retention;
  if (maySnapshot && (needsSnapshot || isSnapshotDue(facts, history, folder))) return { kind: 'snapshot' };
  if (now - folder.endedAt >= inspectEveryMs(facts.retentionMs)) return inspection;
  return history.hasOldHeartbeats && now >= backoffUntil.sweep ? { kind: 'sweep-heartbeats' } : WAIT;
}

/** A new snapshot ends the doubt only if it has a higher index. */
function isNewestInDoubt({ appliedIndex }: Facts, { doubtedUpTo }: HistoryFacts, folder: FolderFacts): boolean {
  return (folder.snapshots.at(-1)?.file.index ?? Number.POSITIVE_INFINITY) <= doubtedUpTo && doubtedUpTo < appliedIndex;
}

function isSnapshotDue({ appliedIndex }: Facts, history: HistoryFacts, folder: FolderFacts): boolean {
  const newestIndex = folder.snapshots.at(-1)?.file.index ?? -1;
  return history.isLogLong || (newestIndex < appliedIndex && newestIndex <= history.renewUpTo);
}

/**
 * Looks for the newest snapshot that is older than the retention time and is known to make the files before it unnecessary. So the last
 * good snapshot is never deleted, no matter how long the cluster is idle or its uploads fail.
 */
function retentionStep(facts: Facts, history: HistoryFacts, folder: FolderFacts): Action | null {
  const expiredUpTo = Math.min(history.expiredUpTo, facts.appliedIndex);
  const expired = folder.snapshots.filter(({ file }) => history.prunedTo < file.index && file.index <= expiredUpTo);
  for (const snapshot of expired.reverse()) {
    const { file, verdict } = snapshot;
    if (!isVerdictFresh(facts, snapshot, folder)) return { kind: 'read-back', snapshot: file };
    const isChecked = verdict === 'intact' || (verdict === 'unchecked' && mayNeverRead(facts, history));
    if (isChecked) return { kind: 'delete-before', snapshot: file };
  }
  return null;
}

/** A denied read is retried after each inspection. Any other verdict stays fresh for longer, since a read may cost gigabytes. */
function isVerdictFresh({ now, retentionMs }: Facts, snapshot: SnapshotFacts, folder: FolderFacts): boolean {
  if (snapshot.triedAt >= folder.listedAt) return true;
  return snapshot.verdict !== 'unchecked' && now - snapshot.triedAt < Math.min(DAY_MS, retentionMs / 4);
}

/** Whether reads are denied by design, and not by a temporary fault. Only then may retention rely on a file's size alone. */
function mayNeverRead({ now, retentionMs }: Facts, { readAt, deniedSince }: HistoryFacts): boolean {
  if (deniedSince === null) return false;
  return now - deniedSince >= Math.min(HOUR_MS, retentionMs) && now - readAt >= READS_EXPECTED_MS;
}
