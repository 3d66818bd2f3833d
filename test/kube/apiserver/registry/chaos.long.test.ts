// @module-tag extended

import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { KeelClient } from '../../../../src/client/index.js';
import { ApiError } from '../../../../src/kube/api/api-error.js';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { openRegistry } from '../../../../src/kube/apiserver/registry/index.js';
import { Cluster } from '../../../support/servers/cluster.js';
import { describeStores } from '../../../support/servers/stores.js';
import { until } from '../../../support/time/until.js';
import { TESTS_ALL } from '../../../support/vitest/slow.js';
import { MAPS, map, RecordedWatch } from '../../support/store.js';

const KILLS = TESTS_ALL ? 9 : 3;
/** On a busy machine, short intervals would end watches by compaction and fail the calls that follow the last kill. */
const { electionMs, requestTimeoutMs, compactionIntervalMs } = TESTS_ALL
  ? { electionMs: 500, requestTimeoutMs: 3000, compactionIntervalMs: 2000 }
  : { electionMs: 2000, requestTimeoutMs: 60_000, compactionIntervalMs: 300_000 };

/** test:extended leaves out the runs on etcd, which only show that the test itself is right. */
const describeKinds: typeof describeStores = TESTS_ALL
  ? describeStores
  : (name, body) => void describe(name, () => body('keel'));

describeKinds('objects over a cluster whose members are killed', (kind) => {
  let cluster: Cluster;
  let client: KeelClient;

  afterEach(async () => {
    await client?.close();
    await cluster?.dispose();
  });

  it('no acknowledged write and no watch event is lost', async () => {
    cluster = await Cluster.start({ kind, size: 3, electionMs });
    client = new KeelClient({ endpoints: cluster.endpoints, requestTimeoutMs });
    const registry = openRegistry(client, { compactionIntervalMs, bookmarkIntervalMs: 500 });
    const store = registry.store(MAPS);
    const counters = ['a', 'b', 'c', 'd'];
    for (const name of counters) await store.create('d', name, map(name, { n: '0' }));
    const watches: RecordedWatch[] = [];
    for (let i = 0; i < 20; i++)
      watches.push(await RecordedWatch.start(store, { sendInitialEvents: true, bookmarks: true }));

    let isOver = false;
    const told = new Map(counters.map((name) => [name, 0]));
    const open = new Map(counters.map((name) => [name, 0]));
    let made = 0;
    const add = (o: KubeObject | null) => ({ object: { ...o!, data: { n: String(Number(o!.data.n) + 1) } } });
    const increment = async (name: string) => {
      while (!isOver) {
        try {
          await store.update('d', name, add);
          told.set(name, told.get(name)! + 1);
        } catch (err) {
          if (!(err instanceof ApiError && err.code >= 500)) throw err;
          open.set(name, open.get(name)! + 1);
        }
      }
    };
    const come = async (worker: number) => {
      for (let i = 0; !isOver; i++) {
        const name = `w${worker}-${i}`;
        try {
          await store.create('d', name, map(name));
          made++;
          await store.update('d', name, () => ({ remove: true }));
        } catch (err) {
          if (!(err instanceof ApiError && (err.code >= 500 || err.code === 404))) throw err;
        }
        await sleep(5);
      }
    };
    const kill = async () => {
      for (let i = 0; i < KILLS; i++) {
        await sleep(1500);
        const member = cluster.members[i % 3]!;
        await member.process.kill9();
        await sleep(500);
        member.process.start();
        await cluster.allReady();
      }
      const goal = made + 10;
      await until(() => made > goal, 'objects are created after the last kill');
    };
    await Promise.all([
      ...counters.flatMap((n) => [increment(n), increment(n), increment(n)]),
      come(1),
      come(2),
      kill().finally(() => (isOver = true)),
    ]);

    const final = await store.list({ namespace: 'd' });
    for (const name of counters) {
      const n = Number(final.items.find((o) => o.metadata.name === name)!.data.n);
      expect(n, name).toBeGreaterThanOrEqual(told.get(name)!);
      expect(n, name).toBeLessThanOrEqual(told.get(name)! + open.get(name)!);
    }
    const last = await store.create('d', 'last', map('last'));
    for (const seen of watches) {
      // Bookmarks go on, so the event need not be the newest one.
      await seen.until(() => seen.ended !== undefined || seen.lines.includes('ADDED last'));
      expect(seen.ended).toBeUndefined();
      const state = new Map<string, string>();
      let revision = 0;
      let n = new Map<string, number>();
      for (const { type, object, resourceVersion, initialEventsEnd } of seen.events) {
        if (type === 'BOOKMARK') {
          if (initialEventsEnd) revision = 0;
          continue;
        }
        if (state.size >= counters.length) expect(Number(resourceVersion)).toBeGreaterThan(revision);
        revision = Number(resourceVersion);
        const name = object.metadata.name!;
        expect(type).toBe(type === 'DELETED' ? 'DELETED' : state.has(name) ? 'MODIFIED' : 'ADDED');
        if (type === 'DELETED') state.delete(name);
        else state.set(name, resourceVersion);
        if (counters.includes(name)) {
          // Not one step of a counter is missing or told twice.
          expect(Number(object.data.n)).toBe((n.get(name) ?? Number(object.data.n) - 1) + 1);
          n = n.set(name, Number(object.data.n));
        }
      }
      const listed = [...final.items.map((o) => [o.metadata.name!, o.metadata.resourceVersion!] as const)];
      expect(new Map([...state].filter(([name]) => name !== 'last'))).toEqual(new Map(listed));
      expect(state.get('last')).toBe(last.metadata.resourceVersion);
    }
    await registry.stop();
  }, 180_000);
});
