import { describe, expect, test } from 'vitest';
import { Peers } from '../../../../src/store/server/backup/peers.js';
import { Encryption } from '../../../../src/store/server/backup/plan/encryption.js';
import { Clocks } from '../../../../src/store/server/backup/write/clocks.js';
import { WALL } from './machine.js';
import { Member } from './member.js';

function setUp() {
  const member = new Member();
  const { env, raft, hub } = member;
  member.setLeader(2n);
  const clocks = new Clocks(env.clock);
  const heard: unknown[][] = [];
  const parts = {
    env,
    raft,
    hub,
    clocks,
    encryption: new Encryption(raft, []),
    status: () => 'own status',
    heard: (...all: unknown[]) => heard.push(all),
  };
  const peers = new Peers(parts as never);
  /** Asks all peers, of which only `id` answers. */
  const hear = (id: bigint, answer: unknown) => {
    hub.answer = (to) => (to === id ? answer : undefined);
    peers.askAll(() => {});
    member.pass();
  };
  return { member, hub, clocks, peers, heard, hear };
}

describe('the leader', () => {
  test("gets this member's status, at most once in the interval", () => {
    const { member, hub, peers } = setUp();
    for (const ms of [0, 399, 1]) {
      member.pass(ms);
      peers.askLeader(400);
    }
    expect(hub.sent).toEqual([0, 400].map((at) => ({ to: 2n, kind: 'backup', body: 'own status', limitMs: 1000, at })));
  });

  test('is not asked while its response is awaited, or while none is known', () => {
    const { member, hub, peers } = setUp();
    peers.askLeader(0);
    peers.askLeader(0);
    member.pass();
    member.setLeader(0n);
    peers.askLeader(0);
    expect(hub.sent).toHaveLength(1);
  });
});

describe('a question to all peers', () => {
  test('goes to voters and learners, and ends once, when the last one has answered or failed', () => {
    const { member, hub, peers } = setUp();
    member.raft.confState.learners = [4n];
    let answers = 0;
    hub.answer = () => void answers++;
    const ends: number[] = [];
    peers.askAll(() => ends.push(answers));
    member.pass();
    expect([hub.sent.map(({ to }) => to), ends]).toEqual([[2n, 3n, 4n], [3]]);
  });

  test('ends in a later turn in a cluster of one', () => {
    const { member, peers } = setUp();
    member.raft.confState.voters = [1n];
    let ends = 0;
    peers.askAll(() => ends++);
    expect(ends).toBe(0);
    member.pass();
    expect(ends).toBe(1);
  });

  test('is repeated at its interval', () => {
    const { member, hub, peers } = setUp();
    for (const ms of [0, 399, 1]) {
      member.pass(ms);
      peers.askAllEvery(400);
    }
    expect(hub.sent.map(({ at }) => at)).toEqual([0, 0, 400, 400]);
  });
});

describe('a response', () => {
  test("is passed on, and shows the peer's clock until that peer is removed", () => {
    const { member, clocks, heard, hear } = setUp();
    hear(3n, { wall: WALL + 7000 });
    expect([heard, clocks.skewMs]).toEqual([[[3n, { wall: WALL + 7000 }]], 7000]);
    member.raft.confState.voters = [1n, 2n];
    hear(2n, { wall: `${WALL + 9000}` });
    expect(clocks.skewMs).toBe(0);
  });

  test.each([null, 'text'])('is ignored if it is %j', (answer) => {
    const { heard, hear } = setUp();
    hear(2n, answer);
    expect(heard).toEqual([]);
  });

  test.each([
    [2n, [5, 6], [5, 6]],
    [3n, [5, 6], null],
    [2n, null, null],
    [2n, [5], null],
    [2n, [5, '6'], null],
  ])(
    "shows the destination's clock only if it is the leader's and has two numbers: %s %j",
    (id, destination, expected) => {
      const { clocks, hear } = setUp();
      hear(id, { destination });
      expect(clocks.destination).toEqual(expected);
    },
  );
});
