import { expect, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import { REAL_CLOCK } from '../../../src/kube/kit/index.js';
import { PodIps, SimRuntime } from '../../../src/kube/node/index.js';
import { RESTART_BACKOFF } from '../../../src/kube/node/pod/pod-container.js';
import { PodWorker } from '../../../src/kube/node/pod/pod-worker.js';
import { untilPasses } from '../../support/time/until.js';
import { podOf } from './pod-of.js';

test('a finished pod keeps its address until its final status is sent', async () => {
  // Room for one.
  const ips = new PodIps('10.0.0.0/30');
  let tell!: () => void;
  const told = new Promise<void>((resolve) => {
    tell = resolve;
  });
  const phases: unknown[] = [];
  const pod = podOf([{ name: 'c', image: 'x', command: ['true'] }], { restartPolicy: 'Never' });
  const worker = new PodWorker(pod, {
    runtime: new SimRuntime(REAL_CLOCK, Math.random),
    clock: REAL_CLOCK,
    log: nullLogger,
    events: { event: () => {} },
    status: { set: (_, status) => void phases.push(status.phase), flush: () => told, forget: () => {} },
    hostIp: '10.1.0.1',
    ips: () => ips,
    backoff: RESTART_BACKOFF,
    remove: async () => {},
  });
  worker.sync();
  await untilPasses(() => expect(phases).toContain('Succeeded'));
  expect(() => ips.take('b')).toThrow(/no IP addresses/);
  tell();
  await untilPasses(() => expect(ips.take('b')).toBe('10.0.0.2'));
  worker.stop();
});
