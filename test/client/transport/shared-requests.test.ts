// @module-tag extended
/** Calls that share requests, over the real transport: on Keel, on the stores that lack the rpc, and behind proxies. */
import { once } from 'node:events';
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { connect, constants, createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Keel } from '../../../src/base/wire/index.js';
import type { KeelClientOptions } from '../../../src/client/index.js';
import { KeelClient } from '../../../src/client/index.js';
import { Cluster } from '../../support/servers/cluster.js';
import { needs } from '../../support/vitest/tiers.js';

async function start(options: Parameters<typeof Cluster.start>[0] = { kinds: ['keel'] }): Promise<string[]> {
  const cluster = await Cluster.start(options);
  onTestFinished(() => cluster.dispose());
  return cluster.endpoints;
}

function clientOf(endpoints: string, options: Partial<KeelClientOptions> = {}): KeelClient {
  const client = new KeelClient({ endpoints, requestTimeoutMs: 60_000, ...options });
  onTestFinished(() => client.close());
  return client;
}

/** Starts a proxy that chooses an endpoint for each request, or handles the request itself and returns null. */
async function proxy(route: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => string | null) {
  const sessions = new Map<string, ReturnType<typeof connect>>();
  const paths: string[] = [];
  const server = createServer().on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', () => {});
    paths.push(headers[':path']!);
    const endpoint = route(stream, headers);
    if (endpoint === null) return;
    if (!sessions.has(endpoint)) sessions.set(endpoint, connect(`http://${endpoint}`));
    const upstream = sessions.get(endpoint)!.request(headers);
    const trailers = new Promise<IncomingHttpHeaders>((resolve) => upstream.on('trailers', resolve));
    upstream.on('error', () => {});
    upstream.on('response', (head) => {
      if (stream.closed) return;
      if ('grpc-status' in head) return stream.respond(head, { endStream: true });
      stream.respond(head, { waitForTrailers: true });
      stream.on('wantTrailers', async () => stream.sendTrailers(await trailers));
      upstream.pipe(stream);
    });
    stream.pipe(upstream);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const session of sessions.values()) session.on('error', () => {}).close();
    server.close();
  });
  const batches = () => paths.filter((path) => path === Keel.Batch.path).length;
  return { endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}`, paths, batches };
}

/** Makes rounds of puts and gets at once, and checks that each put has happened once. */
async function work(client: KeelClient, prefix = '', rounds = 5): Promise<void> {
  const keys = Array.from({ length: 50 }, (_, i) => `${prefix}key-${i}`);
  for (let round = 1; round <= rounds; round++) {
    const puts = await Promise.all(keys.map((key) => client.put(key, `${key} ${round}`)));
    const gets = await Promise.all(keys.map((key) => client.get(key)));
    expect(gets.map(({ kvs: [kv] }) => [`${kv?.value}`, kv?.version, kv?.modRevision])).toEqual(
      keys.map((key, i) => [`${key} ${round}`, round, puts[i]!.header.revision]),
    );
  }
}

test('calls at the same time share requests, unless an option or a small limit turns that off (C18)', async () => {
  const [member] = await start();
  const requestsWith = async (prefix: string, options: Partial<KeelClientOptions>) => {
    const { endpoint, paths, batches } = await proxy(() => member!);
    await work(clientOf(endpoint, options), prefix);
    return { all: paths.length, batches: batches() };
  };
  expect((await requestsWith('shared', {})).all).toBeLessThan(200);
  expect(await requestsWith('off', { shareRequests: false })).toMatchObject({ batches: 0 });
  expect(await requestsWith('small', { maxReceiveBytes: 200 })).toMatchObject({ batches: 0 });
});

test('writes that are made in a row are applied in that order, whether they are shared or not (C19)', async () => {
  const client = clientOf((await start())[0]!);
  await work(client, '', 2);
  const writes = Array.from({ length: 3000 }, (_, i) =>
    client.put('key', 'v'.repeat((i * 37) % 900), { prevKv: i % 97 === 0 }),
  );
  const revisions = (await Promise.all(writes)).map(({ header }) => header.revision);
  expect(revisions).toEqual(revisions.map((_, i) => revisions[0]! + i));
});

test('a write that is cancelled while it gathers is never sent, and says so (C19)', async () => {
  const client = clientOf((await start())[0]!);
  await work(client, '', 2);
  const abort = new AbortController();
  const calls = [client.put('a', ''), client.put('b', '', { signal: abort.signal }), client.put('c', '')];
  abort.abort();
  await expect(calls[1]).rejects.toMatchObject({ code: 'ERR_CANCELED', mayHaveHappened: false });
  await Promise.allSettled(calls);
  expect((await client.get('b')).kvs).toEqual([]);
});

test('values of any size are read at the same time, and an error is that of its own call', async () => {
  const client = clientOf((await start())[0]!);
  const sizes = [0, 100, 30_000, 40_000, 1_000_000];
  for (const size of sizes) await client.put(`${size}`, Buffer.alloc(size, 1));
  await work(client, '', 2);
  const wanted = Array.from({ length: 100 }, (_, i) => sizes[i % sizes.length]!);
  const reads = wanted.map((size) => client.get(`${size}`));
  await expect(client.get('0', { revision: 1_000_000 })).rejects.toMatchObject({ code: 'ERR_FUTURE_REV' });
  expect((await Promise.all(reads)).map(({ kvs }) => kvs[0]?.value.length)).toEqual(wanted);
});

test('fake timers do not keep gathered calls from being sent', async () => {
  const client = clientOf((await start())[0]!);
  await work(client, '', 2);
  vi.useFakeTimers({ toFake: ['setTimeout', 'setImmediate', 'setInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  await work(client, 'faked', 2);
});

for (const kind of ['etcd', 'keel-previous'] as const) {
  test(`on ${kind}, calls go singly after one probe, and none fails (C21)`, needs(kind), async () => {
    const [member] = await start({ kinds: [kind] });
    const { endpoint, batches } = await proxy(() => member!);
    await work(clientOf(endpoint));
    expect(batches()).toBe(1);
  });
}

test.each([403, 404, 500, 'silence'])(
  'behind a proxy that answers the rpc with %s, no call fails (C21)',
  async (status) => {
    const [member] = await start();
    const { endpoint } = await proxy((stream, headers) => {
      if (headers[':path'] !== Keel.Batch.path) return member!;
      if (status !== 'silence') stream.respond({ ':status': status }, { endStream: true });
      return null;
    });
    await work(clientOf(endpoint));
  },
);

test(
  'behind a proxy that alternates between this release and the last, no call fails or runs twice (C21)',
  needs('keel-previous'),
  async () => {
    const members = await start({ kinds: ['keel', 'keel-previous'] });
    const turns = new Map<unknown, number>();
    const { endpoint, batches } = await proxy((_, { ':path': path }) => {
      turns.set(path, (turns.get(path) ?? -1) + 1);
      return members[turns.get(path)! % 2]!;
    });
    await work(clientOf(endpoint));
    // The probe has reached this release, and the first request with calls has reached the other.
    expect(batches()).toBe(2);
  },
);

test('the writes of a request that breaks are not repeated, and those of one that is refused are (C20)', async () => {
  const [member] = await start();
  for (const code of [constants.NGHTTP2_INTERNAL_ERROR, constants.NGHTTP2_REFUSED_STREAM]) {
    let breaks = false;
    const { endpoint } = await proxy((stream, headers) => {
      if (!breaks || headers[':path'] !== Keel.Batch.path) return member!;
      stream.close(code);
      return null;
    });
    const client = clientOf(endpoint);
    await work(client, `warm-${code}`, 2);
    breaks = true;
    const puts = [1, 2, 3].map((i) => client.put(`${code}/${i}`, '').then(Boolean, (err) => err));
    const [results, read] = await Promise.all([Promise.all(puts), client.get(`warm-${code}key-0`)]);

    const isRefused = code === constants.NGHTTP2_REFUSED_STREAM;
    const unknown = { code: 'ERR_UNAVAILABLE', mayHaveHappened: true };
    expect(results).toMatchObject(isRefused ? [true, true, true] : [true, unknown, unknown]);
    expect(read.kvs).toHaveLength(1);
    const { kvs } = await client.get(`${code}/`, { prefix: true });
    expect(kvs.map(({ version }) => version)).toEqual(isRefused ? [1, 1, 1] : [1]);
  }
});
