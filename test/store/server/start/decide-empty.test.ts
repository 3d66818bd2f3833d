import { describe, expect, test } from 'vitest';
import type { Flags, Peer, ReportedMember } from '../../../../src/store/server/start/facts.js';
import { answered, decideOn, failed, heardFrom, NO_FILES, pending, STORE } from './fixed-facts.js';
import { answerWith, HAS_RUN, listed, OWN } from './members.js';

const EXISTING = { initialClusterState: 'existing' } as const;
const decideAfter = (peers: Peer[], flags: Partial<Flags> = {}) =>
  decideOn(NO_FILES, { discovery: heardFrom(peers) }, flags);
const wiped = (id: string): string => `member ${id} has already been bootstrapped, and its data directory is empty`;

describe('an empty directory that has had data', () => {
  test.each([
    ['/d/member/damaged-1', { traces: ['/d/member/damaged-1', '/d/member/snap'] }, null],
    ['/d/member/keel', { hasStore: true }, { ...STORE, applied: 0 }],
  ])('founds no cluster while %s shows it, but may join one', (trace, more, store) => {
    const files = { ...NO_FILES, ...more };
    expect(decideOn(files, { store })).toContain(`/d has no log and no data, but ${trace} shows that it had some`);
    expect(decideOn(files, { store }, EXISTING)).toEqual({ kind: 'ask' });
  });
});

describe('a member of a new cluster', () => {
  const FOUND = { kind: 'found', founders: [], term: 1 };

  test('waits until every peer has answered or failed', () => {
    expect(decideAfter([failed('b'), pending('c')])).toEqual({ kind: 'ask' });
    expect(decideAfter([failed('b'), failed('c')])).toEqual(FOUND);
  });

  test('takes its place beside peers that have run without it, whatever their version', () => {
    const members = [listed('b', HAS_RUN), listed('a')];
    const peers = [
      answered('b', answerWith({}, { members })),
      answered('c', answerWith(null, { clusterVersion: '9.0.0' })),
    ];
    expect(decideAfter(peers)).toEqual(FOUND);
  });

  test.each([
    ['its peer URLs under another ID', { id: 'add' }],
    ['its ID at other peer URLs', { peerUrls: ['http://moved:2380'] }],
  ])('is refused at once if a peer has seen %s run', (_, own) => {
    const refusal = decideAfter([pending('b'), answered('c', answerWith({ ...own, ...HAS_RUN }))]);
    expect(refusal).toContain(wiped(listed('a', own).id));
    expect(refusal).toContain('keelctl member remove, member add');
  });

  test('is told to stop the old cluster only if it has a new token', () => {
    const peers = [answered('c', answerWith(HAS_RUN))];
    expect(decideAfter(peers, { initialClusterToken: 'new' })).toMatch(/stop all members of the old cluster.*c:2380/);
    expect(decideAfter(peers)).not.toContain('old cluster');
  });
});

describe('an empty member with --force-new-cluster and peers', () => {
  const FORCED = { forceNewCluster: true };
  const NOTHING = '--force-new-cluster has nothing to force';

  test('founds no cluster, and helps none that has never served', () => {
    expect(decideAfter([failed('b'), pending('c')], FORCED)).toMatchObject({ kind: 'ask' });
    expect(decideAfter([failed('b'), failed('c')], FORCED)).toContain(NOTHING);
    const members = [listed('a'), listed('b'), listed('c')];
    expect(decideAfter([answered('b', answerWith({}, { members })), failed('c')], FORCED)).toContain(NOTHING);
  });

  test('joins a forced member only once that member has added it', () => {
    const survivor = (...added: ReportedMember[]) => [
      answered('b', answerWith(null, { members: [listed('b', HAS_RUN), ...added] })),
    ];
    expect(decideAfter(survivor(), FORCED)).toContain('add it first');
    expect(decideAfter(survivor(listed('a', { id: 'add', name: '' })), FORCED)).toMatchObject({ kind: 'join' });
  });
});

describe('a member that joins', () => {
  const JOIN = { kind: 'join', owner: { nodeId: 0xaddn, clusterId: OWN.clusterId } };
  const knows = answered('c', answerWith({ id: 'add', name: '' }));
  const lags = answered('b', answerWith(null));

  test('takes its ID from the first peer that lists it, without waiting for the others', () => {
    expect(decideAfter([lags, pending('d'), knows], EXISTING)).toEqual(JOIN);
  });

  test('is refused if any peer has seen it run', () => {
    expect(decideAfter([knows, answered('b', answerWith({ id: 'add', ...HAS_RUN }))], EXISTING)).toContain(
      wiped('add'),
    );
  });

  test('waits while a peer that may list it can still answer', () => {
    expect(decideAfter([lags, pending('c')], EXISTING)).toEqual({ kind: 'ask' });
  });

  test('is refused if no peer lists it', () => {
    expect(decideAfter([failed('c'), { ...lags, error: ', or give an address to h' }], EXISTING)).toBe(
      'the cluster has no member with the peer URLs http://a:2380; add it first, or give an address to h',
    );
  });

  test.each([
    [[], '--initial-cluster names no other member'],
    [[failed('b'), failed('c'), failed('d')], 'http://b:2380,http://c:2380,http://d:2380: d is down'],
  ])('is refused with the reason if no peer answers (%#)', (peers, why) => {
    expect(decideAfter(peers, EXISTING)).toBe(
      `cannot fetch cluster info from peer urls: ${why}; start those members, or correct --initial-cluster`,
    );
  });

  const at = (clusterVersion: string | null): Peer[] => [knows, answered('b', answerWith(null, { clusterVersion }))];

  test.each([null, '3.0.0', '3.5.0', '3.7.0'])('accepts a cluster of version %s', (version) => {
    expect(decideAfter(at(version), EXISTING)).toEqual(JOIN);
  });

  test.each([
    ['2.3.0', 'is lower than the minimal cluster version(3.0.0)'],
    ['3.8.0', 'is higher than the maximum cluster version(3.7.'],
  ])('refuses a cluster of version %s, also with --auto-rejoin', (version, why) => {
    const text = `incompatible with current running cluster: the running cluster version(${version}) ${why}`;
    for (const flags of [EXISTING, { autoRejoin: true }]) expect(decideAfter(at(version), flags)).toContain(text);
  });
});
