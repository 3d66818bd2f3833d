// @module-tag extended

import { describe, expect, test } from 'vitest';
import { poolsOf } from '../../../src/base/memory/index.js';
import {
  Compare,
  DeleteRangeRequest,
  encodePutRequest,
  makePutRequest,
  makeRequestOp,
  OpKind,
  PutRequest,
  TxnRequest,
} from '../../../src/base/wire/index.js';
import type { SimNode } from '../../../src/sim/env/node.js';
import { MessageKind } from '../../../src/store/raft/index.js';
import type { Member } from '../../../src/store/server/index.js';
import { PeerInbox } from '../../../src/store/server/replication/peer-inbox.js';
import { NO_DEADLINE, Serving } from './requests/members-support.js';

const BUDGET = 2_000_000;
const POOLS = poolsOf({ memoryBudget: BUDGET });

/** This holds as long as the key does not exist. */
const GUARD = Compare.make({ key: 'guard' });

const memberOf = (node: SimNode) => node.member as Member;
const raftOf = (node: SimNode) => memberOf(node).inside.raft;

class Cluster extends Serving {
  #keys = 0;

  constructor(config = {}, size = 3) {
    super({ config: { memoryBudget: BUDGET, ...config }, size });
  }

  fill(count: number, valueBytes: number, keyBytes = 0): void {
    for (let i = 0; i < count; i++) {
      const key = `k${this.#keys++}`.padEnd(keyBytes, '-');
      const request = { ...makePutRequest(), key, value: Buffer.alloc(valueBytes, 'v') };
      const put = encodePutRequest(request);
      expect(this.call(this.lead, (member, done) => member.put(request, put, NO_DEADLINE, done))).toBe('ok');
    }
  }

  /** Starts a member again. @returns the number of snapshots that it needed */
  catchUp(node: SimNode): number {
    node.start();
    this.run(20_000, () => node.ready && raftOf(node).appliedIndex === raftOf(this.lead).commitIndex);
    expect(memberOf(node).metrics().keys).toBe(this.#keys);
    return this.lines.filter(({ msg }) => msg === 'receiving database snapshot').length;
  }
}

describe('the log of a member with a memory budget', () => {
  test('stays small in memory, and a follower that was away gets the rest from the WAL', () => {
    const cluster = new Cluster();
    const away = cluster.follower;
    away.crash('process');
    cluster.fill(200, 2000);
    for (const member of cluster.members()) expect(member.inside.raft.log.bytes).toBeLessThan(POOLS.caches / 2);
    expect(cluster.catchUp(away)).toBe(0);
  });

  test('is read from the WAL across terms, by a leader that was a follower', () => {
    const cluster = new Cluster({}, 5);
    const away = cluster.follower;
    away.crash('process');
    cluster.fill(50, 2000);
    cluster.lead.crash('process');
    cluster.run(10_000, () => Boolean(cluster.leader()));
    cluster.fill(50, 2000);
    expect(cluster.catchUp(away)).toBe(0);
  });

  test('is still compacted as the flags say, so that a follower that is further behind gets a snapshot', () => {
    const cluster = new Cluster({ snapshotCount: 50, snapshotCatchUpEntries: 40 });
    const away = cluster.follower;
    away.crash('process');
    cluster.fill(150, 2000);
    expect(cluster.catchUp(away)).toBe(1);
  });

  test('takes no further entries while it is full of entries that are not applied', () => {
    const stepped: unknown[] = [];
    const raft = {
      log: { bytes: 101, appliedStable: 1 },
      lostEntries: { lostIndex: 0 },
      commitIndex: 2,
      step: (message: unknown) => stepped.push(message),
    };
    const inbox = new PeerInbox({ raft, backlogBytes: () => 100, wake: () => {} } as never, 1000);
    const [append, empty] = [[{}], []].map((entries) => ({ kind: MessageKind.App, entries }));
    inbox.onMessages(1n, [append, empty] as never);
    expect(stepped).toEqual([empty]);
    raft.log.appliedStable = 2;
    inbox.onMessages(1n, [append] as never);
    expect(stepped).toEqual([empty, append]);
  });
});

describe('the log of a leader without a memory budget', () => {
  test('stays in memory for seconds only while a connected follower takes nothing', () => {
    const cluster = new Cluster({ memoryBudget: 0 });
    const stuck = cluster.follower;
    stuck.hangDisk();
    cluster.fill(40, 100_000);
    expect(raftOf(cluster.lead).log.bytes).toBeGreaterThan(3 << 20);
    cluster.run(11_000);
    expect(cluster.lead.member?.inside.hub.activeSince(memberOf(stuck).memberId)).toBeGreaterThanOrEqual(0);
    expect(raftOf(cluster.lead).log.bytes).toBeLessThan(1 << 20);
    stuck.releaseDisk();
    cluster.run(20_000, () => raftOf(stuck).appliedIndex === raftOf(cluster.lead).commitIndex);
    expect(memberOf(stuck).metrics().keys).toBe(40);
    expect(cluster.lines.filter(({ msg }) => msg === 'receiving database snapshot')).toEqual([]);
  });
});

describe('a member with a memory budget', () => {
  test('shrinks its caches while its process is near the budget, and lets them grow again', () => {
    const cluster = new Cluster({}, 1);
    const member = memberOf(cluster.lead);
    const scaleAt = (part: number): number => {
      member.memory.measure = () => part * BUDGET;
      cluster.run(500);
      return member.metrics().memory.scale;
    };
    expect(scaleAt(0.5)).toBe(1);
    expect(scaleAt(0.775)).toBeCloseTo(0.5);
    expect(scaleAt(2)).toBe(1 / 8);
    cluster.fill(50, 200);
    expect(member.inside.raft.log.bytes).toBeLessThan(POOLS.buffer / 4);
    expect(scaleAt(0.5)).toBe(1);
  });

  test('refuses a transaction that keeps more values than fit, before it enters the log', () => {
    const cluster = new Cluster({ maxRequestBytes: 20_000 }, 1);
    cluster.fill(12, 10_000);
    const keep = (count: number): string => {
      const put = (_: unknown, i: number) =>
        makeRequestOp(OpKind.PUT, PutRequest.make({ key: `k${i}`, ignoreValue: true }));
      const inner = TxnRequest.make({ success: Array.from({ length: count }, put), failure: [put(0, 0)] });
      const txn = TxnRequest.make({ success: [makeRequestOp(OpKind.TXN, inner)] });
      return cluster.call(cluster.lead, (member, done) => member.txn(txn, TxnRequest.encode(txn), NO_DEADLINE, done));
    };
    cluster.run(1000);
    const fitting = Math.floor(memberOf(cluster.lead).memory.writeBytesMax / (5 * 10_100));
    expect(keep(fitting)).toBe('ok');
    const { commitIndex } = raftOf(cluster.lead);
    expect(keep(fitting + 1)).toBe('ERR_WRITE_TOO_LARGE');
    cluster.run(100);
    expect(raftOf(cluster.lead).commitIndex).toBe(commitIndex);
  });

  test('allows a write less as the keys grow, and still some once they have outgrown their pool', () => {
    const cluster = new Cluster({}, 1);
    const { memory } = memberOf(cluster.lead);
    const limitAfter = (keys: number): number => {
      cluster.fill(keys, 1, 1000);
      cluster.run(1500);
      return memory.writeBytesMax / POOLS.burst;
    };
    const [few, more, tooMany] = [limitAfter(1), limitAfter(100), limitAfter(300)];
    expect(few).toBeGreaterThan(2.4);
    expect(few).toBeLessThan(3);
    expect(more).toBeLessThan(few - 0.6);
    expect(tooMany).toBe(1);
  });

  test('refuses a further key for a lease whose end would not fit, and lets its keys be written again or leave', () => {
    const cluster = new Cluster({ maxRequestBytes: 10_000 }, 1);
    for (const id of [1n, 2n])
      cluster.call(cluster.lead, (member, done) => member.leaseGrant({ id, ttl: 600 }, NO_DEADLINE, done));
    const request = (i: number, lease: bigint) => PutRequest.make({ key: `k${i}`.padEnd(1000, '-'), lease });
    const put = (i: number, lease: bigint): string => {
      const bytes = PutRequest.encode(request(i, lease));
      return cluster.call(cluster.lead, (member, done) => member.put(request(i, lease), bytes, NO_DEADLINE, done));
    };
    const putInTxn = (i: number, lease: bigint): string => {
      const inner = TxnRequest.make({ success: [makeRequestOp(OpKind.PUT, request(i, lease))] });
      const txn = TxnRequest.make({ compare: [GUARD], failure: [makeRequestOp(OpKind.TXN, inner)] });
      return cluster.call(cluster.lead, (member, done) => member.txn(txn, TxnRequest.encode(txn), NO_DEADLINE, done));
    };
    const full = Math.ceil((1.5 * POOLS.burst) / 4160);
    for (let i = 0; i < full; i++) expect(put(i, 1n)).toBe('ok');
    expect([put(full, 1n), putInTxn(full, 1n)]).toEqual(['ERR_LEASE_TOO_LARGE', 'ERR_LEASE_TOO_LARGE']);
    expect([put(0, 1n), put(full, 2n), putInTxn(full, 2n)]).toEqual(['ok', 'ok', 'ok']);
    expect([put(0, 0n), put(full, 1n), put(0, 1n)]).toEqual(['ok', 'ok', 'ERR_LEASE_TOO_LARGE']);
  });

  test('refuses a delete of more keys than fit, alone or in a transaction, and takes it in two parts', () => {
    const cluster = new Cluster({ maxRequestBytes: 20_000 }, 1);
    cluster.fill(700, 1, 100);
    const remove = (key: string, rangeEnd: string): string => {
      const request = DeleteRangeRequest.make({ key, rangeEnd });
      const bytes = DeleteRangeRequest.encode(request);
      return cluster.call(cluster.lead, (member, done) => member.deleteRange(request, bytes, NO_DEADLINE, done));
    };
    const all = DeleteRangeRequest.make({ key: '\0', rangeEnd: '\0' });
    const txn = TxnRequest.make({ compare: [GUARD], failure: [makeRequestOp(OpKind.DELETE_RANGE, all)] });
    const inTxn = () =>
      cluster.call(cluster.lead, (member, done) => member.txn(txn, TxnRequest.encode(txn), NO_DEADLINE, done));
    expect([remove('k', 'l'), inTxn()]).toEqual(['ERR_WRITE_TOO_LARGE', 'ERR_WRITE_TOO_LARGE']);
    const { mvcc } = memberOf(cluster.lead).inside;
    expect(mvcc.measureKeys('k', 'l')).toEqual({ count: 700, bytes: 70_000 });
    expect([remove('k', 'k4'), inTxn(), remove('k', 'l'), mvcc.keyCount]).toEqual(['ok', 'ok', 'ok', 0]);
  });

  test('ignores the failure branch of a transaction without conditions, which cannot run', () => {
    const cluster = new Cluster({ maxRequestBytes: 10_000 }, 1);
    const send = (txn: TxnRequest): string =>
      cluster.call(cluster.lead, (member, done) => member.txn(txn, TxnRequest.encode(txn), NO_DEADLINE, done));
    const put = (key: string, fields: Partial<PutRequest>) =>
      makeRequestOp(OpKind.PUT, PutRequest.make({ key, ...fields }));
    cluster.fill(30, 9000);
    cluster.call(cluster.lead, (member, done) => member.leaseGrant({ id: 1n, ttl: 600 }, NO_DEADLINE, done));
    const keysOfFullLease = Math.ceil((1.5 * POOLS.burst) / 4160);
    for (let i = 0; i < keysOfFullLease; i++) {
      expect(send(TxnRequest.make({ success: [put(`l${i}`.padEnd(1000, '-'), { lease: 1n })] }))).toBe('ok');
    }
    cluster.fill(700, 1, 100);
    const { mvcc } = memberOf(cluster.lead).inside;
    const { keyCount } = mvcc;

    const branches = [
      [makeRequestOp(OpKind.DELETE_RANGE, DeleteRangeRequest.make({ key: '\0', rangeEnd: '\0' }))],
      Array.from({ length: 30 }, (_, i) => put(`k${i}`, { ignoreValue: true })),
      [put('further', { lease: 1n })],
    ];
    for (const tooLarge of branches) {
      expect(send(TxnRequest.make({ success: tooLarge }))).toMatch(/TOO_LARGE/);
      const unconditional = TxnRequest.make({ failure: tooLarge });
      expect(send(unconditional)).toBe('ok');
      expect(send(TxnRequest.make({ compare: [GUARD], success: [makeRequestOp(OpKind.TXN, unconditional)] }))).toBe(
        'ok',
      );
    }
    expect(mvcc.keyCount).toBe(keyCount);
  });

  test('warns once when its keys outgrow their pool, and goes on serving', () => {
    const cluster = new Cluster({}, 1);
    const warnings = () => cluster.warnings(cluster.lead, 'the keys are outgrowing the memory budget');
    cluster.fill(20, 1, 2000);
    cluster.run(2000);
    expect(warnings()).toEqual([]);
    cluster.fill(150, 1, 2000);
    cluster.run(5000);
    expect(warnings()).toHaveLength(1);
    const { keys, keysMax } = memberOf(cluster.lead).metrics().memory;
    expect(keys).toBeGreaterThan(Math.max(keysMax, 170 * 2000));
    expect(keys).toBeLessThan(BUDGET / 2);
  });
});
