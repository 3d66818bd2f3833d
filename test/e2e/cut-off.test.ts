/** Real clients at a member that is cut off from its peers. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import type { GoCommand } from '../support/clients/go-client.js';
import { buildGoClient, GoClient } from '../support/clients/go-client.js';
import { judge } from '../support/failover/judge.js';
import type { Layout } from '../support/failover/layouts.js';
import type { ClusterOptions } from '../support/servers/cluster.js';
import { Cluster } from '../support/servers/cluster.js';
import { ApiServer } from '../support/servers/kube-apiserver.js';
import { sleep } from '../support/servers/member-process.js';
import { until } from '../support/time/until.js';
import { extended, needs } from '../support/vitest/tiers.js';

/** Time after a cut from which no call fails, with the default election timeout. */
const SETTLE_MS = 6000;
/** Shorter than the member's own timeout of 7 s, after which a client would try its next endpoint anyway. */
const timeoutMs = 6500;
const SENT_AWAY = 'there is no connection available';
const ROOT = { user: 'root', password: 'secret' };

const times = <T>(length: number, make: (i: number) => Promise<T>) =>
  Promise.all(Array.from({ length }, (_, i) => make(i)));

async function startCluster(options: Partial<ClusterOptions> = {}) {
  const cluster = await Cluster.start({ kind: 'keel', peerProxies: true, electionMs: 1000, ...options });
  onTestFinished(() => cluster.dispose());
  const net = cluster.net!;
  for (const [name, { memberId }] of await cluster.statuses(30_000)) net.introduce(name, memberId);
  const admin = new KeelClient({
    endpoints: cluster.member('m2').endpoint,
    requestTimeoutMs: 60_000,
    auth: { name: ROOT.user, password: ROOT.password },
  });
  onTestFinished(() => admin.close());
  const cutOff = async (...names: string[]): Promise<void> => {
    for (const name of names) for (const other of cluster.names) if (other !== name) net.hold(name, other);
    await sleep(SETTLE_MS);
  };
  return { endpoints: cluster.endpoints, admin, cutOff, heal: () => net.heal() };
}

async function enableAuth({ auth }: KeelClient): Promise<void> {
  await auth.userAdd(ROOT.user, ROOT.password);
  await auth.userGrantRole(ROOT.user, 'root');
  await auth.enable();
}

describe("Go's client", needs('go'), () => {
  let folder: string;
  let program: string;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'keel-go-client-'));
    program = await buildGoClient(folder);
  }, 600_000);
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  async function connect(endpoints: string[], login = {}): Promise<GoClient> {
    const client = new GoClient(program, endpoints, login);
    onTestFinished(() => client.close());
    await client.connected();
    return client;
  }

  describe.each([
    ['without a password', {}],
    ['with a password', ROOT],
  ])('%s', (_, login) => {
    test('fails no call, applies each write once and keeps its watches current if it has all endpoints', async () => {
      const { endpoints, admin, cutOff, heal } = await startCluster();
      if (login === ROOT) await enableAuth(admin);
      const client = await connect(endpoints, login);
      const watches: string[][] = [];
      for (let i = 0; i < 3; i++) watches.push(await client.run({ op: 'watch', key: 'watched' }));
      await cutOff('m1');
      for (const op of ['put', 'get'] as const) {
        const results = await times(30, (i) => client.run({ op, key: 'k', value: String(i), timeoutMs }));
        expect(new Set(results.flat()), op).toEqual(new Set(['ok']));
      }
      for (let i = 0; i < 6; i++) expect(await client.run({ op: 'renew', timeoutMs })).toEqual(['ok']);
      expect(client.log.join()).toContain(SENT_AWAY);
      for (let i = 0; i < 3; i++) watches.push(await client.run({ op: 'watch', key: 'watched' }));
      await admin.kv.put('watched', 'new');
      // A watch with a password that was open before the cut stays at its member.
      const current = login === ROOT ? watches.slice(3) : watches;
      await expect.poll(() => current).toEqual(current.map(() => ['created', 'new']));
      heal();
      await expect.poll(() => watches).toEqual(Array(6).fill(['created', 'new']));
      await connect(endpoints.slice(0, 1), login);
      expect((await admin.kv.get('k')).kvs[0]?.version).toBe(30);
    });

    test('keeps its calls, watches and sessions through a lost quorum, with one endpoint and with all', async () => {
      const { endpoints, admin, cutOff, heal } = await startCluster();
      if (login === ROOT) await enableAuth(admin);
      const single = await connect(endpoints.slice(0, 1), login);
      const clients = [single, await connect(endpoints, login)];
      const both = (command: GoCommand) => Promise.all(clients.map((client) => client.run(command)));
      const compacted = await both({ op: 'watch', key: 'watched' });
      await admin.kv.put('other', '');
      await admin.kv.compact((await admin.kv.put('other', '')).header.revision);
      await both({ op: 'get', key: 'other' });
      const watches = [...compacted, ...(await both({ op: 'watch', key: 'watched' }))];
      const strict = await both({ op: 'watch', key: 'watched', requireLeader: true });
      const sessions = await both({ op: 'session' });

      await cutOff('m1', 'm2');
      const waiting = [0, 60_000, 3_600_000].map((timeoutMs) => both({ op: 'put', key: 'k', timeoutMs }));
      expect(await both({ op: 'serializable', key: 'k' })).toEqual([['ok'], ['ok']]);
      expect(await both({ op: 'members' })).toEqual([['ok'], ['ok']]);
      expect(await single.run({ op: 'put', key: 'k', requireLeader: true })).toEqual(['etcdserver: no leader']);
      await expect.poll(() => strict).toEqual(Array(2).fill(['created', 'etcdserver: no leader']));
      // This outlasts the timeout of a login, and all 100 attempts of a call that is always refused at once.
      await sleep(8000);
      heal();

      expect((await Promise.all(waiting)).flat(2)).toEqual(Array(6).fill('ok'));
      expect((await admin.kv.get('k')).kvs[0]?.version).toBe(6);
      await admin.kv.put('watched', 'new');
      await expect.poll(() => watches).toEqual(Array(4).fill(['created', 'new']));
      expect(sessions).toEqual([['created'], ['created']]);
      expect(single.log.filter((line) => line.includes('KV/Put')).length).toBeLessThan(25 * waiting.length);
    });
  });

  test('fares no worse with failover than without it, with two endpoints and behind proxies', {
    ...needs('nginx'),
    timeout: 420_000,
  }, async () => {
    const layouts: Layout[] = [
      { route: 'direct', endpoints: ['m1', 'm2'], work: 'quiet' },
      { route: 'direct', endpoints: ['m1', 'm2', 'm3'], work: 'locks' },
      { route: 'nginx', endpoints: ['m1'], work: 'busy' },
      { route: 'nginx-keepalive', endpoints: ['m1', 'dead'], work: 'busy' },
    ];
    await judge([{ cut: ['m1'], password: true, layouts }], { goClient: program }, (verdicts) => {
      expect(verdicts).toMatchObject(layouts.map((layout) => ({ layout, harms: [] })));
    });
  });

  test('is not sent away with --client-failover=false', async () => {
    const { endpoints, cutOff } = await startCluster({ keelFlags: ['--client-failover=false'] });
    const client = await connect(endpoints.slice(0, 1));
    await cutOff('m1');
    expect(await client.run({ op: 'put', key: 'k', timeoutMs: 500 })).not.toEqual(['ok']);
    expect(client.log.join()).not.toContain(SENT_AWAY);
  });
});

test("Keel's client fails no call that begins 6 s after one of its members was cut off", extended, async () => {
  const { endpoints, cutOff } = await startCluster();
  const connect = () => new KeelClient({ endpoints, requestTimeoutMs: 5000 });
  const [busy, idle] = [connect(), connect()];
  for (const client of [busy, idle]) {
    onTestFinished(() => client.close());
    await times(6, () => client.kv.put('k', ''));
  }
  const load = setInterval(() => busy.kv.put('k', '').catch(() => {}), 100);
  await cutOff('m1');
  clearInterval(load);
  for (const client of [busy, idle]) {
    const results = await times(30, () => client.kv.put('k', '').then(() => 'ok', String));
    expect(new Set(results), client === busy ? 'busy' : 'idle').toEqual(new Set(['ok']));
  }
});

test('kube-apiserver fails no get or write that begins 6 s after a member was cut off, and its caches catch up', {
  ...needs('kube-apiserver'),
  timeout: 420_000,
}, async () => {
  const { endpoints, cutOff } = await startCluster();
  const server = await ApiServer.start(endpoints);
  onTestFinished(() => server.stop());
  // Each kind has a watch of its own, so some of them are likely to be at the member that is cut off.
  const kinds = ['configmaps', 'secrets', 'serviceaccounts', 'endpoints', 'limitranges', 'resourcequotas'];
  const paths = kinds.map((kind) => `/api/v1/namespaces/kube-system/${kind}`);
  const timeout = `timeout=${timeoutMs}ms`;
  await cutOff('m1');
  for (const path of paths) {
    await times(3, async (i) => {
      const metadata = { name: `made-${i}`, labels: { made: 'yes' } };
      expect(await server.call('POST', `${path}?${timeout}`, { metadata })).toMatchObject({ status: 201 });
      expect(await server.call('GET', `${path}/made-${i}?${timeout}`)).toMatchObject({ status: 200 });
    });
    expect(await server.call('DELETE', `${path}/made-0?${timeout}`)).toMatchObject({ status: 200 });
  }
  for (const path of paths) {
    // An informer lists in this way, and the cache answers.
    const list = () => server.call('GET', `${path}?resourceVersion=0&labelSelector=made`);
    await until(async () => (await list()).body.items?.length === 2, `the cache of ${path}`, 120_000);
  }
});
