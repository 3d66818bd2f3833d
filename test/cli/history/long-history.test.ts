// @module-tag extended
/** How `keelctl history` and the reader of events treat a history that is longer than one answer of the server. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { beforeAll, expect, test } from 'vitest';
import { FilterType } from '../../../src/base/wire/index.js';
import { KeelClient } from '../../../src/client/index.js';
import { commandReader } from '../../../src/tools/keys/command-reader.js';
import { rangeOfKey } from '../../../src/tools/keys/ranges.js';
import { freePorts } from '../../support/network/ports.js';
import { findProgram } from '../../support/programs/binaries.js';
import { describeStores } from '../../support/servers/stores.js';
import { until } from '../../support/time/until.js';
import { needs } from '../../support/vitest/tiers.js';
import { numbered, Store } from './support/store.js';

const BUSY_REVISIONS = 3600;
const VALUE_BYTES = 256;

describeStores('a long history', (kind) => {
  const store = new Store({ kind, flags: ['--unsafe-no-fsync'] });
  /** Every put, newest first. */
  const puts: { key: string; revision: number }[] = [];

  async function putAll(prefix: string, count: number): Promise<void> {
    const value = Buffer.alloc(VALUE_BYTES);
    for (let first = 0; first < count; first += 200) {
      const keys = Array.from({ length: Math.min(200, count - first) }, (_, i) => numbered(prefix, i));
      await Promise.all(keys.map(async (key) => puts.push({ key, revision: await store.put(key, value) })));
    }
    puts.sort((a, b) => b.revision - a.revision);
  }

  async function expectListing(prefix: string, limit: number, { after = 0, env = {} } = {}): Promise<void> {
    const all = puts.filter(({ key, revision }) => key.startsWith(prefix) && revision > after);
    const { revisions, ...rest } = await store.json(`history ${prefix} --prefix -n ${limit}`, { env });
    expect(rest).toMatchObject({ code: 0, more: limit > 0 && all.length > limit, compact_revision: after });
    const wanted = all.slice(0, limit || undefined).map(({ revision }) => revision);
    expect(revisions.map(({ revision }: { revision: number }) => revision)).toEqual(wanted);
  }

  async function sentBytes(): Promise<number> {
    const host = store.cluster.endpoints.join().replace('http://', '');
    const metrics = await (await fetch(`http://${host}/metrics`)).text();
    return Number(/^etcd_network_client_grpc_sent_bytes_total (\S+)/m.exec(metrics)?.[1]);
  }

  beforeAll(async () => {
    await putAll('/rare/', 2);
    await putAll('/busy/', BUSY_REVISIONS);
    await putAll('/rare/', 2);
    await putAll('/late/', 1100);
  });

  test.each([
    ['/', 5],
    ['/', 1000],
    ['/rare/', 3],
    ['/rare/', 4],
    ['/busy/', 1],
    ['/busy/', 1500],
    ['/busy/', 0],
  ])('the prefix %s with the limit %i has its newest revisions', (prefix, limit) => expectListing(prefix, limit));

  test('the last five changes cost the server a few revisions', async () => {
    const before = await sentBytes();
    await expectListing('/', 5);
    expect((await sentBytes()) - before).toBeLessThan(50 * VALUE_BYTES);
  });

  test('a terminal shows the progress of a search that finds nothing', async () => {
    expect((await store.ctl('history /none', { isTerminal: true })).err).toContain('Reading revisions');
  });

  test('many ranges deliver each of their events once, up to the last revision', async () => {
    const keys = ['/busy/', '/late/', '/none/'].flatMap((prefix) =>
      Array.from({ length: 200 }, (_, i) => numbered(prefix, i)),
    );
    const [from, to] = [1000, puts[500]!.revision];
    const read = async (filters: number[]): Promise<number[]> => {
      const query = { from, to, filters, onCompacted: () => expect.unreachable() };
      const revisions: number[] = [];
      for await (const { kv } of commandReader(store.client, 0).events(keys.map(rangeOfKey), query)) {
        revisions.push(kv.modRevision);
      }
      return revisions.sort((a, b) => b - a);
    };
    const wanted = puts.filter(({ key, revision }) => keys.includes(key) && revision >= from && revision <= to);
    expect(await read([])).toEqual(wanted.map(({ revision }) => revision));
    expect(await read([FilterType.NOPUT])).toEqual([]);
  });

  test("through etcd's grpc-proxy, a listing is complete or names the proxy", needs('etcd-3.7'), async () => {
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const member = store.cluster.endpoints.join().replace('http://', '');
    const args = ['grpc-proxy', 'start', `--endpoints=${member}`, `--listen-addr=${address}`];
    const proxy = spawn(findProgram('etcd-3.7')!, args, { cwd: store.cluster.dir, stdio: 'ignore' });
    const exited = once(proxy, 'exit');
    const bystander = new KeelClient({ endpoints: address });
    const env = { ETCDCTL_ENDPOINTS: address };
    try {
      await until(async () => (await store.ctl('get /none', { env })).code === 0);
      // The proxy merges the command's watch with this one.
      const watch = bystander.watch('/late/', { prefix: true, startRevision: puts[0]!.revision });
      await watch[Symbol.asyncIterator]().next();
      await expectListing('/late/', 0, { env });
      expect((await store.json('diff /rare/ --prefix --from 1', { env })).changes).toHaveLength(2);
      const { key } = puts[0]!;
      const revisions = puts.filter((put) => put.key === key).map(({ revision }) => ({ revision }));
      expect((await bystander.text().history(key)).changes).toMatchObject(revisions);
      await until(async () =>
        `${await bystander.text().history('/none', { timeoutMs: 1000 }).catch(String)}`.includes('grpc-proxy'),
      );
      await until(async () => {
        const { err } = await store.ctl('history /rare/ --prefix', { env: { ...env, ETCDCTL_COMMAND_TIMEOUT: '1s' } });
        return err.includes('grpc-proxy');
      });
    } finally {
      await bystander.close();
      proxy.kill('SIGKILL');
      await exited;
    }
  });

  // This is the last test, since it compacts the history.
  test('a listing names the compact revision, whether or not it reaches that revision', async () => {
    const after = puts[1200]!.revision;
    await store.client.compact(after);
    for (const prefix of ['/', '/rare/']) await expectListing(prefix, 5, { after });
    expect((await store.ctl(`history / --prefix --rev ${after}`)).err).toContain('has been compacted');
  });
});

describeStores('a history that has filled the quota', (kind) => {
  const store = new Store({ kind, flags: ['--quota-backend-bytes=1000000'] });

  test('is still listed and compared', async () => {
    const revision = await store.put('/full', 'blue');
    await until(async () =>
      (await store.ctl('put /full', { stdin: 'x'.repeat(300_000) })).err.includes('space exceeded'),
    );
    for (const line of ['history /full', `diff /full --from ${revision}`]) {
      expect(await store.ctl(line)).toMatchObject({ code: 0, err: '' });
    }
  });
});
