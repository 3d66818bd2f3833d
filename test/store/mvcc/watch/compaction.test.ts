import { describe, expect, it } from 'vitest';
import type { MvccOptions } from '../../../../src/store/mvcc/index.js';
import { numbers, VALUE } from '../read/support/observed-store.js';
import { opDel } from '../support/requests.js';
import { plainEvent } from '../support/watch-log.js';
import { WatchedStore } from './support/watched-store.js';

/** Makes a store whose revision 2 has 200 keys. Deleting them all is a large revision. */
function filled(options: MvccOptions = {}): WatchedStore {
  return new WatchedStore({ readChunkBytes: 1000, ...options }).fill(200).toDisk();
}

/** Lets so many seconds pass. */
function pass(subject: WatchedStore, seconds: number): void {
  for (const second of numbers(1, seconds)) {
    subject.hub.tick(second * 1000);
    subject.loop.run();
  }
}

describe('a compaction that overtakes watchers (W6)', () => {
  it('finishes without waiting for their clients, which get every event and previous value afterwards', () => {
    const subject = filled();
    const socket = subject.connect({ prevKv: true });
    socket.freeze();
    subject.put('k', '1').write(opDel('k', 'l')).put('k', '2');
    const first = subject.compact();
    const second = subject.put('k', '3').compact();
    subject.loop.run();
    subject.toDisk();
    expect({ first, second }).toEqual({ first: { isDone: true }, second: { isDone: true } });
    socket.thaw();
    subject.loop.run();
    expect(socket.chunks.flat().map((event) => plainEvent(event).prev)).toEqual(['1', ...new Array(200).fill(VALUE)]);
    expect(socket.events.map(plainEvent)).toMatchObject([{ value: '1' }, { value: '2' }, { value: '3', prev: '2' }]);
    expect(subject.disk.openViews).toBe(0);
  });

  it('cancels one whose client has stalled, and lets go of its rows', () => {
    const subject = filled();
    let hasStalled = false;
    const client = subject
      .open({ reader: { mustYield: () => hasStalled } })
      .watch()
      .stall();
    subject.put('k', '', 3).compact();
    pass(subject, 29);
    expect({ said: client.said(), views: subject.disk.openViews }).toEqual({ said: [], views: 1 });
    hasStalled = true;
    subject.hub.tick(30_000);
    expect({ said: client.said(), views: subject.disk.openViews }).toEqual({
      said: ['0 @0 canceled compacted 5'],
      views: 0,
    });
  });

  it('cancels at once one whose client had stopped reading before', () => {
    const subject = filled();
    const client = subject
      .open({ reader: { mustYield: () => true } })
      .watch()
      .stall();
    pass(subject.put('k', '', 3), 30);
    subject.compact();
    expect(client.said()).toEqual(['0 @0 canceled compacted 5']);
    expect(subject.disk.viewsOpened).toBe(0);
  });

  it('keeps one whose stream stays full for minutes while its client is reading', () => {
    const subject = filled();
    const client = subject
      .open({ reader: { mustYield: () => false } })
      .watch()
      .stall();
    subject.put('k', '', 3).compact();
    pass(subject, 300);
    expect(client.resume().said()).toEqual(['0 @5 k@3 k@4 k@5']);
  });

  it('cancels one that still reads from before an earlier compaction, if 64 MiB were put since that', () => {
    const subject = filled();
    const client = subject.watch().stall();
    subject.put('k', '', 2).compact();
    subject.loop.run();
    subject.put('other', 'x'.repeat(1 << 20), 63).compact();
    expect(client.said()).toEqual([]);
    subject.put('other', 'x'.repeat(1 << 20)).compact();
    expect(client.said()).toEqual(['0 @0 canceled compacted 68']);
    expect(subject.disk.openViews).toBe(0);
  });

  describe('without memory for the plans of all of them', () => {
    function overtaken() {
      const subject = filled({ watchPlanBytes: 1000, readSliceKeys: 10 });
      const sockets = numbers(0, 5).map((n) => subject.connect({ rangeEnd: `l${n}` }));
      const outcomes = () =>
        sockets.map(({ parts, chunks }) => (parts.at(-1)!.canceled ? 'cancelled' : chunks.flat().length));
      const compaction = subject.write(opDel('k', 'l')).put('other').compact();
      return { subject, sockets, compaction, outcomes };
    }

    it('waits while they read in turns', () => {
      const { subject, compaction, outcomes } = overtaken();
      subject.loop.run();
      expect({ ...compaction, outcomes: outcomes() }).toEqual({ isDone: true, outcomes: new Array(5).fill(200) });
    });

    it('waits for ten seconds at most', () => {
      const { subject, sockets, compaction, outcomes } = overtaken();
      for (const socket of sockets) socket.freeze();
      subject.loop.run();
      pass(subject, 9);
      expect(compaction.isDone).toBe(false);
      subject.hub.tick(10_000);
      subject.loop.run();
      expect(compaction.isDone).toBe(true);
      expect(outcomes().filter((outcome) => outcome === 'cancelled')).toHaveLength(4);
    });
  });
});
