// @module-tag extended
import { setImmediate as turn } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { jsonOf } from '../../../../src/kube/apiserver/registry/encoded-object.js';
import type { ObjectStore } from '../../../../src/kube/apiserver/registry/index.js';
import type { KubeClock } from '../../../../src/kube/util/clock.js';
import { REAL_CLOCK } from '../../../../src/kube/util/clock.js';
import { refused } from '../../support/fake-cluster.js';
import type { TestStore } from '../../support/store.js';
import { describeBackends, map, RecordedWatch, startStore, TestRegistry } from '../../support/store.js';

describeBackends('a registry watch', (kind) => {
  let backend: TestStore;
  let t: TestRegistry;
  let store: ObjectStore;
  const open: RecordedWatch[] = [];

  beforeAll(async () => {
    backend = await startStore(kind);
  });
  afterAll(async () => {
    await t?.stop();
    await backend?.stop();
  });
  beforeEach(async () => {
    for (const seen of open.splice(0)) seen.watch.stop();
    await t?.stop();
    t = new TestRegistry(backend.endpoint, { bookmarkIntervalMs: 0, ring: { minEvents: 20, maxEvents: 40 } });
    store = t.maps();
  });

  const put = (name: string, labels?: Record<string, string>, namespace = 'd') =>
    store.create(namespace, name, {
      ...map(name, {}, labels),
      metadata: { ...map(name, {}, labels).metadata, namespace },
    });
  const set = (name: string, n: string) => store.update('d', name, (o) => ({ object: { ...o!, data: { n } } }));
  const label = (name: string, labels: Record<string, string>) =>
    store.update('d', name, (o) => ({ object: { ...o!, metadata: { ...o!.metadata, labels } } }));
  const remove = (name: string) => store.update('d', name, () => ({ remove: true }));
  const start = async (...args: Parameters<typeof RecordedWatch.start> extends [unknown, ...infer R] ? R : never) => {
    const seen = await RecordedWatch.start(store, ...args);
    open.push(seen);
    return seen;
  };
  const rv = (o: KubeObject) => o.metadata.resourceVersion!;

  it('sends the state, then changes; a deletion has the object and its own revision', async () => {
    const a = await put('a');
    const seen = await start();
    await seen.count(1);
    const b = await put('b');
    const a2 = await set('a', '1');
    const gone = await remove('a');
    await seen.count(4);
    expect(seen.lines).toEqual(['ADDED a', 'ADDED b', 'MODIFIED a', 'DELETED a']);
    expect(seen.events.map((e) => e.resourceVersion)).toEqual([rv(a), rv(b), rv(a2), rv(gone)]);
    expect(seen.events[3]!.object).toEqual({ ...a2, metadata: { ...a2.metadata, resourceVersion: rv(gone) } });
    expect(Number(rv(gone))).toBeGreaterThan(Number(rv(a2)));
  });

  it('sends a local write as the same object that the writer got, with the stored JSON', async () => {
    const seen = await start();
    const created = await put('a', { a: 'b' });
    const changed = await set('a', '1');
    await seen.count(2);
    expect(seen.events[0]!.object).toBe(created);
    expect(seen.events[1]!.object).toBe(changed);
    const other = new TestRegistry(backend.endpoint, { prefix: t.prefix });
    const stored = await other.maps().get('d', 'a');
    await other.stop();
    expect(JSON.parse(String(jsonOf(changed)))).toEqual(stored);
    expect(changed).toEqual(stored);
  });

  it('sends exactly the events after the start revision', async () => {
    const a = await put('a');
    await put('b');
    await put('c');
    const seen = await start({ resourceVersion: rv(a) });
    await put('d');
    await seen.count(3);
    expect(seen.lines).toEqual(['ADDED b', 'ADDED c', 'ADDED d']);
    const zero = await start({ resourceVersion: '0' });
    await zero.count(4);
    expect(zero.lines).toEqual(['ADDED a', 'ADDED b', 'ADDED c', 'ADDED d']);
  });

  it('filters by namespace, name and selector', async () => {
    const from = rv(await put('before'));
    const inE = await start({ resourceVersion: from, namespace: 'e' });
    const named = await start({ resourceVersion: from, namespace: 'd', name: 'a' });
    const red = await start({ resourceVersion: from, filter: ({ labels }) => labels?.colour === 'red' });
    await put('x', {}, 'e');
    await put('a', { colour: 'blue' });
    await put('b', { colour: 'red' });
    const a = await label('a', { colour: 'red' });
    await set('a', '1');
    const left = await label('a', { colour: 'blue' });
    await set('a', '2');
    await remove('a');
    await remove('b');
    await named.count(6);
    await red.count(5);
    expect(inE.lines).toEqual(['ADDED x']);
    expect(named.lines).toEqual(['ADDED a', 'MODIFIED a', 'MODIFIED a', 'MODIFIED a', 'MODIFIED a', 'DELETED a']);
    expect(red.lines).toEqual(['ADDED b', 'ADDED a', 'MODIFIED a', 'DELETED a', 'DELETED b']);
    expect(red.events[1]!.resourceVersion).toBe(rv(a));
    // What it was when it still matched, with the revision of the change that took it away.
    expect(red.events[3]!.object).toMatchObject({
      data: { n: '1' },
      metadata: { labels: { colour: 'red' }, resourceVersion: rv(left) },
    });
  });

  it('starts with the current state of a quiet prefix after another prefix was opened', async () => {
    const first = await start();
    await t.client.put(`${t.prefix}-elsewhere`, '');
    const other = await RecordedWatch.start(t.maps('others'));
    open.push(other);
    await put('a');
    await t.client.put(`${t.prefix}-elsewhere`, '');
    open.push(await RecordedWatch.start(t.maps('more')));
    const second = await start();
    await Promise.all([first.count(1), second.count(1)]);
    expect([first.lines, second.lines]).toEqual([['ADDED a'], ['ADDED a']]);
  });

  it('gives initial events, their end, and then changes', async () => {
    await put('a');
    const b = await put('b');
    const seen = await start({ sendInitialEvents: true, bookmarks: true });
    await seen.count(3);
    expect(seen.lines).toEqual(['ADDED a', 'ADDED b', 'BOOKMARK']);
    const mark = seen.events[2]!;
    expect(mark.initialEventsEnd).toBe(true);
    expect(mark.object).toEqual({
      kind: 'ConfigMap',
      apiVersion: 'v1',
      metadata: {
        resourceVersion: mark.resourceVersion,
        creationTimestamp: null,
        annotations: { 'k8s.io/initial-events-end': 'true' },
      },
    });
    expect(Number(mark.resourceVersion)).toBeGreaterThanOrEqual(Number(rv(b)));
    await put('c');
    await seen.count(4);
    expect(seen.lines[3]).toBe('ADDED c');
    const later = await start({ sendInitialEvents: true, resourceVersion: rv(b) });
    const unmoved = await start({ sendInitialEvents: false });
    await put('d');
    await later.count(4);
    expect(later.lines).toEqual(['ADDED a', 'ADDED b', 'ADDED c', 'ADDED d']);
    await unmoved.count(1);
    expect(unmoved.lines).toEqual(['ADDED d']);
  });

  it('advances bookmarks on a quiet prefix', async () => {
    const a = await put('a');
    const seen = await start({ resourceVersion: rv(a), bookmarks: true });
    const unasked = await start({ resourceVersion: rv(a) });
    const other = await t.maps('other').create('d', 'x', map('x'));
    // The state of now is asked for: the cache must have come that far to answer.
    await start({});
    seen.watch.bookmark();
    unasked.watch.bookmark();
    expect(seen.lines).toEqual(['BOOKMARK']);
    expect(Number(seen.events[0]!.resourceVersion)).toBeGreaterThanOrEqual(Number(rv(other)));
    expect(unasked.events).toEqual([]);
    const again = await start({ resourceVersion: seen.events[0]!.resourceVersion });
    await put('b');
    await again.count(1);
    expect(again.lines).toEqual(['ADDED b']);
  });

  it('sends bookmarks periodically', async () => {
    await t.stop();
    t = new TestRegistry(backend.endpoint, { bookmarkIntervalMs: 30 });
    store = t.maps();
    const a = await put('a');
    const seen = await start({ resourceVersion: rv(a), bookmarks: true });
    await t.client.put('elsewhere', 'x');
    // Bookmarks from before that write still have the old resourceVersion.
    await seen.until(() => seen.events.some((e) => Number(e.resourceVersion) > Number(rv(a))));
    await seen.count(2);
    expect(new Set(seen.lines)).toEqual(new Set(['BOOKMARK']));
  });

  it('returns 410 for a forgotten revision and 504 for a future one', async () => {
    const a = await put('a');
    await start({ resourceVersion: rv(a) });
    for (let i = 0; i < 60; i++) await set('a', String(i));
    const newest = await store.get('d', 'a');
    await start({ resourceVersion: rv(newest) });
    const old = await refused(start({ resourceVersion: rv(a) }));
    expect([old.code, old.reason]).toEqual([410, 'Expired']);
    expect(old.message).toMatch(new RegExp(`^too old resource version: ${rv(a)} \\(\\d+\\)$`));
    const resourceVersion = String(Number(rv(newest)) + 1000);
    const future = await refused(RecordedWatch.start(t.impatient(), { resourceVersion }));
    expect([future.code, future.message]).toMatchObject([504, expect.stringContaining('Too large resource version')]);
  });

  it('includes local writes for a watch that accepts any state', async () => {
    const watch = t.client.watch.bind(t.client);
    // Events come a moment after the answers to their writes.
    vi.spyOn(t.client, 'watch').mockImplementation((...range) => {
      const made = watch(...range);
      const on = made.on.bind(made) as (name: string, hear: (...told: unknown[]) => void) => typeof made;
      const late: typeof on = (name, hear) => on(name, (...told) => void setTimeout(hear, 50, ...told));
      return Object.assign(made, { on: late });
    });
    await start();
    await put('a');
    expect((await store.list({ namespace: 'd', resourceVersion: '0' })).items).toHaveLength(1);
    await put('b');
    expect((await store.get('d', 'b', '0')).metadata.name).toBe('b');
    await remove('a');
    const seen = await start({ resourceVersion: '0' });
    await seen.count(1);
    expect(seen.lines).toEqual(['ADDED b']);
  });

  it('waits for a revision that is about to come', async () => {
    const a = await put('a');
    const soon = start({ resourceVersion: String(Number(rv(a)) + 2) });
    await put('b');
    await put('c');
    await put('d');
    const seen = await soon;
    await seen.count(1);
    expect(seen.lines).toEqual(['ADDED d']);
  });

  it('reads events older than the cache from the store', async () => {
    const a = await put('a', { colour: 'red' });
    await label('a', { colour: 'blue' });
    await remove('a');
    await put('a', { colour: 'red' });
    const newest = await put('b');
    const restarted = new TestRegistry(backend.endpoint, { prefix: t.prefix, bookmarkIntervalMs: 0 });
    const begin = (resourceVersion: string) =>
      RecordedWatch.start(restarted.maps(), { resourceVersion, filter: ({ labels }) => labels?.colour === 'red' });
    const late = await begin(rv(newest));
    const [one, two, three] = await Promise.all([begin(rv(a)), begin(String(Number(rv(a)) + 1)), begin(rv(a))]);
    await put('c', { colour: 'red' });
    await Promise.all([late.count(1), one.count(3), two.count(2), three.count(3)]);
    expect(late.lines).toEqual(['ADDED c']);
    expect(one.lines).toEqual(['DELETED a', 'ADDED a', 'ADDED c']);
    expect(one.events[0]!.object.metadata.labels).toEqual({ colour: 'red' });
    expect(two.lines).toEqual(['ADDED a', 'ADDED c']);
    expect(three.events).toEqual(one.events);
    expect(three.events[0]).toBe(one.events[0]);
    await restarted.stop();
  });

  it('does not count the time while the machine was suspended', async () => {
    const a = await put('a');
    let stands = false;
    let stood = 0;
    const clock: KubeClock = {
      ...REAL_CLOCK,
      elapsed: () => REAL_CLOCK.elapsed() + stood,
      // A minute later, and nothing that came meanwhile has been read.
      setTimeout: (fn, ms) => {
        if (!stands) return REAL_CLOCK.setTimeout(fn, ms);
        stands = false;
        stood += 60_000;
        return queueMicrotask(fn);
      },
    };
    const still = new TestRegistry(backend.endpoint, { prefix: t.prefix, bookmarkIntervalMs: 0, clock });
    await put('b');
    await RecordedWatch.start(still.maps());
    await t.client.put('elsewhere', '');
    stands = true;
    const now = await RecordedWatch.start(still.maps());
    stands = true;
    const past = await RecordedWatch.start(still.maps(), { resourceVersion: rv(a) });
    await Promise.all([now.count(2), past.count(1)]);
    expect([now.lines, past.lines, stands]).toEqual([['ADDED a', 'ADDED b'], ['ADDED b'], false]);
    await still.stop();
  });

  it('starts a cache at the past revision that a watch resumes from, or returns 410', async () => {
    const a = await put('a');
    for (let i = 0; i < 5; i++) await set('a', String(i));
    const seen = await start({ resourceVersion: rv(a) });
    await seen.count(5);
    expect(seen.events.map((e) => e.object.data.n)).toEqual(['0', '1', '2', '3', '4']);
    const other = new TestRegistry(backend.endpoint, { prefix: t.prefix });
    await t.client.compact(Number(seen.events[3]!.resourceVersion));
    const late = await refused(
      other.maps().watch({ namespace: 'd', resourceVersion: rv(a) }, { event: () => true, end() {} }),
    );
    expect(late.code).toBe(410);
    await other.stop();
  });

  describe('a slow reader', () => {
    it('gets all events later, in order, without delaying others', async () => {
      const a = await put('a');
      const slow = await start({ resourceVersion: rv(a) });
      const quick = await start({ resourceVersion: rv(a) });
      slow.takes = () => false;
      for (let i = 0; i < 15; i++) await set('a', String(i));
      await quick.count(15);
      expect(slow.events).toHaveLength(1);
      slow.takes = () => true;
      slow.watch.resume();
      expect(slow.events).toEqual(quick.events);
      expect(slow.events[3]).toBe(quick.events[3]);
    });

    it('is ended when the events that it needs are dropped', async () => {
      const a = await put('a');
      const slow = await start({ resourceVersion: rv(a) });
      const quick = await start({ resourceVersion: rv(a) });
      slow.takes = () => false;
      // Each write waits for its event: a batch larger than the ring would end the quick watch too.
      for (let i = 1; i <= 60; i++) {
        await set('a', String(i));
        await quick.count(i);
      }
      expect(quick.ended).toBeUndefined();
      expect(slow.ended).toBeUndefined();
      slow.watch.resume();
      expect(slow.events).toHaveLength(1);
      expect(slow.ended).toMatchObject({ code: 410, reason: 'Expired' });
      expect(slow.ended!.message).toMatch(/^too old resource version: \d+ \(\d+\)$/);
    });

    it('may stop at its first event', async () => {
      await put('a');
      await put('b');
      const seen = await start();
      seen.takes = () => {
        seen.watch.stop();
        return true;
      };
      await seen.count(1);
      await turn();
      await turn();
      expect([seen.lines, seen.ended]).toEqual([['ADDED a'], undefined]);
    });
  });

  it('ends its watches when the prefix is closed', async () => {
    const seen = await start();
    await t.registry.close('configmaps');
    await seen.count(1);
    expect([seen.lines, seen.ended]).toEqual([[], null]);
  });

  it('delivers the events that a watch has not taken yet before it ends with its prefix', async () => {
    const seen = await start();
    seen.takes = () => false;
    for (const name of ['a', 'b', 'c']) await put(name);
    await seen.count(1);
    await t.registry.close('configmaps');
    await turn();
    seen.takes = () => true;
    seen.watch.resume();
    expect([seen.lines, seen.ended]).toEqual([['ADDED a', 'ADDED b', 'ADDED c'], null]);
  });

  it('starts no watch on a prefix that is being closed', async () => {
    await start();
    const late = start();
    await t.registry.close('configmaps');
    expect((await refused(late)).code).toBe(503);
  });

  it('gives 200 watchers each event once, in order, over compactions and lost streams', async () => {
    await t.stop();
    t = new TestRegistry(backend.endpoint, { bookmarkIntervalMs: 20 });
    store = t.maps();
    const first = await put('n0');
    const watchers: RecordedWatch[] = [];
    for (let i = 0; i < 200; i++) watchers.push(await start({ resourceVersion: rv(first), bookmarks: i % 2 === 0 }));
    const written: string[] = [];
    const all = (w: RecordedWatch) => w.until(() => w.events.at(-1)?.resourceVersion === written.at(-1));
    for (let i = 0; i < 60; i++) {
      written.push(rv(await set('n0', String(i))));
      if (i % 20 === 10) {
        // Of what is forgotten while a stream is down, only the last state can be told.
        await all(watchers[0]!);
        await t.client.compact(Number(written[i]!));
      }
      if (i % 20 === 15) t.client.setEndpoints([backend.endpoint, '127.0.0.1:1']);
    }
    await Promise.all(watchers.map(all));
    for (const watcher of watchers) {
      const events = watcher.events.filter((e) => e.type !== 'BOOKMARK');
      expect(events.map((e) => e.resourceVersion)).toEqual(written);
      const revisions = watcher.events.map((e) => Number(e.resourceVersion));
      expect(revisions).toEqual([...revisions].sort((a, b) => a - b));
    }
    expect(watchers[1]!.lines).not.toContain('BOOKMARK');
  });
});
