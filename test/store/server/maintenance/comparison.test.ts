/** The comparison of members with its default intervals, in clusters that are idle, imported or restored. */
import { describe, expect, test, vi } from 'vitest';
import type { Rng } from '../../../../src/base/util/rng.js';
import type { Permission } from '../../../../src/base/wire/index.js';
import * as wire from '../../../../src/base/wire/index.js';
import { InternalKind, makePutRequest, PermissionType } from '../../../../src/base/wire/index.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { encodeRevision } from '../../../../src/store/mvcc/revision.js';
import type { Member } from '../../../../src/store/server/index.js';
import { Divergence } from '../../../../src/store/server/maintenance/divergence.js';
import { Bucket } from '../../../../src/store/storage/backend/index.js';
import { DiskHarness } from '../../../sim/support/disk-harness.js';
import { defaultSeed } from '../../../support/vitest/slow.js';
import { asEtcd, putFiles } from '../start/import/support.js';

type Inside = Member['inside'];

const { READ, WRITE, READWRITE } = PermissionType;
const LEASE = 7n;
const HALF_A_MINUTE = 30_000;
const range = (permType: number, key: string, rangeEnd: string): Permission => ({ permType, key, rangeEnd });

/** Appends an entry as any leader may have written it. */
function append({ leader, cluster }: DiskHarness, kind: number, body: Buffer): void {
  leader?.enter(({ inside }) => inside.raft.propose([wire.encodeInternalRequest(1n, '', 0, kind, body)]));
  cluster.run(120);
}

function grant(harness: DiskHarness, perm: Permission): void {
  const body = wire.AuthRoleGrantPermissionRequest.encode({ name: 'app', perm });
  append(harness, InternalKind.AUTH_ROLE_GRANT_PERMISSION, body);
}

function grantRole(harness: DiskHarness, role: string): void {
  append(harness, InternalKind.AUTH_ROLE_ADD, wire.AuthRoleAddRequest.encode({ name: role }));
  append(harness, InternalKind.AUTH_USER_GRANT_ROLE, wire.AuthUserGrantRoleRequest.encode({ user: 'app', role }));
}

/** Starts a cluster that has keys, a lease, and a user with a role. */
function filled(seed: number, { size = 3, isRestored = false } = {}): DiskHarness {
  const harness = new DiskHarness({ seed, size, config: { importEtcdData: true } });
  if (isRestored) harness.restore();
  harness.start();
  const user = { ...wire.AuthUserAddRequest.make(), name: 'app', hashedPassword: 'aGFzaA==' };
  append(harness, InternalKind.AUTH_USER_ADD, wire.AuthUserAddRequest.encode(user));
  grantRole(harness, 'app');
  grant(harness, range(READ, 'a', ''));
  grant(harness, range(READWRITE, 'a', 'c'));
  append(harness, InternalKind.LEASE_GRANT, wire.LeaseGrantRequest.encode({ id: LEASE, ttl: 3600 }));
  harness.load(150);
  harness.cluster.run(500);
  return harness;
}

/** Stops these members, and gives each the directory of an etcd. Their next start imports it. */
function turnIntoEtcds({ cluster }: DiskHarness, nodes: readonly SimNode[]): void {
  for (const node of nodes) node.crash('process');
  for (const node of nodes) putFiles(node.disk, asEtcd(cluster, node));
}

function importAll(harness: DiskHarness): void {
  turnIntoEtcds(harness, harness.nodes);
  harness.cluster.startAll();
}

/** Changes a member's stored rows without an entry. */
function changeRows({ cluster }: DiskHarness, node: SimNode, change: (inside: Inside) => void): void {
  const { inside } = node.member!;
  change(inside);
  inside.backend.endLocal();
  cluster.run(300);
}

/** Makes a member's next apply change its state too, and appends one entry. */
function changeInApply(harness: DiskHarness, node: SimNode, change: (inside: Inside) => void): void {
  const { inside } = node.member!;
  const apply = inside.applier.apply.bind(inside.applier);
  inside.applier.apply = (entries) => {
    inside.applier.apply = apply;
    change(inside);
    return apply(entries);
  };
  append(harness, InternalKind.LEASE_GRANT, wire.LeaseGrantRequest.encode({ id: 99n, ttl: 3600 }));
}

const linesWith = (harness: DiskHarness, text: string) => harness.lines.filter(({ msg }) => msg.includes(text));
const scansOf = (harness: DiskHarness): number => linesWith(harness, 'read the keys to compare them').length;

function expectNoAlarm(harness: DiskHarness): void {
  expect([harness.failures, linesWith(harness, 'different states')], harness.tail()).toEqual([[], []]);
  expect(harness.nodes.flatMap(({ member }) => member?.alarms() ?? [])).toEqual([]);
}

/** Expects that this member alone is found without any write, and serves the others' state after its next start. */
function expectRepair(harness: DiskHarness, node: SimNode): void {
  harness.until(HALF_A_MINUTE, `${node.name} is found`, () => harness.failures.length > 0);
  harness.settle();
  expect(harness.failures.map((failure) => [failure.node, failure.err.code])).toEqual([[node.name, 'ERR_DIVERGED']]);
  const states = harness.nodes.map(({ member }) => {
    const { auth, lessor, alarms } = member!.inside;
    return [auth.user('app')?.roles, auth.permissionsOf('app'), lessor.list().sort(), alarms.list()];
  });
  expect(states).toEqual(states.map(() => states[0]));
}

const DIFFERENCES: Record<string, (inside: Inside) => void> = {
  'a key': ({ mvcc }) => mvcc.applyPut({ ...makePutRequest(), key: 'planted' }),
  'a lease': ({ lessor }) => lessor.grant(8n, 3600),
  "a user's roles": ({ auth }) => auth.userRevokeRole('app', 'app'),
  "a role's access": ({ auth }) => auth.roleGrantPermission({ name: 'app', perm: range(READ, 'a', 'c') }),
};

describe.each(Object.entries(DIFFERENCES))(
  'a difference in %s is found and repaired without further writes',
  (_, change) => {
    test.each(['new', 'restored', 'imported'])('if an apply makes it in a cluster that is %s', (origin) => {
      const harness = filled(defaultSeed(), { isRestored: origin === 'restored' });
      if (origin === 'imported') {
        importAll(harness);
        harness.until(HALF_A_MINUTE, 'all members have read their keys', () => scansOf(harness) >= 3);
      }
      harness.cluster.run(harness.cluster.rng.between(2000, 17_000));
      const node = harness.cluster.rng.pick(harness.nodes);
      changeInApply(harness, node, change);
      expectRepair(harness, node);
    });

    test('if it is older than the import', () => {
      const harness = filled(defaultSeed());
      const node = harness.cluster.rng.pick(harness.nodes);
      changeRows(harness, node, change);
      importAll(harness);
      expectRepair(harness, node);
    });
  },
);

describe('an imported cluster', () => {
  function changeValue({ backend, mvcc }: Inside): void {
    const revision = encodeRevision(mvcc.currentRev, 0);
    const row = Buffer.from(backend.get(Bucket.key, revision)!);
    row[row.length - 1]! ^= 1;
    backend.put(Bucket.key, revision, row);
  }

  test('finds a changed value of a member that comes back long after the others were compared', () => {
    const harness = filled(defaultSeed());
    const node = harness.follower();
    changeRows(harness, node, changeValue);
    turnIntoEtcds(harness, harness.nodes);
    for (const other of harness.nodes) if (other !== node) other.start();
    harness.until(HALF_A_MINUTE, 'two members have read their keys', () => scansOf(harness) === 2);
    harness.cluster.run(20_000);
    node.start();
    expectRepair(harness, node);
  });

  test('reads its keys once, whatever restarts and snapshots follow, and writes nothing while it is idle', () => {
    const harness = filled(defaultSeed());
    importAll(harness);
    harness.until(HALF_A_MINUTE, 'all members have read their keys', () => scansOf(harness) === 3);
    harness.cluster.run(1000);
    for (const node of harness.nodes) {
      node.crash('process');
      harness.load(4000);
      node.start();
      harness.until(HALF_A_MINUTE, `${node.name} serves`, () => node.ready);
    }
    expect(linesWith(harness, 'applied snapshot')).not.toEqual([]);
    harness.cluster.run(10_000);
    const writes = () =>
      harness.nodes.map(({ member }) => [member!.inside.raft.lastIndex, member!.inside.backend.commits.count]);
    const before = writes();
    harness.cluster.run(40_000);
    expect([writes(), scansOf(harness)]).toEqual([before, 3]);
    expectNoAlarm(harness);
  });

  test('keeps a diverged member in quarantine that has lost its content hash', () => {
    const harness = filled(defaultSeed());
    const node = harness.follower();
    node.configure({ onDiskDamage: 'stop' });
    changeRows(harness, node, changeValue);
    importAll(harness);
    harness.until(HALF_A_MINUTE, 'it is found', () => node.member?.isDiverged === true);
    changeRows(harness, node, ({ backend }) => {
      backend.beginKeysHash(backend.appliedIndex);
      backend.defragment();
    });
    node.crash('process');
    node.start();
    harness.cluster.run(HALF_A_MINUTE);
    expect([node.ready, linesWith(harness, 'agrees with the majority again')]).toEqual([false, []]);
  });
});

describe("a member that has got a wrong leader's snapshot", () => {
  /** The leader and a sound member differ while the third is down. The third then catches up by a snapshot. */
  function copied(): { harness: DiskHarness; sound: SimNode; copy: SimNode } {
    const harness = filled(defaultSeed());
    const [sound, copy] = harness.nodes.filter((node) => node !== harness.leader) as [SimNode, SimNode];
    copy.crash('process');
    changeInApply(harness, harness.leader!, DIFFERENCES['a lease']!);
    harness.load(4000);
    harness.until(HALF_A_MINUTE, 'it is logged', () => linesWith(harness, 'no majority shows').length > 0);
    expect(sound.member!.alarms()).toEqual([]);
    copy.start();
    harness.until(HALF_A_MINUTE, 'it has the snapshot', () => linesWith(harness, 'applied snapshot').length > 0);
    harness.cluster.run(HALF_A_MINUTE);
    return { harness, sound, copy };
  }

  test('does not outvote the sound member, also after a restart', () => {
    const { harness, sound, copy } = copied();
    copy.crash('process');
    copy.start();
    harness.cluster.run(HALF_A_MINUTE);
    expect([harness.failures, sound.member?.isDiverged]).toEqual([[], false]);
    expect(sound.member!.alarms()).toEqual([{ memberId: 0n, alarm: wire.AlarmType.CORRUPT }]);
  });

  test('counts once the operator has disarmed the alarm', () => {
    const { harness, sound } = copied();
    const disarm = { action: wire.AlarmAction.DEACTIVATE, memberId: 0n, alarm: wire.AlarmType.CORRUPT };
    append(harness, InternalKind.ALARM, wire.AlarmRequest.encode(disarm));
    harness.until(HALF_A_MINUTE, 'the minority is found', () => harness.failures.length > 0);
    expect(harness.failures.map(({ node }) => node)).toEqual([sound.name]);
  });
});

test('a member that has got a snapshot counts once the others have agreed with it', () => {
  const harness = filled(defaultSeed());
  const [node, copy] = harness.nodes.filter((other) => other !== harness.leader) as [SimNode, SimNode];
  copy.crash('process');
  harness.load(4000);
  copy.start();
  harness.until(HALF_A_MINUTE, 'it has the snapshot', () => linesWith(harness, 'applied snapshot').length > 0);
  harness.cluster.run(3000);
  changeInApply(harness, node, DIFFERENCES['a lease']!);
  expectRepair(harness, node);
});

test('compareSoon keeps trying while a peer is down, and then finds the difference before the next regular comparison', () => {
  const harness = filled(defaultSeed());
  const node = harness.follower();
  const third = harness.nodes.find((other) => other !== node && other !== harness.leader)!;
  third.crash('process');
  const applied = vi.spyOn(Divergence.prototype, 'applied');
  changeInApply(harness, node, (inside) => {
    DIFFERENCES["a role's access"]!(inside);
    applied.mockClear();
  });
  (applied.mock.contexts[0] as Divergence).compareSoon();
  applied.mockRestore();
  harness.cluster.run(300);
  expect(node.member!.isDiverged).toBe(false);
  third.start();
  harness.until(4000, 'it is found', () => linesWith(harness, 'different states').length > 0);
});

/** Gives a member what may differ between sound members of etcd. */
function differHarmlessly({ backend, auth }: Inside, rng: Rng): void {
  const user = { ...auth.user('app')!, password: `hash ${rng.u32()}` };
  backend.put(Bucket.authUsers, Buffer.from('app'), wire.User.encode(user));
  const held = auth.permissionsOf('app')!;
  const keyPermission = rng.shuffle([...held, rng.pick(held), range(rng.pick([READ, WRITE]), 'a', 'c')]);
  backend.put(Bucket.authRoles, Buffer.from('app'), wire.Role.encode({ name: 'app', keyPermission }));
  const id = Buffer.alloc(8);
  id.writeBigInt64BE(LEASE);
  const lease = { id: LEASE, ttl: rng.between(3000, 4000), remainingTtl: rng.between(2000, 3000) };
  backend.put(Bucket.lease, id, wire.StoredLease.encode(lease));
}

const STEPS: ((harness: DiskHarness, rng: Rng) => void)[] = [
  (harness, rng) => harness.load(rng.pick([100, 1500])),
  (harness, rng) => harness.cluster.run(rng.pick([500, 6000])),
  (harness, rng) => grantRole(harness, `role${rng.below(3)}`),
  (harness, rng) => grant(harness, range(READWRITE, 'a', rng.pick(['', 'b', 'c', 'd']))),
  (harness, rng) => {
    const body = wire.LeaseGrantRequest.encode({ id: BigInt(rng.between(10, 12)), ttl: 3 });
    append(harness, InternalKind.LEASE_GRANT, body);
  },
  (harness) => {
    const checkpoints = [{ id: LEASE, remainingTtl: 1000 }];
    append(harness, InternalKind.LEASE_CHECKPOINT, wire.LeaseCheckpointRequest.encode({ checkpoints }));
  },
  (harness, rng) => {
    const request = { ...wire.makeDeleteRangeRequest(), key: 'k', rangeEnd: `k000${rng.below(10)}` };
    append(harness, InternalKind.DELETE_RANGE, wire.encodeDeleteRangeRequest(request));
    const revision = (harness.leader?.member?.revision ?? 0) - rng.below(3);
    append(harness, InternalKind.COMPACTION, wire.CompactionRequest.encode({ revision, physical: false }));
  },
  (harness, rng) => rng.pick(harness.nodes).crash(rng.pick(['process', 'none', 'mixed'])),
  (harness) => harness.cluster.startAll(),
];

const FIRST_SEED = Number(process.env.KEEL_COMPARE_SEED ?? defaultSeed());
const SEEDS = Array.from({ length: Number(process.env.KEEL_COMPARE_RUNS ?? 4) }, (_, i) => FIRST_SEED + i);

test.each(SEEDS)('sound members raise no alarm, whenever each of them is imported (seed %i)', (seed) => {
  const harness = filled(seed, { size: seed % 4 === 0 ? 5 : 3 });
  const { cluster, nodes } = harness;
  const rng = cluster.rng.split('steps');
  const play = (count: number): void => {
    for (let left = count; left > 0; left--) rng.pick(STEPS)(harness, rng);
  };
  // A member that is never imported stands for one that has joined, and has applied the whole log.
  const imported = rng.shuffle([...nodes]).slice(rng.below(2));
  for (const node of imported) {
    node.start();
    harness.until(HALF_A_MINUTE, `${node.name} is open`, () => node.member !== null);
    changeRows(harness, node, (inside) => differHarmlessly(inside, rng));
    turnIntoEtcds(harness, [node]);
    play(rng.below(4));
    node.start();
    harness.until(HALF_A_MINUTE, `${node.name} is imported`, () => node.member !== null);
    play(rng.below(4));
  }
  play(10);
  // Each start is followed by a comparison, whose result shows that the members have a hash in common.
  for (const node of nodes) node.crash('process');
  const from = harness.lines.length;
  cluster.startAll();
  const hasAgreed = ({ name }: SimNode): boolean =>
    harness.lines.slice(from).some(({ msg, fields }) => fields.member === name && msg.includes('has the same state'));
  harness.until(HALF_A_MINUTE, 'all members are compared', () => nodes.every(hasAgreed) || harness.failures.length > 0);
  expectNoAlarm(harness);
});
