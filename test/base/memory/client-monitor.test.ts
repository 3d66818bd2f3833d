import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ClientMonitor, ClientReader, SendWindow } from '../../../src/base/memory/index.js';
import { check } from '../../support/vitest/fc.js';

const LIMITS = { queuedBytesMax: 1e6, inFlightBytesMax: 16e6, isUnderPressure: false };

const LARGE_JSON_STREAM = { pendingBytes: 1.5e6, countsOnlyUnderPressure: true };

interface Scene {
  readonly bytesPerSecond: number;
  /** Bytes that the buffers between the member and the client hold, and the part that must be free before they take more. */
  readonly bufferBytes: number;
  readonly refillPart?: number;
  readonly isWanted?: boolean;
  readonly pinsRows?: boolean;
  readonly isReserved?: boolean;
  readonly isUnderPressure?: boolean;
  readonly countsOnlyUnderPressure?: boolean;
  readonly pendingBytes?: number;
}

/** Sends an endless response for 20 minutes. @returns the second in which its reader is evicted; null if it stays */
function evictedAt(scene: Scene): number | null {
  const { bytesPerSecond, bufferBytes, refillPart = 1, pendingBytes = 1 } = scene;
  const { isWanted = false, pinsRows = false, isUnderPressure = false, countsOnlyUnderPressure = false } = scene;
  const monitor = new ClientMonitor({ ...LIMITS, isUnderPressure });
  let isEvicted = false;
  const queue = {
    remote: '',
    pendingBytes,
    countsOnlyUnderPressure,
    progressBytes: bufferBytes,
    evict: () => (isEvicted = true),
  };
  const reader = new ClientReader(queue);
  reader.holding = { isWanted, pinsRows };
  reader.isReserved = scene.isReserved ?? false;
  monitor.track(reader);
  let readBytes = 0;
  for (let second = 1; second <= 1200; second++) {
    readBytes = Math.min(queue.progressBytes, readBytes + bytesPerSecond);
    const freeBytes = bufferBytes - (queue.progressBytes - readBytes);
    if (freeBytes >= bufferBytes * refillPart) queue.progressBytes += freeBytes;
    monitor.check(1000 * second);
    if (isEvicted) return second;
  }
  return null;
}

test('a client that reads 4 KB a second keeps its call while others wait, in whatever bursts it takes its bytes', () => {
  const anyClient = fc.record({
    bytesPerSecond: fc.oneof(fc.integer({ min: 4000, max: 10_000 }), fc.integer({ min: 4000, max: 1e6 })),
    bufferBytes: fc.integer({ min: 1000, max: 1 << 20 }),
    refillPart: fc.constantFrom(0.01, 1 / 3, 1 / 2, 1),
  });
  const isKept = (client: Scene) => evictedAt({ ...client, isWanted: true, pinsRows: true }) === null;
  check(fc.property(anyClient, isKept), { runs: 100 });
});

test.each<[string, Partial<Scene>, number | null]>([
  ['after 20 seconds if others wait for its memory', { isWanted: true }, 20],
  ['after 20 seconds if the queues are over their limit', { pendingBytes: 1.5e6 }, 20],
  ['after five minutes if it pins rows', { pinsRows: true }, 301],
  ['never if it is in nobody’s way', {}, null],
  ['never for pressure alone, while the queues are within their limit', { isUnderPressure: true }, null],
  ['never if its chunk can be read again', { isUnderPressure: true, pendingBytes: 1.5e6, isReserved: true }, null],
  ['never over HTTP/1.1 while the process has room', LARGE_JSON_STREAM, null],
  ['after 20 seconds over HTTP/1.1 under pressure', { ...LARGE_JSON_STREAM, isUnderPressure: true }, 20],
  ['never while the member has nothing for it', { isWanted: true, pinsRows: true, pendingBytes: 0 }, null],
])('a client that takes nothing loses its call %s', (_, scene, second) => {
  expect(evictedAt({ bytesPerSecond: 0, bufferBytes: 64 << 10, ...scene })).toBe(second);
});

test('stalled connections leave a reading one a large window, and are reset only as far as the room is needed', () => {
  const monitor = new ClientMonitor(LIMITS);
  let resets = 0;
  const open = () => new SendWindow(monitor, '', () => resets++);
  const fill = (window: SendWindow): void => {
    while (window.room > 0) window.wrote(Math.min(window.room, 64 << 10));
  };
  const stalled = Array.from({ length: 300 }, open);
  const reading = open();
  for (const window of stalled) fill(window);
  expect(stalled.reduce((sum, { writtenBytes }) => sum + writtenBytes, 0)).toBeLessThan(LIMITS.inFlightBytesMax);
  for (let roundTrip = 0; roundTrip < 40; roundTrip++) {
    reading.acknowledge(reading.writtenBytes);
    fill(reading);
    monitor.check(1000 * roundTrip);
  }
  expect(reading.writtenBytes).toBeGreaterThan(5e6);
  expect(resets).toBe(0);
  for (const window of Array.from({ length: 1000 }, open)) fill(window);
  for (let second = 40; second < 80; second++) monitor.check(1000 * second);
  expect(resets).toBeGreaterThan(0);
  expect(resets).toBeLessThan(100);
});

test('pressure alone resets no stalled connection', () => {
  const monitor = new ClientMonitor({ ...LIMITS, isUnderPressure: true });
  let isReset = false;
  new SendWindow(monitor, '', () => (isReset = true)).wrote(64 << 10);
  for (let second = 0; second < 600; second++) monitor.check(1000 * second);
  expect(isReset).toBe(false);
});

test.each([
  ['one after the other, and freeze at once', 1, 0],
  ['all at the same time, and freeze later', 100, 3000],
])('connections that read a list %s, leave a distant client a large window', (_, atOnce, idleMs) => {
  const monitor = new ClientMonitor(LIMITS);
  const open = () => new SendWindow(monitor, '', () => {});
  const send = (window: SendWindow, upTo: number): void => {
    while (window.room > 0 && window.writtenBytes < upTo) window.wrote(Math.min(window.room, 16 << 10));
  };
  const roundTripsOf = (windows: SendWindow[], bytes: number): number => {
    let roundTrips = 0;
    for (; windows.some(({ writtenBytes }) => writtenBytes < bytes); roundTrips++) {
      for (const window of windows) send(window, bytes);
      for (const window of windows) window.acknowledge(window.writtenBytes);
    }
    return roundTrips;
  };
  const frozen = Array.from({ length: 100 }, open);
  for (let i = 0; i < frozen.length; i += atOnce) roundTripsOf(frozen.slice(i, i + atOnce), 1e6);
  monitor.check(idleMs);
  for (const window of frozen) send(window, 2e6);
  expect(roundTripsOf([open()], 10e6)).toBeLessThan(35);
});
