import { describe, expect, test, vi } from 'vitest';
import { DeleteRangeRequest, encodeTxnRequest, OpKind, PutRequest } from '../../../../src/base/wire/index.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { CallContext } from '../../../../src/store/server/index.js';
import { putCost } from '../../../../src/store/server/index.js';
import { txn } from '../../mvcc/support/requests.js';
import { NO_DEADLINE, Serving } from './members-support.js';

const QUOTA = 400_000;

class Bursting extends Serving {
  /** 'ok' or the code of the error, for each write that was answered. */
  readonly outcomes: string[] = [];
  #sent = 0;

  constructor() {
    super({ config: { compactNearQuota: true, autoCompactionRetention: 3_600_000, quotaBackendBytes: QUOTA } });
  }

  get store() {
    return this.lead.member!.inside.mvcc;
  }

  /** Sends a write of so many percent of the quota. Every other write is a transaction. */
  send(at: SimNode, key: string, percent = 1, ctx: CallContext = NO_DEADLINE): void {
    const request = PutRequest.make({ key, value: Buffer.alloc((percent * QUOTA) / 100) });
    const wrapped = txn({ success: [{ kind: OpKind.PUT, request }] });
    const done = { ok: () => this.outcomes.push('ok'), fail: ({ code }: { code: string }) => this.outcomes.push(code) };
    const isPut = this.#sent++ % 2 === 0;
    at.enter((member) => {
      if (!member.admits(putCost(request), done)) return;
      if (isPut) member.put(request, PutRequest.encode(request), ctx, done);
      else member.txn(wrapped, encodeTxnRequest(wrapped), ctx, done);
    });
  }

  /** Expects that all writes are answered in time, and that exactly the successful ones took effect. @returns the errors */
  settle(withinMs = 5000): string[] {
    this.run(withinMs, () => this.outcomes.length === this.#sent);
    expect(this.outcomes).toHaveLength(this.#sent);
    this.run(1000);
    const errors = this.outcomes.filter((outcome) => outcome !== 'ok');
    expect(this.store.currentRev).toBe(1 + this.#sent - errors.length);
    return errors;
  }
}

describe('with --adaptive-compaction', () => {
  test.each(['the leader', 'a follower', 'all members'])('a burst of four times the quota at %s succeeds', (where) => {
    const cluster = new Bursting();
    const nodes = where === 'all members' ? cluster.nodes : [where === 'the leader' ? cluster.lead : cluster.follower];
    for (let i = 0; i < 400; i++) cluster.send(nodes[i % nodes.length]!, `k${i % 3}`);
    expect(cluster.settle()).toEqual([]);
    expect(cluster.warnings(cluster.lead, 'alarm changed')).toEqual([]);
    expect(cluster.store.currentRev - cluster.store.compactRev).toBeGreaterThan(20);
    for (const member of cluster.members()) expect(member.status().dbSizeInUse).toBeLessThan(QUOTA);
  });

  test('a burst of new keys fills the quota, and the rest is refused at once and has no effect', () => {
    const cluster = new Bursting();
    for (let i = 0; i < 150; i++) cluster.send(cluster.lead, `k${i}`);
    expect(new Set(cluster.settle(500))).toEqual(new Set(['ERR_NO_SPACE']));
    expect(cluster.lead.member!.status().dbSizeInUse / QUOTA).toBeCloseTo(0.99, 1.7);
    expect(cluster.lead.member!.alarms()).toHaveLength(1);
  });

  test('new keys at several members that together exceed the quota raise the alarm', () => {
    const cluster = new Bursting();
    for (let i = 0; i < 150; i++) cluster.send(cluster.nodes[i % 3]!, `k${i}`);
    cluster.settle();
    expect(cluster.lead.member!.alarms()).not.toEqual([]);
  });

  test('a write that can never fit fails alone within a burst', () => {
    const cluster = new Bursting();
    for (let i = 0; i < 200; i++) cluster.send(cluster.lead, 'k', i === 120 ? 99 : 1);
    expect(cluster.settle()).toEqual(['ERR_NO_SPACE']);
  });

  test('deletes and renewals pass while a compaction is stuck, and the waiting writes end without effect', () => {
    const cluster = new Bursting();
    const { lead } = cluster;
    cluster.call(lead, (member, done) => member.leaseGrant({ id: 1n, ttl: 600 }, NO_DEADLINE, done));
    const { watch } = cluster.store;
    const stuck = vi.spyOn(watch, 'prepareCompaction').mockReturnValue(false);
    for (let i = 0; i < 5; i++) cluster.send(lead, 'k', 20);
    const cancelled = { deadline: 0, isOver: false };
    cluster.send(lead, 'k', 20, cancelled);
    cluster.run(500);
    const request = DeleteRangeRequest.make({ key: 'missing' });
    const raw = DeleteRangeRequest.encode(request);
    expect(cluster.call(lead, (member, done) => member.deleteRange(request, raw, NO_DEADLINE, done))).toBe('ok');
    expect(cluster.call(lead, (member, done) => member.leaseRenew(1n, NO_DEADLINE, done))).toBe('ok');
    expect(cluster.outcomes).toHaveLength(4);
    cancelled.isOver = true;
    expect(cluster.settle(7000)).toEqual(['ERR_CANCELED', 'ERR_DEADLINE']);
    stuck.mockRestore();
    lead.enter(() => {
      while (cluster.store.step());
    });
    cluster.send(lead, 'k', 60);
    expect(cluster.settle()).toHaveLength(2);
  });
});
