import { expect, test } from 'vitest';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import { startRealNodeWarning } from '../../../src/kube/controllers/real-node-warning.js';
import { NODES } from '../../../src/kube/kit/index.js';
import { HandWorld } from '../support/hand-world.js';

test('the warning about real machines names no node that Keel runs or simulates', async () => {
  const world = new HandWorld();
  const lines: LogLine[] = [];
  const controller = startRealNodeWarning({ ...world.context, log: memoryLogger(lines) });
  const labelsByName = { own: { 'node.keel/runtime': 'sim' }, large: { 'node.keel/simulate': 'true' }, real: {} };
  for (const [name, labels] of Object.entries(labelsByName))
    world.tell(NODES, { apiVersion: 'v1', kind: 'Node', metadata: { name, labels } });
  await world.clock.pass(1000);
  expect(lines.find(({ level }) => level === 'warn')?.msg).toContain('node "real"');
  await controller.stop();
});
