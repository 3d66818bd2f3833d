// @module-tag extended
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { KeelClient } from '../../../../src/client/index.js';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { ObjectStore } from '../../../../src/kube/apiserver/registry/index.js';
import { encodeStored } from '../../../../src/kube/apiserver/registry/index.js';
import { TcpProxy } from '../../../../src/testing/tcp-proxy.js';
import { until } from '../../../support/time/until.js';
import { refused } from '../../support/fake-cluster.js';
import type { TestStore } from '../../support/store.js';
import { map, RecordedWatch, startStore, TestRegistry } from '../../support/store.js';

const portOf = (endpoint: string) => Number(endpoint.slice(endpoint.lastIndexOf(':') + 1));

describe('the registry on a failing network', () => {
  let backend: TestStore;
  let proxy: TcpProxy;
  /** Reaches the store whatever the proxy does. */
  let direct: KeelClient;
  let t: TestRegistry;
  let store: ObjectStore;

  beforeEach(async () => {
    backend = await startStore('keel');
    proxy = await TcpProxy.start(portOf(backend.endpoint));
    direct = new KeelClient({ endpoints: backend.endpoint });
    t = new TestRegistry(`127.0.0.1:${proxy.port}`, { prefix: '/registry' });
    store = t.maps();
  });
  afterEach(async () => {
    await t.stop();
    await direct.close();
    await proxy.close();
    await backend.stop();
  });

  const key = (name: string) => `/registry/configmaps/d/${name}`;
  const write = (name: string, n: string) => direct.put(key(name), encodeStored(map(name, { n })));
  const rv = (o: KubeObject) => o.metadata.resourceVersion!;

  it('loses and repeats no event over broken connections', async () => {
    const first = await store.create('d', 'a', map('a'));
    const seen = await RecordedWatch.start(store, { resourceVersion: rv(first) });
    const written: string[] = [];
    for (let i = 0; i < 40; i++) {
      const { header } = await write('a', String(i));
      written.push(String(header.revision));
      if (i % 10 === 3) proxy.spoil(null, { cut: true });
      if (i % 10 === 7) proxy.heal();
    }
    proxy.heal();
    await seen.count(40);
    expect(seen.events.map((e) => e.resourceVersion)).toEqual(written);
    expect(seen.ended).toBeUndefined();
  });

  it('recovers from a compaction that happened while it was disconnected', async () => {
    for (const name of ['kept', 'changed', 'removed', 'reborn']) await store.create('d', name, map(name));
    const seen = await RecordedWatch.start(store, {});
    await seen.count(4);
    const { revision } = (await direct.get('x')).header;
    proxy.spoil(null, { cut: true });
    await write('changed', '1');
    const changed = await write('changed', '2');
    await direct.delete(key('removed'));
    await direct.delete(key('reborn'));
    const reborn = await write('reborn', '3');
    const created = await write('new', '4');
    await direct.compact(created.header.revision);
    proxy.heal();
    await seen.count(9);
    expect(seen.events.slice(4).map((e) => `${e.type} ${e.object.metadata.name} ${e.object.data.n ?? ''}`)).toEqual([
      'DELETED removed ',
      'MODIFIED changed 2',
      'DELETED reborn ',
      'ADDED reborn 3',
      'ADDED new 4',
    ]);
    expect(seen.events[5]!.resourceVersion).toBe(String(changed.header.revision));
    expect(seen.events[7]!.resourceVersion).toBe(String(reborn.header.revision));
    // Who has seen a deletion and nothing behind it must not be taken for one who has seen all.
    expect(Number(seen.events[4]!.resourceVersion)).toBeLessThan(created.header.revision);
    expect(Number(seen.events[6]!.resourceVersion)).toBeLessThan(reborn.header.revision);
    // Whoever stands in the hole cannot know what happened there.
    const late = await refused(RecordedWatch.start(store, { resourceVersion: String(revision) }));
    expect(late.code).toBe(410);
    const listed = await store.list({ namespace: 'd', resourceVersion: '0' });
    expect(listed.items.map((o) => o.metadata.name)).toEqual(['changed', 'kept', 'new', 'reborn']);
    await write('after', '5');
    await seen.count(10);
    expect(seen.lines[9]).toBe('ADDED after');
  });

  it('ends its watches when the store was replaced', async () => {
    for (let i = 0; i < 5; i++) await store.create('d', `a${i}`, map(`a${i}`));
    const seen = await RecordedWatch.start(store, {});
    await seen.count(5);
    const other = await startStore('keel');
    const theirs = new KeelClient({ endpoints: other.endpoint });
    await theirs.put(key('b'), encodeStored(map('b')));
    proxy.spoil(null, { cut: true });
    t.client.setEndpoints([other.endpoint]);
    await seen.until(() => seen.ended !== undefined);
    expect(seen.ended).toMatchObject({ code: 410 });
    const again = await RecordedWatch.start(store, { resourceVersion: '0' });
    await again.count(1);
    expect(again.lines).toEqual(['ADDED b']);
    await theirs.put(key('c'), encodeStored(map('c')));
    await again.count(2);
    expect(again.lines).toEqual(['ADDED b', 'ADDED c']);
    await theirs.close();
    await other.stop();
  });

  /** After a break the store is asked how far it is. @param heard called before that answer is handed over */
  const onCheck = (heard: (times: number) => Promise<void>): void => {
    const get = t.client.get.bind(t.client);
    let times = 0;
    vi.spyOn(t.client, 'get').mockImplementation(async (...question) => {
      const answer = await get(...question);
      if (question[0] === '/registry/configmaps/') await heard(++times);
      return answer;
    });
  };
  /** A watch that has begun: its first event has come. */
  const watching = async (): Promise<RecordedWatch> => {
    const seen = await RecordedWatch.start(store, { resourceVersion: rv(await store.create('d', 'a', map('a'))) });
    await write('a', '0');
    await seen.count(1);
    return seen;
  };

  it('does not mistake the store for an older one when events overtake a response', async () => {
    const seen = await watching();
    const checked = new Promise<void>((resolve) => {
      onCheck(async () => {
        await write('a', '1');
        await seen.count(2);
        setImmediate(resolve);
      });
    });
    proxy.drop();
    await checked;
    expect([seen.lines.length, seen.ended]).toEqual([2, undefined]);
  });

  it('repeats its check of the store if the connection breaks during the check', async () => {
    const seen = await watching();
    const again = new Promise<void>((resolve) => {
      onCheck(async (times) => {
        if (times > 1) return resolve();
        await write('a', '1');
        await seen.count(2);
        proxy.drop();
        await write('a', '2');
        await seen.count(3);
      });
    });
    proxy.drop();
    await again;
    expect(seen.ended).toBeUndefined();
  });

  /** Breaks what is open, with the answers that were on their way. */
  const loseAnswers = (): void => {
    proxy.drop();
    proxy.heal();
  };
  const written = (name: string, after = 0) =>
    until(async () => ((await direct.get(key(name))).kvs[0]?.modRevision ?? 0) > after, `${name} is written`);

  it('reads the object back before reporting a failed create', async () => {
    await store.create('d', 'warm', map('warm', { n: '0' }));
    proxy.spoil(null, { held: ['out'] });
    const create = store.create('d', 'a', map('a'));
    await written('a');
    loseAnswers();
    const made = await create;
    expect(await store.get('d', 'a')).toEqual(made);
  });

  it('returns 504 when the result of a write is unknown', async () => {
    const warm = await store.create('d', 'warm', map('warm'));
    proxy.spoil(null, { held: ['out'] });
    const create = refused(t.impatient().create('d', 'a', map('a')));
    await written('a');
    proxy.spoil(null, { cut: true });
    const error = await create;
    expect([error.code, error.reason]).toEqual([504, 'Timeout']);
    // A client that is told when to come back sends the same again.
    expect(error.details?.retryAfterSeconds).toBeUndefined();
    proxy.heal();
    expect(await store.get('d', 'warm')).toEqual(warm);
    proxy.spoil(null, { held: ['out'] });
    const count = (o: KubeObject | null) => ({ object: { ...o!, data: { n: '1' } } });
    const update = refused(store.update('d', 'warm', count, { cached: warm }));
    await written('warm', Number(rv(warm)));
    await direct.put(key('warm'), encodeStored({ ...warm, data: { n: '1' } }));
    loseAnswers();
    // The same bytes are there; whose they are nobody can tell.
    expect((await update).code).toBe(504);
    expect((await store.get('d', 'warm')).data.n).toBe('1');
  });

  it('reports that another client created the object when an uncertain create did not apply', async () => {
    await store.create('d', 'warm', map('warm'));
    proxy.spoil(null, { held: ['in'] });
    const create = refused(store.create('d', 'a', map('a')));
    await write('a', 'theirs');
    loseAnswers();
    expect((await create).reason).toBe('AlreadyExists');
    expect((await store.get('d', 'a')).data.n).toBe('theirs');
  });
});
