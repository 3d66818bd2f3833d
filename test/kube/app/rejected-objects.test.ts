/** The server's own loops, while admission rejects every write of some objects. */
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { forbidden, serviceUnavailable } from '../../../src/kube/api/api-error.js';
import { ApiServices } from '../../../src/kube/apiserver/crd/index.js';
import type { ObjectStore } from '../../../src/kube/apiserver/registry/index.js';
import { storeSpecOf } from '../../../src/kube/apiserver/rest/object-view.js';
import { bootstrap } from '../../../src/kube/app/bootstrap.js';
import type { BareApi } from '../support/bare-api.js';
import { CONTEXT, startBareApi } from '../support/bare-api.js';

let api: BareApi;
let isRejected = (_name: string): boolean | Promise<boolean> => false;

beforeAll(async () => {
  api = await startBareApi({
    admit: async () => {},
    async validate({ kind, object, oldObject }) {
      const { name = '' } = (object ?? oldObject)!.metadata;
      if (await isRejected(name)) throw forbidden(kind, name, 'it is protected');
    },
  });
});
afterAll(() => api?.stop());

const names = async (kind: string, namespace = '') =>
  (await api.of(kind).list({ namespace })).items.map(({ metadata }) => metadata.name);

test('a rejected built-in object is reported, and the start creates the others', async () => {
  isRejected = (name) => name === 'kube-public';
  const failures: unknown[] = [];
  const site = { address: '192.0.2.1', port: 6443, serviceIp: '10.96.0.1', serviceCidr: '10.96.0.0/16' };
  const more = { publishesEndpoints: true, clientCa: 'a', frontProxyCa: 'b', now: Date.now };
  await bootstrap({ ...api, ...site, ...more, storeOf: (kind) => api.registry.store(storeSpecOf(kind)) }, (err) =>
    failures.push(err),
  );
  expect(failures).toMatchObject([{ code: 403 }]);
  expect(await names('Service')).toEqual(['kubernetes']);
});

test('a rejected APIService holds up no other one, and is created once it is allowed', async () => {
  isRejected = (name) => name === 'v1.';
  const services = new ApiServices(api);
  onTestFinished(() => services.stop());
  await services.start();
  expect(await names('APIService')).toEqual(expect.arrayContaining(['v1.apps', 'v1.batch']));
  isRejected = () => false;
  await services.sync();
  expect(await names('APIService')).toContain('v1.');
});

test('any number of protected objects keeps no other object of a collection from being deleted', async () => {
  const kept = Array.from({ length: 20 }, (_, i) => `a${10 + i}`);
  const create = (name: string) => api.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace: 'd' } });
  await Promise.all([...kept, 'z'].map(create));
  isRejected = (name) => kept.includes(name);
  await expect(api.of('Secret').deleteCollection(CONTEXT, {}, { namespace: 'd' })).rejects.toMatchObject({ code: 403 });
  expect(await names('Secret', 'd')).toEqual(kept);
});

/** Deletes a collection of one Secret. `change` gets its store between the deletion's admission and its write. */
async function deleteWhile(namespace: string, change: (store: ObjectStore) => Promise<unknown>) {
  const secrets = api.of('Secret');
  await api.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a', namespace } });
  isRejected = async () => {
    isRejected = () => false;
    await change(api.registry.store(storeSpecOf(secrets.kind)));
    return false;
  };
  return secrets.deleteCollection(CONTEXT, {}, { namespace });
}

const replace = (store: ObjectStore, namespace: string) =>
  store.update(namespace, 'a', (old) => ({ object: { ...old!, metadata: { ...old!.metadata, uid: 'other' } } }));

test('the deletion of a collection spares an object that has taken the name of a listed one', async () => {
  await deleteWhile('replaced', (store) => replace(store, 'replaced'));
  expect(await names('Secret', 'replaced')).toEqual(['a']);
});

test('the deletion of a collection fails if the store cannot tell whether an object was replaced', async () => {
  const deletion = deleteWhile('unknown', async (store) => {
    await replace(store, 'unknown');
    const read = vi.spyOn(Object.getPrototypeOf(store), 'get').mockRejectedValue(serviceUnavailable());
    onTestFinished(() => read.mockRestore());
  });
  await expect(deletion).rejects.toMatchObject({ code: 503 });
});
