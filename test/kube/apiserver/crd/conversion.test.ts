/** Custom resources whose versions a webhook converts: `size: 3` in v1 is `text: "3"` in v1beta1. */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { WebhookClient } from '../../../../src/kube/apiserver/admission/index.js';
import { customKinds } from '../../../../src/kube/apiserver/crd/custom-kind.js';
import type { EncodedObject } from '../../../../src/kube/apiserver/registry/index.js';
import { openResources } from '../../../../src/kube/apiserver/rest/open-resources.js';
import type { Resource, WriteContext } from '../../../../src/kube/apiserver/rest/resource.js';
import { ALICE, refused } from '../../support/fake-cluster.js';
import type { TestStore } from '../../support/store.js';
import { RecordedWatch, startStore, TestRegistry } from '../../support/store.js';
import { kinds as others } from '../rest/kinds.js';
import { definition } from './sample.js';

const GROUP = 'samplecrd.example.com';
const VERSIONS = [
  { name: 'v1', schema: schema({ size: { type: 'integer' } }) },
  { name: 'v1beta1', schema: schema({ text: { type: 'string' } }) },
];
const webhook = { clientConfig: { url: 'https://127.0.0.1:1/convert' }, conversionReviewVersions: ['v1'] };
const context: WriteContext = {
  user: ALICE,
  dryRun: false,
  fieldManager: 'test',
  fieldValidation: 'Strict',
  warn: () => {},
};

let backend: TestStore;
let t: TestRegistry;
let calls: number[];
let answer: (response: object) => object;

function schema(spec: object): any {
  return { openAPIV3Schema: { type: 'object', properties: { spec: { type: 'object', properties: spec } } } };
}

const webhooks = {
  async call(_config: unknown, _seconds: number, { request }: any) {
    calls.push(request.objects.length);
    const convertedObjects = request.objects.map(({ spec, ...one }: KubeObject) => ({
      ...one,
      apiVersion: request.desiredAPIVersion,
      spec: request.desiredAPIVersion.endsWith('v1') ? { size: Number(spec.text) } : { text: String(spec.size) },
    }));
    return { response: answer({ uid: request.uid, convertedObjects, result: { status: 'Success' } }) };
  },
} as unknown as WebhookClient;

/** Resources of both versions. @param stored version of new objects in the store */
function open(stored = 'v1'): { v1: Resource; beta: Resource } {
  const versions = VERSIONS.map((version) => ({ ...version, storage: version.name === stored }));
  const kinds = customKinds(definition(versions, { conversion: { strategy: 'Webhook', webhook } }), false, webhooks);
  const admission = { admit: async () => {}, validate: async () => {} };
  const resources = openResources({ registry: t.registry, kinds: others, admission });
  const of = (version: string) => resources.of(kinds.find((kind) => kind.version === version)!);
  return { v1: of('v1'), beta: of('v1beta1') };
}

const widget = (version: string, name: string, spec: object): KubeObject => ({
  apiVersion: `${GROUP}/${version}`,
  kind: 'Network',
  metadata: { name },
  spec,
});

beforeAll(async () => {
  backend = await startStore('keel');
});
afterAll(async () => {
  await t?.stop();
  await backend?.stop();
});
beforeEach(async () => {
  await t?.stop();
  t = new TestRegistry(backend.endpoint);
  calls = [];
  answer = (response) => response;
});

test('custom resources with a conversion webhook are written, read, listed and updated in each version', async () => {
  const { v1, beta } = open();
  const { object: made } = await beta.create(context, 'd', widget('v1beta1', 'a', { text: '3' }));
  expect([made.apiVersion, made.spec]).toEqual([`${GROUP}/v1beta1`, { text: '3' }]);
  const stored = await v1.get('d', 'a');
  expect(stored).toMatchObject({ apiVersion: `${GROUP}/v1`, spec: { size: 3 }, metadata: { uid: made.metadata.uid } });
  await v1.create(context, 'd', widget('v1', 'b', { size: 4 }));
  calls.length = 0;
  expect((await beta.list({ namespace: 'd' })).items.map((one) => one.spec)).toEqual([{ text: '3' }, { text: '4' }]);
  // One call for all that are not known yet.
  expect(calls).toHaveLength(1);
  const patch = { type: 'merge', body: { spec: { text: '5' } }, force: false } as const;
  await beta.patch(context, 'd', 'a', patch, '');
  expect((await v1.get('d', 'a')).spec).toEqual({ size: 5 });
  expect((await beta.delete(context, 'd', 'a', {})).object.spec).toEqual({ text: '5' });
});

test('custom resources stay readable after the storage version changes', async () => {
  const before = open('v1beta1');
  await before.beta.create(context, 'd', widget('v1beta1', 'old', { text: '7' }));
  const { v1, beta } = open('v1');
  expect((await v1.get('d', 'old')).spec).toEqual({ size: 7 });
  expect((await beta.get('d', 'old')).spec).toEqual({ text: '7' });
});

test('a watch converts its events in order, and its filter sees the version of the kind', async () => {
  const { v1, beta } = open();
  const filter = ({ object }: EncodedObject) => object.spec.text === '1';
  const seen = await RecordedWatch.start(beta as never, { namespace: 'd2', filter });
  seen.watch.resume();
  const { object } = await v1.create(context, 'd2', widget('v1', 'a', { size: 1 }));
  const { object: other } = await v1.create(context, 'd2', widget('v1', 'b', { size: 2 }));
  await v1.update(context, 'd2', 'a', { ...object, spec: { size: 2 } }, '');
  const { object: third } = await v1.update(context, 'd2', 'b', { ...other, spec: { size: 3 } }, '');
  await v1.update(context, 'd2', 'b', { ...third, spec: { size: 1 } }, '');
  await seen.count(3);
  expect(seen.lines).toEqual(['ADDED a', 'DELETED a', 'ADDED b']);
  expect(seen.events.map((event) => event.object.spec)).toEqual(Array(3).fill({ text: '1' }));
  seen.watch.stop();
});

test('an unreadable custom resource goes to no webhook, and fails only the lists that may contain it', async () => {
  const { v1, beta } = open();
  await v1.create(context, 'd', widget('v1', 'a', { size: 1 }));
  await t.client.put(`${t.prefix}/${GROUP}/networks/d/damaged`, '{"secret":swordfish}');
  const error = await refused(beta.list({ namespace: 'd' }));
  expect(error.message).toMatch(/networks\/d\/damaged cannot be read: it is not valid JSON$/);
  expect((await beta.list({ namespace: 'd', filter: ({ name }) => name === 'a' })).items).toHaveLength(1);
  expect((await beta.list({ namespace: 'd', placeholders: true })).items).toHaveLength(2);
});

test.each<[string, (response: any) => object, string]>([
  ['refuses', () => ({ result: { status: 'Failure', message: 'no such size' } }), 'no such size'],
  ['loses objects', (r) => ({ ...r, convertedObjects: [] }), 'the response has 0 objects instead of 1'],
  ['answers another call', (r) => ({ ...r, uid: 'x' }), 'the response has the uid "x"'],
])('a conversion webhook that %s fails the request', async (_, change, why) => {
  const { beta } = open();
  answer = change;
  const error = await refused(beta.create(context, 'd', widget('v1beta1', 'bad', { text: '3' })));
  const text = `Internal error occurred: conversion webhook for ${GROUP}/v1beta1, Kind=Network failed: ${why}`;
  expect([error.code, error.message]).toEqual([500, text]);
});
