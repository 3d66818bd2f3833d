import { describe, expect, it } from 'vitest';
import type { MvccOptions } from '../../../../src/store/mvcc/index.js';
import { keyAt, numbers, VALUE } from '../read/support/observed-store.js';
import { opDel, opPut } from '../support/requests.js';
import { plainEvent } from '../support/watch-log.js';
import { bytesOf, WatchedStore } from './support/watched-store.js';

/** Makes a store whose revision 2 has 200 keys of 100 bytes, on the disk alone. */
function filled(options: MvccOptions = {}): WatchedStore {
  return new WatchedStore(options).fill(200).toDisk();
}

describe('the rows that late watchers read', () => {
  it('are those of their own events, however much else the store has changed', () => {
    const subject = new WatchedStore();
    for (const n of numbers(0, 600)) subject.put(keyAt(n % 100), VALUE);
    const client = subject.toDisk().watch({ key: keyAt(7), rangeEnd: keyAt(9), startRevision: 300 });
    const events = client.events();
    expect({ events: events.length, rows: subject.disk.rowsFetched }).toEqual({ events: 6, rows: 6 });
  });

  it('are read once for all watchers that need them, even if their ranges and starts differ', () => {
    const subject = filled().write(opDel('k', 'l')).toDisk();
    const clients = numbers(0, 30).map((n) => subject.watch({ rangeEnd: `l${n}`, startRevision: 2 + (n % 2) }));
    const counts = new Set(clients.map((client) => client.events().length));
    expect({ counts, rows: subject.disk.rowsFetched }).toEqual({ counts: new Set([400, 200]), rows: 400 });
  });

  it('do not include those that a filter drops', () => {
    const subject = filled()
      .write(opDel(keyAt(5)))
      .toDisk();
    expect(subject.watch({ startRevision: 2, filters: [0] }).said()).toEqual(['0 @3 -k005@3']);
    expect(subject.disk.rowsFetched).toBe(1);
  });

  it('are none if a full stream has missed only the last revisions', () => {
    const subject = new WatchedStore();
    const client = subject.watch().stall();
    subject.put('k', 'x'.repeat(100_000), 20).toDisk();
    const events = client.resume().events();
    expect({ events: events.length, rows: subject.disk.rowsFetched }).toEqual({ events: 20, rows: 0 });
  });

  it('include those of the last revisions once a stream has been full for two seconds', () => {
    const rowsReadAfter = (seconds: number): number => {
      const subject = new WatchedStore();
      const client = subject.watch().stall();
      subject.put('k', 'x'.repeat(100_000), 20).toDisk();
      for (let second = 1; second <= seconds; second++) subject.store.watch.tick(second * 1000);
      expect(client.resume().events()).toHaveLength(20);
      return subject.disk.rowsFetched;
    };
    expect(rowsReadAfter(1)).toBe(0);
    expect(rowsReadAfter(2)).toBe(20);
  });

  it('are read without blocking, and a chunk at a time', () => {
    const subject = filled({ readChunkBytes: 1000 });
    for (const n of numbers(0, 200)) subject.write(opDel(keyAt(n)));
    const events = subject.toDisk().watch({ startRevision: 3, prevKv: true }).events();
    expect(events.map((event) => plainEvent(event).prev)).toEqual(new Array(200).fill(VALUE));
    expect(subject.disk.blockingReads).toBe(0);
    expect(Math.max(...subject.disk.fetches.map(({ length }) => length))).toBeLessThan(50);
  });

  it('stop the member if they cannot be read', () => {
    const subject = filled();
    const failure = subject.disk.fail();
    const said = subject.watch({ startRevision: 2 }).said();
    expect({ said, errors: subject.errors }).toEqual({ said: [], errors: [failure] });
  });
});

it('the responses of a replay end with the revision that fills their megabyte (W5)', () => {
  const subject = new WatchedStore().put('k', 'x'.repeat(300_000), 9);
  const client = subject.watch({ startRevision: 2 });
  expect(client.said()).toEqual(['0 @5 k@2 k@3 k@4 k@5', '0 @9 k@6 k@7 k@8 k@9', '0 @10 k@10']);
});

it('the responses of a replay of small events end with the revision that fills their thousand', () => {
  const subject = new WatchedStore();
  for (let i = 0; i < 9; i++) subject.fill(300, '');
  const client = subject.watch({ startRevision: 2 });
  subject.loop.run();
  expect(client.sink.parts.map(({ events }) => events.length)).toEqual([1200, 1200, 300]);
});

it('a narrow watcher gets its events from among thousands of recent changes of other keys', () => {
  const subject = new WatchedStore();
  subject.watch({ key: 'other', rangeEnd: '' }).stall();
  subject.put('other').put('k').put('other', '', 3000).put('k');
  expect(subject.watch({ startRevision: 2 }).said()).toEqual(['0 @3004 k@3 k@3004']);
});

it('a watcher that is slightly behind does not wait for the end of a long replay', () => {
  const subject = new WatchedStore({ readChunkBytes: 100 }).put('k', VALUE, 100).put('kz').toDisk();
  const client = subject.watch({ startRevision: 2 }).watch({ key: 'kz', startRevision: 2 });
  expect(client.said().indexOf('1 @102 kz@102')).toBeLessThan(3);
});

it('a revision with many events for many watchers is sent over several turns', () => {
  const subject = filled();
  const clients = numbers(0, 600).map(() => subject.watch());
  subject.write(opDel('k', 'l'));
  expect(clients.filter(({ sink }) => sink.parts.length === 0).length).toBeGreaterThan(50);
  expect(new Set(clients.map((client) => client.events().length))).toEqual(new Set([200]));
});

describe('a large revision', () => {
  const small = { readChunkBytes: 1000 };

  it('comes in chunks that fit into a read and into a fragment, and all watchers share their bytes', () => {
    const subject = filled({ ...small, watchFragmentBytes: 900 });
    const sockets = [subject.connect({ prevKv: true }), subject.connect({ prevKv: true, fragment: true })];
    subject.write(opDel('k', 'l')).loop.run();
    const [first, second] = sockets.map(({ chunks }) => chunks.flat());
    expect(Math.max(...sockets[0]!.chunks.map(bytesOf))).toBeLessThan(900);
    expect(first!.filter((event, i) => event === second![i])).toHaveLength(200);
    expect(subject.hub.eventsSent).toBe(400);
  });

  it('is read only as fast as the client takes it', () => {
    const subject = filled(small);
    const socket = subject.connect({ prevKv: true });
    socket.freeze();
    subject.write(opDel('k', 'l')).loop.run();
    socket.read();
    subject.loop.run();
    expect(subject.disk.rowsFetched).toBe(socket.chunks[0]!.length);
  });

  it('leaves the watchers of other keys live', () => {
    const subject = filled(small);
    subject
      .watch()
      .watch({ key: keyAt(5), rangeEnd: '' })
      .watch({ key: 'a', rangeEnd: 'k' });
    subject.write(opDel('k', 'l'));
    expect(subject.hub.unsyncedCount).toBe(2);
  });

  it('counts as a response, so that no progress is notified in that interval (W8)', () => {
    const subject = filled(small);
    const client = subject.open({ delivery: 'streamed' }, { progressIntervalMs: 100 }).watch({ progressNotify: true });
    subject.write(opDel('k', 'l')).loop.run();
    subject.hub.tick(100);
    expect(client.said()).toEqual(['0 @3 large']);
  });

  it('is sent to its end from the old rows if a snapshot is installed meanwhile (W9)', () => {
    const subject = filled(small);
    const snapshot = filled().write(opDel('k', 'l')).put('k').snapshot(subject.loop);
    const socket = subject.connect({ prevKv: true });
    socket.freeze();
    subject.write(opDel('k', 'l')).loop.run();
    subject.restore(snapshot);
    socket.thaw();
    subject.loop.run();
    const seen = { large: socket.chunks.flat().length, later: socket.events.length, views: subject.disk.openViews };
    expect(seen).toEqual({ large: 200, later: 1, views: 0 });
  });

  it('ends with an error, and keeps no view open, when the store closes', () => {
    const subject = filled(small);
    const client = subject.open({ delivery: 'streamed' }).watch();
    subject.write(opDel('k', 'l')).compact();
    subject.loop.run();
    subject.store.close();
    expect(() => subject.take(client.sink.parts[0]!.large!, 1)).toThrow('closed');
    expect(subject.disk.openViews).toBe(0);
  });

  it('cancels a watcher for which it exceeds the largest message, and names the way out', () => {
    const subject = new WatchedStore({ readChunkBytes: 10 });
    const client = subject.open({ delivery: 'streamed' }).watch();
    // The index claims the size of this row, which is never read.
    subject.fill(3).space.index.put('khuge', 2, 3, 1, 2, 2 ** 31 - 1000);
    expect(client.said()).toEqual([expect.stringMatching(/canceled .*2 GiB: watch with fragment, or without prev_kv/)]);
  });
});

describe('a live revision whose previous rows are on the disk', () => {
  it('is sent after their fetch, and later revisions and progress wait behind it (W4, W7)', () => {
    const subject = filled();
    const client = subject.watch({ prevKv: true });
    subject.write(opPut('knew'), opDel('k001')).put('knext');
    client.stream.progress();
    expect(client.saidAtOnce()).toEqual([]);
    expect(client.said()).toEqual(['0 @3 knew@3 -k001@3<vvv', '0 @4 knext@4', '-1 @4']);
    expect(subject.disk.blockingReads).toBe(0);
  });

  it('needs no fetch if no open watcher of that key wants them', () => {
    const subject = filled();
    const client = subject.watch({ prevKv: true }).watch().watch({ key: 'k001', rangeEnd: '', prevKv: true });
    client.stream.cancel(0);
    subject.put('k000');
    expect(client.saidAtOnce()).toEqual(['0 @2 canceled', '1 @3 k000@3']);
  });

  it('holds back a progress notification that would be below the creation of its watcher (W8)', () => {
    const subject = filled();
    subject.watch({ prevKv: true });
    const late = subject.put('k000').open({}, { progressIntervalMs: 100 }).watch({ progressNotify: true });
    subject.hub.tick(100);
    expect(late.said()).toEqual([]);
    subject.hub.tick(200);
    expect(late.said()).toEqual(['0 @3']);
  });

  it('does not let more revisions wait than fit into the event log while the disk hangs', () => {
    const subject = filled({ eventLogBytes: 5000 });
    const client = subject.watch({ prevKv: true });
    subject.disk.hold();
    for (const n of numbers(0, 50)) subject.put(keyAt(n), VALUE);
    expect(subject.hub.unsyncedCount).toBe(1);
    subject.disk.release();
    expect(client.events()).toHaveLength(50);
  });

  it('stops the member if the fetch fails, unless the store has closed', () => {
    const errorsOf = ({ isClosed }: { isClosed: boolean }): number => {
      const subject = filled();
      subject.watch({ prevKv: true });
      subject.put('k000').loop.run(1);
      if (isClosed) subject.store.close();
      subject.disk.fail();
      subject.loop.run();
      return subject.errors.length;
    };
    expect({ open: errorsOf({ isClosed: false }), closed: errorsOf({ isClosed: true }) }).toEqual({
      open: 1,
      closed: 0,
    });
  });
});

it('a burst of puts reaches many watchers whole, but not all within the turn of the puts', () => {
  const subject = new WatchedStore();
  const clients = numbers(0, 300).map(() => subject.watch());
  subject.put('k', '', 2000);
  const sentAtOnce = subject.hub.eventsSent;
  expect(sentAtOnce).toBeLessThan(30_000);
  expect(new Set(clients.map((client) => client.events().length))).toEqual(new Set([2000]));
  expect(subject.hub.unsyncedCount).toBe(0);
});

it('watchers stay live through any number of small turns', () => {
  const subject = new WatchedStore();
  const clients = numbers(0, 300).map(() => subject.watch());
  for (let turn = 0; turn < 50; turn++) {
    subject.put('k', '', 10);
    expect(subject.hub.unsyncedCount).toBe(0);
    for (const client of clients) client.events();
  }
});
