import { describe, expect, it } from 'vitest';
import type { InitialState, RaftConfig } from '../../../src/store/raft/index.js';
import { Raft, validate } from '../../../src/store/raft/index.js';
import { configOf } from './support/driver.js';
import { entries } from './support/solo.js';

const MIB = 2 ** 20;

describe('the settings of raft', () => {
  it('have the documented defaults', () => {
    expect(validate(configOf())).toMatchObject({
      preVote: true,
      checkQuorum: true,
      maxAppendBytes: MIB,
      maxInflightMessages: 512,
      maxInflightBytes: 64 * MIB,
      maxUncommittedBytes: 256 * MIB,
      maxCommittedBytesPerReady: 16 * MIB,
      tracer: null,
    });
  });

  it('have a window of at least one append by default', () => {
    expect(validate(configOf({ maxAppendBytes: 100 * MIB })).maxInflightBytes).toBe(100 * MIB);
  });

  it.each<keyof RaftConfig>(['maxInflightMessages', 'maxUncommittedBytes', 'maxCommittedBytesPerReady'])(
    'need a whole number of 1 or more for %s',
    (name) => {
      expect(validate({ ...configOf(), [name]: 1 })[name]).toBe(1);
      for (const value of [0, 1.5]) {
        const message = `raft: ${name} must be an integer of 1 or more, not ${value}`;
        expect(() => validate({ ...configOf(), [name]: value })).toThrow(
          expect.objectContaining({ name: 'RaftError', code: 'ERR_RAFT_CONFIG', message }),
        );
      }
    },
  );
});

describe('the state that raft starts from', () => {
  function start(change: Partial<InitialState>): Raft {
    const config = configOf({ log: entries([1, 2]) });
    return new Raft({ ...config, initial: { ...config.initial, ...change } });
  }

  it.each<[string, number, Partial<InitialState>]>([
    ['term', -1, { hardState: { term: -1, vote: 0n, commit: 0 } }],
    ['commit', 0.5, { hardState: { term: 2, vote: 0n, commit: 0.5 } }],
    ['snapshotIndex', -1, { snapshotIndex: -1 }],
    ['snapshotTerm', Number.NaN, { snapshotTerm: Number.NaN }],
    ['applied', 2 ** 53, { applied: 2 ** 53 }],
  ])('is refused if its %s is %d', (name, value, change) => {
    const message = `raft: ${name} is not an index or term: ${value}`;
    expect(() => start(change)).toThrow(expect.objectContaining({ code: 'ERR_RAFT_STATE', message }));
  });

  it('keeps the vote of the term of its last entry', () => {
    expect(start({ hardState: { term: 2, vote: 3n, commit: 0 } }).status().vote).toBe(3n);
  });

  it('keeps a commit index among the entries after a snapshot', () => {
    const hardState = { term: 2, vote: 0n, commit: 12 };
    const raft = start({ hardState, snapshotIndex: 10, snapshotTerm: 1, entries: entries([2, 2, 2], 11), applied: 10 });
    expect(raft.commitIndex).toBe(12);
  });
});
