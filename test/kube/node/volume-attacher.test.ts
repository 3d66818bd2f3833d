import { expect, test } from 'vitest';
import type { Loose } from '../../../src/kube/api/object.js';
import { VolumeAttacher } from '../../../src/kube/node/kubelet/volume-attacher.js';
import { HandWorld } from '../support/hand-world.js';

test('a pod gets its volumes while a request about the claim of another pod hangs', async () => {
  const { context, clock } = new HandWorld();
  const get = (_: string, name: string) => (name === 'hung' ? new Promise(() => {}) : Promise.resolve({ spec: {} }));
  const attacher = new VolumeAttacher({ ...context, client: { resource: () => ({ get }) } as Loose });
  const attached: string[] = [];
  for (const claimName of ['hung', 'sound']) {
    const volumes = [{ name: 'v', persistentVolumeClaim: { claimName } }];
    const pod: Loose = { metadata: { name: claimName }, spec: { volumes }, status: {} };
    void attacher.attach(pod).then(() => attached.push(claimName));
  }
  await clock.pass(100);
  expect(attached).toEqual(['sound']);
});
