import { expect, test } from 'vitest';
import type { PodStatus } from '../../../src/kube/api/api-types.js';
import { REAL_CLOCK } from '../../../src/kube/kit/index.js';
import type { RunningContainer, Runtime } from '../../../src/kube/node/index.js';
import { PodIps } from '../../../src/kube/node/index.js';
import { RESTART_BACKOFF } from '../../../src/kube/node/pod/pod-container.js';
import { PodWorker } from '../../../src/kube/node/pod/pod-worker.js';
import { podOf } from './pod-of.js';

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** A pod on a runtime that says what it is asked for, and takes its time where the test has it wait. */
function podOn(own: Partial<Runtime>, status = {}) {
  const said: string[] = [];
  const sent: PodStatus[] = [];
  const runtime = {
    async openPod() {
      said.push('opened');
      return { ip: '10.0.0.2' };
    },
    pull: async () => ({ imageId: 'x', sizeBytes: 0, present: true }),
    async closePod() {
      said.push('closed');
    },
    ...own,
  } as unknown as Runtime;
  const pod = podOf([{ name: 'c', image: 'x' }], {}, status);
  const ips = new PodIps('10.0.0.0/24');
  const worker = new PodWorker(pod, {
    runtime,
    clock: REAL_CLOCK,
    log: { info() {}, warn: (message) => void said.push(message), error() {} },
    events: { event() {} },
    status: { set: (_, status) => void sent.push(status), async flush() {}, forget() {} },
    hostIp: '10.1.1.1',
    ips: () => ips,
    backoff: RESTART_BACKOFF,
    remove: async () => {},
  });
  return { worker, said, sent };
}

test('a pod deleted while it is opened or started is cleaned up afterwards', async () => {
  let go = (): void => {};
  const held = (what: string): Promise<void> =>
    new Promise((resolve) => {
      go = () => {
        said.push(what);
        resolve();
      };
    });
  const container = { id: 'x', startedAt: 0, exited: new Promise(() => {}), stop: () => void said.push('stopped') };
  const { worker, said } = podOn({
    async start() {
      await held('started');
      return container as unknown as RunningContainer;
    },
  });
  worker.sync();
  await settled();
  worker.gone();
  await settled();
  go();
  await settled();
  expect(said).toEqual(['opened', 'started', 'stopped', 'closed']);

  const other = podOn({
    async openPod() {
      await held('opened late');
      return { ip: '10.0.0.2' };
    },
  });
  other.worker.sync();
  other.worker.gone();
  await settled();
  expect(other.said).toEqual([]);
  go();
  await settled();
  expect(other.said).toEqual(['closed']);
});

test('a failed cleanup is logged, and does not crash the process', async () => {
  const { worker, said } = podOn({ closePod: () => Promise.reject(new Error('ENOTEMPTY')) });
  worker.gone();
  await settled();
  expect(said).toEqual(['cleaning up after a pod failed']);
});

test('a container whose reported start time is missing is started again', async () => {
  const container = { id: 'y', startedAt: 0, exited: new Promise(() => {}), stop() {} };
  const runtime = { adopt: () => null, start: async () => container as unknown as RunningContainer };
  // Anybody who may write a status can say so little.
  const { worker, sent } = podOn(runtime, {
    containerStatuses: [{ name: 'c', containerID: 'x', state: { running: {} } }],
  });
  worker.sync();
  await expect.poll(() => sent.at(-1)?.containerStatuses?.[0]?.state.running).toBeDefined();
  worker.stop();
});
