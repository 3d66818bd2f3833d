import { describe, expect, it } from 'vitest';
import { encodeKeyValue, makeKeyValue } from '../../../../src/base/wire/index.js';
import { Change, EventSlabs } from '../../../../src/store/mvcc/watch/change.js';
import { ChangeList } from '../../../../src/store/mvcc/watch/change-list.js';
import { EventLog } from '../../../../src/store/mvcc/watch/event-log.js';
import { ObservedStore, VALUE } from '../read/support/observed-store.js';
import { showEvent } from './support/watched-store.js';

/** Makes a row of 98 bytes, whose event has 102 bytes, or 203 with a previous row. */
const rowAt = (modRevision: number): Buffer =>
  encodeKeyValue({
    ...makeKeyValue(),
    key: 'k000',
    createRevision: 2,
    modRevision,
    version: 1,
    value: Buffer.from(VALUE),
  });
const BEFORE = { main: 2, sub: 0, size: 98 };
/** Memory of a change of that row: 384 bytes of objects, the key and the event. */
const CHANGE_BYTES = 384 + 4 + 102;
const changeAt = (main: number): Change => new Change('k000', main, rowAt(main), BEFORE, new EventSlabs());

describe('a change', () => {
  it('tells the memory that it holds, and the memory that its previous row will add', () => {
    const change = changeAt(3);
    expect([change.bytes, change.lackingBytes]).toEqual([CHANGE_BYTES, 0]);
    change.lacksPrevious = true;
    expect(change.lackingBytes).toBe(102 + 98);
    change.setPrevious(rowAt(2));
    expect([change.bytes, change.lackingBytes]).toEqual([CHANGE_BYTES + 203, 0]);
  });

  it('has its event with the previous row only once that is set, and without it at any time', () => {
    const change = changeAt(3);
    const plain = Buffer.from(change.event(false, -1)!);
    expect(change.event(true, -1)).toBeNull();
    change.setPrevious(rowAt(2));
    expect([2, 3].map((compactRev) => showEvent(change.event(true, compactRev)!))).toEqual(['k000@3<vvv', 'k000@3']);
    expect(change.event(false, -1)).toEqual(plain);
  });
});

describe('the changes of a transaction', () => {
  it('are not recorded while no stream is open', () => {
    const list = new ChangeList(1e6, () => true);
    list.begin(false);
    const isWanted = list.add(new ObservedStore().fill(1).space, 'k000', rowAt(3), BEFORE);
    expect([list.isRecording, isWanted, list.take()]).toEqual([false, false, null]);
  });

  it.each([
    ['take a wanted previous row from memory', true, false, 'k000@3<vvv', false],
    ['note that a wanted previous row is on the disk', true, true, null, true],
    ['leave out a previous row that nobody wants', false, false, null, false],
  ])('%s', (_, isWanted, isOnDisk, event, lacksPrevious) => {
    const subject = new ObservedStore().fill(1);
    if (isOnDisk) subject.toDisk();
    const list = new ChangeList(1e6, () => isWanted);
    list.begin(true);
    expect([list.isRecording, list.add(subject.space, 'k000', rowAt(3), BEFORE)]).toEqual([true, isWanted]);
    const change = list.take()![0]!;
    const full = change.event(true, -1);
    expect([full && showEvent(full), change.lacksPrevious, list.isRecording]).toEqual([event, lacksPrevious, false]);
  });

  it.each([
    [2, 2 * (CHANGE_BYTES + 200), 2],
    [2, 2 * (CHANGE_BYTES + 200) - 1, undefined],
    [1, 1, 1],
  ])('are bounded with the rows that they lack: of %i changes in %i bytes, %s are kept', (count, bytesMax, kept) => {
    const { space } = new ObservedStore().fill(1).toDisk();
    const list = new ChangeList(bytesMax, () => true);
    for (const _transaction of [1, 2]) {
      list.begin(true);
      for (let i = 0; i < count; i++) list.add(space, 'k000', rowAt(3), BEFORE);
      expect(list.take()?.length).toBe(kept);
    }
  });
});

describe('the event log', () => {
  /** Makes a log that was given the revisions from 5 to 8. Revision 7 was not recorded. */
  function logOf(revisionsMax: number, bytesMax: number): EventLog {
    const log = new EventLog(revisionsMax, bytesMax, 4);
    for (const main of [5, 6, 7, 8]) log.push(main, main === 7 ? null : [changeAt(main)]);
    return log;
  }

  it.each([
    [4, 3 * CHANGE_BYTES, 5, 3],
    [3, 3 * CHANGE_BYTES, 6, 2],
    [4, 3 * CHANGE_BYTES - 1, 6, 2],
    [4, CHANGE_BYTES - 1, 9, 0],
    [0, 3 * CHANGE_BYTES, 9, 0],
  ])('of %i revisions and %i bytes begins at revision %i', (revisionsMax, bytesMax, first, changes) => {
    const log = logOf(revisionsMax, bytesMax);
    expect([log.first, log.bytes]).toEqual([first, changes * CHANGE_BYTES]);
  });

  it('drops its oldest revisions when it is made smaller, and keeps to the new size', () => {
    const log = logOf(10, 1e6);
    log.resize(2 * CHANGE_BYTES);
    expect([log.first, log.at(6)![0]!.main, log.at(7)]).toEqual([6, 6, null]);
    log.push(9, [changeAt(9)]);
    expect(log.first).toBe(7);
  });

  it('begins again after the revisions that it skips', () => {
    const log = logOf(10, 1e6);
    log.skip(20);
    log.push(21, [changeAt(21)]);
    expect([log.first, log.bytes, log.at(21)![0]!.main]).toEqual([21, CHANGE_BYTES, 21]);
  });

  it('stops the member rather than have a gap', () => {
    expect(() => logOf(10, 1e6).push(10, [])).toThrow('event log: not the next revision');
  });
});
