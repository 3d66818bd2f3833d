/** What each kind of call and stream does when its caller loses access, in a simulated cluster with the default settings. */
import { describe, expect, test } from 'vitest';
import { sha256 } from '../../../src/base/util/bytes/sha.js';
import type { Rpc } from '../../../src/base/wire/index.js';
import {
  Auth,
  AuthRoleGrantPermissionRequest,
  Cluster,
  Election,
  encodeInternalRequest,
  InternalKind,
  KV,
  Lease,
  Lock,
  Maintenance,
  UserAddOptions,
  Watch,
  WatchCreateRequest,
  WatchKind,
} from '../../../src/base/wire/index.js';
import type { SimNode } from '../../../src/sim/env/node.js';
import type { TokenKind } from './support/access-cluster.js';
import { AccessCluster, JWT_SECRET, succeeded, TOKEN_KINDS, TOKEN_TTL_MS } from './support/access-cluster.js';
import { perm, READ, READWRITE } from './support/story.js';

const INVALID = 'etcdserver: invalid auth token';
const OLD = 'etcdserver: revision of auth store is old';
const DENIED = 'etcdserver: permission denied';
const UNAVAILABLE = 14;
const APP = { key: 'app/', rangeEnd: 'app0' };

/** A cluster in which ann may read and write the prefix app/. */
function withAnn(kind: TokenKind, { isEnabled = true } = {}): AccessCluster {
  const cluster = new AccessCluster(kind);
  cluster.admin(Auth.UserAdd, { name: 'ann', password: 'p' });
  cluster.admin(Auth.RoleAdd, { name: 'app' });
  cluster.admin(Auth.UserGrantRole, { user: 'ann', role: 'app' });
  grant(cluster);
  if (isEnabled) cluster.setAuth(true);
  cluster.settle();
  return cluster;
}

const grant = (cluster: AccessCluster) =>
  cluster.admin(Auth.RoleGrantPermission, { name: 'app', perm: perm(READWRITE, APP.key, APP.rangeEnd) });
const revoke = (cluster: AccessCluster) => cluster.admin(Auth.RoleRevokePermission, { role: 'app', ...APP });
const newPassword = (cluster: AccessCluster, name = 'ann') =>
  cluster.admin(Auth.UserChangePassword, { name, password: name === 'root' ? 'root' : 'p' });

function watch(cluster: AccessCluster, node: SimNode, token: string | undefined, keys = ['app/k']) {
  const stream = cluster.open(node, token, Watch.Watch);
  for (const key of keys) stream.send({ kind: WatchKind.CREATE, request: WatchCreateRequest.make({ key }) });
  cluster.until('the watchers are created', () => stream.received().length === keys.length);
  return { ...stream, events: () => stream.received().flatMap(({ events }) => events.map(({ kv }) => kv!.key)) };
}

/** Makes the follower miss a change, and then catch up by a snapshot. */
function bySnapshot(cluster: AccessCluster, change: () => void): void {
  const { follower } = cluster;
  const received = () => [...follower.member!.metrics().snapshotsReceived.values()].length;
  cluster.isolate(follower);
  cluster.sim.run(6000);
  change();
  for (let i = 0; i < 20; i++) cluster.admin(KV.Put, { key: 'filler', value: Buffer.alloc(2000) });
  cluster.heal();
  expect(received()).toBe(1);
}

describe.each(TOKEN_KINDS)('a %s token', (kind) => {
  const CALLS: [Rpc<never, unknown>, object][] = [
    [KV.Range, { key: 'a' }],
    [KV.Put, { key: 'a' }],
    [KV.Compact, { revision: 1 }],
    [Lease.LeaseGrant, { ttl: 60 }],
    [Lease.LeaseRevoke, { id: 1n }],
    [Cluster.MemberList, {}],
    [Cluster.MemberAdd, { peerUrls: ['http://m4:2380'], isLearner: true }],
    [Maintenance.Status, {}],
    [Maintenance.Defragment, {}],
    [Auth.UserAdd, { name: 'second', password: 'p' }],
    [Auth.UserGrantRole, { user: 'ann', role: 'root' }],
    [Auth.AuthDisable, {}],
  ] as never;

  test.each(['the log', 'a snapshot', 'its disk'])(
    'is rejected for every call once a member has its new password from %s',
    (source) => {
      const cluster = withAnn(kind);
      const { follower } = cluster;
      const token = cluster.logIn('root', 'root');
      succeeded(cluster.call(follower, token, KV.Range, { key: 'a' }));
      if (source === 'a snapshot') bySnapshot(cluster, () => newPassword(cluster, 'root'));
      else newPassword(cluster, 'root');
      if (source === 'its disk') cluster.restart(follower);
      cluster.settle();
      for (const [rpc, request] of CALLS)
        expect(cluster.call(follower, token, rpc, request as never), rpc.name).toBe(INVALID);
      expect(cluster.open(follower, token, Maintenance.Snapshot).status()?.message).toBe(INVALID);
    },
  );

  test.each([
    [Auth.UserGrantRole, { user: 'ann', role: 'root' }],
    [Cluster.MemberUpdate, { id: 1n, peerUrls: ['http://m4:2380'] }],
    [Lease.LeaseRevoke, { id: 1n }],
  ] as [Rpc<never, unknown>, never][])(
    'cannot call $name at a member that has not yet heard of the new password',
    (rpc, request) => {
      const cluster = withAnn(kind);
      const { leader, follower } = cluster;
      const token = cluster.logIn('root', 'root');
      cluster.settle();
      cluster.sim.net.clog(leader.name, follower.name, 400_000);
      newPassword(cluster, 'root');
      expect(cluster.call(follower, token, rpc, request)).toBe(INVALID);
    },
  );

  test('of a new password works at once at a member that has not yet heard of that password', () => {
    const cluster = withAnn(kind);
    cluster.sim.net.clog(cluster.leader.name, cluster.follower.name, 400_000);
    newPassword(cluster);
    succeeded(cluster.call(cluster.follower, cluster.logIn('ann', 'p'), KV.Put, { key: 'app/k' }));
  });

  test('goes on working while other users and roles change, also at a member that has got them by a snapshot', () => {
    const cluster = withAnn(kind);
    const token = cluster.logIn('root', 'root');
    cluster.settle();
    bySnapshot(cluster, () => newPassword(cluster));
    for (const name of ['one', 'two']) {
      succeeded(cluster.call(cluster.follower, token, Auth.UserAdd, { name, password: 'p' }));
      succeeded(cluster.call(cluster.follower, token, KV.Put, { key: name }));
    }
  });

  test('may expire without ending a watch, an Observe, a waiting Lock or the renewals of a lease', () => {
    const cluster = withAnn(kind);
    const { leader } = cluster;
    const token = cluster.logIn('ann', 'p');
    const { id } = cluster.admin(Lease.LeaseGrant, { ttl: 3600 });
    const held = cluster.admin(Lease.LeaseGrant, { ttl: 3600 }).id;
    cluster.admin(KV.Put, { key: 'app/lock/first', lease: held });
    const watcher = watch(cluster, leader, token);
    const [observe, lock] = [cluster.open(leader, token, Election.Observe), cluster.open(leader, token, Lock.Lock)];
    const renewals = cluster.open(leader, token, Lease.LeaseKeepAlive);
    observe.send({ name: 'app/lock' });
    lock.send({ name: 'app/lock', lease: id });
    cluster.sim.run(TOKEN_TTL_MS + 2000);
    expect(cluster.call(leader, token, KV.Range, { key: 'app/k' })).toBe(INVALID);
    cluster.admin(Auth.RoleAdd, { name: 'other' });
    cluster.admin(KV.Put, { key: 'app/k' });
    cluster.admin(Lease.LeaseRevoke, { id: held });
    renewals.send({ id });
    cluster.sim.run(3000);
    expect(watcher.events()).toEqual(['app/k']);
    expect(lock.received()).toHaveLength(1);
    expect(observe.received().map(({ kv }) => kv?.key)).toEqual(['app/lock/first', lock.received()[0]?.key]);
    expect(renewals.received()).toMatchObject([{ ttl: 3600 }]);
  });

  test('cannot renew a lease on its open stream after a new password', () => {
    const cluster = withAnn(kind);
    const renewals = cluster.open(cluster.leader, cluster.logIn('ann', 'p'), Lease.LeaseKeepAlive);
    newPassword(cluster);
    renewals.send({ id: 1n });
    expect(renewals.status()?.message).toBe(INVALID);
  });
});

describe('a token that another program has signed', () => {
  function signed(cluster: AccessCluster, username: string, ahead = 0): string {
    const revision = cluster.admin(Auth.AuthStatus, {}).authRevision + ahead;
    const parts = [{ alg: 'HS256' }, { username, revision }].map((part) => Buffer.from(JSON.stringify(part)));
    const text = parts.map((part) => part.toString('base64url')).join('.');
    // The simulator signs with a plain hash.
    return `${text}.${sha256(Buffer.from(JWT_SECRET + text)).toString('base64url')}`;
  }

  test('administers until its own user changes, or until a member cannot tell', () => {
    const cluster = withAnn('jwt');
    const { leader, follower } = cluster;
    const token = signed(cluster, 'root');
    const add = (node: SimNode, name: string) => cluster.call(node, token, Auth.RoleAdd, { name });
    for (const name of ['one', 'two']) succeeded(add(follower, name));
    bySnapshot(cluster, () => succeeded(add(leader, 'three')));
    expect(add(follower, 'four')).toBe(OLD);
    newPassword(cluster, 'root');
    expect(add(leader, 'five')).toBe(OLD);
  });

  test('is outdated for keys by any change, as in etcd, but keeps its open watch', () => {
    const cluster = withAnn('jwt');
    const token = signed(cluster, 'ann');
    const watcher = watch(cluster, cluster.leader, token);
    cluster.admin(Auth.RoleAdd, { name: 'other' });
    expect(cluster.call(cluster.leader, token, KV.Range, { key: 'app/k' })).toBe(OLD);
    cluster.admin(KV.Put, { key: 'app/k' });
    cluster.sim.run(3000);
    expect([watcher.events(), watcher.status()]).toEqual([['app/k'], null]);
  });

  test('cannot outlast a new password by naming a revision of the future', () => {
    const cluster = withAnn('jwt');
    const token = signed(cluster, 'root', 1000);
    newPassword(cluster, 'root');
    expect(cluster.call(cluster.leader, token, Auth.RoleAdd, { name: 'one' })).toBe(INVALID);
  });

  test('ends with its user, although the user has no password and is added again', () => {
    const cluster = withAnn('jwt');
    const addApp = (): void => {
      cluster.admin(Auth.UserAdd, { name: 'app', options: UserAddOptions.make({ noPassword: true }) });
      cluster.admin(Auth.UserGrantRole, { user: 'app', role: 'app' });
    };
    addApp();
    const token = signed(cluster, 'app');
    const watcher = watch(cluster, cluster.leader, token);
    cluster.admin(Auth.UserDelete, { name: 'app' });
    expect(cluster.call(cluster.leader, token, Lease.LeaseGrant, { ttl: 60 })).toBe(OLD);
    addApp();
    cluster.admin(KV.Put, { key: 'app/k' });
    cluster.sim.run(2500);
    expect([watcher.events(), watcher.status()]).toEqual([[], { code: UNAVAILABLE, message: OLD }]);
  });
});

describe('an open watch', () => {
  test.each([
    ['its user gets a new password', INVALID],
    ['authentication is turned on', 'etcdserver: user name is empty'],
  ])('ends with UNAVAILABLE, which makes clients resume it, after %s', (change, message) => {
    const isEnabled = change.includes('password');
    const cluster = withAnn('simple', { isEnabled });
    const watcher = watch(cluster, cluster.follower, isEnabled ? cluster.logIn('ann', 'p') : undefined);
    if (isEnabled) newPassword(cluster);
    else cluster.setAuth(true);
    cluster.admin(KV.Put, { key: 'app/k' });
    cluster.sim.run(2500);
    expect([watcher.received().length, watcher.status()]).toEqual([1, { code: UNAVAILABLE, message }]);
  });

  test('is cancelled alone if it loses its permission, and its stream ends with its last watcher', () => {
    const cluster = withAnn('simple');
    cluster.admin(Auth.RoleGrantPermission, { name: 'app', perm: perm(READ, 'x') });
    const stream = watch(cluster, cluster.leader, cluster.logIn('ann', 'p'), ['app/1', 'x', 'app/2']);
    revoke(cluster);
    for (const key of ['app/1', 'x', 'app/2']) cluster.admin(KV.Put, { key });
    cluster.sim.run(2500);
    const cancelReason = `rpc error: code = PermissionDenied desc = ${DENIED}`;
    expect(stream.received().slice(4)).toMatchObject(
      [0, 2].map((watchId) => ({ watchId, canceled: true, cancelReason })),
    );
    expect([stream.events(), stream.status()]).toEqual([['x'], null]);
    cluster.admin(Auth.RoleDelete, { role: 'app' });
    cluster.sim.run(2500);
    expect(stream.status()).toEqual({ code: UNAVAILABLE, message: DENIED });
  });

  test('reports no progress without access, and has no gap once its access is back, despite a compaction', () => {
    const cluster = withAnn('simple');
    const watcher = watch(cluster, cluster.leader, cluster.logIn('ann', 'p'));
    revoke(cluster);
    watcher.send({ kind: WatchKind.PROGRESS });
    const revisions = [1, 2, 3].map(() => cluster.admin(KV.Put, { key: 'app/k' }).header!.revision);
    cluster.admin(KV.Compact, { revision: revisions[2]!, physical: true });
    expect(watcher.received()).toHaveLength(1);
    grant(cluster);
    cluster.sim.run(3000);
    expect([watcher.events().length, watcher.status()]).toEqual([3, null]);
  });

  test('goes on at a member that had not yet heard of `auth enable` when its client logged in', () => {
    const cluster = withAnn('simple', { isEnabled: false });
    cluster.sim.net.clog(cluster.leader.name, cluster.follower.name, 400_000);
    cluster.setAuth(true);
    const watcher = watch(cluster, cluster.follower, cluster.logIn('ann', 'p'));
    cluster.admin(KV.Put, { key: 'app/k' });
    cluster.sim.run(3000);
    expect([watcher.events(), watcher.status()]).toEqual([['app/k'], null]);
  });
});

describe('an Observe, and a waiting Lock or Campaign', () => {
  /** Ann observes the queue app/q, and waits in it twice, behind the key app/q/first. */
  function waiting() {
    const cluster = withAnn('simple');
    const token = cluster.logIn('ann', 'p');
    const lease = () => cluster.admin(Lease.LeaseGrant, { ttl: 3600 }).id;
    const open = <Req, Res>(rpc: Rpc<Req, Res>, request: Partial<Req>) => {
      const stream = cluster.open(cluster.leader, token, rpc);
      stream.send(request);
      cluster.sim.run(100);
      return stream;
    };
    cluster.admin(KV.Put, { key: 'app/q/first', value: Buffer.from('1') });
    const observe = open(Election.Observe, { name: 'app/q' });
    const lock = open(Lock.Lock, { name: 'app/q', lease: lease() });
    const campaign = open(Election.Campaign, { name: 'app/q', lease: lease() });
    const values = () => observe.received().map(({ kv }) => kv?.value.toString());
    const handOver = (): void => {
      cluster.admin(KV.Put, { key: 'app/q/first', value: Buffer.from('2') });
      cluster.admin(KV.DeleteRange, { key: 'app/q/first' });
    };
    return { cluster, observe, lock, campaign, values, handOver };
  }

  test.each([
    ['a revoke', revoke, DENIED],
    ['a new password', newPassword, INVALID],
  ])('get nothing after %s, end, and leave the queue', (_, change, message) => {
    const { cluster, observe, lock, campaign, values, handOver } = waiting();
    change(cluster);
    handOver();
    cluster.sim.run(2500);
    expect([values(), lock.received(), campaign.received()]).toEqual([['1'], [], []]);
    expect([observe, lock, campaign].map((call) => call.status()?.message)).toEqual([message, message, message]);
    expect(cluster.admin(KV.Range, APP).count).toBe(0);
  });

  test('go on where they stopped if the permission is granted again', () => {
    const { cluster, observe, lock, campaign, values, handOver } = waiting();
    revoke(cluster);
    handOver();
    expect([values(), lock.received()]).toEqual([['1'], []]);
    grant(cluster);
    cluster.sim.run(3000);
    expect([values(), lock.received().length]).toEqual([['1', '2', ''], 1]);
    expect([observe.status(), campaign.status()]).toEqual([null, null]);
  });
});

test('a snapshot whose request is held back until after a new password sends nothing', () => {
  const cluster = withAnn('jwt');
  const snapshot = cluster.open(cluster.leader, cluster.logIn('root', 'root'), Maintenance.Snapshot);
  newPassword(cluster, 'root');
  snapshot.send({});
  cluster.sim.run(2500);
  expect([snapshot.received(), snapshot.status()?.message]).toEqual([[], INVALID]);
});

test('a permission of an unknown type is rejected, and a stored one allows nothing', () => {
  const cluster = withAnn('simple');
  const { leader } = cluster;
  const request = { name: 'app', perm: perm(3, 'x') };
  expect(() => cluster.admin(Auth.RoleGrantPermission, request)).toThrow('the permission has an unknown type');
  // An etcd, or Keel 0.12.0, proposes such a grant.
  const body = AuthRoleGrantPermissionRequest.encode(request);
  leader.enter(({ inside }) =>
    inside.raft.propose([encodeInternalRequest(1n, 'root', 1, InternalKind.AUTH_ROLE_GRANT_PERMISSION, body)]),
  );
  expect(cluster.admin(Auth.RoleGet, { role: 'app' }).perm).toHaveLength(2);
  const token = cluster.logIn('ann', 'p');
  for (const rpc of [KV.Range, KV.Put, KV.DeleteRange] as Rpc<{ key: string }, unknown>[]) {
    expect(cluster.call(leader, token, rpc, { key: 'x' })).toBe(DENIED);
    succeeded(cluster.call(leader, token, rpc, { key: 'app/k' }));
  }
  expect(watch(cluster, leader, token, ['x']).received()).toMatchObject([{ canceled: true }]);
});
