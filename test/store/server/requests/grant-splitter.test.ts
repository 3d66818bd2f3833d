import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import type { Permission } from '../../../../src/base/wire/index.js';
import * as wire from '../../../../src/base/wire/index.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { EntryType } from '../../../../src/store/raft/index.js';
import type { Member } from '../../../../src/store/server/index.js';
import { NO_DEADLINE, Serving } from './members-support.js';

const { AUTH_ROLE_ADD, AUTH_ROLE_GRANT_PERMISSION: GRANT, AUTH_ROLE_REVOKE_PERMISSION: REVOKE } = wire.InternalKind;
const { READ, WRITE, READWRITE } = wire.PermissionType;

const insideOf = (node: SimNode) => (node.member as Member).inside;
const grantOf = (perm: Permission) => wire.AuthRoleGrantPermissionRequest.encode({ name: 'app', perm });
const prefix = (permType: number): Permission => ({ permType, key: 'k', rangeEnd: 'l' });

function withRole(seed = 1): Serving {
  const cluster = new Serving({ seed });
  const body = wire.AuthRoleAddRequest.encode({ name: 'app' });
  expect(cluster.call(cluster.lead, (member, done) => member.auth.ask(AUTH_ROLE_ADD, body, NO_DEADLINE, done))).toBe(
    'ok',
  );
  return cluster;
}

function grant(cluster: Serving, node: SimNode, perm: Permission): string {
  return cluster.call(node, (member, done) => member.auth.ask(GRANT, grantOf(perm), NO_DEADLINE, done));
}

/** Lists what permissions allow on each range, without their order and duplicates. */
function accessOf(permissions: readonly Permission[]): string[] {
  const rights = permissions.flatMap(({ permType, key, rangeEnd }) => [
    ...(permType === WRITE ? [] : [`read ${key} ${rangeEnd}`]),
    ...(permType === READ ? [] : [`write ${key} ${rangeEnd}`]),
  ]);
  return [...new Set(rights)].sort();
}

/**
 * Replays a member's log, and expects the same access after each entry, whether a grant replaces the permission of its range or is added
 * beside it. etcd does either, by the order of its list.
 * @returns the permissions at the end
 */
function replay(node: SimNode): Permission[] {
  const { log, appliedIndex } = insideOf(node).raft;
  let [replaced, added]: [Permission[], Permission[]] = [[], []];
  const without = (list: Permission[], range: Omit<Permission, 'permType'>) =>
    list.filter(({ key, rangeEnd }) => key !== range.key || rangeEnd !== range.rangeEnd);
  for (let index = log.firstIndex; index <= appliedIndex; index++) {
    if (log.at(index).type !== EntryType.NORMAL) continue;
    const { kind, body } = wire.decodeInternalRequest(log.at(index).data);
    if (kind === GRANT) {
      const perm = wire.AuthRoleGrantPermissionRequest.decode(body).perm as Permission;
      [replaced, added] = [
        [...without(replaced, perm), perm],
        [...added, perm],
      ];
    } else if (kind === REVOKE) {
      const range = wire.AuthRoleRevokePermissionRequest.decode(body);
      [replaced, added] = [without(replaced, range), without(added, range)];
    }
    expect(accessOf(added), `entry ${index}`).toEqual(accessOf(replaced));
  }
  return replaced;
}

const permission = fc.record({
  permType: fc.constantFrom(READ, WRITE, READWRITE),
  key: fc.constant('k'),
  rangeEnd: fc.constantFrom('', 'l'),
});
const position = fc.integer({ min: 0, max: 2 });

test('no grant takes access away in the log, however grants overlap at the members, and while leaders crash', () => {
  const step = fc.record({
    perm: permission,
    at: position,
    waitMs: fc.constantFrom(0, 0, 0, 1, 2, 5, 50),
    crashesLeader: fc.integer({ min: 0, max: 11 }).map((n) => n === 11),
  });
  const property = fc.property(fc.nat(), fc.array(step, { minLength: 10, maxLength: 30 }), (seed, steps) => {
    const cluster = withRole(seed);
    for (const { perm, at, waitMs, crashesLeader } of steps) {
      const node = cluster.nodes[at] as SimNode;
      if (node.ready)
        node.enter((member) => member.auth.ask(GRANT, grantOf(perm), NO_DEADLINE, { ok() {}, fail() {} }));
      cluster.run(waitMs);
      const leader = crashesLeader ? cluster.leader() : null;
      if (!leader) continue;
      leader.crash('process');
      leader.start();
      cluster.run(8000, () => leader.ready);
    }
    cluster.run(10_000);
    for (const node of cluster.nodes) {
      expect(accessOf(insideOf(node).auth.permissionsOf('app') ?? [])).toEqual(accessOf(replay(node)));
    }
  });
  fc.assert(property, { numRuns: 25 });
});

test('a grant has one more entry exactly if it takes access away, and has its effect when it returns', () => {
  const cluster = withRole();
  const property = fc.property(permission, position, (perm, at) => {
    cluster.run(500);
    const node = cluster.nodes[at] as SimNode;
    const { auth, raft } = insideOf(node);
    const ofRange = () => (auth.permissionsOf('app') ?? []).filter(({ rangeEnd }) => rangeEnd === perm.rangeEnd);
    const entries = accessOf(ofRange()).every((right) => accessOf([perm]).includes(right)) ? 1 : 2;
    const expected = [auth.revision + entries, raft.lastIndex + entries];
    expect(grant(cluster, node, perm)).toBe('ok');
    expect([auth.revision, raft.lastIndex]).toEqual(expected);
    expect(ofRange()).toEqual([perm]);
  });
  fc.assert(property, { numRuns: 60 });
});

/** Makes the leader append what a follower forwards without a look at it, as an etcd does. */
function leaderIsEtcd(cluster: Serving, follower: SimNode, arriving = (datas: Buffer[]) => datas): void {
  vi.spyOn(insideOf(follower).hub, 'forward').mockImplementation((_, datas) => {
    cluster.lead.enter(({ inside }) => void inside.raft.propose(arriving(datas)));
    return true;
  });
}

test('a follower of an etcd catches up before it decides', () => {
  const cluster = withRole();
  const { follower, lead } = cluster;
  leaderIsEtcd(cluster, follower);
  const { hub } = insideOf(lead);
  const send = hub.send.bind(hub);
  const cut = vi.spyOn(hub, 'send').mockImplementation((m) => void (m.to !== insideOf(follower).raft.id && send(m)));
  expect(grant(cluster, lead, prefix(READWRITE))).toBe('ok');
  cut.mockRestore();
  expect(insideOf(follower).auth.permissionsOf('app')).toEqual([]);
  expect(grant(cluster, follower, prefix(READ))).toBe('ok');
  expect(replay(follower)).toEqual([prefix(READ)]);
});

test('a follower of an etcd counts its own grants that are on their way', () => {
  const cluster = withRole();
  const { follower } = cluster;
  const delayed: Buffer[] = [];
  leaderIsEtcd(cluster, follower, (datas) => (delayed.push(...datas) > 1 ? delayed : []));
  follower.enter((member) => member.auth.ask(GRANT, grantOf(prefix(READWRITE)), NO_DEADLINE, { ok() {}, fail() {} }));
  cluster.run(1000, () => delayed.length > 0);
  expect(grant(cluster, follower, prefix(READ))).toBe('ok');
  expect(replay(follower)).toEqual([prefix(READ)]);
});

test('a grant that is lost after its revoke fails, and leaves less access', () => {
  const cluster = withRole();
  const { follower } = cluster;
  expect(grant(cluster, follower, prefix(READWRITE))).toBe('ok');
  leaderIsEtcd(cluster, follower, (datas) => datas.slice(0, 1));
  expect(grant(cluster, follower, prefix(READ))).toBe('ERR_TIMEOUT');
  expect(cluster.nodes.map((node) => insideOf(node).auth.permissionsOf('app'))).toEqual([[], [], []]);
});
