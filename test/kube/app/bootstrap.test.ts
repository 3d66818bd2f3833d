import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import { storeSpecOf } from '../../../src/kube/apiserver/rest/object-view.js';
import type { BootstrapOptions } from '../../../src/kube/app/bootstrap.js';
import { bootstrap, startRestoring } from '../../../src/kube/app/bootstrap.js';
import { until } from '../../support/time/until.js';
import type { BareApi } from '../support/bare-api.js';
import { CONTEXT, startBareApi } from '../support/bare-api.js';
import { HandClock } from '../support/hand-clock.js';

let api: BareApi;
beforeAll(async () => {
  api = await startBareApi();
});
afterAll(() => api?.stop());

const RESTORED = [
  ['Service', 'default', 'kubernetes'],
  ['Endpoints', 'default', 'kubernetes'],
  ['EndpointSlice', 'default', 'kubernetes'],
  ['ServiceCIDR', '', 'kubernetes'],
  ['ConfigMap', 'kube-system', 'extension-apiserver-authentication'],
  ['Namespace', '', 'kube-node-lease'],
] as const;
const readAll = () => Promise.all(RESTORED.map(([kind, namespace, name]) => api.of(kind).get(namespace, name)));

/** Starts a server's loop. @returns a function that lets ten seconds pass, and waits for the end of the loop's pass */
async function serve(address: string, unfinished?: () => Promise<unknown>): Promise<() => Promise<void>> {
  const clock = new HandClock();
  const options: BootstrapOptions = {
    ...api,
    storeOf: (kind) => api.registry.store(storeSpecOf(kind)),
    now: () => clock.now(),
    ...{ address, port: 6443, serviceIp: '10.96.0.1', serviceCidr: '10.96.0.0/16' },
    ...{ publishesEndpoints: true, clientCa: 'a', frontProxyCa: 'b' },
  };
  await bootstrap(options, (err) => expect.unreachable(String(err)));
  onTestFinished(startRestoring(options, clock, nullLogger, unfinished));
  return async () => {
    await clock.pass(10_000);
    await until(() => clock.timers === 1, 'the end of the pass');
  };
}

test('deleted built-in objects return within ten seconds', async () => {
  const pass = await serve('192.0.2.1');
  const before = await readAll();
  await api.of('Namespace').modify(CONTEXT, '', 'kube-node-lease', 'finalize', ({ spec }) => {
    spec.finalizers = [];
  });
  for (const [kind, namespace, name] of RESTORED) await api.of(kind).delete(CONTEXT, namespace, name, {});
  await pass();
  for (const [i, { metadata, ...content }] of (await readAll()).entries()) {
    expect(metadata.uid).not.toBe(before[i]?.metadata.uid);
    expect(before[i]).toMatchObject(content);
  }
});

test('two servers on one store come to rest, with the endpoints of the one that started last', async () => {
  const [first, second] = [await serve('192.0.2.1'), await serve('192.0.2.2')];
  const before = await readAll();
  expect(before[1]?.subsets[0].addresses).toEqual([{ ip: '192.0.2.2' }]);
  for (const pass of [first, second, first]) await pass();
  expect(await readAll()).toEqual(before);

  for (const [kind, namespace, name] of RESTORED.slice(0, 3)) await api.of(kind).delete(CONTEXT, namespace, name, {});
  await first();
  const restored = await readAll();
  for (const pass of [second, first, second]) await pass();
  expect(await readAll()).toEqual(restored);
});

test('the priority classes of the system cannot be deleted, neither by name nor with all others', async () => {
  await serve('192.0.2.1');
  const classes = api.of('PriorityClass');
  await api.create({ apiVersion: 'scheduling.k8s.io/v1', kind: 'PriorityClass', metadata: { name: 'mine' }, value: 7 });
  await expect(classes.delete(CONTEXT, '', 'system-node-critical', {})).rejects.toMatchObject({ code: 403 });
  await expect(classes.deleteCollection(CONTEXT, {}, { namespace: '' })).rejects.toMatchObject({ code: 403 });
  const { items } = await classes.list({ namespace: '' });
  expect(items.map(({ metadata }) => metadata.name)).toEqual(['system-cluster-critical', 'system-node-critical']);
});

test('work that the start could not finish, such as the repair of the roles, is repeated until it succeeds', async () => {
  let attempts = 0;
  const pass = await serve('192.0.2.1', async () => {
    if (++attempts < 3) throw new Error('the webhook is away');
  });
  for (let i = 0; i < 4; i++) await pass();
  expect(attempts).toBe(3);
});
