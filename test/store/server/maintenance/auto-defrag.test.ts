import { describe, expect, test } from 'vitest';
import { CompactionRequest, DeleteRangeRequest, PutRequest } from '../../../../src/base/wire/index.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { MemberConfig } from '../../../../src/store/server/index.js';
import { putCost } from '../../../../src/store/server/index.js';
import { NO_DEADLINE, Serving } from '../requests/members-support.js';

const QUOTA = 200_000;

class Filling extends Serving {
  #keys = 0;

  constructor(config: Partial<MemberConfig> = { autoDefrag: true }) {
    super({ config: { ...config, quotaBackendBytes: QUOTA } });
  }

  put(at: SimNode, key = 'k', bytes = 2000): string {
    const request = PutRequest.make({ key, value: Buffer.alloc(bytes) });
    return this.call(at, (member, done) => {
      if (member.admits(putCost(request), done)) member.put(request, PutRequest.encode(request), NO_DEADLINE, done);
    });
  }

  /** Writes until the alarm is raised: to one key, or to a new one each time. */
  fill(at: SimNode, isHistory = true): void {
    while (this.put(at, isHistory ? 'k' : `k${this.#keys++}`) === 'ok');
    this.run(3000);
    expect(this.alarmed).toEqual([at.member?.memberId]);
  }

  compact(): void {
    const request = { revision: this.lead.member?.revision as number, physical: true };
    const body = CompactionRequest.encode(request);
    expect(this.call(this.lead, (member, done) => member.compact(request, body, NO_DEADLINE, done))).toBe('ok');
    this.run(5000);
  }

  /** Writes twice the quota to five keys, and expects every write to succeed. */
  rewrite(): void {
    for (let i = 0; i < 200; i++) {
      expect(this.put(this.lead, `busy${i % 5}`)).toBe('ok');
      this.run(100);
    }
  }

  restartWith(node: SimNode, config: Partial<MemberConfig>): void {
    node.crash('process');
    node.configure(config);
    node.start();
    this.run(7000);
  }

  get store() {
    return this.lead.member!.inside.mvcc;
  }

  get alarmed(): bigint[] {
    return this.lead.member?.alarms().map(({ memberId }) => memberId) ?? [];
  }

  get alarmChanges(): number {
    return this.warnings(this.lead, 'alarm changed').length;
  }
}

test('a compaction lowers the size of every member and clears NOSPACE, each time', () => {
  const cluster = new Filling();
  for (const node of [cluster.follower, cluster.lead]) {
    cluster.fill(node);
    cluster.compact();
    expect(cluster.alarmed).toEqual([]);
    for (const member of cluster.members()) expect(member.status().dbSize).toBeLessThan(QUOTA / 4);
  }
  expect(cluster.alarmChanges).toBe(4);
});

test('the alarm stays while a compaction frees less than a twentieth of the quota', () => {
  const cluster = new Filling();
  for (let i = 0; i < 3; i++) cluster.put(cluster.lead);
  cluster.fill(cluster.lead, false);
  cluster.compact();
  expect(cluster.lead.member?.status().dbSize).toBeLessThan(QUOTA - 3000);
  expect(cluster.alarmChanges).toBe(1);
});

test('a request that is larger than the ample room is refused without an alarm', () => {
  const cluster = new Filling();
  expect(cluster.put(cluster.lead, 'k', QUOTA)).toBe('ERR_NO_SPACE');
  expect(cluster.put(cluster.lead)).toBe('ok');
  expect(cluster.alarmChanges).toBe(0);
});

test('the alarm of a member without the flag stays, also after a restart of the others', () => {
  const cluster = new Filling();
  const plain = cluster.follower;
  plain.crash('process');
  plain.configure({ autoDefrag: false });
  plain.start();
  cluster.run(3000);
  cluster.fill(plain);
  cluster.compact();
  const { lead } = cluster;
  lead.crash('process');
  lead.start();
  cluster.run(60_000);
  expect(cluster.alarmed).toEqual([plain.member?.memberId]);
  expect(plain.member?.status().dbSize).toBeGreaterThan(0.95 * QUOTA);
});

test.each(['down', 'removed'])('the leader clears the alarm of a member that is %s', (fate) => {
  const cluster = new Filling();
  const node = cluster.follower;
  const id = node.member?.memberId as bigint;
  cluster.fill(node);
  node.crash('process');
  cluster.compact();
  expect(cluster.alarmed).toEqual([id]);
  if (fate === 'removed') cluster.call(cluster.lead, (member, done) => member.memberRemove(id, NO_DEADLINE, done));
  cluster.run(fate === 'removed' ? 3000 : 30_000);
  expect(cluster.put(cluster.lead)).toBe('ok');
});

describe('with compaction near the quota', () => {
  const ADAPTIVE = { compactNearQuota: true, autoCompactionRetention: 3_600_000 };

  test.each([0, 40, 70])('no write fails beside %i%% of other data, also under a new leader', (percent) => {
    const cluster = new Filling(ADAPTIVE);
    for (let i = 0; i < percent; i++) cluster.put(cluster.lead, `live${i}`);
    cluster.rewrite();
    cluster.restartWith(cluster.lead, {});
    cluster.rewrite();
    expect(cluster.alarmChanges).toBe(0);
    expect(cluster.store.compactRev).toBeLessThan(cluster.store.currentRev);
  });

  test('a member that starts with a full history clears the alarm, and logs how much history is left', () => {
    const cluster = new Filling();
    for (let i = 0; i < 300; i++) cluster.put(cluster.lead, 'small', 1);
    cluster.fill(cluster.lead);
    cluster.restartWith(cluster.follower, ADAPTIVE);
    expect(cluster.alarmed).toEqual([]);
    const { currentRev, compactRev } = cluster.store;
    const sizeBefore = cluster.lead.member!.status().dbSize;
    cluster.compact();
    const leftBytes = sizeBefore - cluster.lead.member!.status().dbSize;
    expect(leftBytes).toBeGreaterThan(QUOTA / 4);
    expect(cluster.lines.filter(({ msg }) => msg.includes('compacting early'))).toMatchObject([
      { fields: { 'history-left-revisions': currentRev - compactRev, 'history-left-bytes': leftBytes } },
    ]);
  });

  test('a follower with a smaller quota than its leader raises no alarm', () => {
    const cluster = new Filling(ADAPTIVE);
    cluster.restartWith(cluster.follower, { quotaBackendBytes: QUOTA / 2 });
    cluster.rewrite();
    expect(cluster.alarmChanges).toBe(0);
  });

  test('the history stays while live data fills the quota, and writes resume after a deletion', () => {
    const cluster = new Filling(ADAPTIVE);
    for (let i = 0; i < 3; i++) cluster.put(cluster.lead);
    cluster.fill(cluster.lead, false);
    cluster.run(20_000);
    expect(cluster.store.compactRev).toBe(-1);
    const request = DeleteRangeRequest.make({ key: 'k1', rangeEnd: 'k3' });
    cluster.call(cluster.lead, (member, done) =>
      member.deleteRange(request, DeleteRangeRequest.encode(request), NO_DEADLINE, done),
    );
    cluster.run(10_000);
    expect(cluster.put(cluster.lead)).toBe('ok');
  });
});
