import { describe, expect, it } from 'vitest';
import { Pacer } from '../../../../src/store/server/replication/pacer.js';
import { VirtualTime } from '../../../support/time/virtual-time.js';

/** A leader's log whose indexes the test moves, and a clock that it advances. */
function setUp() {
  const calls: string[] = [];
  let isStarting = false;
  const raft = {
    lastIndex: 10,
    commitIndex: 10,
    isLazy: false,
    fullRounds: 0,
    lazyReplication: {
      hasUnsent: false,
      setEnabled(isLazy: boolean) {
        raft.isLazy = isLazy;
      },
      sendHeld: () => (isStarting ? raft.fullRounds++ : calls.push('release')),
    },
  };
  const time = new VirtualTime({ startMs: 1000 });
  const pacer = new Pacer(
    time.env() as never,
    raft as never,
    () => calls.push('wake'),
    () => calls.push('save'),
    5,
  );
  return {
    pacer,
    raft,
    calls,
    now: () => time.now,
    timers: () => time.waiting,
    /** Advances the clock by `ms`, and starts a round of one entry every `every` ms, if given. */
    pass(ms: number, every = 0): void {
      if (every === 0) return time.advance(ms);
      for (let passed = 0; passed < ms; passed += every) {
        time.advance(every);
        isStarting = true;
        pacer.roundStarted(time.now);
        isStarting = false;
        pacer.entriesWritten(time.now);
      }
    },
  };
}

describe('what was held back from lazily replicated members', () => {
  it('waits for the next round under load, and is sent alone if none follows', () => {
    const { pacer, raft, calls, now, pass } = setUp();
    pass(20, 1);
    calls.length = 0;
    raft.lazyReplication.hasUnsent = true;
    pacer.turnEnded(now());
    pass(4);
    expect(calls).toEqual([]);
    pass(2);
    expect(calls).toEqual(['release', 'wake']);
  });

  it('is never sent alone while rounds follow each other, and needs one timer in 5 ms', () => {
    const { pacer, raft, calls, now, timers, pass } = setUp();
    pass(20, 1);
    raft.lazyReplication.hasUnsent = true;
    for (let i = 0; i < 100; i++) {
      pass(1, 1);
      pacer.turnEnded(now());
      expect(timers()).toBeLessThanOrEqual(1);
    }
    expect(calls).not.toContain('release');
    raft.lazyReplication.hasUnsent = false;
    pass(20);
    expect(timers()).toBe(0);
    expect(calls).not.toContain('release');
  });
});

describe('members without local clients', () => {
  it('are replicated lazily from 200 rounds a second on', () => {
    const { raft, pass } = setUp();
    pass(200, 6);
    expect(raft.isLazy).toBe(false);
    pass(200, 4);
    expect(raft.isLazy).toBe(true);
  });

  it('get everything again soon after a burst', () => {
    const { raft, pass } = setUp();
    pass(100, 1);
    pass(100, 10);
    expect(raft.isLazy).toBe(false);
  });

  it('get a round every 10 ms', () => {
    const { raft, pass } = setUp();
    pass(100, 1);
    expect(raft.fullRounds).toBe(10);
  });

  it('get every round that starts before the last one is committed', () => {
    const { raft, pass } = setUp();
    raft.lastIndex++;
    pass(100, 2);
    expect(raft.fullRounds).toBe(50);
  });
});

describe('the commit index in our own log', () => {
  it('is written with the next round', () => {
    const { pacer, calls, now, pass } = setUp();
    for (let i = 0; i < 50; i++) {
      pass(i % 2 === 0 ? 1 : 40, 40);
      pacer.commitMoved(now());
      pacer.turnEnded(now());
    }
    expect(calls).not.toContain('save');
  });

  it('is written alone, and once, in the first turn after 100 ms without a round', () => {
    const { pacer, calls, now, pass } = setUp();
    pacer.commitMoved(now());
    const savesAfter = (ms: number): number => {
      pass(ms);
      pacer.turnEnded(now());
      return calls.filter((call) => call === 'save').length;
    };
    expect([99, 1, 100].map(savesAfter)).toEqual([0, 1, 1]);
  });
});
