import { describe, expect, test } from 'vitest';
import { CommitFloor } from '../../../../../src/store/server/backup/write/commit-floor.js';
import { refusal } from '../../../../../src/store/server/errors.js';
import { put } from '../files.js';
import { START } from '../machine.js';
import { Member } from '../member.js';

function setUp(leader: bigint) {
  const member = new Member();
  member.setLeader(leader);
  const floor = new CommitFloor(member.env, member.raft as never, member.reads);
  const tick = () => floor.tick(member.env.clock.now(), member.backend.appliedIndex);
  return { member, floor, tick, floorOf: (term = 1) => floor.before(put(11, term)) - START };
}

describe('on a follower, the lower bound of the next entries', () => {
  test('is unknown until a round of ReadIndex has ended, and is then the start of that round', () => {
    const { member, tick, floorOf } = setUp(2n);
    member.reads.ms = 300;
    member.pass(50);
    tick();
    member.pass(299);
    expect(floorOf()).toBe(-Infinity);
    member.pass(1);
    expect(floorOf()).toBe(50);
  });

  test('is not moved by a round that fails, or moved back by one that ends late', () => {
    const { member, tick, floorOf } = setUp(2n);
    member.reads.ms = 1500;
    tick();
    member.reads.ms = 0;
    member.pass(1000);
    member.reads.failure = refusal('ERR_TIMEOUT');
    member.pass(1000);
    expect(floorOf()).toBe(1000);
  });
});

describe('on the leader, the lower bound', () => {
  test('of its own entries is the last tick at which it had applied its whole log', () => {
    const { member, tick, floorOf } = setUp(1n);
    tick();
    member.pass(100);
    tick();
    member.raft.log.lastIndex++;
    member.pass(100);
    tick();
    expect(floorOf()).toBe(100);
    member.pass(800);
    expect(floorOf()).toBe(1000);
  });

  test('of its own entries is no earlier than its last tick as a follower', () => {
    const { member, tick, floorOf } = setUp(0n);
    member.raft.log.lastIndex++;
    member.pass(100);
    tick();
    member.setLeader(1n);
    expect(floorOf()).toBe(100);
  });

  test('of entries from an earlier term comes from ReadIndex alone', () => {
    const { member, tick, floorOf } = setUp(1n);
    member.raft.term = 2;
    tick();
    member.pass(100);
    tick();
    expect([floorOf(1), floorOf(2)]).toEqual([0, 100]);
  });
});

describe('rounds of ReadIndex', () => {
  test('begin once a second, however often ticks come, until the member stops', () => {
    const { member, floor, tick } = setUp(2n);
    tick();
    tick();
    member.pass(2999);
    expect(member.reads.rounds).toBe(3);
    floor.close();
    member.pass(5000);
    expect(member.reads.rounds).toBe(3);
  });

  test('pause while there is no leader', () => {
    const { member, tick } = setUp(2n);
    tick();
    member.setLeader(0n);
    member.pass(3000);
    tick();
    expect(member.reads.rounds).toBe(1);
    member.setLeader(3n);
    tick();
    expect(member.reads.rounds).toBe(2);
  });
});
