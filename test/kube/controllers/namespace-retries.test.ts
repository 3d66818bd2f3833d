import { expect, test } from 'vitest';
import { startNamespaces } from '../../../src/kube/controllers/namespace.js';
import { NAMESPACES } from '../../../src/kube/kit/index.js';
import { KeyQueue } from '../../../src/kube/util/work-queue.js';
import { HandWorld } from '../support/hand-world.js';

test('a namespace that has been stuck for an hour is still tried every minute', async () => {
  const world = new HandWorld();
  let attempts = 0;
  const log = { ...world.context.log, warn: () => void attempts++ };
  // Discovery fails in this world.
  const controller = startNamespaces({ ...world.context, queue: (name) => new KeyQueue(name, world.clock, log) });
  const metadata = { name: 'stuck', deletionTimestamp: '2026-01-01T00:00:00Z' };
  await world.apply(NAMESPACES, {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata,
    spec: { finalizers: ['kubernetes'] },
  });
  await world.clock.pass(3_600_000);
  attempts = 0;
  await world.clock.pass(600_000);
  expect(attempts).toBe(10);
  await controller.stop();
});
