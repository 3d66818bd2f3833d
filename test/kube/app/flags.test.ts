/** Flags of kube-apiserver that change what the server does. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import { ApiClient } from '../support/api-client.js';
import { Plane } from '../support/plane.js';

let plane: Plane;
let api: ApiClient;
beforeAll(async () => {
  const disableAdmission = ['ServiceAccount'];
  plane = await Plane.start('embedded', {
    controllers: [],
    allowsPrivileged: false,
    eventTtlMs: 5000,
    disableAdmission,
  });
  api = new ApiClient(plane);
});
afterAll(async () => {
  api.close();
  await plane.stop();
});

test('--allow-privileged=false refuses privileged containers in pods and templates', async () => {
  const spec = (privileged: boolean) => ({ containers: [{ name: 'c', image: 'c', securityContext: { privileged } }] });
  const post = async (plural: string, body: object) =>
    (await api.call(`POST /api/v1/namespaces/default/${plural}`, { body: { metadata: { name: 'p' }, ...body } })).text;
  const refusal = 'containers[0].securityContext.privileged: Forbidden: disallowed by cluster policy';
  expect(await post('pods', { spec: spec(true) })).toContain(`spec.${refusal}`);
  expect(await post('podtemplates', { template: { spec: spec(true) } })).toContain(`template.spec.${refusal}`);
  expect(await post('pods', { spec: spec(false) })).toContain('"phase":"Pending"');
});

test('--event-ttl sets the lease of Events in the store', async () => {
  const body = { metadata: { name: 'e' }, involvedObject: { namespace: 'default' } };
  await api.call('POST /api/v1/namespaces/default/events', { body });
  const store = new KeelClient({ endpoints: plane.store.endpoints });
  const { kvs } = await store.get('/registry/events/default/e');
  // A lease is shared by the Events of one minute.
  expect((await store.lease.timeToLive(kvs[0]!.lease)).grantedTtl).toBe(65);
  await store.close();
});
