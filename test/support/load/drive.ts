import type { Call } from '../../../src/tools/bench/connection.js';
import { LoadConnection } from '../../../src/tools/bench/connection.js';
import { Histogram } from '../../../src/tools/bench/histogram.js';
import { arrivals, sleepUntil } from '../../../src/tools/bench/method/slices.js';
import { PATIENCE_MS } from '../time/until.js';

export interface Request {
  path: string;
  message: Buffer;
}

export interface DriveResult {
  done: number;
  failed: number;
  /** Milliseconds from the first request to the last answer. */
  elapsedMs: number;
  latency: Histogram;
}

export interface DriveOptions {
  host: string;
  port: number;
  connections: number;
  durationMs: number;
  /** The n-th request. */
  next: (n: number) => Request;
}

/** Closed loop: each of `streams` per connection sends its next request when it has its answer. */
export async function driveClosed(
  options: DriveOptions & {
    streams: number;
    /** Minimum number of answers to wait for, however long that takes; default 0. */
    atLeast?: number;
  },
): Promise<DriveResult> {
  const { streams, durationMs, next, atLeast = 0 } = options;
  const latency = new Histogram();
  let issued = 0;
  let failed = 0;
  let done = 0;
  let running = true;
  let answeredAt = 0;
  const elapsedMs = await withConnections(options, async (all, fail) => {
    const began = performance.now();
    const issue = (connection: LoadConnection, call: Call) => {
      const { path, message } = next(issued++);
      call.at = performance.now();
      call.gotData = false;
      call.failed = false;
      connection.call(path, message, call);
    };
    for (const connection of all) {
      connection.onEnd = (call) => {
        done++;
        if (call.failed) failed++;
        answeredAt = performance.now();
        latency.record(answeredAt - call.at);
        if (running) issue(connection, call);
      };
      for (let i = 0; i < streams; i++) issue(connection, newCall());
    }
    await Promise.race([delay(durationMs), fail]);
    while (done < atLeast) await Promise.race([delay(5), fail]);
    running = false;
    await drained(all, fail);
    return answeredAt - began;
  });
  return { done, failed, elapsedMs, latency };
}

/**
 * Open loop: requests are due at random moments, whether or not the last one was answered, and their latency counts from
 * when they were due, so that a stall is seen by all that it keeps waiting.
 */
export async function driveAtRate(options: DriveOptions & { perSecond: number }): Promise<DriveResult> {
  const { durationMs, perSecond, next } = options;
  const latency = new Histogram();
  let failed = 0;
  let done = 0;
  const dueMs = arrivals(Math.ceil((durationMs / 1000) * perSecond), perSecond);
  const elapsedMs = await withConnections(options, async (all, fail) => {
    const began = performance.now();
    for (const connection of all) {
      connection.onEnd = (call) => {
        done++;
        if (call.failed) failed++;
        latency.record(performance.now() - call.at);
      };
    }
    const pace = async () => {
      for (const [n, ms] of dueMs.entries()) {
        await sleepUntil(began + ms);
        const { path, message } = next(n);
        all[n % all.length]!.call(path, message, { ...newCall(), at: began + ms });
      }
      await drained(all, fail);
    };
    await Promise.race([pace(), fail]);
    return performance.now() - began;
  });
  return { done, failed, elapsedMs, latency };
}

export function newCall(): Call {
  return { at: 0, tag: 0, gotData: false, failed: false, onData: null };
}

/** Opens the connections, runs the body, closes them. @param body gets a promise that rejects when one breaks */
export async function withConnections<T>(
  { host, port, connections }: { host: string; port: number; connections: number },
  body: (all: LoadConnection[], fail: Promise<never>) => Promise<T>,
): Promise<T> {
  const all = Array.from({ length: connections }, () => new LoadConnection(host, port));
  const fail = new Promise<never>((_, reject) => {
    for (const connection of all) connection.onError = reject;
  });
  fail.catch(() => {}); // whoever races it sees it
  try {
    return await body(all, fail);
  } finally {
    for (const connection of all) connection.close();
  }
}

/** Waits until nothing is in flight, so that the next round finds a server at rest. */
async function drained(all: readonly LoadConnection[], fail: Promise<never>, timeoutMs = PATIENCE_MS): Promise<void> {
  const until = performance.now() + timeoutMs;
  while (all.some((connection) => connection.inFlight > 0)) {
    if (performance.now() > until) throw new Error(`answers are missing after ${timeoutMs} ms`);
    await Promise.race([delay(5), fail]);
  }
}

export function delay(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
