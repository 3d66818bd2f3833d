import fc from 'fast-check';
import { expect, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/log.js';
import type { LargeRows } from '../../../src/store/mvcc/index.js';
import { LargeAnswer } from '../../../src/store/rpc/streaming/large-answer.js';
import { check } from '../../support/fc.js';
import { VirtualTime } from '../../support/virtual-time.js';

interface Client {
  readonly bytesPerSecond: number;
  /** Bytes that the buffers between the member and the client hold. */
  readonly bufferBytes: number;
  /** Part of the buffers that must be free before the socket takes more. */
  readonly refillPart?: number;
  readonly othersWait: boolean;
  readonly waitsForDisk?: boolean;
}

/** Sends an endless answer for 20 minutes. @returns the second in which it is broken off; null if it goes on */
function brokenOffAt({ bytesPerSecond, bufferBytes, refillPart = 1, othersWait, waitsForDisk }: Client): number | null {
  const timers = new VirtualTime();
  const seen = { isAborted: false, isClosed: false };
  const rows: LargeRows = {
    sizes: [1e12],
    isWanted: othersWait,
    next: (cb) => cb(null, [Buffer.alloc(9)]),
    close: () => (seen.isClosed = true),
  };
  const sink = {
    sentBytes: bufferBytes,
    hasUnsent: waitsForDisk !== true,
    frame: () => {},
    rows: () => false,
    end: () => {},
    abort: () => (seen.isAborted = true),
  };
  new LargeAnswer({ timers, log: nullLogger } as never, '', rows, (piece) => Buffer.concat(piece)).start(sink);
  let readBytes = 0;
  for (let second = 1; second <= 1200; second++) {
    readBytes = Math.min(sink.sentBytes, readBytes + bytesPerSecond);
    const freeBytes = bufferBytes - (sink.sentBytes - readBytes);
    if (freeBytes >= bufferBytes * refillPart) sink.sentBytes += freeBytes;
    timers.advance(1000);
    if (!seen.isAborted) continue;
    expect({ isClosed: seen.isClosed, timers: timers.waiting }).toEqual({ isClosed: true, timers: 0 });
    return second;
  }
  return null;
}

test('a client that keeps reading keeps its answer while others wait, in whatever bursts its socket drains', () => {
  const anyClient = fc.record({
    bytesPerSecond: fc.oneof(fc.integer({ min: 4000, max: 10_000 }), fc.integer({ min: 4000, max: 1e6 })),
    bufferBytes: fc.integer({ min: 1000, max: 1 << 20 }),
    refillPart: fc.constantFrom(0.01, 1 / 3, 1 / 2, 1),
    othersWait: fc.constant(true),
  });
  check(
    fc.property(anyClient, (client) => brokenOffAt(client) === null),
    { runs: 100 },
  );
});

test.each([true, false])('a trickle of ten bytes a second keeps an answer alive (others wait: %s)', (othersWait) => {
  expect(brokenOffAt({ bytesPerSecond: 10, bufferBytes: 10, othersWait })).toBe(null);
});

test('a client that has stopped loses its answer after 20 seconds if others wait, and else after five minutes', () => {
  const frozen = { bytesPerSecond: 0, bufferBytes: 64 << 10 };
  expect(brokenOffAt({ ...frozen, othersWait: true })).toBe(20);
  expect(brokenOffAt({ ...frozen, othersWait: false })).toBe(301);
});

test('a client is not blamed while the member waits for its own disk', () => {
  expect(brokenOffAt({ bytesPerSecond: 0, bufferBytes: 1000, othersWait: true, waitsForDisk: true })).toBe(null);
});
