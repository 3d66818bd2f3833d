import { describe, expect, test } from 'vitest';
import { hex } from '../../../../src/base/util/bytes/hex.js';
import type { MembersResponse, RejoinState } from '../../../../src/store/peer/index.js';
import { rejoinIdOf } from '../../../../src/store/server/ids.js';
import type { DiscoveryState, Flags, Peer, ReportedMember } from '../../../../src/store/server/start/facts.js';
import { answered, decideOn, failed, heardFrom, NO_FILES } from './fixed-facts.js';
import { answerWith, foundedOn, HAS_RUN, idOf, listed, OWN, urlsOf } from './members.js';

function decideAfter(peers: Peer[], discovery: Partial<DiscoveryState> = {}, flags: Partial<Flags> = {}) {
  return decideOn(NO_FILES, { discovery: heardFrom(peers, discovery) }, { autoRejoin: true, ...flags });
}

const state = (more: Partial<RejoinState> = {}) => ({ rejoin: { term: 1, isLeader: false, ...more } });
const LEADS = state({ isLeader: true });
const waits = (words: string) => ({ kind: 'ask', reason: expect.stringContaining(words) });
const WAITS = waits('');
const joinAs = (id: string, clusterId = OWN.clusterId) => ({
  kind: 'join',
  owner: { nodeId: BigInt(`0x${id}`), clusterId },
});

/** The response of a member that is empty too. */
function empty(volume?: string): MembersResponse {
  const offer = volume === undefined ? {} : { volume };
  return answerWith(null, { members: [], clusterVersion: null, ...state({ term: 0, ...offer }) });
}

describe('the founding of a cluster', () => {
  const READY = { volume: 'a1', hasListened: true };
  const offers = [answered('b', empty('b1')), answered('c', empty('c1'))];

  test('is done by the member with the lowest ID when all volumes are offered', () => {
    expect(decideAfter(offers, READY)).toEqual({ kind: 'found', founders: ['a1', 'b1', 'c1'], term: 1 });
    const others = [answered('a', empty('a1')), offers[1]!];
    expect(decideAfter(others, { ...READY, volume: 'b1' }, { name: 'b' })).toEqual(
      waits('a new cluster starts when all'),
    );
  });

  test.each<[string, Peer[], Partial<DiscoveryState>]>([
    ['the member at http://b:2380 differs in --restore-from', offers, READY],
    ['member a restores the backup when all members respond', [failed('b')], READY],
    ['if that data is gone now, restart the empty members', offers, { ...READY, clusters: ['c1'] }],
    ['does nothing with --initial-cluster-state existing', offers, { ...READY, volume: null }],
  ])('from a backup says why it waits: %s', (reason, peers, discovery) => {
    expect(decideAfter(peers, discovery, { restoreFrom: 'file:///backup' })).toEqual(waits(reason));
  });

  test.each([
    ['is down', failed('c')],
    ['offers no volume yet', answered('c', empty())],
    ['runs without the flag', answered('c', answerWith(null, { members: [] }))],
  ])('waits for a peer that %s', (_, peer) => {
    expect(decideAfter([offers[0]!, peer], READY)).toEqual(waits('all members of --initial-cluster answer'));
  });

  test.each<[string, Partial<DiscoveryState>]>([
    ['has not listened long enough', { hasListened: false }],
    ['has heard of any cluster', { clusters: ['c1'] }],
    ['has no volume to offer', { volume: null }],
  ])('is not done by a member that %s', (_, discovery) => {
    expect(decideAfter(offers, { ...READY, ...discovery })).toEqual(
      waits('it can only rejoin a cluster that has a leader'),
    );
  });
});

describe('a member whose peer has founded the cluster', () => {
  const founders = ['a1', 'b1', 'c1'];
  const clusterId = hex(foundedOn(founders));
  const founder = (term = 1, own: Partial<ReportedMember> | null = {}, id = clusterId): Peer =>
    answered('b', answerWith(own, { clusterId: id, ...state({ founders, term }) }));
  const HEARD = { volume: 'a1', clusters: [clusterId] };

  test('follows if its volume is among the founders, also beside a peer that is still empty', () => {
    expect(decideAfter([answered('c', empty()), founder()], HEARD)).toEqual({ kind: 'found', founders, term: 1 });
  });

  test('begins in the highest term of its peers, in which it may have voted before', () => {
    const other = { ...founder(4), urls: urlsOf('c') };
    expect(decideAfter([founder(7), other], HEARD)).toEqual({ kind: 'found', founders, term: 7 });
  });

  test.each<[string, Peer[], Partial<DiscoveryState>]>([
    ['its volume is a new one', [founder()], { volume: 'dd' }],
    ['it has no volume', [founder()], { volume: null }],
    ['its ID has run before', [founder()], { givenUp: [hex(OWN.nodeId)] }],
    ['another cluster has shown itself too', [founder()], { clusters: [clusterId, 'c1'] }],
    ['the founders do not give the ID of that cluster', [founder(1, {}, 'c1')], { clusters: [] }],
    ['the cluster has removed it', [founder(1, null)], {}],
    ['one peer lists it under another ID', [founder(), founder(1, { id: 'add' })], {}],
  ])('does not follow if %s', (_, peers, discovery) => {
    expect(decideAfter(peers, { ...HEARD, ...discovery })).toEqual(WAITS);
  });
});

describe('a member whose cluster was founded as etcd does it', () => {
  const etcd = (name: string, more = {}): Peer => answered(name, answerWith({}, more));
  const FOUND = { kind: 'found', founders: [], term: 1 };

  test('takes its place when all others say that it has never run', () => {
    expect(decideAfter([etcd('b'), etcd('c')], { volume: 'a1' })).toEqual(FOUND);
    expect(decideAfter([etcd('b'), etcd('c', state({ term: 6 }))])).toEqual({ ...FOUND, term: 6 });
  });

  test('does not take its place if all others have --auto-rejoin', () => {
    expect(decideAfter([etcd('b', state()), answered('c', empty('c1'))])).toEqual(WAITS);
  });

  test('waits for a member that has not answered, even one without a name, and says that the flag is missing', () => {
    const members = [listed('a', { name: '' }), listed('b'), listed('c', { name: '' })];
    const wayOut = waits('not all members run Keel with --auto-rejoin; give them the flag');
    expect(decideAfter([etcd('b'), failed('c')])).toEqual(wayOut);
    expect(decideAfter([etcd('b', { members }), answered('d', empty()), failed('c')])).toEqual(wayOut);
  });

  test('gets its log from the leader if its flags do not describe that founding', () => {
    const id = hex(OWN.nodeId);
    expect(decideAfter([etcd('b'), etcd('c')], {}, { initialClusterState: 'existing' })).toEqual(joinAs(id));
    expect(decideAfter([etcd('b', { clusterId: 'c1' }), etcd('c', { clusterId: 'c1' })])).toEqual(joinAs(id, 0xc1n));
  });

  test('never takes an ID that it has given up', () => {
    expect(decideAfter([etcd('b'), etcd('c')], { givenUp: [hex(OWN.nodeId)] })).toEqual(WAITS);
  });
});

describe('a member that an operator has added', () => {
  const ADDED = { id: 'add', name: '' };
  const peer = (name: string, own: Partial<ReportedMember> | null = ADDED, more = state()) =>
    answered(name, answerWith(own, more));

  test('keeps its ID when every member that has run has answered', () => {
    expect(decideAfter([peer('b'), peer('c', null)])).toEqual(joinAs('add'));
    expect(decideAfter([peer('b'), peer('c', ADDED, LEADS)])).toEqual(joinAs('add'));
    expect(decideAfter([peer('b'), failed('c')])).toEqual(WAITS);
  });

  test('does not wait for another added member that has never run', () => {
    const members = [listed('a', ADDED), listed('b', HAS_RUN), listed('d', { name: '' })];
    expect(decideAfter([answered('b', answerWith(null, { members, ...state() }))])).toEqual(joinAs('add'));
  });

  test('waits while the peers list it under different IDs', () => {
    expect(decideAfter([peer('b'), peer('c', { ...ADDED, id: 'bad' })])).toEqual(WAITS);
  });

  test('believes the leader rather than a follower that still lists it', () => {
    const leader = peer('c', null, LEADS);
    expect(decideAfter([peer('b'), leader])).toEqual({ ...waits('asked the leader for a new id'), leader });
  });

  test('asks for a new ID only after the others have had time to confirm the added one', () => {
    const leader = peer('b', ADDED, LEADS);
    expect(decideAfter([leader, failed('c')])).toEqual(WAITS);
    expect(decideAfter([leader, failed('c')], { hasListened: true })).toEqual({ ...WAITS, leader });
  });

  test.each<[string, Partial<ReportedMember>]>([
    ['has a name', { id: 'add' }],
    ['is that of a founder without a name', { name: '' }],
    ['was made for an earlier process', { id: hex(rejoinIdOf(urlsOf('a'), 77, true)), name: '' }],
  ])('is not mistaken for a member whose listed ID %s', (_, own) => {
    expect(decideAfter([peer('b', own), peer('c', own)])).toEqual(WAITS);
  });
});

describe('a member that has lost its volume', () => {
  test('asks the leader for a new ID at once', () => {
    const leader = answered('c', answerWith(HAS_RUN, LEADS));
    const peers = [answered('b', answerWith(HAS_RUN)), leader];
    expect(decideAfter(peers, { givenUp: [hex(idOf('a'))] })).toEqual({
      ...waits('asked the leader for a new id'),
      leader,
    });
  });

  test('joins as soon as any peer lists the ID that was made for this process', () => {
    const id = hex(rejoinIdOf(urlsOf('a'), 77, true));
    const peers = [answered('c', answerWith(null, LEADS)), answered('b', answerWith({ id, name: '' }, state()))];
    expect(decideAfter(peers, { newIds: [id] })).toEqual(joinAs(id));
  });
});
