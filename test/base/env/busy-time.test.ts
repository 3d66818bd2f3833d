import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { busyMs } from '../../../src/base/env/busy-time.js';

test('the busy time counts work, and does not count sleep', async () => {
  const [start, busyAtStart] = [performance.now(), busyMs()];
  while (performance.now() - start < 200);
  // Test files share a thread, so a timer would let their leftovers run. Only Linux tells a blocked thread from a busy one.
  if (process.platform === 'linux') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
  else await sleep(500);
  const busy = busyMs() - busyAtStart;
  expect(busy).toBeGreaterThan(50);
  expect(performance.now() - start - busy).toBeGreaterThan(100);
});
