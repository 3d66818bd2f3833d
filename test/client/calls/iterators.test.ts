import { Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import type { KeelClient, Session } from '../../../src/client/index.js';
import { Election, Op } from '../../../src/client/index.js';
import { silent } from '../concurrency/line.js';
import type { World } from '../concurrency/world.js';
import { listenersOf, simulated, track } from '../concurrency/world.js';

type Iterator = AsyncGenerator<unknown>;
type Open = (client: KeelClient, signal: AbortSignal, session: Session) => Iterator;

/** Every async iterator of the client, and how it ends when it is cut short. */
const ITERATORS: [name: string, end: string, open: Open][] = [
  [
    'watch',
    'done',
    (client, signal) => client.watch('a/', { prefix: true, startRevision: 1, signal })[Symbol.asyncIterator](),
  ],
  ['observeLeader', 'done', (client, signal) => client.observeLeader('a', { signal })],
  ['election.observe', 'done', (_, signal, session) => new Election(session, 'a').observe({ signal })],
  ['scan', 'ERR_CANCELED', (client, signal) => client.scan('a/', { signal })],
  ['scan in pages', 'ERR_CANCELED', (client, signal) => client.scan('a/', { signal, pageSize: 2 })],
  ['entries', 'ERR_CANCELED', (client, signal) => client.text().entries('a/', { signal })],
  ['kv.stream', 'ERR_CANCELED', (client, signal) => client.kv.stream('a/', { prefix: true, signal })],
  ['snapshot', 'ERR_CANCELED', (client, signal) => client.maintenance.snapshot(undefined, { signal })],
];

const nextOf = (iterator: Iterator) =>
  iterator.next().then(
    ({ done }) => (done ? 'done' : 'an item'),
    (err) => err.code,
  );

describe.each(ITERATORS)('the iterator of %s (C17)', (_, end, open) => {
  async function setUp(world: World) {
    await world.other.txn({ success: Array.from({ length: 20 }, (_, i) => Op.put(`a/${i}`, '')) });
    const { client, line, session, timers } = await world.session();
    session.orphan();
    await world.sleep();
    const idleTimers = timers();
    // A stream then stays open until the client cancels it.
    line.hidesEnds = true;
    const stop = new AbortController();
    const iterator = open(client, stop.signal, session);
    const endBy = (way: string) => {
      if (way === 'its signal') stop.abort();
      else track(way === 'return()' ? iterator.return(undefined) : iterator.throw(new Error('the reader has left')));
    };
    const expectFreed = async () => {
      await world.sleep();
      expect({ streams: line.openStreams, timers: timers(), listeners: listenersOf(stop.signal) }).toEqual({
        streams: 0,
        timers: idleTimers,
        listeners: 0,
      });
    };
    return { iterator, line, endBy, expectFreed };
  }

  test.each(['its signal', 'return()'])(
    'ends at %s while its consumer is busy',
    simulated(async (world, way: string) => {
      const { iterator, endBy, expectFreed } = await setUp(world);
      expect(await nextOf(iterator)).toBe('an item');
      await world.other.put('a/0', 'new');
      await world.sleep();
      endBy(way);
      await expectFreed();
      expect(await nextOf(iterator)).toBe(end);
    }),
  );

  test.each(['its signal', 'return()', 'throw()'])(
    'ends at %s while it waits for the store',
    simulated(async (world, way: string) => {
      const { iterator, line, endBy, expectFreed } = await setUp(world);
      let next = nextOf(iterator);
      await next;
      line.always('Range', silent);
      while ((await Promise.race([next, world.sleep()])) === 'an item') next = nextOf(iterator);
      const { now } = world;
      endBy(way);
      expect([await next, world.now]).toEqual([end, now]);
      await expectFreed();
    }),
  );

  test.each(['its signal', 'return()'])(
    'ends at %s before it has begun',
    simulated(async (world, way: string) => {
      const { iterator, endBy, expectFreed } = await setUp(world);
      await world.sleep();
      endBy(way);
      await expectFreed();
      expect(await nextOf(iterator)).toMatch(/^(done|ERR_CANCELED)$/);
    }),
  );
});

describe('a watch with queued batches (C17)', () => {
  test.each([
    ['abort', [2]],
    ['break', [2]],
    ['close', [2]],
    ['cancel and abort', [2]],
    ['cancel', [2, 3, 4]],
  ])(
    'can be resumed without a gap after %s',
    simulated(async (world, way: string, expected: number[]) => {
      const stop = new AbortController();
      const resumeAt = new Set<number>();
      stop.signal.addEventListener('abort', () => resumeAt.add(watch.nextRevision));
      const watch = world.other.watch('a', { signal: stop.signal });
      await watch.created();
      for (let i = 0; i < 3; i++) await world.other.put('a', '').then(() => world.sleep());
      const seen: number[] = [];
      for await (const { events } of watch) {
        seen.push(...events.map(({ kv }) => kv.modRevision));
        if (way.includes('cancel')) watch.cancel();
        if (way.includes('abort')) stop.abort();
        if (way === 'close') await watch.close();
        if (way === 'break') break;
      }
      expect(seen).toEqual(expected);
      expect([...resumeAt.add(watch.nextRevision)]).toEqual([expected.at(-1)! + 1]);
    }),
  );
});

test(
  'a quiet watch ends with the Readable that was made from it (C17)',
  simulated(async (world) => {
    const { client, line } = world.program();
    const readable = Readable.from(client.watch('a')).resume();
    await world.sleep();
    expect(line.openStreams).toBe(1);
    readable.destroy();
    await world.sleep();
    expect([line.openStreams, readable.closed]).toEqual([0, true]);
  }),
);

test(
  'a watch that a listener closes within a batch can be resumed without a gap (C17)',
  simulated(async (world) => {
    for (let i = 0; i < 5; i++) await world.other.put('a', '');
    const watch = world.other.watch('a', { startRevision: 2 });
    const resumeAt = await new Promise((resolve) => {
      watch.on('event', ({ kv }) => {
        if (kv.modRevision < 3) return;
        void watch.close();
        resolve(watch.nextRevision);
      });
    });
    expect([resumeAt, watch.nextRevision]).toEqual([4, 4]);
  }),
);
