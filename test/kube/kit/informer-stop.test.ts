import { expect, test, vi } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { ResourceClient } from '../../../src/kube/kit/index.js';
import { ListWatchInformer, NODES, REAL_CLOCK } from '../../../src/kube/kit/index.js';

test('an informer that is stopped during its list begins no watch, for which the stop would wait', async () => {
  const watch = vi.fn(async () => {});
  const list = async () => ({ metadata: { resourceVersion: '1' }, items: [] });
  const client = { gvr: NODES, list, watch } as unknown as ResourceClient;
  const informer = new ListWatchInformer({ client, clock: REAL_CLOCK, log: nullLogger, random: () => 0 });
  informer.start();
  await informer.stop();
  expect(watch).not.toHaveBeenCalled();
});
