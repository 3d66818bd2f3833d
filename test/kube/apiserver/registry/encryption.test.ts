import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { nullLogger } from '../../../../src/base/util/interfaces/log.js';
import { KeelClient } from '../../../../src/client/index.js';
import { parseEncryptionConfig } from '../../../../src/kube/apiserver/registry/index.js';
import { startKube } from '../../../../src/kube/app/index.js';
import { fromKubeconfig, HttpApiClient, SECRETS } from '../../../../src/kube/kit/index.js';
import { ApiServer } from '../../../support/servers/kube-apiserver.js';
import { needs } from '../../../support/vitest/tiers.js';
import type { Store } from '../../support/plane.js';
import { startPlaneStore } from '../../support/plane.js';
import { MAPS, map, RecordedWatch, TestRegistry } from '../../support/store.js';

const IDENTITY = { identity: {} };
const key = (name: string, bytes = 32, fill = name) => ({ name, secret: Buffer.alloc(bytes, fill).toString('base64') });
const gcm = (...keys: object[]) => ({ aesgcm: { keys } });
const cbc = (...keys: object[]) => ({ aescbc: { keys } });
const rule = (resource: string, ...providers: object[]) => ({ resources: [resource], providers });
const config = (...resources: object[]): string =>
  JSON.stringify({ apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration', resources });

let store: Store;
let client: KeelClient;
let dir: string;
const registries: TestRegistry[] = [];

beforeAll(async () => {
  store = await startPlaneStore('embedded');
  client = new KeelClient({ endpoints: store.endpoints });
  dir = mkdtempSync(join(tmpdir(), 'keel-encryption-'));
});
afterAll(async () => {
  for (const registry of registries) await registry.stop();
  await client?.close();
  await store?.stop();
  rmSync(dir, { recursive: true, force: true });
});

const stored = async (path: string): Promise<string> => (await client.get(path)).kvs[0]!.value.toString('latin1');

describe('an encrypted resource', () => {
  const pathOf = (name: string): string => `/own/configmaps/d/${name}`;
  function maps(...providers: object[]) {
    const encryptionOf = parseEncryptionConfig(config(rule('configmaps', ...providers)));
    registries.push(new TestRegistry(store.endpoints[0]!, { prefix: '/own', encryptionOf }));
    return registries.at(-1)!.registry.store(MAPS);
  }

  test.each([
    ['aesgcm', gcm(key('a', 16))],
    ['aescbc', cbc(key('a', 24))],
  ])('is unreadable in the store with %s, and plain in gets, lists and watches', async (name, provider) => {
    const [writer, reader] = [maps(provider), maps(provider)];
    const watch = await RecordedWatch.start(reader, { name });
    await writer.create('d', name, map(name, { word: 'swordfish' }));
    expect(await stored(pathOf(name))).toMatch(new RegExp(`^k8s:enc:${name}:v1:a:`));
    expect(await stored(pathOf(name))).not.toContain('swordfish');
    await watch.count(1);
    expect((await reader.get('d', name)).data).toEqual({ word: 'swordfish' });
    expect((await writer.list({ namespace: 'd', name })).items).toMatchObject([{ data: { word: 'swordfish' } }]);
  });

  test('moves to the first key at an update that changes nothing, and only once', async () => {
    await maps(IDENTITY).create('d', 'moving', map('moving'));
    for (const [start, ...providers] of [
      ['k8s:enc:aescbc:v1:a:', cbc(key('a')), IDENTITY],
      ['k8s:enc:aescbc:v1:b:', cbc(key('b'), key('a'))],
      ['k8s:enc:aesgcm:v1:c:', gcm(key('c')), cbc(key('b'))],
      ['{', IDENTITY, gcm(key('c'))],
    ] as const) {
      const server = maps(...providers);
      await RecordedWatch.start(server, { name: 'moving' });
      const first = await server.update('d', 'moving', (object) => ({ object: object! }));
      expect((await stored(pathOf('moving'))).slice(0, start.length)).toBe(start);
      expect(await server.update('d', 'moving', (object) => ({ object: object! }))).toEqual(first);
    }
  });

  test('that cannot be decrypted gives an error with the name of its key, and stays as it is', async () => {
    await maps(gcm(key('a'))).create('d', 'locked', map('locked'));
    const before = await stored(pathOf('locked'));
    const lacking = 'encrypted with the aesgcm key "a", and --encryption-provider-config lacks it';
    await expect(maps(IDENTITY).get('d', 'locked')).rejects.toThrow(lacking);
    await expect(maps(gcm(key('b'))).update('d', 'locked', () => ({ object: map('locked') }))).rejects.toThrow(lacking);
    await expect(maps(gcm(key('a', 32, 'other'))).get('d', 'locked')).rejects.toThrow('has another secret');
    expect(await stored(pathOf('locked'))).toBe(before);
    await client.put(pathOf('copied'), Buffer.from(before, 'latin1'));
    await expect(maps(gcm(key('a'))).get('d', 'copied')).rejects.toThrow('the value is damaged');
    await maps(IDENTITY).create('d', 'plain', map('plain'));
    await expect(maps(gcm(key('a'))).get('d', 'plain')).rejects.toThrow('lacks identity');
  });
});

describe('an EncryptionConfiguration', () => {
  test('may have its older name, EncryptionConfig of v1', () => {
    const resources = [{ resources: ['secrets'], providers: [{ identity: {} }] }];
    const parse = (apiVersion: string, kind: string) => () =>
      parseEncryptionConfig(JSON.stringify({ apiVersion, kind, resources }));
    expect(parse('v1', 'EncryptionConfig')).not.toThrow();
    expect(parse('v1', 'EncryptionConfiguration')).toThrow('is no EncryptionConfiguration');
  });

  test('gives a resource the providers of its own rule, else of its group, else of *.*', () => {
    const rules = [
      rule('events', IDENTITY),
      rule('*.', gcm(key('core'))),
      rule('jobs.batch', gcm(key('jobs'))),
      rule('*.*', gcm(key('all'))),
    ];
    const encryptionOf = parseEncryptionConfig(config(...rules));
    const keyOf = (group: string, plural: string) =>
      String(encryptionOf(group, plural).encrypt(Buffer.from('x'), '')).split(':')[4];
    expect([keyOf('', 'secrets'), keyOf('batch', 'jobs'), keyOf('batch', 'cronjobs')]).toEqual(['core', 'jobs', 'all']);
    expect([keyOf('', 'events'), keyOf('events.k8s.io', 'events')]).toEqual([undefined, undefined]);
  });

  test.each([
    ['the file: a map', ''],
    ['neither YAML nor JSON: see line 1', 'secret: "hidden'],
    ['no EncryptionConfiguration', '{"kind":"Other"}'],
    ['resources: a list with at least one item', config()],
    ['resources[0].resources[0]: write a resource in lower case', config(rule('Secrets', IDENTITY))],
    ['resources[0].resources[0]: write a resource in lower case', config(rule('*', IDENTITY))],
    ['"secrets" is masked by the earlier "*."', config(rule('*.', IDENTITY), rule('secrets', IDENTITY))],
    ['exactly one provider', config(rule('secrets', { ...IDENTITY, ...gcm(key('a')) }))],
    ['kms is not supported', config(rule('secrets', { kms: {} }))],
    ['aesgcm.keys[0].secret: 16, 24 or 32 bytes', config(rule('secrets', gcm(key('a', 20))))],
    ['aescbc.keys[0].secret: 16, 24 or 32 bytes', config(rule('secrets', cbc({ name: 'a', secret: 'hidden!' })))],
  ])('is refused: %s', (message, text) => {
    expect(() => parseEncryptionConfig(text)).toThrow(message);
    expect(() => parseEncryptionConfig(text)).not.toThrow('hidden');
  });
});

test('a real kube-apiserver reads the Secrets that Keel encrypted, and the other way', {
  ...needs('kube-apiserver'),
  timeout: 240_000,
}, async () => {
  const [asGcm, asCbc] = [gcm(key('g')), cbc(key('c'))];
  // Each server writes with both providers: Secrets with one, ConfigMaps with the other.
  const encryptionConfig = config(rule('secrets', asGcm, asCbc), rule('configmaps', asCbc, asGcm));
  writeFileSync(join(dir, 'config.json'), encryptionConfig);
  const data = { word: Buffer.from('swordfish').toString('base64') };
  const KINDS = { secrets: 'Secret', configmaps: 'ConfigMap' };
  const objectOf = (kind: string, name: string) => ({
    apiVersion: 'v1',
    kind,
    metadata: { name, labels: { a: 'b' } },
    data,
  });
  const withKeel = async (work: (keel: HttpApiClient) => Promise<void>): Promise<void> => {
    const options = { endpoints: store.endpoints, dataDir: join(dir, 'kube'), port: 0, serviceCidr: '10.0.0.0/24' };
    const kube = await startKube({ ...options, encryptionConfig, log: nullLogger });
    const keel = new HttpApiClient(fromKubeconfig(kube.kubeconfig));
    await work(keel).finally(() => {
      keel.close();
      return kube.stop();
    });
  };
  await withKeel(async (keel) => {
    for (const [plural, kind] of Object.entries(KINDS))
      await keel.resource({ ...SECRETS, plural }).create('default', objectOf(kind, 'ours'));
  });
  const real = await ApiServer.start(store.endpoints, [`--encryption-provider-config=${join(dir, 'config.json')}`]);
  const theirs: Record<string, unknown> = {};
  try {
    for (const [plural, kind] of Object.entries(KINDS)) {
      const path = `/api/v1/namespaces/default/${plural}`;
      expect((await real.call('GET', `${path}/ours`)).body).toMatchObject(objectOf(kind, 'ours'));
      theirs[plural] = (await real.call('POST', path, objectOf(kind, 'theirs'))).body;
    }
  } finally {
    real.stop();
  }
  await withKeel(async (keel) => {
    for (const plural of Object.keys(KINDS))
      expect(await keel.resource({ ...SECRETS, plural }).get('default', 'theirs')).toEqual(theirs[plural]);
  });
  for (const name of ['ours', 'theirs']) {
    expect(await stored(`/registry/secrets/default/${name}`)).toMatch(/^k8s:enc:aesgcm:v1:g:/);
    expect(await stored(`/registry/configmaps/default/${name}`)).toMatch(/^k8s:enc:aescbc:v1:c:/);
  }
  const everything = (await client.get('/registry/', { prefix: true })).kvs.map(({ value }) =>
    value.toString('latin1'),
  );
  expect(everything.filter((value) => value.includes('swordfish') || value.includes(data.word))).toEqual([]);
});
