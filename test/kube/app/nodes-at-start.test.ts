// @module-tag extended
import { expect, onTestFinished, test } from 'vitest';
import { fromKubeconfig, HttpApiClient, NODES } from '../../../src/kube/kit/index.js';
import { Plane } from '../support/plane.js';

test('a control plane has its simulated Nodes when its start ends and /healthz begins to succeed', async () => {
  const plane = await Plane.start('embedded', { controllers: [], nodes: 2 });
  const client = new HttpApiClient(fromKubeconfig(plane.kube.kubeconfig));
  onTestFinished(async () => {
    client.close();
    await plane.stop();
  });
  expect((await client.resource(NODES).list('')).items).toHaveLength(2);
});
