import { expect, test } from 'vitest';
import { ClientMonitor, SendWindow } from '../../../src/base/memory/index.js';

test.each([1, 7, 1000])('a full send window that opens by %i bytes is filled again by a single write', (bytes) => {
  const monitor = new ClientMonitor({ queuedBytesMax: 8 << 20, inFlightBytesMax: 4 << 20, isUnderPressure: false });
  const window = new SendWindow(monitor, 'client', () => {});
  window.wrote(window.room);
  window.acknowledge(bytes);
  let writes = 0;
  for (; window.room > 0; writes++) window.wrote(window.room);
  expect(writes).toBe(1);
  expect(window.pendingBytes).toBeLessThanOrEqual((1 << 20) + (64 << 10));
});
