import { describe, expect, it } from 'vitest';
import type { WatchCreateRequest } from '../../../../src/base/wire/index.js';
import { FilterType } from '../../../../src/base/wire/index.js';
import { Slab } from '../../../../src/base/wire/slab.js';
import type { RevisionEvents } from '../../../../src/store/mvcc/watch/revision-read.js';
import { mayConcern, RevisionRead } from '../../../../src/store/mvcc/watch/revision-read.js';
import type { Watcher } from '../../../../src/store/mvcc/watch/watcher.js';
import { CLOSED } from '../../../../src/store/mvcc/watch/watcher.js';
import { Asked, firstKeys, VALUE } from '../read/support/observed-store.js';
import { Scheduled } from '../read/support/scheduled.js';
import { opDel, opPut } from '../support/requests.js';
import { bytesOf, loneWatcher, showEvent } from './support/watched-store.js';

/** Memory of a read without its plan and events. The put of a `VALUE` has 102 bytes, and 100 more as a buffer. */
const READ = 4096;
const streaming = (init: Partial<WatchCreateRequest> = {}): Watcher =>
  loneWatcher(init, { remote: 'client', delivery: 'streamed' });

function begin(subject: Scheduled, watcher: Watcher, how = {}): Asked<RevisionEvents> {
  const asked = new Asked<RevisionEvents>();
  const all = { compactRev: -1, pieceBytes: 1000, slab: new Slab(), ...how };
  subject.scheduler.add(new RevisionRead(subject.space, watcher, all, subject.scheduler, asked.cb));
  return asked;
}

function run(subject: Scheduled, watcher: Watcher, how = {}): Asked<RevisionEvents> {
  const asked = begin(subject, watcher, how);
  subject.loop.run();
  return asked;
}

function eventsOf({ result }: Asked<RevisionEvents>): string {
  expect([result.count, result.bytes]).toEqual([result.events.length, bytesOf(result.events)]);
  return result.events.map(showEvent).join(' ');
}

/** Revision 3 rewrites k3, deletes and creates k1, creates k4, and rewrites and deletes k2. Revision 4 changes k0 and k3. */
function history(): Scheduled {
  const subject = new Scheduled().write(...['k0', 'k1', 'k2', 'k3'].map((key) => opPut(key, `o${key}`)));
  subject.write(opPut('k3'), opDel('k1'), opPut('k1'), opPut('k4'), opPut('k2'), opDel('k2'), opPut('other'));
  return subject.write(opPut('k0'), opPut('k3')).toDisk();
}

const putsOf = (keys: string[], value = VALUE): Scheduled =>
  new Scheduled({ readSliceKeys: 100 }).write(...keys.map((key) => opPut(key, value)));

describe('the read of one revision for a watcher', () => {
  it.each<[Partial<WatchCreateRequest>, string]>([
    [{}, 'k3@3 -k1@3 k1@3 k4@3 k2@3 -k2@3'],
    [{ prevKv: true }, 'k3@3<ok3 -k1@3<ok1 k1@3 k4@3 k2@3<ok2 -k2@3<ok2'],
    [{ filters: [FilterType.NOPUT] }, '-k1@3 -k2@3'],
    [{ filters: [FilterType.NODELETE] }, 'k3@3 k1@3 k4@3 k2@3'],
    [{ key: 'k3', rangeEnd: '' }, 'k3@3'],
    [{ key: 'k', rangeEnd: '' }, ''],
    [{ key: 'k4', rangeEnd: '\0' }, 'k4@3 other@3'],
  ])('with %j has its events in the order of their changes', (init, events) => {
    expect(eventsOf(run(history(), loneWatcher({ startRevision: 3, ...init })))).toBe(events);
  });

  it('has the previous row of a key that was not the first change of its own revision', () => {
    const subject = new Scheduled().fill(3).write(opDel('k002')).toDisk();
    expect(eventsOf(run(subject, loneWatcher({ startRevision: 3, prevKv: true })))).toBe('-k002@3<vvv');
  });

  it('has only the last change of each key, without previous rows, at the compact revision, and is refused below it', () => {
    const watcher = loneWatcher({ startRevision: 3, prevKv: true });
    expect(eventsOf(run(history(), watcher, { compactRev: 3 }))).toBe('k3@3 k1@3 k4@3 -k2@3');
    expect(run(history(), watcher, { compactRev: 4 }).told).toEqual(['compacted']);
  });

  it('holds a compaction of its revision back until it is planned, and keeps the previous rows', () => {
    const subject = history();
    subject.space.compactRev = 3;
    const asked = begin(subject, loneWatcher({ key: 'k3', rangeEnd: '', startRevision: 3, prevKv: true }));
    expect([2, 3].map((revision) => subject.scheduler.detachBelow(subject.space, revision))).toEqual([true, false]);
    subject.loop.run();
    expect(eventsOf(asked)).toBe('k3@3<ok3');
  });

  it('is refused if a compaction passes it while it waits for memory', () => {
    const subject = putsOf(firstKeys(30)).write(opPut('other'));
    const free = subject.crowd();
    const asked = run(subject, loneWatcher());
    subject.compact(3);
    free();
    subject.loop.run();
    expect(asked.told).toEqual(['compacted']);
  });

  it.each<[string, (watcher: Watcher) => void]>([
    ['its watcher is cancelled', (watcher) => (watcher.state = CLOSED)],
    ['its stream is full', (watcher) => (watcher.stream.full = true)],
  ])('is given up once %s', (_, change) => {
    const [subject, watcher] = [history(), loneWatcher()];
    const asked = begin(subject, watcher);
    change(watcher);
    subject.loop.run();
    expect([asked.told, subject.disk.fetches]).toEqual([['abandoned'], []]);
  });

  it('sorts more events than one slice of the index has', () => {
    const keys = firstKeys(300).reverse();
    expect(eventsOf(run(putsOf(keys, ''), loneWatcher()))).toBe(keys.map((key) => `${key}@2`).join(' '));
  });

  it('takes a turn for each piece', () => {
    const subject = putsOf(firstKeys(9));
    expect([run(subject, loneWatcher(), { pieceBytes: 306 }).result.count, subject.steps]).toEqual([9, 3]);
  });

  it.each([
    [2 ** 31 - 2 ** 20, false, true],
    [2 ** 31 - 2 ** 20 + 1, false, false],
    [2 ** 31 - 2 ** 20 + 1, true, true],
  ])('of %i bytes, with fragment %s, fits into its messages: %s', (bytes, fragment, fits) => {
    // The index claims the size of this row, which is never read. Its event has 12 bytes more.
    const subject = new Scheduled().fill(1);
    subject.space.index.put('huge', 2, 1, 1, 2, bytes - 12);
    const { result } = run(subject, streaming({ key: 'huge', rangeEnd: '', fragment }));
    expect(fits ? result.large?.sizes : result).toEqual(fits ? [bytes] : 'too-large');
  });
});

describe('the streamed events of one revision', () => {
  it.each([
    [305, [2, 2, 1]],
    [306, [3, 2]],
    [1, [1, 1, 1, 1, 1]],
    [509, [4, 1]],
  ])('come in pieces of at most %i bytes, or of one event', (pieceBytes, counts) => {
    const subject = putsOf(firstKeys(5));
    const { result, large } = run(subject, streaming(), { pieceBytes });
    expect([result.count, result.bytes, result.events, large.sizes]).toEqual([5, 510, [], [510]]);
    expect(subject.take(large, counts.length).map(({ length }) => length)).toEqual(counts);
  });

  it('come in pieces of at most the keys of a slice', () => {
    const subject = new Scheduled({ readSliceKeys: 2 }).fill(5);
    const { large } = run(subject, streaming(), { pieceBytes: 509 });
    expect(subject.take(large, 3).map(({ length }) => length)).toEqual([2, 2, 1]);
  });

  it('are given whole if they fit into one piece', () => {
    const { result } = run(putsOf(firstKeys(5)), streaming(), { pieceBytes: 510 });
    expect([result.large, result.events.length]).toEqual([undefined, 5]);
  });
});

describe('the memory for the events of one revision', () => {
  it.each([
    ['no share if they are small', firstKeys(9), []],
    ['40 bytes for each in its plan', firstKeys(10), [READ + 10 * (40 + 202)]],
    ['16 more if they must be sorted', firstKeys(10).reverse(), [READ + 10 * (56 + 202)]],
  ])('is %s', (_, keys, asks) => {
    const subject = putsOf(keys);
    run(subject, loneWatcher());
    expect([subject.asks, subject.held]).toEqual([asks, 0]);
  });

  it('is asked for after the first slice, with room for twice as many', () => {
    const subject = putsOf(firstKeys(300));
    const free = subject.crowd();
    const asked = run(subject, loneWatcher());
    expect([asked.isAnswered, subject.steps, subject.asks]).toEqual([false, 1, [READ + 2 * 256 * 242]]);
    free();
    subject.loop.run();
    expect(asked.result.count).toBe(300);
  });
});

describe('whether a revision may concern a watcher', () => {
  it('is decided by the keys that changed in that very revision', () => {
    const { space } = history();
    const concerns = (key: string): boolean => mayConcern(space, loneWatcher({ key, rangeEnd: '' }), 3, 100);
    expect(['k', 'k0', 'k1', 'k3'].map(concerns)).toEqual([false, false, true, true]);
  });
});
