import { describe, expect, test } from 'vitest';
import type { Member } from '../../support/servers/cluster.js';
import { Cluster } from '../../support/servers/cluster.js';
import { sleep } from '../../support/servers/member-process.js';
import { until } from '../../support/time/until.js';
import { LARGE_BYTES, metric, put, request } from './requests.js';
import { needsTracing, PATHS, TracedDisks } from './traced-disks.js';

/** How long a member gets to do what it must not. A busy machine can only hide a bug, and cannot fail a test. */
const CHANCE_MS = 500;
/** A member flushes its store this long after a write. */
const FLUSH_MS = 1000;

/** Holds the members' syncs, begins the work, and waits until each member hangs in a sync and has had its chance. */
async function holdDuring(disks: TracedDisks, members: Member[], pattern: string, begin: () => void): Promise<void> {
  const before = members.map(({ name }) => disks.calls(name).length);
  for (const { name } of members) disks.hold(name, pattern);
  begin();
  const isHeld = ({ name }: Member, i: number) =>
    disks.calls(name).some(({ kind }, at) => kind === 'held' && at >= before[i]!);
  await until(() => members.every(isHeld), 'each member is in a held sync');
  await sleep(CHANCE_MS);
}

/** Sends a put to every member while the syncs of some are held. The puts are repeated if they fail. */
async function expectNoAcknowledgement(disks: TracedDisks, cluster: Cluster, held: Member[]): Promise<void> {
  const acknowledged: string[] = [];
  const write = (member: Member) => until(() => put(member, member.name)).then(() => acknowledged.push(member.name));
  let writes: Promise<unknown> | undefined;
  await holdDuring(disks, held, PATHS.segment, () => (writes = Promise.all(cluster.members.map(write))));
  const early = [...acknowledged];
  for (const { name } of held) disks.release(name);
  await writes;
  expect(early).toEqual([]);
}

async function rolesOf(cluster: Cluster): Promise<[leader: Member, first: Member, second: Member]> {
  await cluster.converged();
  const leader = cluster.member(await cluster.leader());
  const [first, second] = cluster.members.filter((member) => member !== leader);
  return [leader, first!, second!];
}

describe('while syncs are held', needsTracing, () => {
  test('a single member acknowledges no write, and does once they are released', async () => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start({ ...disks.forCluster, size: 1 });
    await expectNoAcknowledgement(disks, cluster, cluster.members);
  });

  test('a member acknowledges no write even with --unsafe-no-fsync', async () => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start({ ...disks.forCluster, size: 1, flags: ['--unsafe-no-fsync'] });
    await expectNoAcknowledgement(disks, cluster, cluster.members);
  });

  test.each(['the leader and a follower', 'both followers'])(
    'at %s, three members acknowledge no write, and do once they are released',
    async (who) => {
      using disks = new TracedDisks();
      await using cluster = await Cluster.start(disks.forCluster);
      const [leader, first, second] = await rolesOf(cluster);
      await expectNoAcknowledgement(disks, cluster, [first, who === 'both followers' ? second : leader]);
    },
  );

  test('at one member of three, writes are still acknowledged', async () => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start(disks.forCluster);
    const [leader, follower] = await rolesOf(cluster);
    disks.hold(leader.name);
    await until(async () => (await put(follower, 'key')) && disks.has(leader.name, 'held'));
    expect(await until(() => put(follower, 'key'))).toMatch(/^\d+$/);
  });

  test.each([
    ['WAL', PATHS.segment],
    ['mark', PATHS.mark],
  ])('at its %s, a member grants no vote, and does once they are released', async (_, pattern) => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start(disks.forCluster);
    const [leader, voter, candidate] = await rolesOf(cluster);
    const { header, raftTerm } = await until(() => request(candidate, 'maintenance/status', {}));
    const newLeaders = async () =>
      [...(await cluster.statuses()).values()].filter((it) => it.raftTerm > Number(raftTerm) && it.leader !== '0');
    // A transfer of the leadership makes the candidate ask for real votes at once. It needs one of the other two.
    const transfer = () => void request(leader, 'maintenance/transfer-leadership', { targetID: header.member_id });
    await holdDuring(disks, [leader, voter], pattern, transfer);
    expect(await newLeaders()).toEqual([]);
    for (const { name } of [leader, voter]) disks.release(name);
    await until(async () => (await newLeaders()).length > 0, 'a leader is elected');
  });

  test("at LevelDB's batch, a value file or their directory, a member counts no flush of its store as done", async () => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start({ ...disks.forCluster, size: 1 });
    const write = () => put(cluster.first, 'key', LARGE_BYTES);
    const flushes = () => metric(cluster.first, 'etcd_disk_backend_commit_duration_seconds_count');
    for (const pattern of [PATHS.batch, PATHS.valueFile, PATHS.store]) {
      await holdDuring(disks, cluster.members, pattern, write);
      const before = await flushes();
      await write();
      await sleep(FLUSH_MS + CHANCE_MS);
      expect(await flushes(), pattern).toBe(before);
      disks.release('m1');
      await until(async () => (await flushes()) > before);
    }
  });
});
