// @module-tag extended
import { describe, expect, test } from 'vitest';
import { encodePutRequest, makePutRequest, makeRangeRequest } from '../../../src/base/wire/index.js';
import type { SimNode } from '../../../src/sim/env/node.js';
import type { Member, MemberConfig } from '../../../src/store/server/index.js';
import { NO_DEADLINE, Serving } from './requests/members-support.js';

const SHORT_LOG = { snapshotCount: 20, snapshotCatchUpEntries: 5, maxWals: 1 };
const LEASE = 7n;

class Cluster extends Serving {
  #keys = 0;

  constructor(config: Partial<MemberConfig> = {}, size = 3) {
    super({ config, size });
  }

  put(at: SimNode, bytes = 10): string {
    const request = { ...makePutRequest(), key: `k${this.#keys++}`, value: Buffer.alloc(bytes, 'v') };
    return this.call(at, (member, done) => member.put(request, encodePutRequest(request), NO_DEADLINE, done));
  }

  /** Shapes both directions between a node and all others. @param bytesPerSecond null for no limit and no delay */
  line(node: SimNode, bytesPerSecond: number | null, delayMs = 0): void {
    const shape = bytesPerSecond === null ? null : { bytesPerSecond, delayUs: delayMs * 1000, queueUs: 50_000 };
    for (const { name } of this.nodes.filter((other) => other !== node)) {
      this.net.shape(name, node.name, shape);
      this.net.shape(node.name, name, shape);
    }
  }

  /** Starts a follower behind a slow link that was away for `count` puts. */
  laggard(count: number, bytes: number, bytesPerSecond: number): SimNode {
    const node = this.follower;
    node.crash('process');
    for (let i = 0; i < count; i++) expect(this.put(this.lead, bytes)).toBe('ok');
    this.line(node, bytesPerSecond);
    node.start();
    return node;
  }

  snapshots(node: SimNode): number {
    return this.lines.filter(({ msg, fields }) => msg === 'receiving database snapshot' && fields.member === node.name)
      .length;
  }

  /** Number of committed entries that a node has not applied. */
  lag(node: SimNode): number {
    return raftOf(this.lead).commitIndex - (node.member === null ? 0 : raftOf(node).appliedIndex);
  }

  get nowMs(): number {
    return this.engine.now / 1000;
  }

  grant(ttl: number): void {
    expect(this.call(this.lead, (member, done) => member.leaseGrant({ id: LEASE, ttl }, NO_DEADLINE, done))).toBe('ok');
  }

  /** Renews the lease as a client does, one call after the other. @returns the TTLs and errors that it gets */
  keepAlive(at: SimNode, everyMs: number): (number | string)[] {
    const answers: (number | string)[] = [];
    const next = (answer: number | string): void => {
      answers.push(answer);
      this.engine.schedule(everyMs * 1000, renew);
    };
    const done = { ok: ({ ttl }: { ttl: number }) => next(ttl), fail: (err: { code: string }) => next(err.code) };
    const renew = (): void => void at.enter((member) => member.leaseRenew(LEASE, NO_DEADLINE, done));
    renew();
    return answers;
  }

  get hasLease(): boolean {
    return this.members().every((member) => member.leases().includes(LEASE));
  }
}

const raftOf = (node: SimNode) => (node.member as Member).inside.raft;

describe('a member that needs a snapshot', () => {
  test('gets one from the next leader if the first vanishes in the middle of its own', () => {
    const cluster = new Cluster(SHORT_LOG);
    const late = cluster.laggard(60, 20_000, 100_000);
    cluster.run(10_000, () => cluster.snapshots(late) === 1);
    cluster.run(1000);
    const gone = cluster.lead;
    const third = cluster.nodes.find((node) => node !== late && node !== gone) as SimNode;
    cluster.net.vanish(gone.name);
    gone.crash('process');
    cluster.line(late, null);
    cluster.run(4000);
    expect(cluster.snapshots(late)).toBe(2);
    expect(cluster.put(third)).toBe('ok');
  });

  test('catches up with one snapshot although the log is compacted many times meanwhile, and the kept log is then released', () => {
    const cluster = new Cluster(SHORT_LOG);
    const late = cluster.laggard(60, 20_000, 200_000);
    const segments = (): number => cluster.lead.disk.list(`/${cluster.lead.name}/member/wal`).length;
    let most = 0;
    for (let i = 0; i < 400; i++) {
      cluster.put(cluster.lead, 2000);
      cluster.run(40);
      most = Math.max(most, segments());
    }
    expect(cluster.snapshots(late)).toBe(1);
    expect(cluster.lag(late)).toBeLessThanOrEqual(2);
    expect(segments()).toBeLessThanOrEqual(3);
    expect(most).toBeGreaterThan(4);
  });

  test('gets another snapshot, and the reason is logged, if the kept log cannot be read', () => {
    const cluster = new Cluster(SHORT_LOG);
    const late = cluster.laggard(60, 20_000, 200_000);
    cluster.run(10_000, () => cluster.snapshots(late) === 1);
    for (let i = 0; i < 100; i++) cluster.put(cluster.lead, 2000);
    const { disk, name } = cluster.lead;
    const dir = `/${name}/member/wal`;
    const segments = disk.list(dir).filter((file) => file.endsWith('.wal'));
    const damaged = disk.open(`${dir}/${segments.at(-2)}`, { create: false });
    damaged.writeSync(1000, Buffer.from('rot'));
    cluster.run(30_000, () => cluster.lag(late) === 0);
    expect([cluster.snapshots(late), cluster.lag(late)]).toEqual([2, 0]);
    expect(cluster.warnings(cluster.lead, 'stopped keeping the log')).toHaveLength(1);
  });
});

describe('replication over a low-bandwidth link', () => {
  test('a member catches up from the log at the speed of the link, without losing its leader', () => {
    const cluster = new Cluster();
    const term = raftOf(cluster.lead).term;
    const late = cluster.laggard(30, 100_000, 100_000);
    const start = cluster.nowMs;
    cluster.run(60_000, () => cluster.lag(late) === 0);
    expect(cluster.nowMs - start).toBeLessThan(33_000);
    expect(cluster.warnings(cluster.lead, 'lost the connection')).toHaveLength(1);
    expect(raftOf(late).term).toBe(term);
  });

  test('a value that takes longer than an election timeout to reach the followers is committed', () => {
    const cluster = new Cluster();
    const { lead } = cluster;
    cluster.line(lead, 200_000);
    expect(cluster.put(lead, 1_000_000)).toBe('ok');
    expect(cluster.lead).toBe(lead);
  });
});

describe('leases over a high-latency link', () => {
  test.each([175, 1000])('a follower %i ms from the leader answers linearizable reads', (delayMs) => {
    const cluster = new Cluster({ electionMs: 5000 });
    const { follower } = cluster;
    cluster.line(follower, Number.POSITIVE_INFINITY, delayMs);
    cluster.line(cluster.lead, Number.POSITIVE_INFINITY, delayMs);
    const start = cluster.nowMs;
    const request = { ...makeRangeRequest(), key: 'k' };
    expect(cluster.call(follower, (member, done) => member.range(request, NO_DEADLINE, done))).toBe('ok');
    expect(cluster.nowMs - start).toBeLessThan(4 * delayMs + 200);
  });

  test('a renewal that reaches the leader in time counts, although its round ends after the expiry', () => {
    const cluster = new Cluster();
    const { lead } = cluster;
    cluster.grant(3);
    cluster.line(lead, Number.POSITIVE_INFINITY, 200);
    cluster.run(2900);
    const answers = cluster.keepAlive(lead, 1000);
    cluster.run(1000);
    expect(answers).toEqual([3]);
  });
});

describe('a lease that is being renewed', () => {
  test.each(['follower', 'lead'] as const)(
    'at the %s is answered in time while the disk of the leader hangs, which hands over',
    (where) => {
      const cluster = new Cluster();
      const { lead, follower } = cluster;
      cluster.grant(2);
      const answers = cluster.keepAlive(cluster[where], 500);
      lead.hangDisk();
      cluster.put(follower);
      cluster.run(10_000);
      expect(cluster.lead).not.toBe(lead);
      expect(cluster.warnings(lead, 'the disk of the log hangs')).toHaveLength(1);
      expect(new Set(answers)).toEqual(new Set([2]));
      expect(answers.length).toBeGreaterThan(17);
      lead.releaseDisk();
      cluster.run(3000);
      expect(cluster.hasLease).toBe(true);
    },
  );

  test('at a follower is answered by the next leader if the first vanishes', () => {
    const cluster = new Cluster();
    const { lead, follower } = cluster;
    cluster.grant(5);
    cluster.net.vanish(lead.name);
    const answers = cluster.keepAlive(follower, 10_000);
    // A split vote takes a second election.
    cluster.run(5000, () => answers.length > 0);
    expect(answers).toEqual([5]);
  });

  test('outlives a pause of the only member, and expires once it is no longer renewed', () => {
    const cluster = new Cluster({}, 1);
    const { lead } = cluster;
    cluster.grant(3);
    cluster.run(1000);
    lead.pause();
    cluster.run(10_000);
    lead.resume();
    cluster.run(300);
    const answers = cluster.keepAlive(lead, 60_000);
    cluster.run(2000);
    expect([answers, cluster.hasLease]).toEqual([[3], true]);
    cluster.run(2000);
    expect(cluster.hasLease).toBe(false);
  });
});

test('a leader stays leader if all disks hang', () => {
  const cluster = new Cluster();
  const { lead } = cluster;
  for (const node of cluster.nodes) node.hangDisk();
  expect(cluster.put(lead)).not.toBe('ok');
  for (const node of cluster.nodes) node.releaseDisk();
  expect(cluster.put(lead)).toBe('ok');
  expect(cluster.lead).toBe(lead);
});

test('an election takes no longer after many changes of the leader than the first', () => {
  const cluster = new Cluster();
  let totalMs = 0;
  for (let i = 0; i < 400; i++) {
    const { lead } = cluster;
    const start = cluster.nowMs;
    cluster.net.vanish(lead.name);
    cluster.run(5000, () => cluster.nodes.some((node) => node !== lead && raftOf(node).isLeader));
    totalMs += cluster.nowMs - start;
    cluster.net.reappear(lead.name);
    cluster.run(1000);
  }
  // The first of two timeouts of 1 to 2 s ends after 1.33 s on average, and split votes add a little. A kept timeout made it 1.49 s.
  expect(totalMs / 400).toBeLessThan(1430);
});
