import { describe, expect, test } from 'vitest';
import {
  encodeDeleteRangeRequest,
  encodePutRequest,
  encodeTxnRequest,
  makeDeleteRangeRequest,
  makePutRequest,
  makeRangeRequest,
  makeRequestOp,
  makeTxnRequest,
  OpKind,
} from '../../../src/base/wire/index.js';
import type { SimNode } from '../../../src/sim/env/node.js';
import type { Completion, Member } from '../../../src/store/server/index.js';
import { DiskHarness } from '../../sim/support/disk-harness.js';

const ALL = { key: '\0', rangeEnd: '\0' };
const CTX = { deadline: 0 };
const LEASE = 7n;
const answer = { ok: () => {}, fail: () => {} } as Completion<unknown>;

/** All ways to delete all keys. */
const deletions: Record<'DeleteRange' | 'Txn' | 'LeaseRevoke', (member: Member) => void> = {
  DeleteRange: (member) => {
    const req = { ...makeDeleteRangeRequest(), ...ALL };
    member.deleteRange(req, encodeDeleteRangeRequest(req), CTX, answer);
  },
  Txn: (member) => {
    const all = makeRequestOp(OpKind.DELETE_RANGE, { ...makeDeleteRangeRequest(), ...ALL });
    const req = { ...makeTxnRequest(), success: [all] };
    member.txn(req, encodeTxnRequest(req), CTX, answer);
  },
  LeaseRevoke: (member) => member.leaseRevoke(LEASE, CTX, answer),
};
type Deletion = keyof typeof deletions;
const WAYS = Object.keys(deletions) as Deletion[];

/** Keys of one lease on three members; every deletion takes more than a turn. */
function harness(seed: number): DiskHarness {
  const it = new DiskHarness({ seed, tuning: { txnSliceKeys: 1 } });
  it.start();
  it.leader?.enter((member) => member.leaseGrant({ id: LEASE, ttl: 600 }, CTX, answer));
  it.cluster.run(1000);
  for (let i = 0; i < 100; i++) {
    const req = { ...makePutRequest(), key: `leased${i}`, lease: LEASE };
    it.leader?.enter((member) => member.put(req, encodePutRequest(req), CTX, answer));
  }
  it.cluster.run(1000);
  return it;
}

/** Deletes all keys, and calls `within` in the middle of it on each member. @returns those on which it was done so far */
function deleteAll(it: DiskHarness, way: Deletion, within: (node: SimNode, member: Member) => void): string[] {
  const done: string[] = [];
  for (const node of it.nodes) {
    const member = node.member as Member;
    const { applier } = member.inside;
    const [apply, resume] = [applier.apply.bind(applier), applier.resume.bind(applier)];
    applier.apply = (entries) => {
      const all = apply(entries);
      if (!all) within(node, member);
      return all;
    };
    applier.resume = () => {
      const all = resume();
      if (all) done.push(node.name);
      return all;
    };
  }
  it.leader?.enter(deletions[way]);
  return done;
}

describe.each(WAYS)('a %s that takes more than a turn', (way) => {
  test('a large delete is atomic for a concurrent read', () => {
    const it = harness(1);
    const counts: number[] = [];
    const req = { ...makeRangeRequest(), ...ALL, serializable: true, countOnly: true };
    const read = { ok: ({ count }: { count: number }) => counts.push(count), fail: () => {} };
    const done = deleteAll(it, way, (_node, member) => member.range(req, CTX, read as never));
    it.cluster.run(1000);
    expect(done).toHaveLength(3);
    expect(counts).toEqual([0, 0, 0]);
    it.load(500);
    it.settle();
  });

  test.each(['process', 'mixed'] as const)('is applied again after a crash in between (%s)', (mode) => {
    const it = harness(2);
    let over = false;
    const done = deleteAll(it, way, (node) => it.cluster.engine.schedule(0, () => over || node.crash(mode)));
    it.cluster.run(1000);
    over = true;
    expect(done.length).toBeLessThan(3);
    it.settle();
    expect(it.nodes.map((node) => it.rowsOf(node).size)).toEqual([0, 0, 0]);
  });

  test('a large delete is finished before the member stops', () => {
    const it = harness(3);
    const leader = it.leader as SimNode;
    const stopped: string[] = [];
    const done = deleteAll(it, way, (node, member) => {
      if (node === leader) member.stop(() => stopped.push(node.name));
    });
    it.until(10_000, 'it stops', () => stopped.length > 0);
    expect(done).toContain(leader.name);
    leader.crash('none');
    it.settle();
    expect(it.nodes.map((node) => it.rowsOf(node).size)).toEqual([0, 0, 0]);
  });
});
