import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { TestMember } from '../store/rpc/support/member.js';
import { startTestMember } from '../store/rpc/support/member.js';
import { decodeJson, encode, methodOf, READABLE } from '../support/clients/etcd-proto.js';
import { H2Client } from '../support/clients/h2-client.js';
import { Cluster, withCluster } from '../support/servers/cluster.js';
import { ApiServer } from '../support/servers/kube-apiserver.js';
import { sleep } from '../support/servers/member-process.js';
import { PATIENCE_MS } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

/**
 * The requests that a kube-apiserver makes of its store, in the shapes in which it makes them: optimistic transactions
 * on mod_revision, paged lists at one revision, watches with progress, and the compaction that one of several servers
 * gets to do by winning a transaction on `compact_rev_key`.
 */
/** An answer as protobuf.js decodes it. */
type Body = any;

class Store {
  readonly #client: H2Client;

  constructor(endpoint: string) {
    this.#client = new H2Client(endpoint);
  }

  async call(rpc: string, req: object): Promise<Body> {
    const method = methodOf(rpc);
    const { code, message, messages } = await this.#client.unary(method.path, encode(method.request, req));
    if (code !== 0) throw new Error(`${code} ${message}`);
    return decodeJson(method.response, messages[0]!, READABLE);
  }

  create(key: string, value: string, lease = 0): Promise<Body> {
    const put = { key, value, ...(lease === 0 ? {} : { lease }) };
    return this.call('KV/Txn', { compare: [{ key, target: 'MOD', mod_revision: 0 }], success: [{ request_put: put }] });
  }

  update(key: string, value: string, modRevision: number): Promise<Body> {
    return this.call('KV/Txn', {
      compare: [{ key, target: 'MOD', mod_revision: modRevision }],
      success: [{ request_put: { key, value } }],
      failure: [{ request_range: { key } }],
    });
  }

  remove(key: string, modRevision: number): Promise<Body> {
    return this.call('KV/Txn', {
      compare: [{ key, target: 'MOD', mod_revision: modRevision }],
      success: [{ request_delete_range: { key } }],
      failure: [{ request_range: { key } }],
    });
  }

  /** Compacts like one of several apiservers: the winner of the transaction compacts to the revision that it saw last time. */
  async compact(version: number, seen: number): Promise<Body> {
    const key = 'compact_rev_key';
    const answer = await this.call('KV/Txn', {
      compare: [{ key, target: 'VERSION', version }],
      success: [{ request_put: { key, value: String(seen) } }],
      failure: [{ request_range: { key } }],
    });
    if (answer.succeeded && seen > 0) await this.call('KV/Compact', { revision: seen });
    return answer;
  }

  watch(create_request: object): { next(): Promise<Body>; progress(): void } {
    const method = methodOf('Watch/Watch');
    const stream = this.#client.stream(method.path, { hasleader: 'true' });
    stream.send(encode(method.request, { create_request }));
    return {
      next: async () => {
        const message = await stream.next();
        return Buffer.isBuffer(message) ? decodeJson(method.response, message, READABLE) : message;
      },
      progress: () => stream.send(encode(method.request, { progress_request: {} })),
    };
  }

  close(): void {
    this.#client.close();
  }
}

const PODS = '/registry/pods/';
const PODS_END = '/registry/pods0';
const pod = (n: number): string => `${PODS}default/pod-${String(n).padStart(4, '0')}`;

async function tellStory(endpoint: string): Promise<void> {
  const store = new Store(endpoint);
  try {
    expect(await store.call('KV/Range', { key: '/registry/health' })).toMatchObject({ header: expect.anything() });

    // Create, and create again; update, and update what has changed meanwhile.
    const created = await store.create(pod(0), 'v1');
    expect(created.succeeded).toBe(true);
    expect((await store.create(pod(0), 'v1')).succeeded).toBeUndefined();
    const updated = await store.update(pod(0), 'v2', created.header.revision);
    expect(updated.succeeded).toBe(true);
    const conflict = await store.update(pod(0), 'v3', created.header.revision);
    expect(conflict.succeeded).toBeUndefined();
    expect(conflict.responses[0].response_range.kvs[0]).toMatchObject({
      value: 'v2',
      mod_revision: updated.header.revision,
    });

    // A list in pages, all at the revision of the first; writes come in between.
    for (let n = 1; n < 25; n++) await store.create(pod(n), `v${n}`);
    const first = await store.call('KV/Range', { key: PODS, range_end: PODS_END, limit: 10 });
    const { revision } = first.header;
    expect([first.kvs.length, first.more, first.count]).toEqual([10, true, 25]);
    await store.remove(pod(20), (await store.call('KV/Range', { key: pod(20) })).kvs[0].mod_revision);
    const keys: string[] = first.kvs.map((kv: Body) => kv.key);
    for (let page = first; page.more; ) {
      page = await store.call('KV/Range', { key: `${keys.at(-1)}\0`, range_end: PODS_END, limit: 10, revision });
      keys.push(...page.kvs.map((kv: Body) => kv.key));
    }
    expect(keys).toEqual(Array.from({ length: 25 }, (_, n) => pod(n)));
    const count = await store.call('KV/Range', { key: PODS, range_end: PODS_END, count_only: true });
    expect([count.count, count.kvs]).toEqual([24, undefined]);

    // List, then watch from the next revision: changes made meanwhile come first, with their previous values.
    const watch = store.watch({
      key: PODS,
      range_end: PODS_END,
      start_revision: revision + 1,
      prev_kv: true,
      progress_notify: true,
    });
    expect(await watch.next()).toMatchObject({ created: true });
    const gone = await watch.next();
    expect(gone.events).toMatchObject([{ type: 'DELETE', kv: { key: pod(20) }, prev_kv: { value: 'v20' } }]);
    const again = await store.create(pod(20), 'new');
    expect(await watch.next()).toMatchObject({
      header: { revision: again.header.revision },
      events: [{ kv: { value: 'new' } }],
    });
    // The watch cache asks how far it is.
    const elsewhere = await store.call('KV/Put', { key: '/registry/nodes/n', value: '1' });
    watch.progress();
    const progress = await watch.next();
    expect([progress.watch_id, progress.header.revision, progress.events]).toEqual([
      -1,
      elsewhere.header.revision,
      undefined,
    ]);

    // Events go with a lease.
    const ID = 4711;
    await store.call('Lease/LeaseGrant', { TTL: 3600, ID });
    await store.create('/registry/events/e', 'x', ID);
    await store.call('Lease/LeaseRevoke', { ID });
    expect((await store.call('KV/Range', { key: '/registry/events/e' })).kvs).toBeUndefined();

    // Two servers compact, and one wins each time. A list or a watch below the compact revision fails.
    expect((await store.compact(0, 0)).succeeded).toBe(true);
    expect((await store.compact(0, 0)).succeeded).toBeUndefined();
    const seen = (await store.call('KV/Range', { key: 'compact_rev_key' })).header.revision;
    for (let n = 0; n < 5; n++) await store.call('KV/Put', { key: '/registry/nodes/n', value: String(n) });
    expect((await store.compact(1, seen)).succeeded).toBe(true);
    await expect(store.call('KV/Range', { key: PODS, range_end: PODS_END, limit: 10, revision })).rejects.toThrow(
      '11 etcdserver: mvcc: required revision has been compacted',
    );
    const late = store.watch({ key: PODS, range_end: PODS_END, start_revision: revision });
    expect(await late.next()).toMatchObject({ created: true });
    expect(await late.next()).toMatchObject({ canceled: true, compact_revision: seen });
  } finally {
    store.close();
  }
}

describe('the store calls that a kube-apiserver makes', () => {
  let member: TestMember;
  beforeAll(async () => {
    member = await startTestMember();
  });
  afterAll(() => member.stop());

  test('are answered by Keel as the apiserver expects', () => tellStory(member.endpoint));

  test('are answered by a real etcd in the same way', needs('etcd'), async () => {
    const etcd = await Cluster.start({ kind: 'etcd', size: 1 });
    try {
      await tellStory(etcd.endpoints[0]!);
    } finally {
      await etcd.dispose();
    }
  });
});

describe('a real kube-apiserver', needs('kube-apiserver'), () => {
  test('starts, lists, watches, compacts and survives the death of a leader', { timeout: 180_000 }, () =>
    withCluster({ kind: 'keel' }, async (cluster) => {
      const server = await ApiServer.start(cluster.endpoints);
      try {
        const maps = '/api/v1/namespaces/default/configmaps';
        const create = (name: string) =>
          server.call('POST', maps, { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { a: '1' } });
        const told: string[] = [];
        server.watch(`${maps}?watch=1`, told);
        for (let n = 0; n < 20; n++) expect((await create(`before-${n}`)).status).toBe(201);
        const page = await server.call('GET', `${maps}?limit=7`);
        expect([page.body.items.length, typeof page.body.metadata.continue]).toEqual([7, 'string']);

        await cluster.kill9(await cluster.leader());
        for (let n = 0; n < 20; ) {
          const { status } = await create(`after-${n}`).catch(() => ({ status: 0 }));
          // A create whose answer was lost with the leader may have taken place.
          if (status === 201 || status === 409) n++;
          else await sleep(100);
        }
        for (
          const until = Date.now() + PATIENCE_MS;
          told.filter((name) => /-\d+$/.test(name)).length < 40;
          await sleep(100)
        ) {
          if (Date.now() > until) throw new Error(`the watch told of ${told.length}: ${told.join(' ')}`);
        }
        const survivor = cluster.members.find((member) => member.process.running)!;
        const store = new Store(survivor.endpoint);
        for (const until = Date.now() + PATIENCE_MS; ; await sleep(500)) {
          const { compact_revision } = await store.call('Maintenance/HashKV', {});
          if (compact_revision > 0) break;
          if (Date.now() > until) throw new Error('it has not compacted');
        }
        store.close();
      } finally {
        server.stop();
      }
    }),
  );
});
