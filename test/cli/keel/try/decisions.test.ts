import { expect, test } from 'vitest';
import type { Facts } from '../../../../src/cli/keel/try/inspect.js';
import { memoryBudgetFor, refusalOf } from '../../../../src/cli/keel/try/inspect.js';
import { isOwnMember } from '../../../../src/cli/keel/try/learner.js';
import type { Findings } from '../../../../src/cli/keel/try/report.js';
import { reportOf } from '../../../../src/cli/keel/try/report.js';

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
  failure: null,
  disputes: new Set(),
  keysBytes: 1000,
  status: { seconds: 1, revision: 1, lagEntries: 0, keel: USAGE, etcd: { ...USAGE, endpoint: 'a:2379' } },
};

test('a trial joins a healthy cluster if there is room for its copy', () => {
  expect(refusalOf(FACTS)).toBeNull();
});

test.for<[string, Partial<Facts>]>([
  ['is etcd 3.4.37', { statuses: [{ ...STATUS, version: '3.4.37' }] }],
  ['is etcd 3.8.0', { statuses: [STATUS, { ...STATUS, version: '3.8.0' }] }],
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

test('a report says that the hashes agreed only if some were compared, and the learner has not failed', () => {
  expect(reportOf(FACTS, FINDINGS).verdict).toBe('equal');
  expect(reportOf(FACTS, { ...FINDINGS, counts: { equal: 0, different: 0, incomparable: 3 } }).verdict).toBe('unknown');
  expect(reportOf(FACTS, { ...FINDINGS, failure: new Error('EIO') }).verdict).toBe('unknown');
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
