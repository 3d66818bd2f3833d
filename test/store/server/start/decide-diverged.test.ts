/** Member a of a, b and c starts on a store that has diverged. */
import { expect, test } from 'vitest';
import { hex } from '../../../../src/base/util/bytes/hex.js';
import type { MembersResponse } from '../../../../src/store/peer/index.js';
import type { Flags, LogFacts, Peer } from '../../../../src/store/server/start/facts.js';
import { answered, decideOn, failed, heardFrom, LOG, OWN_FILES, pending, STORE } from './fixed-facts.js';
import { OWN, recordOf } from './members.js';

const members = STORE.members.map(({ id, name, peerUrls }) => ({
  id: hex(id),
  name,
  peerUrls: [...peerUrls],
  clientUrls: [],
}));

/** Without further fields, this is the response of an etcd or of an earlier Keel. */
const voter = (name: string, more: Partial<MembersResponse> = {}): Peer =>
  answered(name, { clusterId: hex(OWN.clusterId), clusterVersion: null, members, ...more });

function kindOf(peers: Peer[] | null, log: Partial<LogFacts> = {}, flags: Partial<Flags> = {}) {
  const files = { ...OWN_FILES, diverged: 'diverged: at entry 8' };
  const decision = decideOn(
    files,
    { store: STORE, log: { ...LOG, ...log }, discovery: peers && heardFrom(peers) },
    flags,
  );
  return typeof decision === 'string' ? decision : decision.kind;
}

test('a complete log rebuilds the store without asking anybody, unless repairs are off', () => {
  expect(kindOf(null, { canRebuild: true })).toBe('rebuild');
  expect(kindOf(null, { canRebuild: true }, { onDiskDamage: 'stop' })).toBe('serve');
});

test('an incomplete log is dropped only after the other voters have shown a quorum', () => {
  expect(kindOf(null)).toBe('ask');
  expect(kindOf([voter('b'), pending('c')])).toBe('ask');
  expect(kindOf([voter('b'), voter('c', { needsRepair: false })])).toBe('rebuild');
});

test.each<[string, Peer]>([
  ['is down', failed('c')],
  ['withholds its vote or is in quarantine', voter('c', { needsRepair: true })],
  ['belongs to another cluster', voter('c', { clusterId: 'abc' })],
  ['has lost its data', voter('c', { members: [] })],
  ['is a learner', voter('c', { members: members.map((member) => ({ ...member, isLearner: member.name === 'c' })) })],
])('the member keeps its log, and runs in quarantine, if the third member %s', (_, third) => {
  expect(kindOf([voter('b'), third])).toBe('serve');
});

test.each([
  ['two', ['a', 'b']],
  ['four, one of which the store does not know yet', ['a', 'b', 'c', 'd']],
])('the other members have no quorum if the log has the voters of a cluster of %s', (_, names) => {
  expect(kindOf([voter('b'), voter('c')], { voters: names.map((name) => recordOf(name).id) })).toBe('serve');
});
