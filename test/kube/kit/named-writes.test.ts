// @module-tag extended
/** No write reaches more objects than its arguments name. */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { Loose } from '../../../src/kube/api/object.js';
import { fromKubeconfig, HttpApiClient, NAMESPACES, NODES, orNull, SECRETS } from '../../../src/kube/kit/index.js';
import { Plane } from '../support/plane.js';

/** `undefined`, `null` and `status` are what a careless path would name. */
const NAMES = ['5', 'a', 'null', 'status', 'undefined'];
let plane: Plane;
let client: HttpApiClient;
/** Untyped, as in a JavaScript program. */
let secrets: Loose;

beforeAll(async () => {
  plane = await Plane.start('embedded', { controllers: [] });
  client = new HttpApiClient(fromKubeconfig(plane.kube.kubeconfig));
  secrets = client.resource(SECRETS);
  await client.resource(NODES).create('', { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n' } });
});
afterAll(async () => {
  client?.close();
  await plane?.stop();
});
beforeEach(async () => {
  const present = await left();
  for (const name of NAMES.filter((one) => !present.includes(one))) {
    await secrets.create('default', { apiVersion: 'v1', kind: 'Secret', metadata: { name, labels: { app: name } } });
  }
});

async function left(): Promise<string[]> {
  return (await client.resource(SECRETS).list('default')).items.map(({ metadata }) => metadata.name ?? '');
}

async function expectRefused(calls: (() => Promise<unknown>)[]): Promise<void> {
  const state = () =>
    Promise.all([SECRETS, NODES, NAMESPACES].map(async (gvr) => (await client.resource(gvr).list('')).items));
  const before = await state();
  for (const call of calls) await expect(call(), String(call)).rejects.toThrow(TypeError);
  expect(await state()).toEqual(before);
}

const LABEL = { metadata: { labels: { touched: 'yes' } } };

test.each([[undefined], [null], [''], ['.'], ['..'], ['a/..'], ['default/secrets'], [Number.NaN], [[]], [{}]])(
  'a write to the name %j is refused',
  (name: Loose) =>
    expectRefused([
      () => secrets.delete('default', name),
      () => client.resource(NODES).delete('', name),
      () => client.resource(NAMESPACES).delete('', name),
      () => secrets.patch('default', name, 'merge', LABEL, { subresource: 'status' }),
      () => secrets.update('default', { apiVersion: 'v1', kind: 'Secret', metadata: { name } }, 'status'),
      () => secrets.post('default', name, 'eviction', {}),
    ]),
);

test.each([undefined, null, '..', 'default/secrets/a'])('a write to the namespace %j is refused', (namespace) =>
  expectRefused([() => secrets.delete(namespace, 'a'), () => secrets.deleteCollection(namespace)]),
);

test('a plural or a subresource cannot lead to another object', () =>
  expectRefused([
    () => client.resource({ ...SECRETS, plural: '' }).deleteCollection('default'),
    () => secrets.patch('default', 'a', 'merge', LABEL, { subresource: '../5' }),
  ]));

test.each([
  [{ labelselector: 'app=a' }],
  [{ label_selector: 'app=a' }],
  [{ selector: 'app=a' }],
  [{ app: 'a' }],
  [{ lableSelector: undefined }],
  [{ labelSelector: undefined }],
  [{ labelSelector: '' }],
  [{ labelSelector: [] }],
  [{ labelSelector: ' ', fieldSelector: ',' }],
  [{ labelSelector: 'app', feildSelector: 'metadata.name=a' }],
  [{ labelSelector: 'app', name: 'a' }],
  [{ labelSelector: 'app', dryrun: 'All' }],
  ['app=a'],
  [['a']],
  [new URLSearchParams('labelSelector=a')],
  [Promise.resolve({ labelSelector: 'app=a' })],
])('deleteCollection refuses the options %o', (options) =>
  expectRefused([() => secrets.deleteCollection('default', options)]),
);

test('a misspelt option that would narrow a write is refused', () =>
  expectRefused([
    () => secrets.delete('default', 'a', { precondition: { uid: 'other' } }),
    () => secrets.delete('default', 'a', { preconditions: { UID: 'other' } }),
    () => secrets.delete('default', 'a', { uid: 'other' }),
    () => secrets.delete('default', 'a', { resourceVersion: '1' }),
    () => secrets.delete('default', 'a', { propagation: 'Orphan' }),
    () => secrets.delete('default', 'a', 'Orphan'),
    () => secrets.patch('default', 'a', 'merge', LABEL, { subResource: 'status' }),
    () => secrets.patch('default', 'a', 'merge', LABEL, 'status'),
  ]));

test.each([['All'], [['All']], [true]])('no write with dryRun %j changes anything', async (dryRun) => {
  const pods: Loose = client.resource({ ...SECRETS, plural: 'pods' });
  const accounts: Loose = client.resource({ ...SECRETS, plural: 'serviceaccounts' });
  const account = await accounts.create('default', { metadata: { generateName: 'a' } });
  const spec = { serviceAccountName: account.metadata.name, containers: [{ name: 'c', image: 'busybox' }] };
  const { name } = (await pods.create('default', { metadata: { generateName: 'p' }, spec })).metadata;
  const state = async () => [(await secrets.list('default')).items, await pods.get('default', name)];
  const before = await state();
  await secrets.create('default', { metadata: { name: 'new' } }, { dryRun });
  await secrets.update('default', { metadata: { name: 'a' } }, undefined, { dryRun });
  await secrets.patch('default', 'a', 'merge', LABEL, { dryRun });
  await pods.post(
    'default',
    name,
    'binding',
    { apiVersion: 'v1', kind: 'Binding', metadata: { name }, target: { name: 'n' } },
    { dryRun },
  );
  await pods.post(
    'default',
    name,
    'eviction',
    { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } },
    { dryRun },
  );
  await secrets.deleteCollection('default', { dryRun });
  await secrets.delete('default', 'a', { dryRun });
  expect(await state()).toEqual(before);
});

test('create and update obey fieldManager and fieldValidation', async () => {
  const create = (more: object, options: object) =>
    secrets.create('default', { metadata: { name: 'b' }, ...more }, options);
  const update = (more: object, options: object) =>
    secrets.update('default', { metadata: { name: 'a' }, ...more }, '', options);
  for (const write of [create, update]) {
    const { metadata } = await write({ data: { k: 'eA==' } }, { fieldManager: 'mine', dryRun: true });
    expect(metadata.managedFields).toContainEqual(expect.objectContaining({ manager: 'mine' }));
    await expect(write({ typo: 1 }, { fieldValidation: 'Strict' })).rejects.toThrow('typo');
  }
});

test.each(['uid', 'resourceVersion'])('update and patch obey a precondition on the %s', async (field) => {
  const object = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a', labels: { app: 'a' } } };
  const patches = Object.entries({ json: [], merge: LABEL, strategic: LABEL, apply: object });
  const writes = [
    (options: object) => secrets.update('default', object, '', options),
    ...patches.map(
      ([kind, body]) =>
        (options: object) =>
          secrets.patch('default', 'a', kind, body, options),
    ),
  ];
  for (const write of writes) {
    const writeIf = (value: string) => write({ fieldManager: 'test', preconditions: { [field]: value } });
    await expect(writeIf('1')).rejects.toMatchObject({ name: 'ApiStatusError' });
    await writeIf((await secrets.get('default', 'a')).metadata[field]);
  }
});

const WRITES: Record<string, (options: object) => Promise<unknown>> = {
  delete: (options) => secrets.delete('default', 'a', options),
  update: (options) => secrets.update('default', { metadata: { name: 'a' } }, '', options),
  patch: (options) => secrets.patch('default', 'a', 'merge', LABEL, options),
  post: (options) => secrets.post('default', 'a', 'eviction', {}, options),
};

test.each(Object.entries(WRITES))('%s rejects every condition that it would not obey', (_, write) =>
  expectRefused(
    [
      { precondition: { uid: 'other' } },
      { preconditions: { UID: 'other' } },
      { preconditions: { generation: 7 } },
      { preconditions: 'other' },
      { uid: 'other' },
      { resourceVersion: '1' },
      { resourceversion: '1' },
      { labelSelector: 'app=other' },
      { fieldSelector: 'type=other' },
      { selector: 'app=other' },
      { lableSelector: 'app=other' },
      { dryrun: 'All' },
      { subResource: 'status' },
    ].map((options) => Object.assign(() => write(options), { toString: () => JSON.stringify(options) })),
  ),
);

test('the other calls reject an option that would narrow them, if it is misspelt or has no effect', () =>
  expectRefused([
    () => secrets.create('default', { metadata: { name: 'new' } }, { dry_run: true }),
    () => secrets.post('default', 'a', 'eviction', {}, { preconditions: { uid: 'other' } }),
    () => secrets.delete('default', 'a', { subresource: 'status' }),
    () => secrets.deleteCollection('default', { labelSelector: 'app', subresource: 'status' }),
    () => secrets.list('default', { selector: 'app=a' }),
    () => secrets.list('default', 'app=a'),
    () => secrets.watch('default', { labelselector: 'app=a' }, () => {}, AbortSignal.abort()),
  ]));

test.each([undefined, null, '', '..'])('a read of the name %j finds nothing', async (name) => {
  expect(await orNull(secrets.get('default', name))).toBeNull();
});

test('harmless oddities still delete what they name', async () => {
  await secrets.delete('default', 5, false);
  await secrets.delete('default', 'null', { reason: 'unused', preconditions: undefined });
  await secrets.deleteCollection('default', { labelSelector: 'app=a', fieldSelector: undefined, comment: 'unused' });
  expect(await left()).toEqual(['status', 'undefined']);
});

test.each([[undefined], [{}], [{ gracePeriodSeconds: 0 }]])('deleteCollection with %j deletes all', async (options) => {
  await secrets.deleteCollection('default', options);
  expect(await left()).toEqual([]);
});
