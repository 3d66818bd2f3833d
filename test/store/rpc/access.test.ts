/** The ways into the store: every rpc of the router, and who may call it while authentication is on. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Rpc } from '../../../src/base/wire/index.js';
import {
  AlarmAction,
  Auth,
  Election,
  KV,
  LeaderKey,
  Lease,
  PermissionType,
  WatchCreateRequest,
  WatchKind,
} from '../../../src/base/wire/index.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { compared, perm, put, putOp, txn } from '../auth/support/story.js';
import { fakeMember, fakeRouter } from './support/fake.js';
import type { Transport } from './support/transports.js';
import { carries, GuardedMember, nameOf, TRANSPORTS } from './support/transports.js';

type Who = 'anybody' | 'any user' | 'users with permission for the keys' | 'root';

const LEASE = 7n;
const leader = LeaderKey.make({ name: 'held', key: 'held/7', rev: 1, lease: LEASE });
const watch = { kind: WatchKind.CREATE, request: WatchCreateRequest.make({ key: 'a' }) };
const KEYS = 'users with permission for the keys';

/** Access rule of each rpc, with a request that passes the validation before the permission check. */
const RULES: Readonly<Record<string, readonly [Who, object?]>> = {
  'KV/Range': [KEYS, { key: 'a' }],
  'KV/RangeStream': [KEYS, { key: 'a' }],
  'KV/Put': [KEYS, put('a')],
  'KV/DeleteRange': [KEYS, { key: 'a' }],
  'KV/Txn': [KEYS, txn([putOp(put('a'))], [compared('a')])],
  'KV/Compact': ['root', { revision: 1 }],
  'Watch/Watch': [KEYS, watch],
  'Lease/LeaseGrant': ['any user', { ttl: 60 }],
  'Lease/LeaseRevoke': [KEYS, { id: 8n }],
  'Lease/LeaseKeepAlive': [KEYS, { id: LEASE }],
  'Lease/LeaseTimeToLive': [KEYS, { id: LEASE, keys: true }],
  'Lease/LeaseLeases': [KEYS],
  'Cluster/MemberAdd': ['root', { peerUrls: ['http://127.0.0.1:1'] }],
  'Cluster/MemberRemove': ['root', { id: 1n }],
  'Cluster/MemberUpdate': ['root', { id: 1n, peerUrls: ['http://127.0.0.1:1'] }],
  'Cluster/MemberPromote': ['root', { id: 1n }],
  'Cluster/MemberList': ['any user'],
  // Any user may look at alarms.
  'Maintenance/Alarm': ['root', { action: AlarmAction.ACTIVATE, alarm: 1 }],
  'Maintenance/Status': ['any user'],
  'Maintenance/Defragment': ['root'],
  'Maintenance/Hash': ['root'],
  'Maintenance/HashKV': ['root'],
  'Maintenance/Snapshot': ['root'],
  'Maintenance/MoveLeader': ['root', { targetId: 1n }],
  'Maintenance/Downgrade': ['root', { action: 0, version: '3.6.0' }],
  'Auth/AuthEnable': ['root'],
  'Auth/AuthDisable': ['root'],
  'Auth/AuthStatus': ['anybody'],
  'Auth/Authenticate': ['anybody', { name: 'guest', password: 'guest' }],
  'Auth/UserAdd': ['root', { name: 'x', password: 'x' }],
  // Users may look at themselves and their roles.
  'Auth/UserGet': ['root', { name: 'root' }],
  'Auth/UserList': ['root'],
  'Auth/UserDelete': ['root', { name: 'guest' }],
  'Auth/UserChangePassword': ['root', { name: 'guest', password: 'x' }],
  'Auth/UserGrantRole': ['root', { user: 'guest', role: 'root' }],
  'Auth/UserRevokeRole': ['root', { name: 'holder', role: 'all' }],
  'Auth/RoleAdd': ['root', { name: 'x' }],
  'Auth/RoleGet': ['root', { role: 'root' }],
  'Auth/RoleList': ['root'],
  'Auth/RoleDelete': ['root', { role: 'all' }],
  'Auth/RoleGrantPermission': ['root', { name: 'all', perm: perm(PermissionType.READ, 'x') }],
  'Auth/RoleRevokePermission': ['root', { role: 'all', key: '\0', rangeEnd: '\0' }],
  'Lock/Lock': [KEYS, { name: 'lock' }],
  'Lock/Unlock': [KEYS, { key: 'lock/1' }],
  'Election/Campaign': [KEYS, { name: 'post' }],
  'Election/Proclaim': [KEYS, { leader }],
  'Election/Leader': [KEYS, { name: 'held' }],
  'Election/Observe': [KEYS, { name: 'held' }],
  'Election/Resign': [KEYS, { leader }],
  // batch.test.ts shows that each call inside needs its own permission.
  'Keel/Batch': ['anybody'],
  'Keel/Usage': [KEYS, { prefix: 'held' }],
  'Keel/BackupNow': ['root'],
  'Keel/CheckRestart': ['root'],
  'Health/Check': ['anybody'],
  'Health/Watch': ['anybody'],
  'Health/List': ['anybody'],
  'Keel/Top': ['root'],
  'Keel/Limit': ['root'],
  'Keel/Quota': ['root'],
};

const routes = [...fakeRouter(fakeMember()).router.routes];

let member: GuardedMember;
beforeAll(async () => {
  member = await GuardedMember.start();
  const caller = member.client;
  const must = async <Req>(rpc: Rpc<Req, any>, request: Partial<Req>) =>
    expect(await caller.ask(rpc, request), rpc.name).toMatchObject({ ok: true });
  await must(Lease.LeaseGrant, { id: LEASE, ttl: 600 });
  await must(KV.Put, put('x', { lease: LEASE }));
  await must(Election.Campaign, { name: 'held', lease: LEASE });
  for (const name of ['root', 'guest', 'holder']) await must(Auth.UserAdd, { name, password: name });
  await must(Auth.RoleAdd, { name: 'all' });
  await must(Auth.RoleGrantPermission, { name: 'all', perm: perm(PermissionType.READWRITE, '\0', '\0') });
  await must(Auth.UserGrantRole, { user: 'holder', role: 'all' });
  await must(Auth.UserGrantRole, { user: 'root', role: 'root' });
  await must(Auth.AuthEnable, {});
  for (const name of ['guest', 'holder']) expect(await caller.login(name, name)).toBe('OK');
});
afterAll(() => member?.stop());

/** Takes back what an allowed request has done: it may have revoked a lease, or taken a lock for which the next would wait. */
async function reset(): Promise<void> {
  const { client } = member;
  await client.ask(KV.DeleteRange, { key: 'lock/', rangeEnd: 'post0' }, 'holder');
  await client.ask(Lease.LeaseGrant, { id: 8n, ttl: 600 }, 'holder');
  expect(await client.ask(KV.Put, put('y', { lease: 8n }), 'holder')).toMatchObject({ ok: true });
}

async function observed(transport: Transport, rpc: Rpc, request: object): Promise<Who> {
  if (!(await member.refuses(transport, rpc, request, null))) return 'anybody';
  if (!(await member.refuses(transport, rpc, request, 'guest'))) return 'any user';
  return (await member.refuses(transport, rpc, request, 'holder')) ? 'root' : KEYS;
}

const DECLARED: Readonly<Record<string, readonly Who[]>> = {
  anybody: ['anybody'],
  user: ['any user'],
  root: ['root'],
  'by-request': [KEYS],
};
/** Rpcs for root that a user may call too: to read alarms, itself and its own roles. */
const OWN_TOO = ['Maintenance/Alarm', 'Auth/UserGet', 'Auth/RoleGet'];

test('every rpc has an access rule in this test, and every rule an rpc', () => {
  expect(Object.keys(RULES).sort()).toEqual(routes.map(({ rpc }) => nameOf(rpc)).sort());
});

test.each(routes.map((route) => [nameOf(route.rpc), route] as const))(
  '%s accepts exactly the callers that its access rule names',
  async (name, route) => {
    const [who, request = {}] = RULES[name] ?? ['root'];
    for (const transport of TRANSPORTS.filter((one) => carries(one, route.rpc))) {
      await reset();
      expect(await observed(transport, route.rpc, request), transport).toBe(who);
    }
    const { access } = route;
    if (OWN_TOO.includes(name)) expect(access).toBe('by-request');
    else expect(DECLARED[access]).toContain(who);
  },
);

test('docs/store/security.md has the same access rules', () => {
  const manual = readFileSync(join(REPO_ROOT, 'docs/store/security.md'), 'utf8');
  const told: Record<string, string> = {};
  for (const who of new Set(Object.values(RULES).map(([one]) => one))) {
    const row = manual.split('\n').find((line) => line.startsWith(`| ${who} |`)) ?? '';
    for (const [, service, names = ''] of row.matchAll(/(\w+): ([\w, ]+)/g)) {
      for (const name of names.split(', ')) told[`${service}/${name.trim()}`] = who;
    }
  }
  expect(told).toEqual(Object.fromEntries(Object.entries(RULES).map(([name, [who]]) => [name, who])));
});
