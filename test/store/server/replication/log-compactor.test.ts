import { expect, it } from 'vitest';
import { nullLogger } from '../../../../src/base/util/interfaces/log.js';
import { LogCompactor } from '../../../../src/store/server/replication/log-compactor.js';

/** A log and a store whose flush ends when the test says so. */
function setUp() {
  const calls: string[] = [];
  let flushed: ((err: Error | null) => void) | null = null;
  const backend = {
    appliedIndex: 0,
    flushedIndex: 10,
    flushedTerm: 1,
    flushedConfState: undefined,
    flush: (cb: (err: Error | null) => void) => {
      calls.push('flush');
      flushed = cb;
    },
  };
  const parts = {
    raftLog: { logBytes: 0, appliedIndex: 0, firstIndex: 1, compact: () => {} } as never,
    backend: backend as never,
    wal: { saveSnapshot: () => calls.push('saveSnapshot'), release: () => calls.push('release') } as never,
    kept: { neededAfter: Number.POSITIVE_INFINITY },
    log: nullLogger,
    env: {
      fatal: (err: Error) => {
        throw err;
      },
    },
  };
  const compactor = new LogCompactor(parts, { snapshotCount: 10, snapshotCatchUpEntries: 0 });
  backend.appliedIndex = 10;
  compactor.check();
  return { calls, compactor, flushDone: () => flushed?.(null) };
}

it('a log compaction records the flushed index in the WAL', () => {
  const { calls, flushDone } = setUp();
  flushDone();
  expect(calls).toEqual(['flush', 'saveSnapshot']);
});

it('a log compaction does not touch the log if its flush ends after the close', () => {
  const { calls, compactor, flushDone } = setUp();
  compactor.stop();
  flushDone();
  expect(calls).toEqual(['flush']);
});
