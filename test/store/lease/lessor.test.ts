import { describe, expect, it } from 'vitest';
import { StoredLease } from '../../../src/base/wire/index.js';
import type { LeaseRow, LessorOptions } from '../../../src/store/lease/index.js';
import { Lessor, readLeases } from '../../../src/store/lease/index.js';
import { Bucket, MemoryBackend } from '../../../src/store/storage/backend/index.js';

const tasks: (() => void)[] = [];
const backendOf = (): MemoryBackend => new MemoryBackend((fn) => tasks.push(fn));
const run = (): void => {
  for (let task = tasks.shift(); task !== undefined; task = tasks.shift()) task();
};

function leader(options: LessorOptions = {}): Lessor {
  const lessor = new Lessor(backendOf(), options);
  lessor.promote(0, 0);
  return lessor;
}

describe('a lease grant', () => {
  it('accepts any id except 0, including negative ones', () => {
    const lessor = leader();
    expect(lessor.grant(0n, 10)).toBe('lease-not-found');
    expect(lessor.grant(-7n, 10)).toEqual({ id: -7n, ttl: 10 });
    expect(lessor.grant((1n << 63n) - 1n, 10)).toEqual({ id: (1n << 63n) - 1n, ttl: 10 });
    expect(lessor.exists(-7n)).toBe(true);
  });

  it('raises a TTL below the minimum, including zero and negative ones', () => {
    const lessor = new Lessor(backendOf(), { minTtl: 2 });
    expect([1, 0, -5, 2, 60].map((ttl) => lessor.raised(ttl))).toEqual([2, 2, 2, 2, 60]);
  });

  it('below the minimum, as an etcd logs it, lasts for the minimum', () => {
    const lessor = leader({ minTtl: 2 });
    lessor.grant(1n, 1);
    expect([0, 1999, 2000].map((now) => lessor.hasExpired(now))).toEqual([false, false, true]);
  });

  it('stores the proposed TTL, whatever the minimum of the member that applies it', () => {
    const stored = [1, 2, 8].map((minTtl) => {
      const backend = backendOf();
      const lessor = new Lessor(backend, { minTtl });
      expect(lessor.grant(3n, 4)).toEqual({ id: 3n, ttl: 4 });
      expect(lessor.grant(4n, 0)).toEqual({ id: 4n, ttl: 1 });
      return StoredLease.decode(backend.get(Bucket.lease, Buffer.from('0000000000000003', 'hex'))!);
    });
    expect(stored).toEqual([1, 2, 8].map(() => ({ id: 3n, ttl: 4, remainingTtl: 0 })));
  });

  it('refuses a TTL above 9e9 before it looks for a duplicate id', () => {
    const lessor = leader();
    expect(lessor.grant(1n, 9_000_000_000)).toEqual({ id: 1n, ttl: 9_000_000_000 });
    expect(lessor.grant(1n, 9_000_000_001)).toBe('ttl-too-large');
    expect(lessor.grant(1n, 5)).toBe('lease-exists');
  });
});

describe('a lease revoke', () => {
  it('removes the lease whose keys are gone, and no other', () => {
    const backend = backendOf();
    const lessor = new Lessor(backend);
    lessor.grant(1n, 10);
    lessor.attach(1n, 'a');
    expect(() => lessor.revoke(1n)).toThrow('lease 1 is revoked but still has keys');
    for (const key of lessor.keysOf(1n)) lessor.detach(key);
    lessor.revoke(1n);
    expect(lessor.exists(1n)).toBe(false);
    expect(backend.rowCount).toBe(0);
    expect(() => lessor.revoke(1n)).toThrow('no lease 1');
  });
});

describe('a key with a lease', () => {
  it('is attached to at most one lease', () => {
    const lessor = leader();
    lessor.grant(1n, 10);
    lessor.grant(2n, 10);
    lessor.attach(1n, 'k');
    lessor.attach(2n, 'k');
    expect(lessor.keysOf(1n)).toEqual([]);
    expect(lessor.keysOf(2n)).toEqual(['k']);
    expect(lessor.leaseOf('k')).toBe(2n);
    lessor.detach('k');
    lessor.detach('k');
    expect(lessor.leaseOf('k')).toBe(0n);
    expect(lessor.keysOf(9n)).toEqual([]);
  });

  it('counts with its length in the memory of the leases, once, and until it is detached', () => {
    const lessor = leader();
    for (const id of [1n, 2n]) lessor.grant(id, 10);
    const [before, key] = [lessor.bytes, 'k'.repeat(10_000)];
    for (const id of [1n, 2n]) lessor.attach(id, key);
    expect(Math.floor((lessor.bytes - before) / key.length)).toBe(1);
    lessor.detach(key);
    expect(lessor.bytes).toBe(before);
  });
});

describe('lease expiry', () => {
  it('returns leases in order of time, a bounded number per call, and each again only after the retry interval', () => {
    const lessor = leader({ minTtl: 1, retryMs: 3000 });
    for (const [id, ttl] of [
      [1n, 5],
      [2n, 3],
      [3n, 4],
    ] as const)
      lessor.grant(id, ttl);
    expect(lessor.expired(0, 10)).toEqual([]);
    expect(lessor.hasExpired(2999)).toBe(false);
    expect(lessor.hasExpired(3000)).toBe(true);
    expect(lessor.expired(10_000, 2)).toEqual([2n, 3n]);
    expect(lessor.expired(10_000, 2)).toEqual([1n]);
    expect(lessor.expired(12_999, 5)).toEqual([]);
    expect(lessor.expired(13_000, 5)).toEqual([1n, 2n, 3n]);
  });

  it('is delayed by a renewal, which restarts the granted TTL', () => {
    const lessor = leader({ minTtl: 1 });
    lessor.grant(1n, 5);
    expect(lessor.expired(0, 5)).toEqual([]);
    expect(lessor.renew(1n, 4000)).toBe(5);
    expect(lessor.expired(8999, 5)).toEqual([]);
    expect(lessor.expired(9000, 5)).toEqual([1n]);
  });

  it('counts a renewal from the last confirmation of leadership, and never moves backwards', () => {
    const lessor = leader({ minTtl: 1 });
    lessor.grant(1n, 10);
    expect(lessor.remaining(1n, 0)).toEqual({ ttl: 10, grantedTtl: 10 });
    expect(lessor.renew(1n, 6000, 5000)).toBe(10);
    expect(lessor.remaining(1n, 6000)?.ttl).toBe(9);
    expect(lessor.renew(1n, 7000, 4000)).toBe(10);
    expect(lessor.remaining(1n, 7000)?.ttl).toBe(8);
  });

  it('is known only to the leader', () => {
    const lessor = leader({ minTtl: 1 });
    lessor.grant(1n, 1);
    lessor.demote();
    expect(lessor.expired(1e9, 5)).toEqual([]);
    expect(lessor.hasExpired(1e9)).toBe(false);
    expect(lessor.renew(1n, 10)).toBe('not-primary');
    expect(lessor.remaining(1n, 1e9)).toEqual({ ttl: Number.MAX_SAFE_INTEGER, grantedTtl: 1 });
  });
});

describe('a lease renewal', () => {
  it('tells an unknown lease from an expired one that is not revoked yet', () => {
    const lessor = leader({ minTtl: 1 });
    lessor.grant(1n, 1);
    lessor.expired(0, 1);
    expect(lessor.renew(2n, 0)).toBe('not-found');
    expect(lessor.renew(1n, 1000)).toBe('expired-pending-revoke');
    expect(lessor.remaining(1n, 2500)).toEqual({ ttl: -1, grantedTtl: 1 });
  });

  it('of an expired lease waits for its revoke or for another leader', () => {
    const lessor = leader({ minTtl: 1 });
    lessor.grant(1n, 1);
    lessor.grant(2n, 1);
    const told: string[] = [];
    lessor.whenRevoked(1n, (outcome) => told.push(`1 ${outcome}`));
    lessor.whenRevoked(1n, (outcome) => told.push(`1 again ${outcome}`));
    lessor.whenRevoked(2n, (outcome) => told.push(`2 ${outcome}`));
    expect(told).toEqual([]);
    lessor.revoke(1n);
    expect(told).toEqual(['1 not-found', '1 again not-found']);
    lessor.demote();
    expect(told[2]).toBe('2 not-primary');
    lessor.whenRevoked(2n, (outcome) => told.push(`late ${outcome}`));
    lessor.whenRevoked(1n, (outcome) => told.push(`gone ${outcome}`));
    expect(told.slice(3)).toEqual(['late not-primary', 'gone not-primary']);
  });
});

describe('a new leader', () => {
  it('gives every lease its full time plus the election timeout', () => {
    const lessor = new Lessor(backendOf(), { minTtl: 1 });
    lessor.grant(1n, 5);
    lessor.grant(2n, 100);
    lessor.checkpoint(2n, 7, true);
    lessor.promote(1000, 500);
    expect(lessor.expired(6499, 5)).toEqual([]);
    expect(lessor.expired(6500, 5)).toEqual([1n]);
    // Time starts with what the checkpoint left; a renewal restarts the full TTL.
    expect(lessor.remaining(2n, 1000)).toEqual({ ttl: 7, grantedTtl: 100 });
    expect(lessor.renew(2n, 1000)).toBe(100);
    expect(lessor.checkpoint(3n, 1, true)).toBe('lease-not-found');
  });

  it('spreads leases that would expire together, never to an earlier time', () => {
    const lessor = new Lessor(backendOf(), { minTtl: 1, promotedExpiriesPerSecond: 10 });
    for (let id = 1n; id <= 35n; id++) lessor.grant(id, 5);
    lessor.promote(0, 0);
    expect(lessor.expired(4999, 100)).toEqual([]);
    expect(lessor.expired(5000, 100)).toHaveLength(10);
    expect(lessor.expired(6000, 100)).toHaveLength(10);
    expect(lessor.expired(7000, 100)).toHaveLength(10);
    expect(lessor.expired(8000, 100).filter((id) => id > 30n)).toHaveLength(5);
  });

  it('lists leases by the time left', () => {
    const lessor = leader({ minTtl: 1 });
    for (const [id, ttl] of [
      [1n, 9],
      [2n, 3],
      [-3n, 5],
    ] as const)
      lessor.grant(id, ttl);
    lessor.expired(0, 0);
    expect(lessor.list()).toEqual([2n, -3n, 1n]);
  });
});

describe('a lessor after a restart', () => {
  it('has the leases and their keys again, and restarts their time', () => {
    const backend = backendOf();
    const before = new Lessor(backend, { minTtl: 1 });
    before.grant(1n, 5);
    before.grant(-2n, 6);
    before.grant(3n, 7);
    before.revoke(3n);
    backend.setApplied(1, 1);
    backend.flush();
    const reopened = backend.reopen();
    let rows: readonly LeaseRow[] | undefined;
    readLeases(reopened, (err, found) => {
      expect(err).toBe(null);
      rows = found;
    });
    run();
    const after = new Lessor(reopened, { minTtl: 1 });
    after.reset(
      reopened,
      rows!,
      new Map([
        ['a', 1n],
        ['b', -2n],
        ['orphan', 3n],
      ]),
      0,
    );
    expect(after.list().sort()).toEqual([-2n, 1n]);
    expect(after.keysOf(1n)).toEqual(['a']);
    expect(after.leaseOf('b')).toBe(-2n);
    expect(after.leaseOf('orphan')).toBe(0n);
    after.promote(100, 0);
    expect(after.remaining(1n, 100)).toEqual({ ttl: 5, grantedTtl: 5 });
  });

  it('calls back waiters for a lease that an installed snapshot does not have', () => {
    const lessor = leader();
    lessor.grant(1n, 5);
    lessor.grant(2n, 5);
    const told: string[] = [];
    lessor.whenRevoked(1n, (outcome) => told.push(`1 ${outcome}`));
    lessor.whenRevoked(2n, (outcome) => told.push(`2 ${outcome}`));
    lessor.reset(backendOf(), [{ id: 2n, ttl: 5, remainingTtl: 0 }], new Map(), 0);
    expect(told).toEqual(['1 not-found']);
  });
});

describe('lease checkpoints', () => {
  const MINUTES_5 = 300_000;
  const long = 3600;

  it('report the time left of long leases each interval, not of short ones, and nothing when disabled', () => {
    const lessor = leader({ checkpointMs: MINUTES_5 });
    lessor.grant(1n, long);
    lessor.grant(2n, 200);
    expect(lessor.dueCheckpoints(0, 10)).toEqual([]);
    expect(lessor.dueCheckpoints(MINUTES_5 - 1, 10)).toEqual([]);
    expect(lessor.dueCheckpoints(MINUTES_5, 10)).toEqual([{ id: 1n, remainingTtl: 3300 }]);
    expect(lessor.dueCheckpoints(MINUTES_5, 10)).toEqual([]);
    expect(lessor.dueCheckpoints(2 * MINUTES_5, 10)).toEqual([{ id: 1n, remainingTtl: 3000 }]);
    const off = leader();
    off.grant(1n, long);
    expect(off.dueCheckpoints(MINUTES_5, 10)).toEqual([]);
  });

  it('wait a full interval after a renewal, and come in bounded numbers', () => {
    const lessor = leader({ checkpointMs: MINUTES_5 });
    for (const id of [1n, 2n, 3n]) lessor.grant(id, long);
    lessor.dueCheckpoints(0, 10);
    lessor.renew(2n, 200_000);
    expect(lessor.dueCheckpoints(MINUTES_5, 1).map(({ id }) => id)).toEqual([1n]);
    expect(lessor.dueCheckpoints(MINUTES_5, 10).map(({ id }) => id)).toEqual([3n]);
    expect(lessor.dueCheckpoints(500_000, 10)).toEqual([{ id: 2n, remainingTtl: 3300 }]);
  });

  it('keep the time left across a change of leaders, which would otherwise restart it', () => {
    const lessor = leader({ checkpointMs: MINUTES_5 });
    lessor.grant(1n, long);
    lessor.grant(2n, long);
    lessor.checkpoint(1n, 600, true);
    lessor.demote();
    lessor.promote(1_000_000, 0);
    expect(lessor.remaining(1n, 1_000_000)).toEqual({ ttl: 600, grantedTtl: long });
    expect(lessor.remaining(2n, 1_000_000)).toEqual({ ttl: long, grantedTtl: long });
  });

  it('must be cleared before a renewal, even while pending, and only by the leader', () => {
    const lessor = leader({ checkpointMs: MINUTES_5 });
    lessor.grant(1n, long);
    lessor.dueCheckpoints(0, 10);
    expect(lessor.mustClear(1n)).toBe(false);
    lessor.dueCheckpoints(MINUTES_5, 10);
    expect(lessor.mustClear(1n)).toBe(true);
    lessor.checkpoint(1n, 3300, true);
    expect(lessor.mustClear(1n)).toBe(true);
    lessor.checkpoint(1n, 0, true);
    expect(lessor.mustClear(1n)).toBe(false);
    expect(lessor.mustClear(9n)).toBe(false);
    lessor.checkpoint(1n, 3300, true);
    lessor.demote();
    expect(lessor.mustClear(1n)).toBe(false);
  });

  it('are stored only when persistence is on', () => {
    const backend = backendOf();
    const lessor = new Lessor(backend, { checkpointMs: MINUTES_5 });
    lessor.grant(1n, long);
    const row = () => StoredLease.decode(backend.get(Bucket.lease, Buffer.from('0000000000000001', 'hex'))!);
    lessor.checkpoint(1n, 600, false);
    expect(row().remainingTtl).toBe(0);
    lessor.checkpoint(1n, 600, true);
    expect(row().remainingTtl).toBe(600);
  });
});

describe('the times of a previous leader', () => {
  const endingAt = (expiry: number, index = 10) => ({
    index,
    countdowns: [{ id: 1n, expiry, hasHadGrace: true, postponedMs: 0 }],
  });

  /** Returns a new leader with a lease of 100 s that was granted at this index. */
  function successor(grantIndex: number): Lessor {
    const lessor = new Lessor(backendOf());
    lessor.grant(1n, 100, grantIndex);
    lessor.promote(0, 0);
    return lessor;
  }

  it.each([
    [10, 5],
    [11, 100],
  ])('at index 10 leave a lease that was granted at index %i with %i s', (grantIndex, left) => {
    const lessor = successor(grantIndex);
    lessor.adopt(endingAt(5000), 0, 1000);
    expect(lessor.remaining(1n, 0)?.ttl).toBe(left);
  });

  it.each([
    [10, 5000],
    [11, 100_000],
  ])('at index 10 are passed on for a lease that was granted at index %i with the expiry %i', (grantIndex, expiry) => {
    const final = successor(grantIndex).finalCountdowns(0, 12);
    expect(final.hasReady).toBe(false);
    final.adopt(endingAt(5000));
    final.releaseRestarted();
    expect(final.take(10)).toMatchObject({ index: 12, countdowns: [{ id: 1n, expiry }] });
  });

  it('do not extend a lease whose revoke has been proposed', () => {
    const lessor = successor(1);
    expect(lessor.expired(100_000, 1)).toEqual([1n]);
    lessor.adopt(endingAt(200_000), 100_000, 1000);
    expect(lessor.renew(1n, 100_001)).toBe('expired-pending-revoke');
  });

  it('are given out in the order of expiry', () => {
    const lessor = leader();
    for (const ttl of [30, 10, 20]) lessor.grant(BigInt(ttl), ttl);
    const final = lessor.finalCountdowns(0, 1);
    expect([1, 2, 3].map(() => final.take(1).countdowns[0]?.id)).toEqual([10n, 20n, 30n]);
  });
});

it('a new leader gives a lease its full TTL if it applies the reset of a checkpoint only after its election', () => {
  const lessor = new Lessor(backendOf());
  lessor.grant(1n, 100);
  lessor.checkpoint(1n, 5, false);
  lessor.promote(0, 1000);
  lessor.checkpoint(1n, 0, false);
  expect(lessor.remaining(1n, 0)?.ttl).toBe(101);
});

it('stalls postpone a lease only until it has got the grace back, and again after a renewal', () => {
  const lessor = leader();
  lessor.grant(1n, 2);
  lessor.hold(1n, 0);
  for (let now = 1000; now <= 3000; now += 1000) lessor.postpone(1000, now, 2000);
  expect(lessor.remaining(1n, 0)?.ttl).toBe(4);
  lessor.renew(1n, 3000);
  lessor.postpone(1000, 4000, 2000);
  expect(lessor.remaining(1n, 0)?.ttl).toBe(6);
});
