import { describe, expect, test } from 'vitest';
import { hex } from '../../../../src/base/util/bytes/hex.js';
import type { Files } from '../../../../src/store/server/data-dir/inspect.js';
import type { Flags, KnownMember, LogFacts, Peer } from '../../../../src/store/server/start/facts.js';
import { answered, decideOn, failed, heardFrom, LOG, OWN_FILES, pending, STORE } from './fixed-facts.js';
import { answerWith, clusterOf, foundedOn, HAS_RUN, OWN, recordOf, urlsOf } from './members.js';

interface Case {
  readonly files?: Partial<Files>;
  readonly log?: Partial<LogFacts>;
  /** Changes member a's row in the store. Null leaves it out. */
  readonly own?: Partial<KnownMember> | null;
  readonly peers?: Peer[];
  readonly flags?: Partial<Flags>;
}

function opened({ files, log, own, peers, flags }: Case) {
  const members = [recordOf('b'), ...(own === null ? [] : [{ ...recordOf('a'), ...own }]), recordOf('c')];
  const discovery = peers === undefined ? null : heardFrom(peers);
  return decideOn(
    { ...OWN_FILES, ...files },
    { store: { ...STORE, members }, log: { ...LOG, ...log }, discovery },
    flags,
  );
}

const SERVE = { kind: 'serve' };

describe('a blank log', () => {
  const log = { isBlank: true, hasServed: false };
  const otherToken = { initialClusterToken: 'other' };

  test('gets the first entries that a crash has kept from it', () => {
    expect(opened({ log })).toEqual({ kind: 'found', founders: [], term: 1 });
    const founders = ['a1', 'b1', 'c1'];
    const owner = { ...OWN, clusterId: foundedOn(founders) };
    expect(opened({ log: { ...log, owner }, files: { founders } })).toEqual({ kind: 'found', founders, term: 1 });
  });

  test('is refused if the flags have changed since it was made', () => {
    expect(opened({ log, flags: otherToken })).toMatch(
      /^\/d belongs to member \w+ of cluster \w+, whose first start did not finish; give the --initial-\* flags/,
    );
  });

  test('of a member that has joined or rejoined waits for the leader', () => {
    expect(opened({ log, flags: { initialClusterState: 'existing' } })).toEqual(SERVE);
    expect(opened({ log, flags: { ...otherToken, autoRejoin: true } })).toEqual(SERVE);
  });
});

describe('a directory that is started under another name', () => {
  test.each<[string, Case]>([
    ['the name is that of a peer', { flags: { name: 'b', advertisePeerUrls: ['http://a:2380'] } }],
    ['the name is that of a peer, after a restore', { flags: { name: 'b' }, own: { clientUrls: [] } }],
    ['the peer URL is new too', { flags: { name: 'x' } }],
  ])('is refused if %s', (_, facts) => {
    const owner = `(${hex(OWN.nodeId)} of cluster ${hex(OWN.clusterId)})`;
    expect(opened(facts)).toContain(
      `/d belongs to member "a" ${owner}, not "${facts.flags?.name}"; correct --data-dir or --name`,
    );
  });

  test.each<[string, Case]>([
    ['it is the only member', { log: { isAlone: true } }],
    ['the store does not list it yet', { own: null }],
    ['it has no name yet', { own: { name: '' } }],
    ['it was restored and has not run since', { own: { clientUrls: [] } }],
    ['it keeps one of its peer URLs', { own: { peerUrls: ['http://old:2380', 'http://x:2380'] } }],
    ['it spells its peer URL differently', { own: { peerUrls: ['http://[fd00:0::1]:1'] } }],
  ])('is served if %s', (_, facts) => {
    const advertisePeerUrls = ['http://x:2380', 'http://[FD00::1]:1'];
    expect(opened({ flags: { name: 'x', advertisePeerUrls }, ...facts })).toEqual(SERVE);
  });
});

describe('the directory of the only member', () => {
  const log = { isAlone: true };
  const REFUSED = expect.stringMatching(/^\/d holds the data of member "\w+", which --[a-z-]+ lists at http/);
  const membersFile = '/list';
  const moved = { advertisePeerUrls: urlsOf('b') };
  const listWith = (name: string, host: string) => [{ name, peerUrls: urlsOf(host) }, ...clusterOf('b')];

  test.each<[string, Case]>([
    ['it has the name and the address of another entry', { flags: { name: 'b' } }],
    ['it was copied before the first flush', { flags: { name: 'b' }, own: null }],
    ['the original is listed at a new address', { flags: { name: 'b', initialCluster: listWith('a', 'x') } }],
    ['the original is listed under a new name', { flags: { name: 'b', initialCluster: listWith('x', 'a') } }],
    ['it keeps its name at the address of another entry in the file', { flags: { ...moved, membersFile } }],
  ])('is refused as a clone if %s', (_, facts) => {
    expect(opened({ log, ...facts })).toEqual(REFUSED);
  });

  test.each<[string, Case]>([
    ['it is the original', { flags: { membersFile } }],
    ['the list has only its new name', { flags: { name: 'b', membersFile, initialCluster: clusterOf('bc') } }],
    ['the list has its new address', { flags: { advertisePeerUrls: urlsOf('x'), initialCluster: listWith('a', 'x') } }],
    ['--initial-cluster is older than its move', { flags: { ...moved, initialCluster: clusterOf('a') } }],
    ['it was forced under its new name', { flags: { name: 'b' }, files: { forcedAs: 'b' } }],
  ])('is served if %s', (_, facts) => {
    expect(opened({ log, ...facts })).toEqual(SERVE);
  });

  test.each([moved, { membersFile, name: 'x' }, { membersFile, advertisePeerUrls: ['http://a:12380'] }])(
    'is refused only if the original answers, where the list may be out of date: %j',
    (flags) => {
      const beside = (peer: Peer) => opened({ log, flags, peers: [peer, pending('c')] });
      expect([opened({ log, flags }), beside(pending('a'))]).toEqual([{ kind: 'ask' }, { kind: 'ask' }]);
      expect(beside(answered('a', answerWith(HAS_RUN)))).toEqual(REFUSED);
      expect(beside(answered('a', answerWith(HAS_RUN, { clusterId: 'c1' })))).toEqual(SERVE);
      expect(beside(failed('a'))).toEqual(SERVE);
    },
  );
});

test('a member that keeps its name serves at any peer URL', () => {
  expect(opened({})).toEqual(SERVE);
  expect(opened({ flags: { advertisePeerUrls: ['http://new:2380'] } })).toEqual(SERVE);
});

describe('--force-new-cluster', () => {
  const flags = { forceNewCluster: true };
  const leader = answered('c', answerWith(HAS_RUN, { isLeader: true }));
  const follower = answered('b', answerWith(HAS_RUN, { isLeader: false }));
  const stranger = answered('c', answerWith(null, { isLeader: true, clusterId: 'c1' }));

  test.each<[string, Case, string]>([
    ['the peers have not been asked', {}, 'ask'],
    ['the store does not list the member', { own: null }, 'ask'],
    ['a peer may still answer', { peers: [failed('b'), pending('c')] }, 'ask'],
    ['no peer answers', { peers: [failed('b'), failed('c')] }, 'force'],
    ['only a follower and the leader of another cluster answer', { peers: [follower, stranger] }, 'force'],
    ['the member is alone, and has never served', { log: { isAlone: true, hasServed: false } }, 'force'],
    ['the directory is a copy at another address', { own: { peerUrls: ['http://old:1'] }, peers: [leader] }, 'force'],
    ['the last start had the flag under another name', { files: { forcedAs: 'b' }, peers: [] }, 'force'],
  ])('is carried out only when the cluster cannot be alive: %s', (_, facts, kind) => {
    expect(opened({ flags, ...facts })).toEqual({ kind });
  });

  test('is ignored as soon as the leader has answered', () => {
    expect(opened({ flags, peers: [pending('b'), leader] })).toEqual({
      kind: 'serve',
      ignoresForce: 'the cluster has a leader at http://c:2380; remove the flag',
    });
  });

  test('is ignored with a warning at the second start in a row, unless the directory is a copy of the only member', () => {
    const files = { forcedAs: 'a', logOrigin: 'copy' } as const;
    expect(opened({ flags, files })).toEqual({
      kind: 'serve',
      ignoresForce: expect.stringMatching(/^the last start had it too; .* delete \/d\/member\/forced /),
    });
    expect(opened({ flags, files, log: { isAlone: true } })).toEqual({ kind: 'force' });
  });

  test('is refused on a member with peers that has never served', () => {
    expect(opened({ flags, peers: [failed('b')], log: { hasServed: false } })).toMatch(
      /^--force-new-cluster: \/d has no entries of a cluster that has served.*remove the flag/,
    );
  });
});
