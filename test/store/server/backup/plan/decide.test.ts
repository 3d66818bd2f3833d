/** Holds the rules of the backup's decision against every combination of its facts. */
import { expect, test } from 'vitest';
import type { Coverage } from '../../../../../src/store/server/backup/plan/coverage.js';
import type { Decision } from '../../../../../src/store/server/backup/plan/decide.js';
import { decide } from '../../../../../src/store/server/backup/plan/decide.js';
import type {
  Facts,
  FolderFacts,
  HistoryFacts,
  SnapshotFacts,
} from '../../../../../src/store/server/backup/plan/facts.js';
import { markAt, snapshot } from '../files.js';
import { HOUR } from '../machine.js';

const WEEK = 168 * HOUR;
const NOW = 100 * WEEK;
const NEVER = Number.NEGATIVE_INFINITY;
const LISTED_AT = NOW - 1000;
const APPLIED = 30;

type Choices<T> = { readonly [Field in keyof T]?: readonly T[Field][] };

/** Returns `base` with every combination of the choices. */
function combinations<T extends object>(base: T, choices: Choices<T>): T[] {
  let all = [base];
  for (const [field, values] of Object.entries<readonly unknown[] | undefined>(choices)) {
    all = all.flatMap((some) => values!.map((value) => ({ ...some, [field]: value })));
  }
  return all;
}

function coverage(checked: number | null, runAfter: number, shipped: number): Coverage {
  const runEnd = shipped > runAfter ? markAt(shipped) : null;
  return { checked: checked === null ? null : markAt(checked), runAfter, shipped, runEnd, isResumed: false };
}

/** Each coverage, with the index that a restore would reach and whether it has a gap. */
const COVERAGES = new Map<Coverage | null, { reaches: number | undefined; hasGap: boolean }>([
  [null, { reaches: undefined, hasGap: true }],
  [coverage(null, 20, 30), { reaches: undefined, hasGap: true }],
  [coverage(19, 20, 30), { reaches: 19, hasGap: true }],
  [coverage(20, 20, 25), { reaches: 25, hasGap: false }],
  [coverage(20, 20, 30), { reaches: 30, hasGap: false }],
  [coverage(30, 20, 25), { reaches: 30, hasGap: false }],
]);

function snapshotsAt(index: number): SnapshotFacts[] {
  return combinations<SnapshotFacts>(
    { file: snapshot(index), verdict: 'intact', triedAt: NOW },
    { verdict: ['intact', 'damaged', 'unchecked'], triedAt: [NEVER, NOW - 25 * HOUR, NOW - HOUR, NOW] },
  );
}

function folderWith(...snapshots: SnapshotFacts[]): FolderFacts {
  return { listedAt: LISTED_AT, endedAt: NOW, snapshots };
}

const FOLDER = folderWith({ file: snapshot(20), verdict: 'intact', triedAt: NOW });
const NO_BACKOFF = { inspection: 0, snapshot: 0, retention: 0, sweep: 0 };
const HISTORY: HistoryFacts = {
  coverage: coverage(20, 20, 30),
  folder: FOLDER,
  doubtedUpTo: -1,
  knowsKeys: true,
  knowsClock: true,
  readAt: NOW,
  deniedSince: null,
  isLogLong: false,
  renewUpTo: -1,
  expiredUpTo: -1,
  prunedTo: -1,
  hasOldHeartbeats: false,
  hasFailedSnapshot: false,
  backoffUntil: NO_BACKOFF,
};
const FACTS: Facts = {
  now: NOW,
  retentionMs: WEEK,
  heartbeatMs: 10_000,
  role: 'primary',
  wantsSnapshot: false,
  appliedIndex: APPLIED,
  oldestUnsentAt: null,
  waiting: null,
  verifiedAt: NOW,
  history: HISTORY,
};
const BOTH = [false, true];
const ROLES = ['standby', 'uploader', 'primary'] as const;

type Case = Facts & { history: HistoryFacts };

function casesOf(choices: Choices<Facts>, historyChoices: Choices<HistoryFacts>): Case[] {
  return combinations(FACTS, { ...choices, history: combinations(HISTORY, historyChoices) }) as Case[];
}

/** Expects that the premise holds for some cases, and the conclusion for all of those. */
function expectRule(
  cases: readonly Case[],
  premise: (facts: Case, decision: Decision) => boolean,
  conclusion: (facts: Case, decision: Decision) => boolean,
): void {
  const concerned = cases.filter((facts) => premise(facts, decide(facts)));
  expect(concerned.length).toBeGreaterThan(0);
  expect(concerned.find((facts) => !conclusion(facts, decide(facts)))).toBeUndefined();
}

const RETENTION = casesOf(
  { role: ROLES, appliedIndex: [15, APPLIED] },
  {
    folder: snapshotsAt(10).flatMap((older) => snapshotsAt(20).map((newer) => folderWith(older, newer))),
    readAt: [NEVER, NOW - WEEK, NOW - WEEK + 1],
    deniedSince: [null, NOW - HOUR, NOW - HOUR + 1],
    expiredUpTo: [-1, 10, 20],
    prunedTo: [-1, 10],
  },
);

const WORK = casesOf(
  { role: ROLES, wantsSnapshot: BOTH },
  {
    coverage: [...COVERAGES.keys()],
    folder: [null, FOLDER, { ...FOLDER, endedAt: NOW - 30_000 }],
    knowsKeys: BOTH,
    knowsClock: BOTH,
    isLogLong: BOTH,
    renewUpTo: [-1, 20],
    expiredUpTo: [-1, 20],
    hasOldHeartbeats: BOTH,
    hasFailedSnapshot: BOTH,
    backoffUntil: [NO_BACKOFF, { inspection: NOW + 1, snapshot: NOW + 1, retention: NOW + 1, sweep: NOW + 1 }],
  },
);

function isExpired({ history, appliedIndex }: Case, { file }: SnapshotFacts): boolean {
  return file.index <= history.expiredUpTo && file.index <= appliedIndex;
}

/** Whether a snapshot was read back within a day, or has just been denied to a cluster that never reads. */
function isChecked({ history }: Case, { verdict, triedAt }: SnapshotFacts): boolean {
  const neverReads = history.deniedSince === NOW - HOUR && history.readAt <= NOW - WEEK;
  if (verdict === 'intact') return triedAt >= NOW - HOUR;
  return verdict === 'unchecked' && triedAt === NOW && neverReads;
}

test('nothing is deleted unless a checked snapshot that is older than the retention time replaces it', () => {
  expectRule(
    [...RETENTION, ...WORK],
    (_, { action }) => action.kind === 'delete-before',
    (facts, { action }) => {
      const base = facts.history.folder?.snapshots.find(({ file }) => 'snapshot' in action && file === action.snapshot);
      return facts.role === 'primary' && base !== undefined && isExpired(facts, base) && isChecked(facts, base);
    },
  );
});

test('retention goes on while an expired snapshot is checked, or has never been read', () => {
  expectRule(
    RETENTION,
    (facts) =>
      facts.role === 'primary' &&
      facts.history
        .folder!.snapshots.filter((each) => isExpired(facts, each) && each.file.index > facts.history.prunedTo)
        .some((each) => isChecked(facts, each) || each.triedAt === NEVER),
    (_, { action }) => action.kind === 'delete-before' || action.kind === 'read-back',
  );
});

test('no snapshot is read back twice after one inspection', () => {
  expectRule(
    RETENTION,
    (_, { action }) => action.kind === 'read-back',
    ({ history }, { action }) =>
      history.folder!.snapshots.some(
        (each) => 'snapshot' in action && each.file === action.snapshot && each.triedAt < NOW,
      ),
  );
});

test('nothing is written or deleted before the end of the log is known, or by a member that only follows', () => {
  expectRule(
    WORK,
    ({ history, role, wantsSnapshot }) => history.coverage === null || (role === 'standby' && !wantsSnapshot),
    (_, { uploadsLog, writesHeartbeat, action }) =>
      !uploadsLog && !writesHeartbeat && ['wait', 'inspect'].includes(action.kind),
  );
  const idle = { uploadsLog: false, writesHeartbeat: false, action: { kind: 'wait' } };
  expect(decide({ ...FACTS, wantsSnapshot: true, history: null })).toMatchObject(idle);
});

test('no data is uploaded unasked while the keys are unknown', () => {
  expectRule(
    WORK,
    ({ history, wantsSnapshot }) => !history.knowsKeys && !wantsSnapshot,
    (_, { uploadsLog, action }) => !uploadsLog && action.kind !== 'snapshot',
  );
});

test("a member that is to upload the log first reads the destination's clock with a heartbeat", () => {
  expectRule(
    WORK,
    ({ role, history }) => role !== 'standby' && history.coverage !== null && !history.knowsClock,
    (_, { uploadsLog, writesHeartbeat }) => !uploadsLog && writesHeartbeat,
  );
});

test('a snapshot is written only if one is asked for, or the log has a gap or is long, or the last one is old', () => {
  expectRule(
    WORK,
    ({ wantsSnapshot }, { action }) => action.kind === 'snapshot' && !wantsSnapshot,
    ({ role, history }) => {
      const hasReason = COVERAGES.get(history.coverage)!.hasGap || history.isLogLong || history.renewUpTo === 20;
      return role === 'primary' && history.folder !== null && history.backoffUntil === NO_BACKOFF && hasReason;
    },
  );
});

test('a gap gets its snapshot first, and after a failure retention makes room first', () => {
  expectRule(
    WORK,
    ({ role, wantsSnapshot, history }) => {
      const isAble = history.knowsKeys && history.backoffUntil === NO_BACKOFF && history.folder !== null;
      const hasGap = history.coverage !== null && COVERAGES.get(history.coverage)!.hasGap;
      return role === 'primary' && !wantsSnapshot && isAble && hasGap;
    },
    ({ history }, { action }) =>
      action.kind === (history.hasFailedSnapshot && history.expiredUpTo === 20 ? 'delete-before' : 'snapshot'),
  );
});

test('the primary does not wait while its inspection is missing or 30 seconds old', () => {
  expectRule(
    WORK,
    ({ role, wantsSnapshot, history }) =>
      role === 'primary' && !wantsSnapshot && history.folder !== FOLDER && history.backoffUntil === NO_BACKOFF,
    (_, { action }) => action.kind !== 'wait' && action.kind !== 'sweep-heartbeats',
  );
});

test('the lag is 0 exactly if the newest write can be restored and the files were checked within three heartbeats', () => {
  const cases = casesOf(
    {
      role: ROLES,
      verifiedAt: [NOW, NOW - 30_000, NOW - 30_001],
      oldestUnsentAt: [null, NOW, NOW - 500],
      waiting: [null, { after: 19, since: NOW - 900 }, { after: 25, since: NOW - 900 }],
    },
    { coverage: [...COVERAGES.keys()] },
  );
  expectRule(
    cases,
    () => true,
    ({ history, verifiedAt }, { restorable, lagMs }) => {
      const { reaches } = COVERAGES.get(history.coverage)!;
      return restorable?.index === reaches && (lagMs === 0) === (reaches === APPLIED && verifiedAt >= NOW - 30_000);
    },
  );
});

test.each<[string, Partial<Facts>, number]>([
  ['the oldest entry that waits for its upload', { oldestUnsentAt: NOW - 500 }, 500],
  ['the last check, if that is overdue', { oldestUnsentAt: NOW - 500, verifiedAt: NOW - 40_000 }, 40_000],
  ['a write that was lost after its upload', { oldestUnsentAt: NOW, waiting: { after: 25, since: NOW - 900 } }, 900],
  ['the next entry, once more can be restored', { oldestUnsentAt: NOW - 7, waiting: { after: 24, since: 0 } }, 7],
])('the lag counts from %s', (_, facts, lagMs) => {
  expect(decide({ ...FACTS, history: { ...HISTORY, coverage: coverage(20, 20, 25) }, ...facts }).lagMs).toBe(lagMs);
});
