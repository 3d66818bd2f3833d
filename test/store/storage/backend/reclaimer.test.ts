import { describe, expect, test } from 'vitest';
import { Reclaimer } from '../../../../src/store/storage/backend/reclaimer.js';
import { failure, ioError, Outcomes } from './rig.js';
import { ValueRig } from './values/value-rig.js';

function setUp(lack: Error | null = null) {
  const rig = new ValueRig([1]);
  const deadBytes: number[] = [];
  const reclaimer = new Reclaimer(rig.env.log, (bytes) => {
    deadBytes.push(bytes);
    return lack;
  });
  const reclaim = (gte: number, lt: number, dead = 0, store = rig.store): void => {
    reclaimer.reclaim(store, Buffer.of(gte), Buffer.of(lt), dead);
    rig.pass();
  };
  return { rig, reclaimer, reclaim, deadBytes, told: new Outcomes() };
}

const warning = (error: string) => ({ level: 'warn', msg: 'backend could not reclaim space', fields: { error } });

describe('a reclaimer', () => {
  test('frees the value files first, and then compacts the range', () => {
    const { rig, reclaim, deadBytes } = setUp();
    rig.delete([0]);
    reclaim(1, 2, 77);
    reclaim(3, 4);
    expect(rig.take('discard', 'compact')).toEqual(['compact log', 'discard 1', 'compact 01-02', 'compact 03-04']);
    expect([deadBytes, rig.log]).toEqual([[77, 0], []]);
  });

  test('merges the ranges that are asked for during a compaction into one', () => {
    const { rig, reclaim, deadBytes } = setUp();
    const release = rig.hold('compact');
    reclaim(1, 9, 1);
    reclaim(4, 5, 10);
    reclaim(3, 7, 30);
    reclaim(5, 6, 20);
    expect(rig.take('compact')).toEqual(['compact 01-09']);
    release();
    rig.pass();
    expect([rig.take('compact'), deadBytes]).toEqual([['compact 03-07'], [1, 30]]);
  });

  test('answers all waiting purges after one thorough compaction of every row', () => {
    const { rig, reclaimer, reclaim, told } = setUp();
    const release = rig.hold('compact');
    reclaim(1, 2);
    for (const name of ['first', 'second']) reclaimer.purge(rig.store, told.of(name));
    rig.pass();
    reclaim(1, 2);
    release();
    expect(told.list).toEqual([]);
    rig.pass();
    expect(rig.take('compact')).toEqual(['compact 01-02', 'compact 00-ff thorough']);
    expect(told.list).toEqual(['first', 'second']);
  });

  test('drops the waiting work of a store that was replaced', () => {
    const { rig, reclaimer, told } = setUp();
    const other = new ValueRig();
    const release = rig.hold('compact');
    for (const name of ['running', 'waiting']) {
      reclaimer.purge(rig.store, told.of(name));
      rig.pass();
    }
    reclaimer.reclaim(other.store, Buffer.of(3), Buffer.of(4), 0);
    other.pass();
    release();
    expect([told.list, other.take('compact')]).toEqual([['waiting ERR_CLOSED', 'running'], ['compact 03-04']]);
  });

  test('repeats once, at the close of a snapshot, what was asked for while it was open', () => {
    const { rig, reclaimer, reclaim } = setUp();
    const early = reclaimer.hold();
    reclaim(2, 3);
    reclaim(5, 6);
    rig.take();
    reclaimer.hold()();
    expect(rig.calls).toEqual([]);
    early();
    early();
    rig.pass();
    expect(rig.calls).toEqual(['compact 02-06']);
  });

  test('begins no compaction on a disk that is too full, and says so', () => {
    const { rig, reclaimer, reclaim } = setUp(ioError('ENOSPC'));
    reclaim(1, 2);
    expect(rig.log).toEqual([warning('injected ENOSPC')]);
    expect(() => rig.wait((cb) => reclaimer.purge(rig.store, cb))).toThrow(failure('ENOSPC'));
    expect(rig.take('compact')).toEqual([]);
  });

  test('warns of a failed compaction, and goes on with the next', () => {
    const { rig, reclaim } = setUp();
    rig.fail('compact');
    reclaim(1, 2);
    reclaim(3, 4);
    expect([rig.log, rig.calls]).toEqual([[warning('injected EIO')], ['compact 01-02', 'compact 03-04']]);
  });

  test('ends a purge whose value files could not be read', () => {
    const { rig, reclaimer } = setUp();
    rig.fail('next');
    expect(() => rig.wait((cb) => reclaimer.purge(rig.store, cb))).toThrow(failure('EIO'));
    expect(rig.take('compact')).toEqual([]);
  });

  test('leaves a closed store alone, without a warning', () => {
    const { rig, reclaimer, reclaim, told } = setUp();
    const release = rig.hold('compact');
    reclaim(1, 2);
    reclaimer.purge(rig.store, told.of('purged'));
    rig.pass();
    rig.close(rig.store);
    release();
    expect(told.list).toEqual(['purged ERR_CLOSED']);
    expect(rig.take('compact')).toEqual(['compact 01-02']);
    expect(rig.log).toEqual([]);
  });
});
