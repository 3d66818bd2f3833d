import { describe, expect, it } from 'vitest';
import { FilterType } from '../../../../src/base/wire/index.js';
import type { MvccOptions } from '../../../../src/store/mvcc/index.js';
import { show, showEvents, WatchedStore } from './support/watched-store.js';

/** Each change of `fill` holds 490 bytes, so a revision of three is large. */
const store = (options: MvccOptions = {}): WatchedStore => new WatchedStore({ readPieceBytes: 110, ...options });
const THREE = '0 @2 k000@2 k001@2 k002@2';

describe('a revision is large', () => {
  it.each<[MvccOptions, boolean]>([
    [{ readPieceBytes: 123 }, false],
    [{ readPieceBytes: 122 }, true],
    [{ readPieceBytes: 1000, eventLogBytes: 1470 }, false],
    [{ readPieceBytes: 1000, eventLogBytes: 1469 }, true],
  ])('if its changes exceed twelve pieces or the event log: 1470 bytes with %j', (options, isLarge) => {
    const subject = store(options);
    const client = subject.watch();
    subject.fill(3);
    expect([subject.hub.unsyncedCount, client.said()]).toEqual([isLarge ? 1 : 0, [THREE]]);
  });
});

describe('a large revision', () => {
  it('is read only by the synced watchers that it concerns, which then catch up', () => {
    const subject = store();
    const client = subject
      .watch({ startRevision: 2 })
      .watch({ key: 'other', rangeEnd: '' })
      .watch({ startRevision: 3 });
    subject.fill(3);
    expect(subject.hub.unsyncedCount).toBe(1);
    subject.put('k');
    expect([client.said(), subject.hub.unsyncedCount]).toEqual([['2 @3 k@3', THREE, '0 @3 k@3'], 0]);
    expect(subject.disk.scans).toEqual([]);
  });

  it('does not overtake the earlier events of a watcher that is behind', () => {
    const subject = store();
    subject.watch({ key: 'other', rangeEnd: '' });
    const client = subject.put('k').watch({ startRevision: 2 });
    subject.fill(3);
    expect(client.said()).toEqual(['0 @2 k@2', '0 @3 k000@3 k001@3 k002@3']);
  });

  it.each([
    ['the event log', true, 0],
    ['the rows', false, 2],
  ])('has a response of its own in a replay from %s', (_, isLogged, scans) => {
    const subject = store();
    if (isLogged) subject.open();
    subject.put('k').fill(3).put('k');
    expect(subject.watch({ startRevision: 2 }).said()).toEqual(['0 @2 k@2', '0 @3 k000@3 k001@3 k002@3', '0 @4 k@4']);
    expect(subject.disk.scans).toHaveLength(scans);
  });

  it('is skipped without a read by a replay that it does not concern', () => {
    const subject = store();
    subject.open();
    subject.put('other').fill(3).put('other');
    const client = subject.watch({ key: 'other', rangeEnd: '', startRevision: 2 });
    subject.hub.step();
    subject.hub.step();
    expect(client.saidAtOnce()).toEqual(['0 @2 other@2', '0 @4 other@4']);
  });

  it('sends no response if the filters drop all its events (W13)', () => {
    const subject = store();
    const client = subject.watch({ filters: [FilterType.NOPUT] });
    subject.fill(3);
    expect([client.said(), subject.hub.unsyncedCount]).toEqual([[], 0]);
  });

  it.each(['before', 'after'])('waits for a stream that fills %s its apply (W10)', (when) => {
    const subject = store();
    const client = subject.watch();
    if (when === 'before') client.stall();
    subject.fill(3);
    expect(subject.loop.pending).toBe(when === 'before' ? 0 : 1);
    expect(client.stall().said()).toEqual([]);
    expect(client.resume().said()).toEqual([THREE]);
  });

  it('is not sent to a watcher that is cancelled during the read (W14)', () => {
    const subject = store();
    const client = subject.watch();
    subject.fill(3);
    client.stream.cancel(0);
    subject.put('k');
    expect([client.said(), subject.hub.unsyncedCount]).toEqual([['0 @2 canceled'], 0]);
  });

  it('is read again from a snapshot that is installed during the read (W9)', () => {
    const subject = store();
    const snapshot = store().fill(3).put('k').snapshot(subject.loop);
    const client = subject.watch();
    subject.fill(3).restore(snapshot);
    expect(client.said()).toEqual([THREE, '0 @3 k@3']);
  });

  it('stops the member if its rows cannot be read', () => {
    const subject = store();
    const client = subject.watch();
    subject.fill(3).disk.flush();
    const failure = subject.disk.fail();
    expect([client.said(), subject.errors]).toEqual([[], [failure]]);
  });

  it('cancels a watcher for which it exceeds the largest message, and names the way out', () => {
    const subject = store();
    const client = subject.watch();
    // The index claims the size of this row, which is never read.
    subject.fill(3).space.index.put('khuge', 2, 3, 1, 2, 2 ** 31 - 1000);
    const said = client.said();
    expect(said).toEqual([
      expect.stringMatching(/^0 @2 canceled .*exceed 2 GiB: watch with fragment, or without prev_kv/),
    ]);
    expect(subject.hub.watcherCount).toBe(0);
  });
});

describe('a large revision for a sink that streams', () => {
  it.each([
    [{ readPieceBytes: 204 }, false],
    [{ readPieceBytes: 1000, watchFragmentBytes: 204 + 64 }, true],
  ])('comes in pieces that fit into a read and into a fragment: %j', (options, fragment) => {
    const subject = store({ eventLogBytes: 1000, ...options });
    const client = subject.open({ delivery: 'streamed' }).watch({ fragment });
    subject.fill(3).loop.run();
    const parts = client.sink.take();
    expect([parts.map(show), subject.hub.eventsSent]).toEqual([[fragment ? '0 @2 large fragment' : '0 @2 large'], 3]);
    expect(subject.take(parts[0]!.large!, 2).map(showEvents)).toEqual([['k000@2', 'k001@2'], ['k002@2']]);
  });

  it('counts as a response, so that no progress is notified in that interval (W8)', () => {
    const subject = store();
    const client = subject.open({ delivery: 'streamed' }, { progressIntervalMs: 100 }).watch({ progressNotify: true });
    subject.fill(3).loop.run();
    subject.hub.tick(100);
    expect(client.said()).toEqual(['0 @2 large']);
  });
});
