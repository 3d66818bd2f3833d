import { expect, test } from 'vitest';
import { InlinePolicy } from '../../../src/base/env/inline-policy.js';

function setUp() {
  const time = { now: 0, idle: 0 };
  const policy = new InlinePolicy({ now: () => time.now, idle: () => time.idle });
  const sync = (times: number, { syncMs = 0.2, workMs = 0.2, idleMs = 0.2, requests = 1 } = {}): void => {
    for (let i = 0; i < times; i++) {
      policy.queued(requests);
      policy.synced(syncMs, true);
      time.now += syncMs + workMs + idleMs;
      time.idle += idleMs;
    }
  };
  return { time, policy, sync };
}

test('a disk counts as slow after a few slow syncs, and as fast when it has recovered', () => {
  const { policy, sync } = setUp();
  sync(1, { syncMs: 10 });
  expect(policy.diskIsFast).toBe(true);
  sync(3, { syncMs: 10 });
  expect(policy.diskIsFast).toBe(false);
  sync(50);
  expect(policy.diskIsFast).toBe(true);
});

test('a disk that has stalled is distrusted for a minute', () => {
  const { time, policy, sync } = setUp();
  sync(1, { syncMs: 100 });
  sync(1000);
  expect(policy.diskIsFast).toBe(false);
  time.now += 60_000;
  expect(policy.diskIsFast).toBe(true);
});

test('load is not light while requests share syncs, but stays so after one batch', () => {
  const { policy, sync } = setUp();
  sync(1, { requests: 1000 });
  expect(policy.loadIsLight).toBe(true);
  sync(30, { requests: 2 });
  expect(policy.loadIsLight).toBe(false);
  sync(30);
  expect(policy.loadIsLight).toBe(true);
});

test('load is not light while other work fills the event loop; its own syncs do not count', () => {
  const { policy, sync } = setUp();
  sync(500, { workMs: 2, idleMs: 0 });
  expect(policy.loadIsLight).toBe(false);
  sync(500, { syncMs: 0.8, idleMs: 0 });
  expect(policy.loadIsLight).toBe(true);
});

test('the main thread syncs nothing for a minute after a pause was asked for', () => {
  const { time, policy } = setUp();
  policy.pause();
  time.now += 59_000;
  expect(policy.diskIsFast).toBe(false);
  time.now += 1000;
  expect(policy.diskIsFast).toBe(true);
});
