import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { busyMs } from '../../../src/base/env/busy-time.js';

test('the busy time counts work, and does not count sleep', async () => {
  const [start, busyAtStart] = [performance.now(), busyMs()];
  while (performance.now() - start < 200);
  await sleep(500);
  const busy = busyMs() - busyAtStart;
  expect(busy).toBeGreaterThan(50);
  expect(performance.now() - start - busy).toBeGreaterThan(100);
});
