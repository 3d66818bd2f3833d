/** Pods that the API accepts cannot end or occupy the process of their node. */
import { expect, test, vi } from 'vitest';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import type { Pod } from '../../../src/kube/api/api-types.js';
import type { ApiClient } from '../../../src/kube/kit/index.js';
import { controllerContext, REAL_CLOCK } from '../../../src/kube/kit/index.js';
import { RESTART_BACKOFF } from '../../../src/kube/node/pod/pod-container.js';
import { PodWorker } from '../../../src/kube/node/pod/pod-worker.js';
import { stepsOf } from '../../../src/kube/node/sim/sim-command.js';
import { SimRuntime } from '../../../src/kube/node/sim/sim-runtime.js';
import { expand, expandAll } from '../../../src/kube/node/spec/environment.js';
import { untilPasses } from '../../support/time/until.js';

test('an exception in a timer of a controller or node is logged', async () => {
  const lines: LogLine[] = [];
  const { clock } = controllerContext({ client: {} as ApiClient, log: memoryLogger(lines) });
  clock.setTimeout(() => JSON.parse('{'), 0);
  await untilPasses(() => expect(JSON.stringify(lines)).toContain('a timer failed'));
});

test('the containers of a large pod share syncs, since each looks at all of them', async () => {
  const containers = Array.from({ length: 200 }, (_, i) => ({ name: `c${i}`, image: 'i' }));
  const pod = { metadata: { uid: 'a' }, spec: { containers, hostNetwork: true }, status: {} } as Pod;
  const set = vi.fn();
  const worker = new PodWorker(pod, {
    ...{ runtime: new SimRuntime(REAL_CLOCK, Math.random), clock: REAL_CLOCK, log: memoryLogger([]) },
    ...{ events: { event() {} }, status: { set, flush: async () => {}, forget() {} } },
    ...{ hostIp: '10.0.0.1', ips: () => null, backoff: RESTART_BACKOFF, remove: async () => {} },
  });
  worker.sync();
  await expect.poll(() => set.mock.lastCall?.[1].containerStatuses.every((one: any) => one.ready)).toBe(true);
  worker.gone();
  expect(set.mock.calls.length).toBeLessThan(50);
});

test('a simulated loop that holds only spaces is parsed quickly', () => {
  const spaces = ' '.repeat(900);
  expect(stepsOf(['sh', '-c', `while :${spaces}do ${spaces}done${spaces}1`])).toBeNull();
});

test('a simulated loop that sleeps no time gets a pause', () => {
  expect(stepsOf(['sh', '-c', 'while true; do sleep 0; done'])).toContainEqual({ kind: 'sleep', ms: 1000 });
});

test('variables cannot expand without bound', () => {
  const env = { A: 'a'.repeat(100_000) };
  expect(() => expand('$(A)'.repeat(100), env)).toThrow('the variables expand to more than');
  expect(() => expandAll(new Array(100).fill('$(A)'), env)).toThrow('the variables expand to more than');
  expect(expand('$(B) $($$', env)).toBe('$(B) $($');
});
