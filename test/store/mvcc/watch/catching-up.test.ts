import { describe, expect, it } from 'vitest';
import { FilterType } from '../../../../src/base/wire/index.js';
import { ALL, numbers } from '../read/support/observed-store.js';
import { opDel, opPut, watch } from '../support/requests.js';
import type { Client } from './support/watched-store.js';
import { WatchedStore } from './support/watched-store.js';

/** Makes a store with an open stream, so that its events enter the event log. */
function logging(options = {}): WatchedStore {
  const subject = new WatchedStore(options);
  subject.open();
  return subject;
}

describe('a replay from the event log', () => {
  it('has the events that the watcher wants, reads no row, and ends synced', () => {
    const subject = logging().put('k1').write(opPut('other'), opPut('k2'), opDel('k1')).put('other');
    const client = subject.watch({ startRevision: 2, filters: [FilterType.NODELETE] });
    expect([client.said(), subject.disk.scans, subject.hub.unsyncedCount]).toEqual([['0 @4 k1@2 k2@3'], [], 0]);
  });

  it('sends 1000 revisions at a time, and stops while the stream is full (W5, W10)', () => {
    const subject = logging().put('k', '', 1001);
    const client = subject.watch({ startRevision: 2 }).slowDown();
    expect([client.said(), subject.hub.unsyncedCount]).toEqual([['0 @1001 k@2 (998 more) k@1001'], 1]);
    expect([client.resume().said(), subject.disk.fetches]).toEqual([['0 @1002 k@1002'], []]);
  });

  /** Makes three revisions in the log, the first two of which have events of 1 MiB together, plus `more` bytes. */
  function twoHalves(more: number): [WatchedStore, Client] {
    const subject = new WatchedStore();
    const client = subject.watch().stall();
    subject
      .put('k', 'v'.repeat(2 ** 19 - 21))
      .put('k', 'v'.repeat(2 ** 19 - 21 + more))
      .put('k');
    return [subject, client.resume()];
  }

  it.each([
    [0, ['0 @3 k@2 k@3', '0 @4 k@4']],
    [-1, ['0 @4 k@2 k@3 k@4']],
  ])('ends a response once it has 1 MiB: %i bytes more', (more, said) => {
    const [subject, client] = twoHalves(more);
    expect([client.said(), subject.disk.scans]).toEqual([said, []]);
  });

  it('ends if one of its responses closes the stream', () => {
    const [subject, client] = twoHalves(0);
    client.sink.onPart = () => client.stream.close();
    expect([client.said(), subject.hub.unsyncedCount]).toEqual([['0 @3 k@2 k@3'], 0]);
  });

  it('does not begin if the stream has filled since the create', () => {
    const subject = logging().put('k');
    const client = subject.watch({ startRevision: 2 }).stall();
    expect(client.said()).toEqual([]);
    expect(client.resume().said()).toEqual(['0 @2 k@2']);
  });

  it('goes on from the rows if nobody wanted the previous values at the apply', () => {
    const subject = logging().put('k', 'one').put('k', 'two').put('k');
    const client = subject.watch({ startRevision: 2, prevKv: true });
    expect([client.said(), subject.disk.scans]).toEqual([['0 @2 k@2', '0 @4 k@3<one k@4<two'], [[3, 5]]]);
  });

  it('goes on from the rows if only the newest revision lacks its previous value', () => {
    const subject = logging().put('k', 'one').put('k');
    expect(subject.watch({ startRevision: 3, prevKv: true }).said()).toEqual(['0 @3 k@3<one']);
  });

  it('looks at 20,000 changes in one step, and each watcher counts as one more', () => {
    const subject = logging().fill(199, '');
    const client = subject.open();
    for (let i = 0; i < 101; i++) client.stream.create(watch({ key: 'k000', startRevision: 2 }));
    expect([subject.hub.step(), subject.hub.unsyncedCount]).toEqual([true, 1]);
    expect([subject.hub.step(), subject.hub.unsyncedCount]).toEqual([false, 0]);
  });
});

describe('the event log of a store', () => {
  const needsRows = (subject: WatchedStore, startRevision: number): boolean => {
    subject.disk.scans = [];
    subject.watch({ startRevision }).said();
    return subject.disk.scans.length > 0;
  };

  it('begins with the first stream', () => {
    const subject = new WatchedStore().put('k');
    subject.open();
    subject.put('k');
    expect([2, 3].map((start) => needsRows(subject, start))).toEqual([true, false]);
  });

  it('shrinks with the other caches', () => {
    const subject = logging({ eventLogBytes: 1000 }).put('k', '', 2);
    subject.store.scaleCaches(0.5);
    expect([2, 3].map((start) => needsRows(subject, start))).toEqual([true, false]);
  });

  it.each<[string, (subject: WatchedStore) => void, boolean]>([
    ['no watcher is behind', () => {}, true],
    ['a watcher is behind', (subject) => subject.watch().stall(), false],
    ['a synced watcher has left', (subject) => subject.watch().stream.close(), true],
    ['a watcher has left while it was behind', (subject) => subject.watch({ startRevision: 3 }).stream.close(), true],
    ['a compacted watcher has left', (subject) => subject.watch({ startRevision: 2 }).stream.close(), true],
  ])('keeps more than 512 KiB only for a watcher that needs them: %s', (_, prepare, isTrimmed) => {
    const subject = new WatchedStore().put('k', '', 2);
    subject.compact(3);
    subject.watch({ key: 'other', rangeEnd: '' });
    prepare(subject);
    subject.put('k', 'v'.repeat(300 << 10), 2).put('k');
    expect([4, 5].map((start) => needsRows(subject, start))).toEqual([isTrimmed, false]);
  });
});

describe('the rounds of a hub', () => {
  /** The revisions from 2 to 10 are only in the rows, of which a slice has three. */
  const distant = (): WatchedStore => new WatchedStore({ sliceRows: 3 }).put('k', '', 9);

  /** Opens streams one after the other, each with a watcher that is far behind and a client that reads slowly. */
  function slowClients(subject: WatchedStore, count: number): Client[] {
    return numbers(0, count).map(() => {
      const client = subject.watch({ startRevision: 2 }).slowDown();
      subject.loop.run();
      return client;
    });
  }

  it.each([
    [512, 1],
    [513, 2],
  ])('serve %i watchers with %i passes', (count, passes) => {
    const subject = new WatchedStore().put('k');
    const client = subject.open();
    for (let i = 0; i < count; i++) client.stream.create(watch({ ...ALL, startRevision: 2 }));
    subject.loop.run();
    expect([subject.hub.eventsSent, subject.disk.scans.length]).toEqual([count, passes]);
  });

  it('are at most four, and a further watcher gets its round as soon as they wait for their clients', () => {
    const subject = distant();
    subject.disk.hold();
    const clients = slowClients(subject, 5);
    expect(subject.disk.scans).toHaveLength(4);
    subject.disk.release();
    expect(clients.map((client) => client.said())).toEqual(new Array(5).fill(['0 @3 k@2 k@3']));
  });

  it('keep their cursors while they wait and no other watcher needs their place', () => {
    const subject = distant();
    slowClients(subject, 4);
    subject.store.step();
    expect(subject.disk.openCursors.size).toBe(4);
    subject.watch({ startRevision: 2 });
    expect([subject.hub.step(), subject.disk.openCursors.size]).toEqual([true, 0]);
  });

  it('cost no step when they begin to wait', () => {
    const subject = distant();
    const client = subject.watch({ startRevision: 2 }).slowDown();
    subject.loop.run(2);
    expect([client.saidAtOnce(), subject.loop.pending]).toEqual([['0 @3 k@2 k@3'], 0]);
  });

  it('end once a second if they wait, and go on if they read', () => {
    const subject = distant();
    subject.hub.tick(5000);
    slowClients(subject, 1);
    subject.disk.hold();
    slowClients(subject, 1);
    const cursors = [5999, 6000].map((now) => {
      subject.hub.tick(now);
      return subject.disk.openCursors.size;
    });
    expect(cursors).toEqual([2, 1]);
  });

  it('end at once when the watcher for which they wait is cancelled', () => {
    const subject = distant();
    const [client] = slowClients(subject, 1);
    client!.stream.cancel(0);
    subject.loop.run();
    expect(subject.disk.openCursors.size).toBe(0);
  });

  it('are not woken by streams that have nothing to do with them', () => {
    const subject = distant();
    subject.open().stall().resume();
    expect(subject.loop.pending).toBe(0);
    slowClients(subject, 1);
    subject.watch().resume().stream.close();
    expect(subject.loop.pending).toBe(0);
  });

  it('do not begin for a watcher whose stream has filled since the create', () => {
    const subject = distant();
    subject.watch({ startRevision: 2 }).stall().said();
    expect(subject.disk.scans).toEqual([]);
  });

  it('stop the member if the rows cannot be read', () => {
    const subject = distant();
    const failure = subject.disk.fail();
    expect([subject.watch({ startRevision: 2 }).said(), subject.errors]).toEqual([[], [failure]]);
  });

  it('close their cursors with the store', () => {
    const subject = distant();
    slowClients(subject, 1);
    subject.store.close();
    expect(subject.disk.openCursors.size).toBe(0);
  });
});

describe('the installation of a snapshot (W9)', () => {
  it('repeats neither the events of a synced watcher nor the cancellation of a compacted one', () => {
    const subject = new WatchedStore().put('k', '', 2);
    subject.compact(3);
    const client = subject.watch().watch({ startRevision: 2 });
    subject.put('k', '', 2);
    expect(client.said()).toEqual(['1 @0 canceled compacted 3', '0 @4 k@4', '0 @5 k@5']);
    const ahead = new WatchedStore().put('k', '', 5);
    ahead.compact(3);
    subject.restore(ahead.snapshot(subject.loop));
    expect(client.said()).toEqual(['0 @6 k@6']);
  });
});
