import { describe, expect, it } from 'vitest';
import { FilterType } from '../../../../src/base/wire/index.js';
import { sendFragments } from '../../../../src/store/mvcc/watch/watch-part.js';
import { ALL, VALUE } from '../read/support/observed-store.js';
import { opDel, opPut, watch } from '../support/requests.js';
import { RecordingSink } from '../support/watch-log.js';
import { WatchedStore } from './support/watched-store.js';

describe('a watch stream', () => {
  it.each([
    [{ startRevision: -1 }, 'etcdserver: mvcc: required revision has been compacted'],
    [{ key: 'l' }, 'mvcc: watcher range is empty'],
    [{ watchId: 7 }, 'mvcc: duplicate watch ID provided on the WatchStream'],
  ])('refuses the create %j with the words of etcd (W1)', (init, reason) => {
    const client = new WatchedStore().watch({ watchId: 7 });
    expect([client.stream.create(watch({ ...ALL, ...init })), client.stream.watcherCount]).toEqual([null, 1]);
    expect(client.said()).toEqual([`-1 @1 created canceled (${reason})`]);
  });

  it('answers the cancel of a known id with the current revision, and sends that watcher nothing more (W14)', () => {
    const subject = new WatchedStore().put('k');
    const client = subject.watch().watch({ startRevision: 2 });
    for (const id of [0, 1, 1, 2]) client.stream.cancel(id);
    subject.put('k');
    expect([client.said(), subject.disk.scans]).toEqual([['0 @2 canceled', '1 @2 canceled'], []]);
  });

  it('says nothing once it is closed (W14)', () => {
    const subject = new WatchedStore();
    const client = subject.watch().stall();
    subject.put('k');
    client.stream.close();
    expect(client.stream.create(watch(ALL))).toBeNull();
    client.stream.refuse('permission denied');
    client.resume();
    subject.put('k');
    expect([client.said(), client.stream.watcherCount, subject.hub.isWatched]).toEqual([[], 0, false]);
  });

  it('starts no watcher if the created response has closed it', () => {
    const subject = new WatchedStore().put('k');
    const client = subject.open();
    client.sink.onPart = () => client.stream.close();
    client.stream.create(watch({ ...ALL, startRevision: 2 }));
    expect(client.said()).toEqual(['0 @2 created']);
  });

  it('lists its open watchers with the revisions by which they are behind', () => {
    const subject = new WatchedStore();
    const client = subject.watch({ key: 'synced', rangeEnd: '' });
    subject.put('k', '', 5).compact(3);
    client.watch({ key: 'behind', startRevision: 4 }).watch({ key: 'compacted', startRevision: 2 });
    expect([...client.stream.open()]).toEqual([
      { key: 'synced', backlog: 0 },
      { key: 'behind', backlog: 3 },
    ]);
  });

  it.each([
    [undefined, 600_000],
    [5, 100],
    [250, 250],
  ])('with the interval %s notifies of progress %i ms after it was opened (W8)', (progressIntervalMs, ms) => {
    const subject = new WatchedStore();
    subject.hub.tick(5000);
    const client = subject
      .open({}, progressIntervalMs ? { progressIntervalMs } : undefined)
      .watch({ progressNotify: true });
    const said = [ms - 1, ms, 2 * ms - 1, 2 * ms].map((passed) => {
      subject.hub.tick(5000 + passed);
      return client.said();
    });
    expect(said).toEqual([[], ['0 @1'], [], ['0 @1']]);
  });
});

describe('the hub', () => {
  it('counts its streams, its watchers, those that are behind, and the events that it has sent', () => {
    const subject = new WatchedStore().fill(3);
    const { hub } = subject;
    const counts = (): number[] => [hub.streamCount, hub.watcherCount, hub.unsyncedCount, hub.eventsSent];
    const [first, second] = [subject.watch().watch({ startRevision: 2 }), subject.watch({ startRevision: 2 })];
    expect(counts()).toEqual([2, 3, 2, 0]);
    second.stream.close();
    expect(counts()).toEqual([1, 2, 1, 0]);
    subject.loop.run();
    first.stream.cancel(0);
    expect(counts()).toEqual([1, 1, 0, 3]);
  });

  it('tells its owner when the first stream opens', () => {
    const subject = new WatchedStore();
    let calls = 0;
    subject.hub.onWatched = () => calls++;
    const first = subject.open();
    expect(calls).toBe(1);
    for (const { stream } of [first, subject.open()]) stream.close();
    expect(calls).toBe(1);
    subject.open();
    expect(calls).toBe(2);
  });
});

describe('a revision with several changes', () => {
  it('reaches each synced watcher in the turn of its apply, as far as that watcher wants it (W4, W13)', () => {
    const subject = new WatchedStore().put('k1');
    const client = subject
      .watch()
      .watch({ filters: [FilterType.NOPUT] })
      .watch({ startRevision: 4 })
      .watch({ key: 'k3' });
    subject.write(opPut('k2'), opDel('k1'), opPut('k0'));
    expect([client.saidAtOnce(), subject.loop.pending]).toEqual([['0 @3 k2@3 -k1@3 k0@3', '1 @3 -k1@3'], 0]);
  });

  it('waits for a stream that it has filled, and costs no step meanwhile (W10)', () => {
    const subject = new WatchedStore();
    const client = subject.watch().watch().slowDown();
    subject.fill(2);
    expect([client.saidAtOnce(), subject.loop.pending]).toEqual([['0 @2 k000@2 k001@2'], 0]);
    expect(client.resume().said()).toEqual(['1 @2 k000@2 k001@2']);
  });

  it.each([1, 2])(
    'of which there are %i is not sent to a watcher whose stream has closed during that turn',
    (count) => {
      const subject = new WatchedStore();
      const client = subject.watch().watch();
      client.sink.onPart = () => client.stream.close();
      subject.fill(count);
      expect(client.said()).toHaveLength(1);
    },
  );

  it('leaves its events beyond 100,000 to later steps', () => {
    const subject = new WatchedStore();
    const client = subject.open();
    for (let i = 0; i < 401; i++) client.stream.create(watch(ALL));
    client.sink.take();
    // The first event of each watcher is not counted. After 250 changes there is room for 151 more events.
    subject.fill(251, '');
    expect([client.sink.parts.length, subject.hub.unsyncedCount]).toEqual([151, 250]);
    subject.loop.run();
    expect(client.sink.parts.map(({ events }) => events.length)).toEqual(new Array(401).fill(251));
  });
});

describe('fragments (W11)', () => {
  it.each([
    [269, true, ['0 @2 k000@2 k001@2']],
    [268, true, ['0 @2 k000@2 fragment', '0 @2 k001@2']],
    [268, false, ['0 @2 k000@2 k001@2']],
  ])(
    'keep two events of 102 bytes and an envelope of 64 below %i bytes if asked to: %s',
    (watchFragmentBytes, fragment, said) => {
      const subject = new WatchedStore({ watchFragmentBytes });
      const client = subject.watch({ fragment });
      subject.fill(2, VALUE);
      expect(client.said()).toEqual(said);
    },
  );

  it.each([-1, 0, 1, 2])('are all sent, and the sink counts as full if it says so at part %i', (fullAt) => {
    const sink = new RecordingSink();
    sink.onPart = () => void (sink.open = sink.parts.length - 1 !== fullAt);
    const events = [500, 50, 49, 1, 30].map((bytes) => Buffer.alloc(bytes));
    expect(sendFragments(sink, 1, 2, events, 164)).toBe(fullAt === -1);
    const parts = sink.parts.map((part) => [part.events.length, part.eventBytes, part.fragment]);
    expect(parts).toEqual([
      [1, 500, true],
      [2, 99, true],
      [2, 31, false],
    ]);
  });
});
