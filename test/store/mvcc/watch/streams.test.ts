import { describe, expect, it } from 'vitest';
import { FilterType } from '../../../../src/base/wire/index.js';
import { ALL, VALUE } from '../read/support/observed-store.js';
import { opDel, opPut, watch } from '../support/requests.js';
import { WatchedStore } from './support/watched-store.js';

describe('a watch stream', () => {
  it('says nothing once it is closed (W14)', () => {
    const subject = new WatchedStore();
    const client = subject.watch().stall();
    subject.put('k');
    client.stream.close();
    expect(client.stream.create(watch(ALL))).toBeNull();
    client.stream.refuse('permission denied');
    client.resume();
    subject.put('k');
    expect(client.said()).toEqual([]);
    expect(client.stream.watcherCount).toBe(0);
    expect(subject.hub.isWatched).toBe(false);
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
    const client = subject.watch({ key: 'live', rangeEnd: '' });
    subject.put('k', '', 5).compact(3);
    client.watch({ key: 'behind', startRevision: 4 }).watch({ key: 'compacted', startRevision: 2 });
    expect([...client.stream.open()]).toEqual([
      { key: 'live', backlog: 0 },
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

  it('keeps the rate of its progress notifications if the interval is no multiple of the ticks (W8)', () => {
    const subject = new WatchedStore();
    const client = subject.open({}, { progressIntervalMs: 105 }).watch({ progressNotify: true });
    for (let now = 100; now <= 2100; now += 100) subject.hub.tick(now);
    expect(client.said()).toHaveLength(20);
  });
});

describe('the hub', () => {
  it('counts its streams, its watchers, those that are behind, and the events that it has sent', () => {
    const subject = new WatchedStore().fill(3);
    const { hub } = subject;
    const [first, second] = [subject.watch().watch({ startRevision: 2 }), subject.watch({ startRevision: 2 })];
    expect(hub).toMatchObject({ streamCount: 2, watcherCount: 3, unsyncedCount: 2, eventsSent: 0 });
    second.stream.close();
    expect(hub).toMatchObject({ streamCount: 1, watcherCount: 2, unsyncedCount: 1, eventsSent: 0 });
    subject.loop.run();
    first.stream.cancel(0);
    expect(hub).toMatchObject({ streamCount: 1, watcherCount: 1, unsyncedCount: 0, eventsSent: 3 });
  });

  it('counts the events that wait for a slow client, until that client reads or leaves', () => {
    const subject = new WatchedStore();
    const [reads, leaves] = [subject.watch().slowDown(), subject.watch().slowDown()];
    subject.fill(1);
    expect(subject.hub.pendingEvents).toBe(2);
    reads.resume();
    expect(subject.hub.pendingEvents).toBe(1);
    leaves.stream.close();
    expect(subject.hub.pendingEvents).toBe(0);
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
  it('reaches each live watcher in the turn of its apply, as far as that watcher wants it (W4, W13)', () => {
    const subject = new WatchedStore().put('k1');
    const client = subject
      .watch()
      .watch({ filters: [FilterType.NOPUT] })
      .watch({ startRevision: 4 })
      .watch({ key: 'k3' });
    subject.write(opPut('k2'), opDel('k1'), opPut('k0'));
    expect(client.saidAtOnce()).toEqual(['0 @3 k2@3 -k1@3 k0@3', '1 @3 -k1@3']);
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
});
