/** A namespace changes while a create in it waits for a later step of admission, such as a webhook. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { AdmissionChain } from '../../../../src/kube/apiserver/admission/chain.js';
import { NamespaceLifecycle } from '../../../../src/kube/apiserver/admission/namespace-lifecycle.js';
import type { BareApi } from '../../support/bare-api.js';
import { CONTEXT, startBareApi } from '../../support/bare-api.js';

type Change = (name: string) => Promise<unknown>;

let api: BareApi;
let meanwhile: () => Promise<void>;
beforeAll(async () => {
  const chain = new AdmissionChain();
  api = await startBareApi(chain);
  chain.use([
    new NamespaceLifecycle(api.live, api.live),
    { name: 'slow', validate: async ({ kind }) => (kind.namespaced ? meanwhile() : undefined) },
  ]);
});
afterAll(() => api?.stop());

const create: Change = (name) => api.create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
const terminate: Change = (name) => api.of('Namespace').delete(CONTEXT, '', name, {});
const finalize: Change = (name) =>
  api.of('Namespace').modify(CONTEXT, '', name, 'finalize', ({ spec }) => {
    spec.finalizers = [];
  });
const label: Change = (name) =>
  api.of('Namespace').modify(CONTEXT, '', name, '', ({ metadata }) => {
    metadata.labels = { team: 'a' };
  });

test.each<[string, number, Change[]]>([
  ['labelled', 201, [label]],
  ['terminating', 403, [terminate]],
  ['gone', 404, [terminate, finalize]],
  ['recreated', 409, [terminate, finalize, create]],
])('a create in a namespace that is %s by the time of its write gets %i', async (namespace, code, changes) => {
  await create(namespace);
  meanwhile = async () => {
    for (const change of changes) await change(namespace);
  };
  const created = api.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'late', namespace } });
  expect(
    await created.then(
      () => 201,
      (err) => err.code,
    ),
  ).toBe(code);
  expect(await api.live.list('', 'secrets', namespace)).toHaveLength(code === 201 ? 1 : 0);
});

test('an object whose namespace was removed by force can still lose its finalizer', async () => {
  const namespace = 'forced';
  meanwhile = async () => {};
  await create(namespace);
  await api.create({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'left', namespace, finalizers: ['a.test/b'] },
  });
  await api.of('Secret').delete(CONTEXT, namespace, 'left', {});
  for (const change of [terminate, finalize]) await change(namespace);
  await api.of('Secret').modify(CONTEXT, namespace, 'left', '', ({ metadata }) => {
    metadata.finalizers = [];
  });
  expect(await api.live.list('', 'secrets', namespace)).toEqual([]);
});
