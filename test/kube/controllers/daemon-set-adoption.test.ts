import { expect, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import { startDaemonSets } from '../../../src/kube/controllers/daemon-set/index.js';
import { controllerContext } from '../../../src/kube/kit/index.js';
import { ToldApi } from '../support/told-api.js';

const labels = { app: 'd' };
const SET: KubeObject = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name: 'd', namespace: 'default', uid: 'd', resourceVersion: '1' },
  spec: {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'x' }] } },
  },
  status: {},
};
const NODE: KubeObject = {
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name: 'n', uid: 'n', resourceVersion: '1' },
  spec: {},
  status: {},
};
/** A pod that the set will adopt. */
const STRAY: KubeObject = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'stray', namespace: 'default', uid: 's', resourceVersion: '3', labels },
  spec: { nodeName: 'elsewhere' },
  status: {},
};

test('a DaemonSet does not duplicate a pod that appears while another is adopted', async () => {
  const api = new ToldApi({ daemonsets: [SET], nodes: [NODE] });
  const context = controllerContext({ client: api.client, log: nullLogger });
  const controller = startDaemonSets(context);
  const made = () => api.of('create', 'pods');
  await expect.poll(() => made().length).toBe(1);
  await api.settled();
  let adopt = (): void => {};
  const isAdopting = new Promise<void>((resolve) => {
    api.beforeGet = () => {
      resolve();
      api.beforeGet = async () => {};
      return new Promise((done) => {
        adopt = done;
      });
    };
  });
  api.tell('ADDED', 'pods', STRAY);
  await isAdopting;
  api.tell('ADDED', 'pods', made()[0] as KubeObject);
  adopt();
  await api.settled();
  expect(made()).toHaveLength(1);
  await controller.stop();
  context.informers.stop();
});
