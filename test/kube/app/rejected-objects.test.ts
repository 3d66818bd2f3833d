/** The server's own loops, while admission rejects every write of some objects. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { forbidden } from '../../../src/kube/api/api-error.js';
import { ApiServices } from '../../../src/kube/apiserver/crd/index.js';
import { storeSpecOf } from '../../../src/kube/apiserver/rest/object-view.js';
import { bootstrap } from '../../../src/kube/app/bootstrap.js';
import type { BareApi } from '../support/bare-api.js';
import { CONTEXT, startBareApi } from '../support/bare-api.js';

let api: BareApi;
let isRejected = (_name: string): boolean => false;

beforeAll(async () => {
  api = await startBareApi({
    admit: async () => {},
    async validate({ kind, object, oldObject }) {
      const { name = '' } = (object ?? oldObject)!.metadata;
      if (isRejected(name)) throw forbidden(kind, name, 'it is protected');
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
