import { expect, test } from 'vitest';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger, nullLogger } from '../../../../src/base/util/interfaces/log.js';
import { LoopLag } from '../../../../src/store/server/replication/loop-lag.js';

test('the delay of the event loop covers the last minute only', () => {
  const lag = new LoopLag(nullLogger);
  lag.observe(3000, 0);
  for (let now = 100; now <= 60_000; now += 100) lag.observe(1, now);
  expect([lag.quantile(1), lag.quantile(0.5) < 0.002]).toEqual([3, true]);
  for (let now = 60_100; now <= 70_000; now += 100) lag.observe(1, now);
  expect([lag.quantile(1), lag.stalledSeconds]).toEqual([0.001, 3]);
});

test('a busy main thread is logged once in ten seconds, and a short stall is not logged', () => {
  const log: LogLine[] = [];
  const lag = new LoopLag(memoryLogger(log));
  lag.observe(900, 0);
  expect(log).toEqual([]);
  for (let now = 10_000; now < 30_000; now += 400) lag.observe(300, now);
  const line = {
    level: 'warn',
    msg: expect.stringContaining('the main thread is busy'),
    fields: { 'stalled-ms': 1200 },
  };
  expect(log).toMatchObject([line, line]);
});
