import { describe, expect, test } from 'vitest';
import type { Epoch } from '../../../../../src/store/storage/backend/values/readers.js';
import { Readers } from '../../../../../src/store/storage/backend/values/readers.js';
import { Outcomes, Rig } from '../rig.js';

function setUp() {
  const rig = new Rig();
  return { rig, readers: new Readers(rig.env.timers), told: new Outcomes() };
}

describe('readers of value files', () => {
  test('are found between the marks around their start, while they last', () => {
    const { readers } = setUp();
    const first = readers.hold();
    const since = readers.mark();
    const second = readers.hold();
    const until = readers.mark();
    readers.hold();
    const end = readers.mark();
    expect([readers.between(0, since), readers.between(since, until)]).toEqual([[first], [second]]);
    expect(readers.between(end, readers.mark())).toEqual([]);
    readers.release(second);
    expect(readers.between(since, until)).toEqual([]);
  });

  test('announce the end of the last reader of a past epoch, and no other end', () => {
    const { readers } = setUp();
    const ended: Epoch[] = [];
    readers.onEnded = (epoch) => ended.push(epoch);
    readers.release(readers.hold());
    const epoch = readers.hold();
    readers.mark();
    readers.release(readers.hold(epoch));
    expect(ended).toEqual([]);
    readers.release(epoch);
    expect(ended).toEqual([epoch]);
  });
});

describe('a wait for readers', () => {
  test('ends at once if all of them began after its mark', () => {
    const { rig, readers, told } = setUp();
    const until = readers.mark();
    readers.holdForSnapshot();
    readers.wait(until, told.of('waited'));
    expect([told.list, rig.timers.size]).toEqual([['waited'], 0]);
  });

  test('ends with the last of them, and leaves no timer', () => {
    const { rig, readers, told } = setUp();
    const epochs = [readers.holdForSnapshot(), readers.hold()];
    readers.wait(readers.mark(), told.of('waited'));
    readers.release(epochs[0]!);
    expect([told.list, readers.hasLate]).toEqual([[], false]);
    readers.release(epochs[1]!);
    readers.release(readers.holdForSnapshot());
    expect([told.list, rig.timers.size]).toEqual([['waited'], 0]);
  });

  test('ends after a second, and nothing waits for the same reader again', () => {
    const { rig, readers, told } = setUp();
    const slow = readers.hold();
    readers.wait(readers.mark(), told.of('first'));
    rig.pass(999);
    readers.wait(readers.mark(), told.of('second'));
    readers.holdForSnapshot();
    expect(told.list).toEqual([]);
    rig.pass(1);
    expect(told.list).toEqual(['first', 'second']);
    expect(readers.hasLate).toBe(true);
    expect(rig.timers.size).toBe(0);
    readers.wait(1, told.of('third'));
    expect(told.list.at(-1)).toBe('third');
    readers.release(slow);
    expect(readers.hasLate).toBe(false);
  });

  test('without a limit outlasts late readers, and ignores newer ones', () => {
    const { rig, readers, told } = setUp();
    readers.whenEnded(told.of('none'));
    const slow = readers.hold();
    readers.whenEnded(told.of('ended'));
    readers.wait(readers.mark(), () => {});
    readers.holdForSnapshot();
    rig.pass(5000);
    expect(told.list).toEqual(['none']);
    readers.release(slow);
    expect(told.list).toEqual(['none', 'ended']);
  });

  test('is answered once, even if the response to another wait ends a reader', () => {
    const { readers, told } = setUp();
    const first = readers.holdForSnapshot();
    readers.whenEnded(() => readers.release(readers.holdForSnapshot()));
    readers.whenEnded(told.of('ended'));
    readers.release(first);
    expect(told.list).toEqual(['ended']);
  });
});
