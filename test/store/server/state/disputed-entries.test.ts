import { describe, expect, test, vi } from 'vitest';
import type { RequestOp } from '../../../../src/base/wire/index.js';
import * as wire from '../../../../src/base/wire/index.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { CallContext, Member } from '../../../../src/store/server/index.js';
import { Divergence } from '../../../../src/store/server/maintenance/divergence.js';
import { AlarmAction, AlarmType } from '../../../../src/store/server/state/alarms.js';
import { agrees } from '../../../../src/store/server/state/disputed-entries.js';
import { DowngradeAction, isDowngrading } from '../../../../src/store/server/state/downgrade.js';
import { del, opDel, opPut, opRange, opTxn, txn } from '../../mvcc/support/requests.js';
import { NO_DEADLINE, Serving } from '../requests/members-support.js';

const { InternalKind: Kind } = wire;
const as = (certificateName: string): CallContext => ({ deadline: 0, certificateName });
const txnOf = (...success: RequestOp[]) => wire.encodeTxnRequest(txn({ success }));
const grant = (key: string, rangeEnd: string) =>
  wire.AuthRoleGrantPermissionRequest.encode({ name: 'app', perm: { permType: 1, key, rangeEnd } });
const noSpace = { action: AlarmAction.ACTIVATE, memberId: 1n, alarm: AlarmType.NOSPACE };

/** A cluster with auth, in which app may only write k. */
function withUsers(isFull = false): Serving {
  const cluster = new Serving();
  const ask = (kind: number, body: Buffer): void =>
    expect(cluster.call(cluster.lead, (member, done) => member.auth.ask(kind, body, NO_DEADLINE, done))).toBe('ok');
  for (const name of ['root', 'app']) {
    ask(Kind.AUTH_USER_ADD, wire.AuthUserAddRequest.encode({ name }));
    ask(Kind.AUTH_ROLE_ADD, wire.AuthRoleAddRequest.encode({ name }));
    ask(Kind.AUTH_USER_GRANT_ROLE, wire.AuthUserGrantRoleRequest.encode({ user: name, role: name }));
  }
  ask(Kind.AUTH_ROLE_GRANT_PERMISSION, grant('k', ''));
  if (isFull) ask(Kind.ALARM, wire.AlarmRequest.encode(noSpace));
  ask(Kind.AUTH_ENABLE, Buffer.alloc(0));
  cluster.run(500);
  return cluster;
}

/** Makes a member take its leader for an etcd. */
function leaderIsEtcd(cluster: Serving, node: SimNode, version: string): void {
  takesForEtcd(node, cluster.lead, version);
}

function takesForEtcd(node: SimNode, peer: SimNode, version: string): void {
  const { hub } = (node.member as Member).inside;
  const { memberId } = peer.member as Member;
  vi.spyOn(hub, 'runsEtcd').mockImplementation((id) => id === memberId);
  vi.spyOn(hub, 'versionOf').mockImplementation((id) => (id === memberId ? version : '3.6.14'));
}

/** Puts a request into the log as an etcd does, unchecked. */
function append(cluster: Serving, user: string, kind: number, body: Buffer): void {
  cluster.lead.enter(({ inside: { raft, auth } }) => {
    raft.propose([wire.encodeInternalRequest(1n, user, auth.revision, kind, body)]);
  });
  cluster.run(1000);
}

const DENIED = 'ERR_PERMISSION_DENIED';
// user, kind, body, whether NOSPACE is raised, Keel's response, an etcd that differs, an etcd that agrees
const DISPUTED = {
  'a put with prev_kv': ['app', Kind.TXN, txnOf(opPut('k', 'v', { prevKv: true })), false, DENIED, '3.5.29', '3.5.30'],
  'a nested put': ['app', Kind.TXN, txnOf(opTxn({ success: [opPut('x')] })), false, DENIED, '3.6.8', '3.6.11'],
  'a forbidden read': ['app', Kind.TXN, txnOf(opRange({ key: 'x' }), opPut('k')), false, DENIED, '3.6.14', '3.7.0'],
  'a nested put without space': [
    'root',
    Kind.TXN,
    txnOf(opTxn({ success: [opPut('x')] })),
    true,
    'ERR_NO_SPACE',
    '3.6.13',
    '3.6.14',
  ],
  'a delete during an alarm': [
    'app',
    Kind.DELETE_RANGE,
    wire.encodeDeleteRangeRequest(del('x')),
    true,
    DENIED,
    '3.5.33',
    '3.6.0',
  ],
  'an empty permission': [
    'root',
    Kind.AUTH_ROLE_GRANT_PERMISSION,
    grant('b', 'a'),
    false,
    'ERR_INVALID_AUTH_MGMT',
    '3.5.7',
    '3.5.8',
  ],
} as const;

describe.each(Object.entries(DISPUTED))('%s that an older etcd applies', (_, row) => {
  const [user, kind, body, isFull, answer, differing, agreeing] = row;

  test('is refused to a client of Keel before it reaches the log', () => {
    const cluster = withUsers(isFull);
    const { raft } = (cluster.lead.member as Member).inside;
    const { lastIndex } = raft;
    expect(cluster.call(cluster.follower, (member, done) => member.auth.ask(kind, body, as(user), done))).toBe(answer);
    expect(raft.lastIndex).toBe(lastIndex);
  });

  test('is refused from the log, and stops only a member beside such an etcd', () => {
    const cluster = withUsers(isFull);
    const [beside, safe] = cluster.nodes.filter((node) => node !== cluster.lead) as [SimNode, SimNode];
    leaderIsEtcd(cluster, beside, differing);
    leaderIsEtcd(cluster, safe, agreeing);
    append(cluster, user, kind, body);
    expect(beside.failure?.message).toContain(`is etcd ${differing}`);
    expect([safe, cluster.lead].map((node) => node.member?.revision)).toEqual([1, 1]);
  });

  test('does not stop the member of a trial, which notes it', () => {
    const cluster = withUsers(isFull);
    const trial = cluster.follower;
    trial.crash('process');
    trial.configure({ trial: true });
    trial.start();
    cluster.run(2000);
    leaderIsEtcd(cluster, trial, differing);
    append(cluster, user, kind, body);
    expect(trial.member?.inside.agreement.met.size).toBe(1);
  });
});

test('entries that every etcd refuses stop no member', () => {
  const cluster = withUsers();
  leaderIsEtcd(cluster, cluster.follower, '3.5.0');
  append(cluster, 'app', Kind.TXN, txnOf(opPut('x')));
  append(cluster, 'app', Kind.TXN, txnOf(opDel('k', '', true)));
  append(cluster, 'app', Kind.DELETE_RANGE, wire.encodeDeleteRangeRequest(del('x')));
  expect(cluster.nodes.map((node) => node.member?.revision)).toEqual([1, 1, 1]);
});

test('a write that reads a future revision is refused before the log beside an etcd, and stops a member from the log', () => {
  const cluster = new Serving();
  const { follower } = cluster;
  leaderIsEtcd(cluster, follower, '3.6.14');
  cluster.run(500);
  const body = txnOf(opRange({ key: 'k', revision: 9 }), opPut('k'));
  expect(cluster.call(follower, (member, done) => member.auth.ask(Kind.TXN, body, NO_DEADLINE, done))).toBe(
    'ERR_FUTURE_REV',
  );
  expect(follower.up).toBe(true);
  append(cluster, '', Kind.TXN, body);
  expect(follower.failure?.message).toContain('with a read that fails');
});

test('without an etcd, a write is refused before the log only if the branch that it takes reads a missing revision', () => {
  const cluster = new Serving();
  const { raft } = (cluster.lead.member as Member).inside;
  const { lastIndex } = raft;
  const ask = (branches: Partial<wire.TxnRequest>): string =>
    cluster.call(cluster.follower, (member, done) =>
      member.auth.ask(Kind.TXN, wire.encodeTxnRequest(txn(branches)), NO_DEADLINE, done),
    );
  const failing = [opDel('x'), opRange({ key: 'k', revision: 9 }), opPut('k')];
  expect(ask({ success: failing })).toBe('ERR_FUTURE_REV');
  expect(raft.lastIndex).toBe(lastIndex);
  expect(ask({ success: [opPut('y', 'v', { lease: 5n }), ...failing] })).toBe('ERR_LEASE_NOT_FOUND');
  expect(ask({ success: [opPut('k')], failure: failing })).toBe('ok');
});

describe('a transaction of an etcd with a reversed range, whose user may use the keys k and x,', () => {
  const read = (key: string, rangeEnd: string) => opRange({ key, rangeEnd });
  const compare = [wire.Compare.make({ key: 'x', rangeEnd: 'k' })];
  test.each<[string, string, Partial<wire.TxnRequest>, boolean]>([
    ['stops a member if it reads across a permission', 'app', { success: [read('x', 'a'), opPut('k')] }, true],
    ['stops a member if it compares across a permission', 'app', { compare, success: [opPut('k')] }, true],
    ['stops a member if it is nested', 'app', { failure: [opTxn({ success: [opDel('x', 'a')] })] }, true],
    ['stops nobody if no permission lies between its ends', 'app', { success: [read('x', 'l'), opPut('k')] }, false],
    ['stops nobody if it only reads', 'app', { success: [opTxn({ success: [read('x', 'a')] })] }, false],
    ["stops nobody if it is root's", 'root', { success: [read('x', 'a'), opPut('k')] }, false],
  ])('%s', (_, user, request, stops) => {
    const cluster = withUsers();
    for (const key of ['k', 'x']) {
      const perm = { permType: wire.PermissionType.READWRITE, key, rangeEnd: '' };
      append(
        cluster,
        'root',
        Kind.AUTH_ROLE_GRANT_PERMISSION,
        wire.AuthRoleGrantPermissionRequest.encode({ name: 'app', perm }),
      );
    }
    const { follower } = cluster;
    leaderIsEtcd(cluster, follower, '3.7.5');
    append(cluster, user, Kind.TXN, wire.encodeTxnRequest(txn(request)));
    expect(follower.failure?.message ?? 'runs').toContain(stops ? 'a range that ends before it begins' : 'runs');
  });
});

test('a member that applied a disputed entry before it knew its peer stops once it does', () => {
  const cluster = withUsers();
  const { follower } = cluster;
  vi.spyOn((follower.member as Member).inside.hub, 'versionOf').mockReturnValue(null);
  append(cluster, 'app', Kind.TXN, DISPUTED['a put with prev_kv'][2]);
  expect(follower.up).toBe(true);
  leaderIsEtcd(cluster, follower, '3.5.16');
  cluster.run(1000);
  expect(follower.failure?.message).toContain('etcd before 3.5.30');
});

describe('a grant that etcd may apply differently', () => {
  const { READ, WRITE, READWRITE } = wire.PermissionType;
  const GRANT = Kind.AUTH_ROLE_GRANT_PERMISSION;
  const grantOf = (permType: number, key: string, rangeEnd: string) =>
    wire.AuthRoleGrantPermissionRequest.encode({ name: 'app', perm: { permType, key, rangeEnd } });
  const NARROWING = grantOf(READ, 'k', 'l');
  const ask = (cluster: Serving, node: SimNode, body: Buffer): string =>
    cluster.call(node, (member, done) => member.auth.ask(GRANT, body, as('root'), done));
  const prefixTypes = (cluster: Serving) =>
    cluster.nodes.map(
      ({ member }) => member?.inside.auth.permissionsOf('app')?.find(({ rangeEnd }) => rangeEnd === 'l')?.permType,
    );

  /** A cluster in which app may write the key k, and may read and write the prefix k and the key x. */
  function withKeyAndPrefix(): Serving {
    const cluster = withUsers();
    expect(ask(cluster, cluster.lead, grantOf(READWRITE, 'k', 'l'))).toBe('ok');
    expect(ask(cluster, cluster.lead, grantOf(READWRITE, 'x', ''))).toBe('ok');
    cluster.run(500);
    return cluster;
  }

  describe.each([
    ['narrows a prefix beside its key', NARROWING],
    ['exchanges write for read on a key beside its prefix', grantOf(READ, 'k', '')],
    ['has an unknown type', grantOf(9, 'y', '')],
  ])('because it %s', (_, body) => {
    test('stops a member beside an etcd if it is in the log', () => {
      const cluster = withKeyAndPrefix();
      const { follower } = cluster;
      leaderIsEtcd(cluster, follower, '3.7.5');
      append(cluster, 'root', GRANT, body);
      expect(follower.failure?.message).toMatch(/grant.*permission.*is etcd 3\.7\.5/);
    });

    test('makes each member of a cluster of Keel alone compare itself, and stops none', () => {
      const cluster = withKeyAndPrefix();
      using compareSoon = vi.spyOn(Divergence.prototype, 'compareSoon');
      append(cluster, 'root', GRANT, body);
      expect(new Set(compareSoon.mock.contexts).size).toBe(3);
      cluster.run(2000);
      expect(cluster.nodes.map((node) => node.ready)).toEqual([true, true, true]);
    });
  });

  test('stops a member beside a connected etcd before it is applied', () => {
    const cluster = withKeyAndPrefix();
    const { follower } = cluster;
    const { auth } = (follower.member as Member).inside;
    const { revision } = auth;
    leaderIsEtcd(cluster, follower, '3.7.5');
    append(cluster, 'root', GRANT, NARROWING);
    expect([follower.up, auth.revision]).toEqual([false, revision]);
  });

  test('is not written for a client of Keel', () => {
    const cluster = withKeyAndPrefix();
    const { follower } = cluster;
    leaderIsEtcd(cluster, follower, '3.7.5');
    expect(ask(cluster, follower, grantOf(9, 'y', ''))).toBe('ERR_UNKNOWN_PERMISSION_TYPE');
    expect(ask(cluster, follower, NARROWING)).toBe('ok');
    cluster.run(2000);
    expect(prefixTypes(cluster)).toEqual([READ, READ, READ]);
  });

  describe.each([
    ['has closed', false],
    ['still seems open after a pause', true],
  ])('beside an etcd that is down, and whose link %s,', (_, seemsOpen) => {
    function appliedWhileDown() {
      const cluster = withKeyAndPrefix();
      const [keel, etcd] = cluster.nodes.filter((node) => node !== cluster.lead) as [SimNode, SimNode];
      const { hub } = (keel.member as Member).inside;
      takesForEtcd(keel, etcd, '3.7.5');
      if (seemsOpen) {
        vi.spyOn(hub, 'activeSince').mockReturnValue(0);
        keel.pause();
      }
      etcd.crash('process');
      cluster.run(100);
      append(cluster, 'root', GRANT, NARROWING);
      cluster.run(500);
      keel.resume();
      cluster.run(10_000);
      expect(prefixTypes(cluster)[cluster.nodes.indexOf(keel)]).toBe(READ);
      return { cluster, keel, etcd, hub };
    }

    test('stops a member when the etcd returns', () => {
      const { cluster, keel, etcd } = appliedWhileDown();
      etcd.start();
      cluster.run(10_000);
      expect(keel.failure?.message).toContain('is etcd 3.7.5');
    });

    test('stops no member if a Keel returns in its place', () => {
      const { cluster, etcd, hub } = appliedWhileDown();
      vi.mocked(hub.runsEtcd).mockRestore();
      etcd.start();
      cluster.run(10_000);
      expect(prefixTypes(cluster)).toEqual([READ, READ, READ]);
    });
  });

  test('is not one that repeats, widens, adds a range, narrows the only permission of a key, or follows a revoke', () => {
    const cluster = withKeyAndPrefix();
    const { follower } = cluster;
    leaderIsEtcd(cluster, follower, '3.7.5');
    const harmless = [
      grantOf(WRITE, 'k', ''),
      grantOf(READWRITE, 'k', ''),
      grantOf(READ, 'k', 'm'),
      grantOf(READ, 'x', ''),
    ];
    for (const body of harmless) append(cluster, 'root', GRANT, body);
    const revoke = wire.AuthRoleRevokePermissionRequest.encode({ role: 'app', key: 'k', rangeEnd: 'l' });
    append(cluster, 'root', Kind.AUTH_ROLE_REVOKE_PERMISSION, revoke);
    append(cluster, 'root', GRANT, NARROWING);
    expect(prefixTypes(cluster)).toEqual([READ, READ, READ]);
  });

  test('stops no member if its user may not grant', () => {
    const cluster = withKeyAndPrefix();
    leaderIsEtcd(cluster, cluster.follower, '3.7.5');
    append(cluster, 'app', GRANT, NARROWING);
    expect(prefixTypes(cluster)).toEqual([READWRITE, READWRITE, READWRITE]);
  });

  test('stops no member while a peer behind an HTTP proxy has not said what it is', () => {
    const cluster = withKeyAndPrefix();
    const { follower } = cluster;
    const { hub } = (follower.member as Member).inside;
    vi.spyOn(hub, 'runsEtcd').mockReturnValue(true);
    vi.spyOn(hub, 'versionOf').mockReturnValue(null);
    append(cluster, 'root', GRANT, NARROWING);
    expect(prefixTypes(cluster)).toEqual([READ, READ, READ]);
  });

  test('is applied by a cluster of Keel alone that restarts one member at a time after a power cut', () => {
    const cluster = withKeyAndPrefix();
    append(cluster, 'root', GRANT, NARROWING);
    for (const node of cluster.nodes) node.crash('none');
    for (const node of cluster.nodes) {
      node.start();
      cluster.run(5000);
    }
    expect(prefixTypes(cluster)).toEqual([READ, READ, READ]);
  });

  test('is applied and noted by the member of a trial', () => {
    const cluster = withKeyAndPrefix();
    const trial = cluster.follower;
    trial.crash('process');
    trial.configure({ trial: true });
    trial.start();
    cluster.run(2000);
    leaderIsEtcd(cluster, trial, '3.7.5');
    append(cluster, 'root', GRANT, NARROWING);
    expect(trial.member?.inside.agreement.met.size).toBe(1);
    expect(prefixTypes(cluster)).toEqual([READ, READ, READ]);
  });
});

test('a downgrade that an etcd has enabled is stored, and a client of Keel can cancel it', () => {
  const cluster = new Serving();
  const rows = () => cluster.members().map(({ inside }) => isDowngrading(inside.backend));
  append(cluster, '', Kind.DOWNGRADE_INFO_SET, wire.DowngradeInfoSetRequest.encode({ enabled: true, ver: '3.5.0' }));
  append(cluster, '', Kind.DOWNGRADE_VERSION_TEST, Buffer.alloc(0));
  append(cluster, '', Kind.RANGE, Buffer.alloc(0));
  expect(rows()).toEqual([true, true, true]);
  const cancel = { action: DowngradeAction.CANCEL, version: '' };
  expect(cluster.call(cluster.follower, (member, done) => member.downgrade(cancel, NO_DEADLINE, done))).toBe('ok');
  cluster.run(500);
  expect(rows()).toEqual([false, false, false]);
});

test.each([
  ['3.4.40', false],
  ['3.5.29', false],
  ['3.5.30', true],
  ['3.6.0-rc.1', false],
  ['3.6.11', true],
  ['3.7.0', true],
])('whether etcd %s has a fix of 3.5.30 and 3.6.11: %s', (version, has) => {
  expect(agrees({ agreedSince: ['3.5.30', '3.6.11'] }, version)).toBe(has);
});
