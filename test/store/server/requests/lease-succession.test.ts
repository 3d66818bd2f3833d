import { describe, expect, test } from 'vitest';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { LeaseSituation } from '../../../../src/sim/selftest/scenarios/leases/scenario.js';
import { leaseScenario } from '../../../../src/sim/selftest/scenarios/leases/scenario.js';
import { Lessor } from '../../../../src/store/lease/index.js';
import { MessageKind, Role } from '../../../../src/store/raft/index.js';
import type { Member } from '../../../../src/store/server/index.js';
import { LeaseSuccession } from '../../../../src/store/server/requests/lease-succession.js';
import { decodeLeaseTimes, encodeLeaseTimes } from '../../../../src/store/server/requests/lease-times-codec.js';
import { MemoryBackend } from '../../../../src/store/storage/backend/index.js';
import { NO_DEADLINE, Serving } from './members-support.js';

const ID = 7n;
const IGNORED = { ok: () => {}, fail: () => {} };

const memberOf = (node: SimNode): Member => node.member as Member;

/** A cluster with one lease, whose leadership the test moves. */
class Moved extends Serving {
  grant(ttl: number): void {
    expect(this.call(this.lead, (member, done) => member.leaseGrant({ id: ID, ttl }, NO_DEADLINE, done))).toBe('ok');
  }

  renew(): void {
    expect(this.call(this.lead, (member, done) => member.leaseRenew(ID, NO_DEADLINE, done))).toBe('ok');
  }

  /** Returns the response of LeaseTimeToLive. */
  left(): number {
    let left = Number.NaN;
    this.call(this.lead, (member, done) =>
      member.leaseTimeToLive(ID, false, NO_DEADLINE, {
        ok: ({ ttl }) => {
          left = ttl;
          done.ok(ttl);
        },
        fail: (err) => done.fail(err),
      }),
    );
    return left;
  }

  beginTransfer(to: SimNode): void {
    this.lead.enter((member) => member.moveLeader(memberOf(to).memberId, NO_DEADLINE, IGNORED));
  }

  /** Returns in the turn in which `to` becomes the leader. */
  transfer(to = this.follower): void {
    const old = this.lead;
    this.beginTransfer(to);
    this.run(5000, () => memberOf(to).inside.lessor.isPrimary && !memberOf(old).inside.lessor.isPrimary);
    expect(this.lead).toBe(to);
  }

  /** Delays the responses with times that `node` gets. @returns the function that delivers them, and ends the delay */
  delayTimes(node: SimNode): () => void {
    const { hub } = memberOf(node).inside;
    const request = hub.request.bind(hub);
    const held: (() => void)[] = [];
    hub.request = (to, kind, body, timeoutMs, cb) =>
      request(to, kind, body, timeoutMs, (...result) =>
        kind === 'lease-times' ? void held.push(() => cb(...result)) : cb(...result),
      );
    return () => {
      hub.request = request;
      for (const deliver of held) node.enter(deliver);
    };
  }
}

/** A cluster whose lease of 100 s has 60 s left. */
class Aged extends Moved {
  constructor(size = 3, bystanders = 0) {
    super({ size });
    this.grant(100);
    for (let i = 1; i <= bystanders; i++) {
      this.lead.enter((member) => member.leaseGrant({ id: BigInt(-i), ttl: 80 }, NO_DEADLINE, IGNORED));
    }
    this.run(39_500);
  }
}

describe('a transfer of leadership', () => {
  test('keeps the time of a lease, and adds an election timeout only once between two renewals', () => {
    const cluster = new Aged();
    const seen = [cluster.left()];
    for (const renews of [false, false, false, true, false]) {
      if (renews) cluster.renew();
      cluster.transfer();
      seen.push(cluster.left());
    }
    expect(seen).toEqual([60, 61, 61, 61, 100, 100]);
  });

  test('keeps the times of many leases, also if the next transfers begin before they have arrived', () => {
    const cluster = new Aged(3, 3000);
    expect(memberOf(cluster.lead).leases()).toHaveLength(3001);
    for (let i = 0; i < 6; i++) cluster.transfer();
    expect(cluster.left()).toBeOneOf([60, 61]);
    cluster.run(47_000);
    expect(memberOf(cluster.lead).leases()).toEqual([ID]);
  });

  test.each([40, 120])('lets a lease end in time if each new leader is moved at once, over links of %i ms', (ms) => {
    const cluster = new Moved({ net: { minDelayUs: 1000 * ms, maxDelayUs: 1000 * ms + 500 } });
    cluster.grant(3);
    const until = cluster.engine.now + 11_000_000;
    const exists = (): boolean => memberOf(cluster.lead).leases().length > 0;
    let transfers = 0;
    for (; exists() && cluster.engine.now < until; transfers++) cluster.transfer();
    expect([exists(), transfers > 1]).toEqual([false, true]);
  });

  test('keeps the times if the leader stops, also just after the transfer has begun', () => {
    const cluster = new Aged(3, 3000);
    for (const isMovedFirst of [false, true]) {
      const old = cluster.lead;
      if (isMovedFirst) cluster.beginTransfer(cluster.follower);
      if (isMovedFirst) cluster.run(1000, () => !memberOf(old).inside.raft.isLeader);
      old.terminate();
      cluster.run(1000, () => !old.up);
      expect(old.up).toBe(false);
      old.start();
      cluster.run(5000, () => old.ready);
      expect(cluster.left()).toBeLessThanOrEqual(61);
    }
  });

  test('keeps a renewal that was confirmed after the transfer had been given up, if its MsgTimeoutNow still arrives', () => {
    const cluster = new Aged();
    const { lead, follower } = cluster;
    const { hub } = memberOf(lead).inside;
    const send = hub.send.bind(hub);
    let sendLate = (): void => {};
    hub.send = (message) => {
      if (message.kind === MessageKind.TimeoutNow) sendLate = () => send(message);
      else send(message);
    };
    cluster.beginTransfer(follower);
    cluster.run(2000);
    cluster.renew();
    lead.enter(sendLate);
    cluster.run(5500);
    expect(cluster.lead).toBe(follower);
    expect(cluster.left()).toBe(95);
  });

  test('keeps the times if its successor crashes, and another member wins a later term', () => {
    const cluster = new Aged();
    const { lead, follower } = cluster;
    cluster.beginTransfer(follower);
    cluster.run(1000, () => !memberOf(lead).inside.raft.isLeader);
    follower.crash('process');
    cluster.run(3000);
    expect(cluster.left()).toBeOneOf([57, 58]);
  });

  test('keeps the times if the requests for votes are lost, and the old leader is elected again', () => {
    const cluster = new Aged();
    const { lead, follower } = cluster;
    for (const { hub } of cluster.nodes.filter((node) => node !== lead).map((node) => memberOf(node).inside)) {
      const send = hub.send.bind(hub);
      hub.send = (message) => {
        if (message.kind !== MessageKind.Vote && message.kind !== MessageKind.PreVote) send(message);
      };
    }
    cluster.beginTransfer(follower);
    cluster.run(1000, () => !memberOf(lead).inside.raft.isLeader);
    expect(cluster.leader()).toBeNull();
    cluster.run(5000, () => cluster.leader() === lead);
    expect(cluster.left()).toBeLessThanOrEqual(61);
  });

  test('does not shorten a lease that the successor has renewed, or granted again, before the times arrive', () => {
    for (const isGrantedAgain of [false, true]) {
      const cluster = new Aged();
      const deliver = cluster.delayTimes(cluster.follower);
      cluster.transfer();
      if (isGrantedAgain) {
        cluster.call(cluster.lead, (member, done) => member.leaseRevoke(ID, NO_DEADLINE, done));
        cluster.grant(100);
      } else cluster.renew();
      cluster.run(100);
      deliver();
      expect(cluster.left()).toBeOneOf([99, 100]);
    }
  });

  test('restarts the TTLs if the old leader crashes before it has sent the times', () => {
    const cluster = new Aged();
    const { lead, follower } = cluster;
    cluster.beginTransfer(follower);
    cluster.run(1000, () => !memberOf(lead).inside.raft.isLeader);
    lead.crash('process');
    cluster.run(500);
    expect(cluster.left()).toBe(100);
  });

  test('restarts the TTLs if the cluster has then been without a leader for long', () => {
    const cluster = new Aged();
    const { lead, follower, nodes } = cluster;
    for (const node of nodes) if (node !== follower) node.hangDisk();
    cluster.beginTransfer(follower);
    cluster.run(20_000);
    expect(memberOf(lead).inside.raft.isLeader).toBe(false);
    for (const node of nodes) node.releaseDisk();
    cluster.run(5000, () => cluster.leader() !== null);
    expect(cluster.left()).toBe(100);
  });
});

test('an ordinary election restarts the TTLs, although the old leader still knows the times', () => {
  const cluster = new Aged();
  const old = cluster.lead;
  old.pause();
  cluster.run(5000, () => cluster.members().filter(({ inside }) => inside.lessor.isPrimary).length === 2);
  old.resume();
  cluster.run(300);
  expect(cluster.left()).toBe(100);
});

test.each([
  ['gives its times to another member, once it has stopped leading', 2n, false, 1],
  ['gives no times to a dialer that is no member', 0n, false, 0],
  ['gives no times if it has led in quarantine', 2n, true, 0],
])('a leader %s', (_name, from, isQuarantined, count) => {
  const lessor = new Lessor(new MemoryBackend((fn) => fn()));
  const raft = { appliedIndex: 1, log: { lastIndex: 1, term: (index: number) => index } };
  const parts = { env: { clock: { now: () => 0 } }, raft, lessor, isQuarantined: () => isQuarantined };
  const succession = new LeaseSuccession(parts as never, 1000);
  lessor.promote(0, 0);
  succession.termBegan(1, () => {});
  lessor.grant(ID, 10, 1);
  const given: unknown[] = [];
  succession.onRequest(from, { term: 1, limit: 10 }, (_err, response) => {
    given.push(...(decodeLeaseTimes(response, 0)?.countdowns ?? []));
  });
  expect(given).toEqual([]);
  succession.termEnded();
  expect(given).toHaveLength(count);
});

test('a transferee that is stopped while it waits for its votes passes leadership and the times on', () => {
  const cluster = new Moved({ size: 5, net: { minDelayUs: 40_000, maxDelayUs: 40_500 } });
  cluster.grant(60);
  cluster.run(20_000);
  const { follower } = cluster;
  const { raft } = memberOf(follower).inside;
  cluster.beginTransfer(follower);
  cluster.run(5000, () => raft.role === Role.Candidate);
  cluster.run(10);
  follower.terminate();
  cluster.run(900);
  expect(follower.up).toBe(false);
  expect(cluster.nodes.some(({ member }) => member?.inside.raft.isLeader)).toBe(true);
  expect(cluster.left()).toBeLessThan(45);
});

describe('no lease ends early, and an abandoned one ends within twice its TTL and five election timeouts', () => {
  const calm: LeaseSituation = {
    members: 3,
    stalls: null,
    moveEveryMs: 0,
    hasFailures: false,
    longestTtl: 8,
    bystanders: 0,
  };
  test.each<[string, Partial<LeaseSituation>]>([
    ['while the disks stall in turns', { stalls: { kinds: ['disk'], victims: 'in turns', gapMs: 300 } }],
    ['while the leader is paused again and again', { stalls: { kinds: ['pause'], victims: 'the leader', gapMs: 20 } }],
    ['during rolling restarts', { stalls: { kinds: ['restart'], victims: 'the leader', gapMs: 300 } }],
    ['while MoveLeader is called in a loop', { moveEveryMs: 200 }],
  ])('%s', (_name, situation) => {
    expect(leaseScenario(1, { ...calm, ...situation })).toBeNull();
  });

  test('while members are made the transferee just after their restart', () => {
    const stalls = { kinds: ['restart'], victims: 'any', gapMs: 300 } as const;
    expect(leaseScenario(137, { ...calm, stalls, moveEveryMs: 200 })).toBeNull();
  });
});

test('a response with times counts from its arrival, and is ignored if it is malformed', () => {
  const countdown = { id: -5n, expiry: 1500, hasHadGrace: true, postponedMs: 20 };
  const { index, rows } = encodeLeaseTimes({ index: 9, countdowns: [countdown] }, 1000);
  expect(decodeLeaseTimes({ index, rows }, 70)).toEqual({ index: 9, countdowns: [{ ...countdown, expiry: 570 }] });
  const malformed = [null, 3, {}, { rows }, { index, rows: rows.subarray(1) }, { index, rows: Buffer.alloc(25, 255) }];
  for (const response of malformed) expect(decodeLeaseTimes(response as never, 0)).toBeNull();
});
