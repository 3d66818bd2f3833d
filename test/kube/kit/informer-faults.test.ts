/** An informer on a scripted server: answers that a real one gives too seldom for `npm run suite -- kube-faults`. */
import { expect, onTestFinished, test } from 'vitest';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import type { KubeObject, ListQuery, ResourceClient, WatchEventFromServer } from '../../../src/kube/kit/index.js';
import { ApiStatusError, KeyQueue, ListWatchInformer, NODES } from '../../../src/kube/kit/index.js';
import { until } from '../../support/time/until.js';
import { HandClock } from '../support/hand-clock.js';

const node = (name: string, resourceVersion: string, labels?: Record<string, string>): KubeObject => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name, uid: name, resourceVersion, ...(labels && { labels }) },
});

interface Watch {
  tell(type: WatchEventFromServer['type'], object: object): void;
  end(): void;
  fail(err: Error): void;
}

async function start(options: { quietMs?: number; list?: (query: ListQuery) => object } = {}) {
  const { list = () => ({ metadata: { resourceVersion: '1' }, items: [node('a', '1')] }), ...more } = options;
  const server = { lists: 0, watches: [] as Watch[] };
  const client = {
    gvr: NODES,
    async list(_: string, query: ListQuery) {
      server.lists++;
      return list(query);
    },
    watch: (_: string, _query: object, onEvent: (event: object) => void, signal: AbortSignal) =>
      new Promise<void>((end, fail) => {
        signal.addEventListener('abort', () => end());
        server.watches.push({ tell: (type, object) => onEvent({ type, object }), end, fail });
      }),
  } as unknown as ResourceClient;
  const clock = new HandClock();
  const lines: LogLine[] = [];
  const informer = new ListWatchInformer({ client, clock, log: memoryLogger(lines), random: () => 0, ...more });
  informer.start();
  onTestFinished(() => informer.stop());
  await clock.pass(0);
  return { informer, server, clock, logged: () => JSON.stringify(lines), watch: () => server.watches.at(-1)! };
}

test('an informer is stale from a broken watch until the next one has news, and needs no list', async () => {
  const { informer, server, clock, logged, watch } = await start();
  watch().fail(new Error('reset'));
  await clock.pass(100);
  expect(informer.stale).toBe(true);
  expect(logged()).toContain('the informer is stale');
  watch().tell('ADDED', node('b', '2'));
  expect({ stale: informer.stale, lists: server.lists }).toEqual({ stale: false, lists: 1 });
});

test('an informer whose watches all stay silent says that it is stale', async () => {
  const { informer, logged } = await start({ quietMs: 1 });
  await until(() => informer.stale);
  expect(logged()).toContain('the server does not answer the watch');
});

test("a test's clock that skips a day does not disturb a watch", async () => {
  const { informer, server, clock } = await start();
  await clock.pass(86_400_000);
  expect({ stale: informer.stale, watches: server.watches.length }).toEqual({ stale: false, watches: 1 });
});

test('the backoff does not grow over watches that had news before they broke', async () => {
  const { server, clock, watch } = await start();
  for (let version = 2; version < 12; version++) {
    watch().tell('MODIFIED', node('a', String(version)));
    watch().fail(new Error('reset'));
    await clock.pass(100);
  }
  expect(server.watches).toHaveLength(11);
});

test('a server that ends every watch at once is not flooded', async () => {
  const { informer, server, clock, watch } = await start();
  for (let turn = 0; turn < 20; turn++) {
    watch().end();
    await clock.pass(0);
  }
  expect(server.watches.length).toBeLessThan(5);
  expect(informer.stale).toBe(true);
});

test('a 429 in a watch causes a wait as long as the server asks for, and no list', async () => {
  const { server, clock, watch } = await start();
  watch().tell('ERROR', { code: 429, details: { retryAfterSeconds: 5 } });
  await clock.pass(4999);
  expect(server.watches).toHaveLength(1);
  await clock.pass(1);
  expect({ watches: server.watches.length, lists: server.lists }).toEqual({ watches: 2, lists: 1 });
});

test.each([
  ['has expired', new ApiStatusError(410, 'Expired', 'too old')],
  [
    'lies in the future',
    new ApiStatusError(504, 'Timeout', '', { causes: [{ reason: 'ResourceVersionTooLarge', message: '' }] }),
  ],
])('an informer whose version %s lists again', async (_, refusal) => {
  const { informer, clock, watch } = await start();
  watch().tell('ADDED', node('lost', '2'));
  watch().fail(refusal);
  await clock.pass(100);
  expect(informer.list()).toEqual([node('a', '1')]);
});

test('a list whose later pages always expire is fetched in one piece', async () => {
  const { informer } = await start({
    list(query) {
      if (query.continue) throw new ApiStatusError(410, 'Expired', 'too old');
      if (query.limit) return { metadata: { resourceVersion: '1', continue: 'more' }, items: [node('gone', '1')] };
      return { metadata: { resourceVersion: '2' }, items: [node('a', '1'), node('b', '2')] };
    },
  });
  expect(informer.list()).toEqual([node('a', '1'), node('b', '2')]);
});

test('an index that throws leaves out that object alone, and forgets what it said before', async () => {
  const { informer, logged, watch } = await start();
  informer.addIndex('app', ({ metadata }) => [metadata.labels!.app!]);
  watch().tell('ADDED', node('b', '2', { app: 'web' }));
  watch().tell('ADDED', node('c', '3', { app: 'web' }));
  delete informer.get('', 'b')!.metadata.labels;
  watch().tell('DELETED', node('b', '4'));
  expect(informer.byIndex('app', 'web')).toEqual([node('c', '3', { app: 'web' })]);
  expect(informer.list()).toHaveLength(2);
  expect(logged()).toContain('an index failed');
});

test('a queue retries work that rejects with something other than an Error', async () => {
  const clock = new HandClock();
  const queue = new KeyQueue('q', clock, memoryLogger([]));
  let tries = 0;
  queue.run(1, () => (++tries < 3 ? Promise.reject() : Promise.resolve()));
  queue.add('k');
  await clock.pass(100);
  expect(tries).toBe(3);
});
