import { expect, test } from 'vitest';
import { Lessor } from '../../../../src/store/lease/index.js';
import type { Reader } from '../../../../src/store/server/replication/read-index.js';
import { ReadIndexer } from '../../../../src/store/server/replication/read-index.js';
import type { LeaseExpiryParts } from '../../../../src/store/server/requests/lease-expiry.js';
import { LeaseExpiry } from '../../../../src/store/server/requests/lease-expiry.js';
import { MemoryBackend } from '../../../../src/store/storage/backend/index.js';
import { NO_DEADLINE, Serving } from './members-support.js';

/** No transfer has elected this leader. */
const succession = { termBegan: () => {}, termEnded: () => {}, whenKnown: (_id: bigint, cb: () => void) => cb() };

/** The leader's, with a lease of two keys, in the middle of a transaction. Leadership is confirmed at once. */
function within(): { lessor: Lessor; endTxn: () => void; ask: () => unknown[] } {
  const lessor = new Lessor(new MemoryBackend((fn) => fn()));
  lessor.grant(1n, 60);
  for (const key of ['a', 'b']) lessor.attach(1n, key);
  const waiting: (() => void)[] = [];
  const parts = {
    lessor,
    succession,
    raft: { isLeader: true },
    isQuarantined: () => false,
    clock: { now: () => 0, wall: () => 0 },
    indexer: { add: (reader: Reader) => reader.ready(0) } as unknown as ReadIndexer,
    mvcc: { whenReadable: (cb: () => void) => void waiting.push(cb) },
    wake: () => {},
  } as unknown as LeaseExpiryParts;
  const expiry = new LeaseExpiry(parts, { checkMs: 100, revokeRate: 1000, extendMs: 0 });
  expiry.leadershipGained(1);
  return {
    lessor,
    endTxn: () => waiting.forEach((cb) => void cb()),
    ask: () => {
      const answers: unknown[] = [];
      expiry.timeToLive(1n, true, (err, value) => answers.push(err?.code ?? value?.keys));
      return answers;
    },
  };
}

test('LeaseTimeToLive waits for a transaction that deletes keys of the lease', () => {
  const { lessor, endTxn, ask } = within();
  lessor.detach('a');
  const answers = ask();
  expect(answers).toEqual([]);
  lessor.detach('b');
  endTxn();
  expect(answers).toEqual([[]]);
});

test('LeaseTimeToLive fails if leadership is lost while it waits', () => {
  const { lessor, endTxn, ask } = within();
  const answers = ask();
  lessor.demote();
  endTxn();
  expect(answers).toEqual(['ERR_NOT_LEADER']);
});

/** A leader with lease 1 whose rounds of ReadIndex are confirmed one entry ahead of what it has applied. */
function behind(renewsEarly: boolean): { renew(id: bigint): unknown[]; apply(): void } {
  const lessor = new Lessor(new MemoryBackend((fn) => fn()));
  lessor.grant(1n, 60);
  let index = 0;
  const indexer: ReadIndexer = new ReadIndexer((ctx) => indexer.confirmed(ctx, ++index));
  const parts = {
    lessor,
    indexer,
    succession,
    raft: { isLeader: true },
    isQuarantined: () => false,
    clock: { now: () => 0 },
    wake: () => indexer.startRound(0),
  };
  const options = { checkMs: 100, revokeRate: 1000, extendMs: 0, renewsEarly };
  const expiry = new LeaseExpiry(parts as unknown as LeaseExpiryParts, options);
  expiry.leadershipGained(1);
  return {
    apply: () => indexer.applied(index),
    renew: (id) => {
      const answers: unknown[] = [];
      expiry.renew(id, (err, ttl) => answers.push(err?.code ?? ttl));
      return answers;
    },
  };
}

test('FastLeaseKeepAlive renews a known lease without a wait, once the entries of earlier leaders are applied', () => {
  const { renew, apply } = behind(true);
  const first = renew(1n);
  expect(first).toEqual([]);
  apply();
  const [known, unknown] = [renew(1n), renew(2n)];
  expect([first, known, unknown]).toEqual([[60], [60], []]);
  apply();
  expect([known, unknown]).toEqual([[60], [0]]);
});

test('without FastLeaseKeepAlive every renewal waits for the entries before it', () => {
  const { renew, apply } = behind(false);
  renew(1n);
  apply();
  const answers = renew(1n);
  expect(answers).toEqual([]);
  apply();
  expect(answers).toEqual([60]);
});

test('a renewal that arrives during a round of ReadIndex gets the next round as soon as that one ends', () => {
  const cluster = new Serving({ net: { minDelayUs: 1000, maxDelayUs: 1000, slowUs: 1000 }, surpriseOrder: false });
  for (let i = 0; i < 5; i++) {
    let answers = 0;
    const done = { ok: () => void answers++, fail: () => {} };
    for (const ms of [1, 5]) {
      cluster.lead.enter((member) => member.leaseRenew(1n, NO_DEADLINE, done));
      cluster.run(ms);
    }
    expect(answers).toBe(2);
    cluster.run(10);
  }
});
