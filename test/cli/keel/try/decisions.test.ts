import { expect, test } from 'vitest';
import type { Facts } from '../../../../src/tools/trial/inspect.js';
import { checkVersion, memoryBudgetFor, refusalOf } from '../../../../src/tools/trial/inspect.js';
import { isOwnMember } from '../../../../src/tools/trial/learner.js';
import { planOf } from '../../../../src/tools/trial/plan.js';
import type { Findings } from '../../../../src/tools/trial/report.js';
import { reportOf } from '../../../../src/tools/trial/report.js';

const GiB = 2 ** 30;
const member = (id: bigint, name: string) => ({
  id,
  name,
  peerUrls: [`http://${name}:2380`],
  clientUrls: [],
  isLearner: false,
});
const STATUS = { endpoint: 'a:2379', version: '3.7.5', errors: [], downgrade: null, leader: 1n };
const FACTS: Facts = {
  clusterId: 7n,
  members: [member(1n, 'a'), member(2n, 'b'), member(3n, 'c')],
  statuses: [STATUS],
  referenceEndpoint: 'a:2379',
  raftIndex: 9,
  dbSize: GiB,
  dbSizeInUse: GiB,
  quotaBytes: 2 * GiB,
  unwatched: [],
  keys: 1000,
  hasAuth: false,
  hasV2Api: false,
  isOfKubernetes: false,
  freeDiskBytes: 3 * GiB,
  freeMemoryBytes: GiB,
};
const USAGE = { memoryBytes: 1, cpuSeconds: 1, diskBytes: 1 };
const FINDINGS: Findings = {
  counts: { equal: 2, different: 0, incomparable: 1 },
  firstDifference: null,
  last: { verdict: 'equal', revision: 9, endpoint: 'a:2379', hashes: { keel: 1, etcd: 1 } },
  doubt: null,
  coverage: { fromRevision: 2, toRevision: 9, fromTime: '2026-01-01T10:00:00Z', toTime: '2026-01-01T10:01:30Z' },
  longestHashMs: 1,
  disputes: new Set(),
  keysBytes: 1000,
  status: { seconds: 1, revision: 1, lagEntries: 0, keel: USAGE, etcd: { ...USAGE, endpoint: 'a:2379' } },
};

test('a trial joins a healthy cluster if there is room for its copy', () => {
  expect(refusalOf(FACTS)).toBeNull();
});

test.for(['3.4.37', '3.8.0'])('a trial refuses etcd %s, and names the version', (version) => {
  expect(() => checkVersion({ ...STATUS, version })).toThrow(`is etcd ${version}`);
});

test('a plan warns of the quotas that the trial cannot watch', () => {
  const options = { dataDir: 'd', advertisePeerUrls: [], durationMs: 1, compareIntervalMs: 1, commandTimeoutMs: 5000 };
  const warnings = (facts: Partial<Facts>) => planOf({ ...FACTS, ...facts }, options).warnings.join();
  expect(warnings({})).not.toContain('quota');
  expect(warnings({ unwatched: ['b', 'c'] })).toContain('the quota of b, c');
  expect(warnings({ quotaBytes: null })).toContain('No endpoint tells its quota');
});

test.for<[string, Partial<Facts>]>([
  ['alarm:NOSPACE', { statuses: [{ ...STATUS, errors: ['memberID:1 alarm:NOSPACE '] }] }],
  ['being downgraded', { statuses: [{ ...STATUS, downgrade: { enabled: true, targetVersion: '3.6.0' } }] }],
  ['no room for a learner', { members: [member(1n, 'a'), { ...member(2n, 'b'), isLearner: true }] }],
  ['has never started', { members: [member(1n, 'a'), member(2n, '')] }],
  ['of disk space', { freeDiskBytes: 2 * GiB }],
  ['of memory', { keys: 5_000_000 }],
])('a trial refuses to join, and says "%s"', ([reason, facts]) => {
  expect(refusalOf({ ...FACTS, ...facts })).toContain(reason);
});

test('the advised memory budget leaves the keys room to grow in their half of it', () => {
  for (const keysBytes of [0, 1e6, 9e7, 2e8, 3e9]) {
    expect(memoryBudgetFor(keysBytes) / 2).toBeGreaterThan(1.25 * keysBytes);
    expect(memoryBudgetFor(keysBytes)).toBeLessThanOrEqual(Math.max(GiB / 2, 6 * keysBytes));
  }
});

test('a trial that does not know its ID takes only a new learner at its own URLs, which has never started, for its own', () => {
  const own = { ...member(9n, ''), peerUrls: ['http://me:2380'], isLearner: true };
  const peers = [{ id: '1', name: 'a', peerUrls: [] }];
  const record = { clusterId: '7', peers, listenPeerUrls: [], advertisePeerUrls: own.peerUrls, memoryBudget: 0 };
  expect(isOwnMember(record, own)).toBe(true);
  for (const other of [{ id: 1n }, { name: 'd' }, { isLearner: false }, { peerUrls: ['http://d:2380'] }]) {
    expect(isOwnMember(record, { ...own, ...other })).toBe(false);
  }
  expect(isOwnMember({ ...record, memberId: '8' }, own)).toBe(false);
});

test('a report says that the hashes agreed only if the learner has kept up until a last comparison', () => {
  expect(reportOf(FACTS, FINDINGS).verdict).toBe('equal');
  const gaps: Partial<Findings>[] = [
    { last: null },
    { last: { verdict: 'incomparable', reason: 'lag' } },
    { doubt: 'EIO' },
  ];
  for (const gap of gaps) {
    const summary = expect.stringMatching(/inconclusive.*revisions 2 to 9, and the 1m30s/s);
    expect(reportOf(FACTS, { ...FINDINGS, ...gap })).toMatchObject({ verdict: 'unknown', summary, steps: [] });
  }
});

test.for([
  ['3.5.16', true],
  ['3.5.28', false],
  ['3.6.8', true],
  ['3.6.9', false],
  ['3.7.0', false],
] as const)('a report on etcd %s names the calls that will need a login: %s', ([version, isNamed]) => {
  const names = (hasAuth: boolean) =>
    /MemberList.*Compact/.test(
      reportOf({ ...FACTS, hasAuth, statuses: [{ ...STATUS, version }] }, FINDINGS).differences.join(),
    );
  expect([names(true), names(false)]).toEqual([isNamed, false]);
});

test('a report names only the differences that the cluster would meet, and moves the leader last', () => {
  const differences = (facts: Partial<Facts>) => reportOf({ ...FACTS, ...facts }, FINDINGS).differences.join('\n');
  expect(differences({})).not.toMatch(/quota|v2|password|stops at/);
  expect(differences({ dbSize: 3 * GiB })).toContain('--quota-backend-bytes');
  expect(differences({ hasV2Api: true })).toContain('v2 API');
  expect(differences({ hasAuth: true })).toContain('wrong passwords');
  expect(differences({ statuses: [{ ...STATUS, version: '3.7.0' }] })).toContain('stops at a nested put');
  expect(reportOf(FACTS, FINDINGS).steps.at(-1)).toContain('in the order b, c, a');
});
