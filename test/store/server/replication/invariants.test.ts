import { describe, expect, test } from 'vitest';
import { encodePutRequest, makePutRequest } from '../../../../src/base/wire/index.js';
import type { Ready } from '../../../../src/store/raft/index.js';
import { Proposals } from '../../../../src/store/server/replication/proposals.js';
import { ReadIndexer } from '../../../../src/store/server/replication/read-index.js';
import { NO_DEADLINE, Serving } from '../requests/members-support.js';

describe('a member stops if its raft', () => {
  /** Puts a key on a leader whose Readys pass through `bug`. @returns why that member has stopped */
  function putWith(bug: (ready: Ready) => void): string | undefined {
    const cluster = new Serving();
    const leader = cluster.lead;
    const { raft } = leader.member!.inside;
    const takeReady = raft.ready.bind(raft);
    raft.ready = () => {
      const ready = takeReady();
      bug(ready);
      return ready;
    };
    const request = { ...makePutRequest(), key: 'k', value: Buffer.from('v') };
    cluster.call(leader, (member, done) => member.put(request, encodePutRequest(request), NO_DEADLINE, done));
    return leader.failure?.message;
  }

  test.each([
    ['lowers the commit index', { commit: 1 }, false, /the written commit index \d+ would fall to 1/],
    ['lowers the term', { term: 0 }, true, /the written term \d+ would fall to 0/],
    ['changes its vote within a term', { vote: 7n }, true, /the vote in term \d+ would change/],
    ['begins a term without a sync', { term: 99 }, false, /a new term or vote would not be synced/],
  ])('%s', (_, change, mustSync, message) => {
    const bug = (ready: Ready): void => {
      if (ready.hardState === null) return;
      ready.hardState = { ...ready.hardState, ...change };
      ready.mustSync = mustSync;
    };
    expect(putWith(bug)).toMatch(message);
  });

  test('asks for no sync of new entries', () => {
    const bug = (ready: Ready): void => {
      ready.mustSync = false;
    };
    expect(putWith(bug)).toMatch('entries would be acknowledged without a sync');
  });

  test('hands out entries that are not committed', () => {
    const bug = (ready: Ready): void => {
      ready.committedEntries = ready.entries;
    };
    expect(putWith(bug)).toMatch('would be applied before its commit');
  });
});

describe('the proposals refuse', () => {
  const done = { ok: () => {}, fail: () => {} };

  test('an id that is still pending', () => {
    const proposals = new Proposals();
    proposals.add(1, Buffer.from('x'), done, 0);
    expect(() => proposals.track(1, done, 0)).toThrow('have the same id');
  });

  test('to submit a write twice', () => {
    const proposals = new Proposals();
    proposals.add(1, Buffer.from('x'), done, 0);
    proposals.release(1, 0);
    expect(() => proposals.take(100, 0)).toThrow('would be submitted again');
  });

  test('to queue a write that has ended', () => {
    const proposals = new Proposals();
    proposals.add(1, Buffer.from('x'), done, 0);
    proposals.applied(1);
    expect(() => proposals.release(1, 0)).toThrow('is not pending');
  });
});

describe('a confirmed read', () => {
  function confirmedAt(index: number) {
    const outcomes: string[] = [];
    const indexer = new ReadIndexer(() => {});
    indexer.add({ ready: () => outcomes.push('ran'), fail: (err) => outcomes.push(err.code) }, 0);
    indexer.startRound(0);
    indexer.confirmed(1, index);
    return { indexer, outcomes };
  }

  test('does not run on a store that has applied less than raft believes', () => {
    const { indexer, outcomes } = confirmedAt(5);
    expect(() => indexer.applied(5, 4)).toThrow('reads up to 5 would run on a store at 4');
    expect(outcomes).toEqual([]);
  });

  test('times out, and stops nothing, if a peer has named an index that is never reached', () => {
    const { indexer, outcomes } = confirmedAt(Number.MAX_SAFE_INTEGER);
    indexer.applied(5, 5);
    indexer.tick(7000, 500, 7000);
    expect(outcomes).toEqual(['ERR_TIMEOUT']);
  });
});
