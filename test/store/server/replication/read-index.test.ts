import { describe, expect, test } from 'vitest';
import { refusal } from '../../../../src/store/server/errors.js';
import { ReadIndexer } from '../../../../src/store/server/replication/read-index.js';
import { mutated } from '../../../support/programs/mutants.js';

type Module = typeof import('../../../../src/store/server/replication/read-index.js');

function setup() {
  const asked: number[] = [];
  const log: string[] = [];
  const indexer = new ReadIndexer((ctx) => asked.push(ctx));
  const add = (name: string, now: number) =>
    indexer.add(
      { ready: (at) => log.push(`${name} ready ${at}`), fail: (err) => log.push(`${name} ${err.code}`) },
      now,
    );
  return { asked, log, indexer, add };
}

describe('rounds of ReadIndex', () => {
  test('drop reads whose call has ended, before and during the round', () => {
    const { asked, log, indexer, add } = setup();
    const call = { deadline: 0, isOver: false };
    const of = (name: string, ctx: { deadline: number; isOver?: boolean }) =>
      indexer.add({ ctx, ready: () => log.push(`${name} ready`), fail: (err) => log.push(`${name} ${err.code}`) }, 0);
    of('short', { deadline: 5 });
    indexer.startRound(10);
    expect(asked).toEqual([]);
    of('canceled', call);
    of('late', { deadline: 300 });
    add('patient', 0);
    indexer.startRound(20);
    call.isOver = true;
    indexer.tick(100, 500, 7000);
    indexer.tick(400, 500, 7000);
    indexer.confirmed(1, 3);
    indexer.applied(3);
    expect(log).toEqual(['short ERR_DEADLINE', 'canceled ERR_CANCELED', 'late ERR_DEADLINE', 'patient ready 20']);
  });

  test('count as slow when they time out, and as failed when the leader changes, as in etcd', () => {
    const { indexer, add } = setup();
    indexer.leaderChanged(0);
    add('a', 0);
    add('b', 0);
    indexer.startRound(0);
    for (let now = 100; now < 7000; now += 100) indexer.tick(now, 500, 7000);
    expect([indexer.slowCount, indexer.failedCount]).toEqual([0, 0]);
    indexer.leaderChanged(6950);
    indexer.tick(7000, 500, 7000);
    expect([indexer.slowCount, indexer.failedCount]).toEqual([1, 1]);
  });

  test('run one at a time, and reads added meanwhile share the next', () => {
    const { asked, log, indexer, add } = setup();
    add('a', 1);
    add('b', 1);
    indexer.startRound(2);
    add('c', 3);
    indexer.startRound(3);
    expect(asked).toEqual([1]);
    indexer.confirmed(1, 10);
    indexer.startRound(4);
    expect(asked).toEqual([1, 2]);
    indexer.applied(9);
    expect(log).toEqual([]);
    indexer.applied(10);
    expect(log).toEqual(['a ready 2', 'b ready 2']);
    indexer.confirmed(2, 10);
    indexer.applied(10);
    expect(log[2]).toBe('c ready 4');
  });

  test('known bug: a late response to an earlier attempt confirms later reads', async () => {
    const log: string[] = [];
    const file = 'store/server/replication/read-index.js';
    const { ReadIndexer: Mutated } = await mutated<Module>('server-late-read-index', file);
    const indexer = new Mutated(() => {});
    const add = (name: string) => indexer.add({ ready: () => log.push(name), fail: () => {} }, 0);
    add('a');
    indexer.startRound(0);
    indexer.leaderChanged(1);
    indexer.confirmed(2, 10);
    add('b');
    indexer.startRound(2);
    indexer.confirmed(1, 5);
    indexer.applied(10);
    expect(log).toEqual(['a', 'b']);
  });

  test('take the response to any attempt of the round, and none to an earlier round', () => {
    const { asked, log, indexer, add } = setup();
    add('a', 0);
    indexer.startRound(0);
    indexer.tick(500, 500, 7000);
    expect(asked).toEqual([1, 2]);
    indexer.confirmed(1, 5);
    indexer.applied(5);
    expect(log).toEqual(['a ready 0']);
    add('b', 700);
    indexer.startRound(700);
    indexer.confirmed(2, 5);
    indexer.applied(5);
    expect(log).toEqual(['a ready 0']);
  });

  test('overlap on a high-latency link, and a response confirms the rounds that began before its request', () => {
    const { asked, log, indexer, add } = setup();
    for (const [name, at] of Object.entries({ a: 0, b: 100, c: 200 })) {
      add(name, at);
      indexer.startRound(at);
    }
    expect(asked).toEqual([1, 2, 3]);
    indexer.confirmed(2, 5);
    indexer.applied(5);
    expect(log).toEqual(['a ready 0', 'b ready 100']);
  });

  test('time out behind a confirmed round whose reads have timed out', () => {
    const { log, indexer, add } = setup();
    for (const [n, name] of ['a', 'b'].entries()) {
      add(name, n * 500);
      indexer.startRound(n * 500);
      indexer.confirmed(n + 1, 99);
    }
    for (const now of [1000, 1500]) indexer.tick(now, 500, 1000);
    expect(log).toEqual(['a ERR_TIMEOUT', 'b ERR_TIMEOUT']);
  });

  test('ignore a response that was meant for the previous process', () => {
    const log: string[] = [];
    const indexer = new ReadIndexer(() => {}, 1000);
    indexer.add({ ready: () => log.push('ready'), fail: () => {} }, 0);
    indexer.startRound(0);
    for (const ctx of [1, 2000]) indexer.confirmed(ctx, 5);
    indexer.applied(5);
    expect(log).toEqual([]);
  });

  test('are retried under a new number when the leader changes', () => {
    const { asked, indexer, add } = setup();
    add('a', 0);
    indexer.startRound(0);
    indexer.leaderChanged(10);
    expect(asked).toEqual([1, 2]);
  });

  test('fail reads that time out while waiting, in flight, or confirmed but not applied', () => {
    const { log, indexer, add } = setup();
    add('confirmed', 0);
    indexer.startRound(0);
    indexer.confirmed(1, 99);
    add('asking', 10);
    indexer.startRound(10);
    add('waiting', 20);
    indexer.tick(1020, 500, 1000);
    expect(log.sort()).toEqual(['asking ERR_TIMEOUT', 'confirmed ERR_TIMEOUT', 'waiting ERR_TIMEOUT']);
    indexer.applied(99);
    expect(log).toHaveLength(3);
  });

  test('fail every read exactly once when the member stops', () => {
    const { log, indexer, add } = setup();
    add('a', 0);
    indexer.startRound(0);
    add('b', 0);
    indexer.failAll(refusal('ERR_STOPPED'));
    indexer.confirmed(1, 1);
    indexer.applied(1);
    expect(log).toEqual(['b ERR_STOPPED', 'a ERR_STOPPED']);
  });
});
