import { describe, expect, it, vi } from 'vitest';
import type { WatchCreateRequest } from '../../../../src/base/wire/index.js';
import type { WatchPart, WatchStream } from '../../../../src/store/mvcc/index.js';
import type { TestOptions } from '../support/harness.js';
import { TestStore } from '../support/harness.js';
import { del, opDel, opPut, put, txn, watch } from '../support/requests.js';
import type { PlainEvent } from '../support/watch-log.js';
import { plainEvent, RecordingSink } from '../support/watch-log.js';

const KEYS = Array.from({ length: 200 }, (_, i) => `k${1000 + i}`);
const ALL = { key: 'k', rangeEnd: 'l', prevKv: true };
/** Revision of a filled store. */
const FULL = KEYS.length + 1;
const PIECE_BYTES = 10_000;
const valueFor = (key: string): string => key.repeat(200);

/** Makes a store whose rows of 1 KB are all on the disk alone. A revision is large from 120 KB on. */
function filled(options: TestOptions = {}): TestStore {
  const subject = new TestStore({ readPieceBytes: PIECE_BYTES, ...options });
  for (const key of KEYS) subject.apply((store) => store.applyPut(put(key, valueFor(key))));
  subject.flush();
  subject.crash();
  return subject;
}

function watching(
  subject: TestStore,
  init: Partial<WatchCreateRequest>,
  sink = new RecordingSink(),
): [RecordingSink, WatchStream] {
  const stream = subject.store.watch.openStream(sink);
  stream.create(watch(init));
  sink.take();
  return [sink, stream];
}

/** Makes a sink that takes large revisions in pieces, and is full from then on. */
function streamingSink(): RecordingSink {
  const sink = Object.assign(new RecordingSink(), { delivery: 'streamed' });
  sink.onPart = ({ large }) => void (sink.open &&= large === null);
  return sink;
}

/** Takes all events of a large part. */
function piecesOf(subject: TestStore, { large }: WatchPart): (readonly Buffer[])[] {
  const pieces: (readonly Buffer[])[] = [];
  while (bytesOf(pieces.flat()) < large!.sizes[0]!) {
    large!.next((_err, events) => pieces.push(events));
    subject.loop.run();
  }
  expect(bytesOf(pieces.flat())).toBe(large!.sizes[0]);
  large!.close();
  return pieces;
}

const bytesOf = (buffers: readonly Buffer[]): number => buffers.reduce((sum, { length }) => sum + length, 0);
const deletions = (events: readonly Buffer[]) => events.map(plainEvent).map(({ type, key, prev }) => [type, key, prev]);
const ALL_DELETED = KEYS.map((key) => ['delete', key, valueFor(key)]);
const deleteOneByOne = (subject: TestStore) =>
  KEYS.map((key) => subject.apply((store) => store.applyDeleteRange(del(key))));
const compact = (subject: TestStore) => subject.apply((store) => store.applyCompact(store.currentRev));

describe('previous rows that are not in memory', () => {
  /** Watches how many rows the backend is asked for at a time. */
  function spyOnReads(subject: TestStore): () => { blocking: number; most: number } {
    const [get, getMany] = [vi.spyOn(subject.backend, 'get'), vi.spyOn(subject.backend, 'getMany')];
    return () => ({
      blocking: get.mock.calls.length,
      most: Math.max(...getMany.mock.calls.map(([, keys]) => keys.length)),
    });
  }

  it('are fetched in pieces after the apply, and a compaction waits for that', () => {
    const subject = filled();
    const [sink] = watching(subject, ALL);
    const reads = spyOnReads(subject);
    deleteOneByOne(subject);
    compact(subject);
    subject.loop.run();
    const parts = sink.take();
    expect(parts.map(({ revision }) => revision)).toEqual(KEYS.map((_, i) => FULL + 1 + i));
    expect(deletions(parts.flatMap(({ events }) => events))).toEqual(ALL_DELETED);
    expect([reads(), subject.store.compactedRows]).toEqual([{ blocking: 0, most: 10 }, 399]);
  });

  it('are fetched in pieces for a watcher that catches up', () => {
    const subject = filled();
    deleteOneByOne(subject);
    const reads = spyOnReads(subject);
    const [sink] = watching(subject, { ...ALL, startRevision: FULL + 1 });
    subject.loop.run();
    expect(deletions(sink.take().flatMap(({ events }) => events))).toEqual(ALL_DELETED);
    expect(reads()).toEqual({ blocking: 0, most: 10 });
  });

  it('are counted in the event log once they are there', () => {
    const subject = filled({ eventLogBytes: 150_000 });
    watching(subject, ALL);
    deleteOneByOne(subject);
    subject.loop.run();
    const scan = vi.spyOn(subject.backend, 'scan');
    const scansFor = (back: number): number => {
      watching(subject, { ...ALL, startRevision: subject.store.currentRev - back });
      subject.loop.run();
      return scan.mock.calls.length;
    };
    expect([scansFor(50), scansFor(150)]).toEqual([0, 1]);
  });

  it('hold back the answer to a progress request until their events are sent (W7)', () => {
    const subject = filled();
    const [sink, stream] = watching(subject, ALL);
    subject.apply((store) => store.applyDeleteRange(del('k1000')));
    stream.progress();
    expect(sink.parts).toEqual([]);
    subject.loop.run();
    expect(sink.take().map(({ watchId, revision }) => [watchId, revision])).toEqual([
      [0, FULL + 1],
      [-1, FULL + 1],
    ]);
  });

  it('let the watchers fall behind, without a loss, if more revisions wait for them than fit', () => {
    const subject = filled({ eventLogBytes: 20_000 });
    const [sink] = watching(subject, ALL);
    deleteOneByOne(subject);
    expect(subject.store.watch.unsyncedCount).toBe(1);
    subject.loop.run();
    expect(deletions(sink.take().flatMap(({ events }) => events))).toEqual(ALL_DELETED);
  });
});

describe('a large revision', () => {
  it.each(['live', 'from the event log', 'from the rows'])(
    'is read piece by piece as the client takes it: %s',
    (when) => {
      const subject = filled(when === 'from the rows' ? { eventLogRevisions: 0 } : {});
      const sink = streamingSink();
      const [, first] = watching(subject, ALL, when === 'live' ? sink : undefined);
      subject.apply((store) => store.applyDeleteRange(del('k', 'l')));
      const stream = when === 'live' ? first : watching(subject, { ...ALL, startRevision: FULL + 1 }, sink)[1];
      subject.apply((store) => store.applyPut(put('k', 'next')));
      // A watcher that has kept up outlasts even a compaction that follows at once.
      if (when !== 'live') subject.loop.run();
      compact(subject);
      subject.loop.run();
      expect(subject.store.compactedRows).toBe(400);
      const [part, ...others] = sink.take();
      expect([part?.revision, others]).toEqual([FULL + 1, []]);
      const pieces = piecesOf(subject, part!);
      expect(Math.max(...pieces.map(bytesOf))).toBeLessThanOrEqual(PIECE_BYTES);
      expect(deletions(pieces.flat())).toEqual(ALL_DELETED);
      sink.open = true;
      stream.resume();
      subject.loop.run();
      expect(sink.take().flatMap(({ events }) => events.map(plainEvent))).toMatchObject([{ key: 'k', value: 'next' }]);
    },
  );

  it('leaves the watchers of other keys synced', () => {
    const subject = filled();
    for (const init of [ALL, { key: 'k1005' }, { key: 'k1005x' }, { key: 'a', rangeEnd: 'k' }]) watching(subject, init);
    subject.apply((store) => store.applyDeleteRange(del('k', 'l')));
    expect(subject.store.watch.unsyncedCount).toBe(2);
  });

  it('has its events in the order of their changes, not of their keys', () => {
    const subject = filled();
    const [sink] = watching(subject, ALL);
    const success = [opPut('k9', 'first'), opDel('k1010', '\0'), opPut('k1020', 'again'), opPut('k1000', 'last')];
    subject.apply((store) => store.applyTxn(txn({ success })));
    subject.loop.run();
    expect(deletions(sink.take()[0]!.events)).toEqual([
      ['put', 'k9', null],
      ...ALL_DELETED.slice(10),
      ['delete', 'k9', null],
      ['put', 'k1020', null],
      ['put', 'k1000', valueFor('k1000')],
    ]);
  });
});

it('a revision with many events for many watchers is sent over several turns', () => {
  const subject = filled({ readPieceBytes: 1 << 20 });
  const sinks = Array.from({ length: 600 }, () => watching(subject, { ...ALL, prevKv: false })[0]);
  subject.apply((store) => store.applyDeleteRange(del('k', 'l')));
  expect(sinks.filter(({ parts }) => parts.length === 0).length).toBeGreaterThan(50);
  subject.loop.run();
  expect(new Set(sinks.map(({ parts }) => parts.map(({ events }) => events.length).join()))).toEqual(new Set(['200']));
});

describe('many watchers of the same keys', () => {
  const eventsOf = (sink: RecordingSink): Buffer[] => sink.take().flatMap(({ events }) => events);
  const runsOf = (events: readonly Buffer[]): number =>
    events.filter((event, i) => {
      const before = events[i - 1];
      return before?.buffer !== event.buffer || before.byteOffset + before.length !== event.byteOffset;
    }).length;

  it('share one list of events while they catch up, and each begins at its own revision', () => {
    const subject = filled();
    const sinks = [2, 2, 150, 150, FULL].map((startRevision) => watching(subject, { ...ALL, startRevision })[0]);
    subject.loop.run();
    const parts = sinks.map((sink) => sink.take()[0]!);
    expect(parts.map(({ events }) => events.map((event) => plainEvent(event).key))).toEqual(
      [0, 0, 148, 148, 199].map((skipped) => KEYS.slice(skipped)),
    );
    expect([parts[0]!.events === parts[1]!.events, parts[2]!.events === parts[3]!.events]).toEqual([true, true]);
    expect(parts.map(({ eventBytes }) => eventBytes)).toEqual(parts.map(({ events }) => bytesOf(events)));
  });

  it('get their own events if they differ in range, filters or previous values', () => {
    const subject = filled();
    deleteOneByOne(subject);
    const variants = [
      {},
      { key: 'k1150' },
      { rangeEnd: 'k1010' },
      { filters: [0] },
      { filters: [1] },
      { prevKv: false },
    ];
    const sinks = variants.map((init) => watching(subject, { ...ALL, startRevision: 2, ...init })[0]);
    subject.loop.run();
    const counts = (events: PlainEvent[]) => [events.length, events.filter(({ prev }) => prev !== null).length];
    expect(sinks.map((sink) => counts(eventsOf(sink).map(plainEvent)).join())).toEqual([
      '400,200',
      '100,50',
      '20,10',
      '200,200',
      '200,0',
      '400,0',
    ]);
  });

  it('go on from their own revisions if their streams were full', () => {
    const subject = filled();
    const all = [2, 150].map((startRevision) => watching(subject, { ...ALL, startRevision }));
    const [reader] = watching(subject, { ...ALL, startRevision: 2 });
    subject.store.step();
    for (const [, stream] of all) stream.full = true;
    subject.loop.run();
    expect([reader, ...all.map(([sink]) => sink)].map((sink) => eventsOf(sink).length)).toEqual([200, 0, 0]);
    for (const [, stream] of all) stream.resume();
    subject.loop.run();
    expect(all.map(([sink]) => eventsOf(sink).length)).toEqual([200, 52]);
  });

  it('read a revision in turns if their ranges differ, and its events for all of them would be too many', () => {
    const subject = filled();
    subject.apply((store) => store.applyDeleteRange(del('k', 'l')));
    const copiesOfAnEvent = (rangeEndOf: (i: number) => string): number => {
      const init = { key: 'k', startRevision: FULL + 1 };
      const sinks = Array.from({ length: 30 }, (_, i) => watching(subject, { ...init, rangeEnd: rangeEndOf(i) })[0]);
      subject.loop.run();
      return new Set(sinks.map((sink) => eventsOf(sink)[0])).size;
    };
    expect([copiesOfAnEvent(() => 'l'), copiesOfAnEvent((i) => `l${i}`)]).toEqual([1, 30]);
  });

  it.each(['live', 'from the rows', 'from a large revision'])('get events that are neighbours in memory: %s', (how) => {
    const subject = new TestStore({ eventLogBytes: how === 'from a large revision' ? 10_000 : 1 << 20 });
    for (const key of KEYS) subject.apply((store) => store.applyPut(put(key, 'value')));
    const watchBoth = () =>
      [false, true].map((prevKv) => watching(subject, { ...ALL, prevKv, startRevision: FULL + 1 })[0]);
    const live = how === 'live' ? watchBoth() : null;
    subject.apply((store) => store.applyDeleteRange(del('k', 'l')));
    const sinks = live ?? watchBoth();
    subject.loop.run();
    expect(sinks.map(eventsOf).map((events) => [events.length, runsOf(events)])).toEqual([
      [200, 1],
      [200, 1],
    ]);
  });
});
