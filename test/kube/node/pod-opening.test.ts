import { expect, test } from 'vitest';
import type { Runtime } from '../../../src/kube/node/index.js';
import { PodIps, RuntimeError } from '../../../src/kube/node/index.js';
import { RESTART_BACKOFF } from '../../../src/kube/node/pod/pod-container.js';
import { PodWorker } from '../../../src/kube/node/pod/pod-worker.js';
import { HandClock } from '../support/hand-clock.js';
import { podOf } from './pod-of.js';

/** A pod whose volumes are never there, if the test does not say otherwise, under a clock that it moves. */
function waitingPod(own: Partial<Runtime> = {}) {
  const clock = new HandClock();
  const opened: number[] = [];
  const told: string[] = [];
  const removed: string[] = [];
  const runtime = {
    async openPod() {
      opened.push(clock.elapsed());
      throw new RuntimeError('FailedMount', 'configmap "x" not found');
    },
    async closePod() {},
    ...own,
  } as unknown as Runtime;
  const pod = podOf([{ name: 'c', image: 'x' }]);
  const ips = new PodIps('10.0.0.0/24');
  const worker = new PodWorker(pod, {
    runtime,
    clock,
    log: { info() {}, warn() {}, error() {} },
    events: { event: (_pod, type, reason, message) => void told.push(`${type} ${reason} ${message}`) },
    status: { set() {}, async flush() {}, forget() {} } as never,
    hostIp: '10.1.1.1',
    ips: () => ips,
    backoff: RESTART_BACKOFF,
    remove: async ({ metadata }) => void removed.push(metadata.name ?? ''),
  });
  return { worker, pod, clock, opened, told, removed, pass: (ms: number) => clock.pass(ms) };
}

test('a pod that cannot be opened is retried soon, then less often', async () => {
  const { worker, opened, told, pass } = waitingPod();
  worker.sync();
  await pass(36_000);
  expect(opened).toEqual([0, 500, 1500, 3500, 7500, 15_500, 25_500, 35_500]);
  expect(told[0]).toBe('Warning FailedMount configmap "x" not found');
});

test('a pod that cannot be opened is deleted at once', async () => {
  const { worker, pod, removed, pass } = waitingPod();
  worker.sync();
  await pass(20_000);
  worker.update({ ...pod, metadata: { ...pod.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' } } as never);
  await pass(0);
  expect(removed).toEqual(['p']);
});

test('a clock that is set back delays neither retries nor restarts', async () => {
  const { worker, clock, opened } = waitingPod();
  worker.sync();
  await clock.pass(0);
  clock.set(-3_600_000);
  await clock.pass(2000);
  expect(opened).toEqual([0, 500, 1500]);

  const starts: number[] = [];
  const crashing = waitingPod({
    openPod: async () => ({ ip: '10.0.0.2' }),
    pull: async () => ({ imageId: 'x', sizeBytes: 0, present: true }),
    async start() {
      starts.push(crashing.clock.elapsed());
      const startedAt = crashing.clock.now();
      const exited = Promise.resolve({ exitCode: 1, startedAt, finishedAt: startedAt });
      return { id: 'x', startedAt, exited, stop() {} };
    },
  });
  crashing.worker.sync();
  await crashing.clock.pass(1000);
  crashing.clock.set(-3_600_000);
  await crashing.clock.pass(40_000);
  expect(starts).toEqual([0, 0, 10_000, 30_000]);
});
