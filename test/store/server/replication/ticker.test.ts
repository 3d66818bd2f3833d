import { describe, expect, it } from 'vitest';
import { nullLogger } from '../../../../src/base/util/interfaces/log.js';
import { Ticker } from '../../../../src/store/server/replication/ticker.js';
import { VirtualTime } from '../../../support/time/virtual-time.js';

const HEARTBEAT = 100;

/** A ticker, the times of its ticks and wakes, and a clock that the test advances by milliseconds. */
function setUp({ isLeader = false } = {}) {
  const elections: number[] = [];
  const ticks: number[] = [];
  const wakes: number[] = [];
  const time = new VirtualTime({ startMs: 1000 });
  const set = (ms: number, fn: () => void) =>
    time.set(ms, () => {
      wakes.push(time.now);
      fn();
    });
  const env = {
    clock: time.clock,
    timers: { set, clear: time.clear },
    fatal: (err: Error) => {
      throw err;
    },
  };
  const raft = { isLeader, tick: () => void elections.push(time.now) };
  const ticker = new Ticker({ ...env, log: nullLogger } as never, raft, HEARTBEAT, [
    { tick: (at) => void ticks.push(at) },
  ]);
  ticker.start();
  const pass = (ms: number): void => time.advance(ms);
  const heartbeats = (count: number, every = HEARTBEAT + 1): void => {
    for (let i = 0; i < count; i++) {
      pass(every);
      ticker.heartbeat();
    }
  };
  return { ticker, elections, ticks, wakes, pass, heartbeats, now: () => time.now };
}

describe('a ticker', () => {
  it('ticks every heartbeat interval by itself', () => {
    const { ticks, pass } = setUp();
    pass(1000);
    expect(ticks).toEqual([1000, 1100, 1200, 1300, 1400, 1500, 1600, 1700, 1800, 1900, 2000]);
  });

  it('ticks with the heartbeats of a leader, and then seldom wakes by itself', () => {
    const { ticks, wakes, heartbeats } = setUp();
    heartbeats(3);
    ticks.length = 0;
    wakes.length = 0;
    heartbeats(30);
    expect(ticks).toHaveLength(30);
    expect(wakes.length).toBeLessThanOrEqual(16);
  });

  it('ticks once for heartbeats that arrive together', () => {
    const { ticker, ticks, pass } = setUp();
    pass(99);
    for (let i = 0; i < 5; i++) ticker.heartbeat();
    expect(ticks).toHaveLength(2);
  });

  it('counts all intervals of an election timeout when the heartbeats end', () => {
    const { elections, heartbeats, pass } = setUp();
    heartbeats(10);
    elections.length = 0;
    pass(10 * HEARTBEAT);
    expect(elections).toHaveLength(10);
  });

  it('ticks at once when the leader may be gone, and each interval from then on', () => {
    const { ticker, ticks, heartbeats, pass, now } = setUp();
    heartbeats(10);
    pass(150);
    ticks.length = 0;
    const from = now();
    ticker.hurry();
    pass(202);
    expect(ticks).toEqual([from, from + 100, from + 200]);
  });

  it('counts the late heartbeats of a leader', () => {
    const { ticker, pass } = setUp({ isLeader: true });
    pass(1000);
    expect(ticker.lateHeartbeats).toBe(0);
    expect(ticker.lag.quantile(1)).toBe(0);
  });

  it('does not tick after its end', () => {
    const { ticker, ticks, pass } = setUp();
    ticker.stop();
    ticker.heartbeat();
    pass(500);
    expect(ticks).toHaveLength(1);
  });
});
