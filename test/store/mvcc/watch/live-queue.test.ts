import { describe, expect, it } from 'vitest';
import type { MvccOptions } from '../../../../src/store/mvcc/index.js';
import { firstKeys, VALUE } from '../read/support/observed-store.js';
import { opDel, opPut } from '../support/requests.js';
import type { Client } from './support/watched-store.js';
import { WatchedStore } from './support/watched-store.js';

/** Revision 2 has six keys on the disk. An event that lacks its previous row adds 200 bytes, so a piece has two of them. */
function watched(options: MvccOptions = {}): [WatchedStore, Client] {
  const subject = new WatchedStore({ readPieceBytes: 400, ...options }).fill(6).toDisk();
  return [subject, subject.watch({ prevKv: true })];
}

function rewrite(subject: WatchedStore, count: number): void {
  for (const key of firstKeys(count)) subject.put(key, VALUE);
}

describe('a revision whose previous rows are on the disk', () => {
  it('is sent after their fetch, and later revisions wait behind it', () => {
    const [subject, client] = watched({ valueCacheBytes: 10_000 });
    subject.write(opPut('knew'), opDel('k001')).put('knext');
    expect(client.saidAtOnce()).toEqual([]);
    expect(client.said()).toEqual(['0 @3 knew@3 -k001@3<vvv', '0 @4 knext@4']);
    expect([subject.disk.fetches, subject.space.cache.bytes, subject.hub.unsyncedCount]).toEqual([[[2]], 0, 0]);
  });

  it('shares a fetch with the next revisions, up to a piece, and there is one fetch at a time', () => {
    const [subject, client] = watched();
    subject.disk.hold();
    rewrite(subject, 4);
    subject.loop.run();
    subject.put('k004', VALUE).loop.run();
    expect(subject.disk.fetches).toEqual([[2, 2]]);
    subject.disk.answerOne();
    expect(client.saidAtOnce()).toEqual(['0 @3 k000@3<vvv', '0 @4 k001@4<vvv']);
    subject.disk.release();
    expect(client.said()).toHaveLength(3);
    expect(subject.disk.fetches).toEqual([[2, 2], [2, 2], [2]]);
  });

  it('needs no fetch if no open watcher of that key wants them', () => {
    const [subject, client] = watched();
    client.watch().watch({ key: 'k001', rangeEnd: '', prevKv: true }).stream.cancel(0);
    subject.put('k000');
    expect([client.saidAtOnce(), subject.loop.pending]).toEqual([['0 @2 canceled', '1 @3 k000@3'], 0]);
  });

  it('keeps its previous rows for synced watchers although a compaction follows, which waits for it', () => {
    const [subject, client] = watched();
    subject.disk.hold();
    rewrite(subject, 3);
    const compaction = subject.compact(5);
    subject.loop.run();
    subject.disk.answerOne();
    subject.loop.run();
    expect(compaction.isDone).toBe(false);
    subject.disk.release();
    expect([client.said().at(-1), compaction.isDone]).toEqual(['0 @5 k002@5<vvv', true]);
  });

  it('costs no step after its fetch', () => {
    const [subject] = watched();
    subject.put('k000').loop.run(2);
    expect([subject.hub.revision, subject.loop.pending]).toEqual([3, 0]);
  });

  it('stops the member if the fetch fails', () => {
    const [subject, client] = watched();
    const failure = subject.disk.fail();
    subject.put('k000');
    expect([client.said(), subject.errors]).toEqual([[], [failure]]);
  });

  it('is dropped when the store closes, and an error of its fetch is then ignored', () => {
    const [subject, client] = watched();
    subject.put('k000').loop.run(1);
    subject.store.close();
    subject.disk.fail();
    expect([client.said(), subject.errors]).toEqual([[], []]);
  });

  it('keeps its place before later revisions when the last stream closes meanwhile', () => {
    const [subject, client] = watched();
    subject.put('k000');
    client.stream.close();
    subject.put('k001');
    expect(subject.watch({ startRevision: 3 }).said()).toEqual(['0 @3 k000@3', '0 @4 k001@4']);
  });

  it.each([
    [['k001'], '1 @4 k001@4<vvv'],
    [['k001', 'k002'], '1 @4 k001@4<vvv k002@4<vvv'],
  ])('lets a watcher that came after the apply of %j read the previous rows itself', (keys, said) => {
    const subject = new WatchedStore().fill(6).toDisk();
    const client = subject.watch({ key: 'k000', rangeEnd: '', prevKv: true });
    subject.put('k000').write(...keys.map((key) => opPut(key)));
    client.watch({ startRevision: 4, prevKv: true });
    expect([client.said(), subject.hub.unsyncedCount]).toEqual([['0 @3 k000@3<vvv', said], 0]);
  });
});

describe('progress while revisions wait for previous rows', () => {
  it('is answered once, when the revision of the first request is sent (W7)', () => {
    const [subject, client] = watched({ readPieceBytes: 200 });
    rewrite(subject, 2);
    client.stream.progress();
    subject.put('k002');
    client.stream.progress();
    expect(client.said()).toEqual(['0 @3 k000@3<vvv', '0 @4 k001@4<vvv', '-1 @4', '0 @5 k002@5<vvv']);
  });

  it('is not notified below the revision at which a watcher was created (W8)', () => {
    const [subject] = watched();
    subject.put('k000');
    const late = subject.open({}, { progressIntervalMs: 100 }).watch({ progressNotify: true });
    subject.hub.tick(100);
    expect(late.said()).toEqual([]);
    subject.hub.tick(200);
    expect(late.said()).toEqual(['0 @3']);
  });
});

describe('a live queue that outgrows the event log', () => {
  /** Each revision in the queue takes 490 bytes. */
  it.each([
    [2 * 490, 0],
    [2 * 490 - 1, 1],
  ])('of %i bytes lets %i watchers fall behind, without a lost or repeated event', (eventLogBytes, behind) => {
    const [subject, client] = watched({ eventLogBytes });
    const future = subject.watch({ startRevision: 8 });
    subject.put('knew').put('knew');
    client.saidAtOnce();
    rewrite(subject, 3);
    expect(subject.hub.unsyncedCount).toBe(behind);
    expect(client.said().join(' ').match(/k\S+/g)).toEqual(['k000@5<vvv', 'k001@6<vvv', 'k002@7<vvv']);
    subject.put('knew');
    expect(future.said()).toEqual(['0 @8 knew@8']);
  });

  it('does not count the revisions that it has sent', () => {
    const [subject] = watched({ eventLogBytes: 2 * 490 - 1 });
    for (const key of firstKeys(4)) {
      subject.put(key, VALUE);
      expect(subject.hub.unsyncedCount).toBe(0);
      subject.loop.run();
    }
  });
});
