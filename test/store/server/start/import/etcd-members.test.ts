import { describe, expect, test } from 'vitest';
import { hex } from '../../../../../src/base/util/bytes/hex.js';
import type { V2Request } from '../../../../../src/base/wire/index.js';
import {
  ClusterMemberAttrSetRequest,
  encodeInternalRequest,
  InternalKind,
  SnapFile,
} from '../../../../../src/base/wire/index.js';
import { v2StoreJson } from '../../../../../src/store/server/replication/snapshots/v2-store.js';
import {
  asInRaft,
  isAboutMembersOrV2,
  membershipOf,
  readV2Snapshot,
  replayMembers,
  v2Keys,
} from '../../../../../src/store/server/start/import/etcd-members.js';
import { MemberRecord, withMaxLearners } from '../../../../../src/store/server/state/member-record.js';
import type { Membership } from '../../../../../src/store/server/state/membership.js';
import { Host } from '../host.js';
import type { Payload } from '../members.js';
import {
  add,
  addLearner,
  change,
  entriesOf,
  idOf,
  idsOf,
  normal,
  promote,
  recordOf,
  remove,
  urlsOf,
} from '../members.js';
import { SNAP_DIR, snapFile, snapPath, v2 } from './etcd-files.js';

const NO_SNAPSHOT = { index: 0, confState: null, store: '' };

const request = (kind: number, body: Buffer): Payload => normal(encodeInternalRequest(1n, '', 0, kind, body));

function publish(name: string, memberAttributes?: { name: string; clientUrls: string[] }): Payload {
  const body = ClusterMemberAttrSetRequest.encode({
    memberId: idOf(name),
    ...(memberAttributes && { memberAttributes }),
  });
  return request(InternalKind.CLUSTER_MEMBER_ATTR_SET, body);
}

/** Returns the names of the voters and of the learners, as `ab|c`. */
function rolesOf(membership: Membership): string {
  const names = (isLearner: boolean) =>
    [...'abcde'].filter((name) => membership.get(idOf(name))?.isLearner === isLearner);
  return `${names(false).join('')}|${names(true).join('')}`;
}

describe("etcd's *.snap files", () => {
  const confState = { voters: [1n], learners: [2n] };
  const records = [3, 6].map((index) => ({ index, term: 2, confState: null }));

  function hostWith(newer: Buffer | null): Host {
    const host = new Host();
    host.write(snapPath(3), snapFile('older', confState));
    host.write(snapPath(9), snapFile('not in the log', confState));
    if (newer !== null) host.write(snapPath(6), newer);
    return host;
  }

  test('give the newest v2 store that the log knows', () => {
    const { disk } = hostWith(snapFile('newer', confState));
    expect(readV2Snapshot(disk, SNAP_DIR, records)).toMatchObject({ index: 6, confState, store: 'newer' });
    expect(readV2Snapshot(disk, SNAP_DIR, [])).toEqual(NO_SNAPSHOT);
  });

  test.each([
    ['missing', null],
    ['empty', Buffer.alloc(0)],
    ['without data', SnapFile.encode({ crc: 0 })],
    ['cut', snapFile('newer', confState).subarray(0, -1)],
    ['changed', SnapFile.encode({ ...SnapFile.decode(snapFile('newer', confState)), crc: 1 })],
  ])('give the one before if the newest is %s', (_, newer) => {
    expect(readV2Snapshot(hostWith(newer).disk, SNAP_DIR, records)).toMatchObject({ index: 3, store: 'older' });
  });

  test('give their store and no members if they have no metadata', () => {
    const { disk } = hostWith(snapFile('newer'));
    expect(readV2Snapshot(disk, SNAP_DIR, records)).toEqual({ index: 6, confState: null, store: 'newer' });
  });

  test('are not skipped if the disk fails to read them', () => {
    const { disk } = hostWith(snapFile('newer', confState));
    disk.inject({ kind: 'read-error', path: () => true });
    expect(() => readV2Snapshot(disk, SNAP_DIR, records)).toThrow('EIO');
  });
});

test("the entries that etcd's members and v2 keys follow from are changes of members and v2 writes", () => {
  const wanted = [add('a'), publish('a'), v2({ method: 'PUT', path: '/1/a' })];
  const others = [normal(), request(InternalKind.PUT, Buffer.from([10, 1, 97])), v2({ method: 'QGET', path: '/1/a' })];
  expect(
    entriesOf([...wanted, ...others])
      .filter(isAboutMembersOrV2)
      .map(({ index }) => index),
  ).toEqual([1, 2, 3]);
});

describe('the members of an etcd 3.5', () => {
  const replay = (payloads: Payload[]): Membership => replayMembers(NO_SNAPSHOT, entriesOf([add('a'), ...payloads]), 1);
  const move = (name: string, isLearner: boolean): Payload =>
    change('UPDATE_NODE', idOf(name), new MemberRecord(idOf(name), urlsOf('new'), isLearner).json());
  const oneOfTwo = change(
    'ADD_LEARNER_NODE',
    idOf('c'),
    String(withMaxLearners(Buffer.from(recordOf('c', true).json()), 2)),
  );

  test.each([
    ['follow the additions and removals', [add('b'), add('c'), addLearner('d'), remove('b')], 'ac|d'],
    ['follow a promotion', [addLearner('b'), promote('b')], 'ab|'],
    ['lack a member that was refused', [add('b'), remove('b'), add('b'), addLearner('c'), addLearner('d')], 'a|c'],
    ['have as many learners as an entry allows', [addLearner('b'), oneOfTwo], 'a|bc'],
    [
      'keep a learner whose new URLs made etcd refuse its promotion',
      [addLearner('b'), move('b', false), promote('b')],
      'a|b',
    ],
    [
      'have a second learner that etcd accepted after that',
      [addLearner('b'), move('b', false), addLearner('c')],
      'a|bc',
    ],
    ['follow a promotion if the new URLs came with the role', [addLearner('b'), move('b', true), promote('b')], 'ab|'],
  ])('%s', (_, payloads, roles) => {
    expect(rolesOf(replay(payloads))).toBe(roles);
  });

  test('have the names and client URLs that they have published through either API', () => {
    const val = JSON.stringify({ name: 'b', clientURLs: ['http://b:2379'] });
    const membership = replay([
      add('b'),
      add('c'),
      publish('a', { name: 'a', clientUrls: ['http://a:2379'] }),
      v2({ method: 'PUT', path: `/0/members/${hex(idOf('b'))}/attributes`, val }),
      v2({ method: 'PUT', path: '/0/version', val: '3.5.0' }),
      v2({ method: 'SYNC' }),
      publish('c'),
    ]);
    expect(membership.all()).toEqual([recordOf('a'), recordOf('b'), new MemberRecord(idOf('c'), urlsOf('c'))]);
  });

  test('begin with those of the v2 store', () => {
    const store = v2StoreJson([recordOf('a'), recordOf('b')], [hex(idOf('d'))], '3.5.0');
    const snapshot = { index: 9, confState: { voters: idsOf('ab'), learners: [] }, store };
    const membership = replayMembers(snapshot, entriesOf([add('c'), add('d')], 10), 1);
    expect([rolesOf(membership), membership.removed]).toEqual(['abc|', idsOf('d')]);
    expect(membership.get(idOf('b'))).toEqual(recordOf('b'));
  });
});

describe("etcd's records of its members", () => {
  const records = (): Membership =>
    membershipOf(
      [...'abcde'].map((name) => Buffer.from(recordOf(name, name === 'b').json())),
      [],
    );
  const atNine = { index: 9, confState: { voters: idsOf('ab'), learners: idsOf('c') } };

  test.each([
    ['of the snapshot', [], 'ab|c'],
    ['after an addition', [add('d'), addLearner('e')], 'abd|ce'],
    ['after a promotion', [promote('c')], 'abc|'],
    ['after a learner was added again, which promotes nobody', [add('c')], 'ab|c'],
    ['after entries that add nobody', [normal(Buffer.from('data')), change('UPDATE_NODE', idOf('d'))], 'ab|c'],
  ])("get their roles from raft's configuration %s", (_, payloads, roles) => {
    expect(rolesOf(asInRaft(records(), atNine, entriesOf(payloads, 10)))).toBe(roles);
  });

  test('are not changed by entries that the snapshot includes', () => {
    expect(rolesOf(asInRaft(records(), atNine, entriesOf([add('d'), add('e')], 8)))).toBe('ab|c');
  });

  test.each([null, { voters: [], learners: [] }])(
    'stay as they are if the snapshot has the configuration %j',
    (confState) => {
      expect(rolesOf(asInRaft(records(), { index: 9, confState }, []))).toBe('acde|b');
    },
  );
});

describe('the keys of the v2 API at 1000 ms', () => {
  type Request = Partial<V2Request>;
  const put = (key: string, endMs = 0, more: Request = {}): Request => ({
    method: 'PUT',
    path: `/1${key}`,
    expiration: BigInt(endMs * 1e6),
    ...more,
  });
  const mkdir = (key: string, endMs = 0, more: Request = {}): Request => put(key, endMs, { dir: true, ...more });
  const del = (key: string, more: Request = {}): Request => ({ method: 'DELETE', path: `/1${key}`, ...more });
  const sync = (ms: number): Request => ({ method: 'SYNC', time: BigInt(ms * 1e6) });

  test.each<[string, Request[], string[]]>([
    [
      "lack etcd's own keys, directories and reads",
      [{ method: 'PUT', path: '/0/a' }, mkdir('/d'), put('/a', 0, { method: 'GET' })],
      [],
    ],
    ['have a posted key under the index of its entry', [put('/q', 0, { method: 'POST' })], ['/q/2']],
    ['lack a deleted key', [put('/a'), put('/ab'), del('/a')], ['/ab']],
    [
      'have a key whose deletion had a condition',
      [put('/a'), del('/a', { prevIndex: 3 }), del('/a', { prevValue: 'x' })],
      ['/a'],
    ],
    ['lack those below a recursive deletion', [put('/d/a'), put('/da'), del('/d', { recursive: true })], ['/da']],
    ['have those below any other deletion', [put('/d/a'), del('/d')], ['/d/a']],
    ['have a key in a directory that was deleted and made again', [mkdir('/d', 900), del('/d'), put('/d/a')], ['/d/a']],
    ['lack a key that expires just then', [put('/a', 1000), put('/ab', 1001)], ['/ab']],
    ['lack keys that expire one after another', [put('/a', 500), put('/b', 1000), put('/c'), sync(600)], ['/c']],
    ['lack a key that was written after the last expiry', [sync(600), put('/a', 900)], []],
    ['have a key for the longest of its lives', [put('/a', 1100), put('/a', 900)], ['/a']],
    ['lack those in an expired directory', [mkdir('/d', 900), put('/d/a'), put('/da')], ['/da']],
    ['have one in a directory that had expired before', [mkdir('/d', 500), sync(500), put('/d/a')], ['/d/a']],
    ['lack one in a directory that had not yet expired', [mkdir('/d', 500), sync(499), put('/d/a')], []],
    ['go by the time of a SYNC alone', [put('/a', 1100), put('/b', 0, { time: 2_000_000_000n })], ['/a', '/b']],
    ['have one in a directory that existed before it was given a TTL', [put('/d/a'), mkdir('/d', 900)], ['/d/a']],
    ['lack one in a directory that an update gave a TTL', [put('/d/a'), mkdir('/d', 900, { prevExist: true })], []],
    [
      'have one in a directory that was missing at such an update',
      [mkdir('/d', 900, { prevExist: true }), put('/d/a')],
      ['/d/a'],
    ],
  ])('%s', (_, requests, keys) => {
    const entries = entriesOf([add('a'), ...requests.map(v2), publish('a')]);
    expect(v2Keys(NO_SNAPSHOT, entries, 1000)).toEqual(keys);
  });
});
