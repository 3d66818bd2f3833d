// @module-tag extended
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { NODES, PODS } from '../../src/kube/kit/index.js';
import { startTestKube } from '../../src/testing/index.js';

test('a test Kubernetes has its nodes and takes a pod at once, and stop() leaves neither port nor folder', async () => {
  const kube = await startTestKube({ nodes: 2 });
  try {
    expect((await kube.client.resource(NODES).list('')).items).toHaveLength(2);
    const pods = kube.client.resource(PODS);
    const spec = { containers: [{ name: 'web', image: 'web' }] };
    await pods.create('default', { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web' }, spec });
    await expect.poll(async () => (await pods.get('default', 'web')).status.phase).toBe('Running');
  } finally {
    await kube.stop();
  }
  expect(existsSync(dirname(kube.kubeconfig))).toBe(false);
  await expect(fetch(kube.url)).rejects.toMatchObject({ cause: { code: 'ECONNREFUSED' } });
});

test.each([
  [{ node: 1 }, 'Did you mean nodes?'],
  [{ nodes: '2' }, 'nodes must be a whole number'],
  [{ flags: { node: 'process' } }, 'flag "node"'],
  [{ flags: { controllers: 'no-such' } }, /keel kube ended with status 1\n.*no-such/s],
])('startTestKube(%j) is refused with the reason', async (options, reason) => {
  await expect(startTestKube(options as never)).rejects.toThrow(reason);
});
