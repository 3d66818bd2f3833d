import { expect, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { PodStatus } from '../../../src/kube/api/api-types.js';
import type { Exit, Runtime, StartRequest } from '../../../src/kube/node/index.js';
import { PodIps } from '../../../src/kube/node/index.js';
import { RESTART_BACKOFF } from '../../../src/kube/node/pod/pod-container.js';
import { PodWorker } from '../../../src/kube/node/pod/pod-worker.js';
import { HandClock } from '../support/hand-clock.js';
import { podOf } from './pod-of.js';

/** A pod whose containers run until the test ends them, under a clock that it moves. */
function livePod(containers: readonly object[], spec: object = {}) {
  const clock = new HandClock();
  const exits = new Map<string, (exitCode: number) => void>();
  /** `name graceMs` of each container that was asked to stop. */
  const stops: string[] = [];
  const probed: string[] = [];
  const sent: PodStatus[] = [];
  const runtime: Partial<Runtime> = {
    openPod: async () => ({ ip: '10.0.0.2' }),
    closePod: async () => {},
    pull: async () => ({ imageId: 'x', sizeBytes: 0, present: true }),
    hook: async () => {},
    async probe(_uid, name, kind) {
      probed.push(`${name} ${kind}`);
      return { ok: true, message: '' };
    },
    async start({ container }: StartRequest) {
      const startedAt = clock.now();
      const exited = new Promise<Exit>((resolve) => {
        exits.set(container.name, (exitCode) => resolve({ exitCode, startedAt, finishedAt: clock.now() }));
      });
      return { id: container.name, startedAt, exited, stop: (ms) => void stops.push(`${container.name} ${ms}`) };
    },
  };
  const ips = new PodIps('10.0.0.0/24');
  const pod = podOf(containers, spec);
  const worker = new PodWorker(pod, {
    runtime: runtime as Runtime,
    clock,
    log: nullLogger,
    events: { event() {} },
    status: { set: (_, status) => void sent.push(status), async flush() {}, forget() {} },
    hostIp: '10.1.1.1',
    ips: () => ips,
    backoff: RESTART_BACKOFF,
    remove: async () => {},
  });
  worker.sync();
  return {
    clock,
    stops,
    probed,
    sent,
    isReady: () => sent.at(-1)?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True',
    async end(name: string, exitCode = 0): Promise<void> {
      exits.get(name)?.(exitCode);
      await clock.pass(0);
    },
    async delete(deletionGracePeriodSeconds = 30): Promise<void> {
      const deletionTimestamp = '2026-01-01T00:00:00Z';
      worker.update({ ...pod, metadata: { ...pod.metadata, deletionTimestamp, deletionGracePeriodSeconds } });
      await clock.pass(0);
    },
  };
}

test('a container without a probe is ready after a second, and never if it ends earlier', async () => {
  const pod = livePod([{ name: 'c' }]);
  await pod.clock.pass(900);
  await pod.end('c', 1);
  await pod.clock.pass(900);
  const ended = { ready: false, restartCount: 0, state: { terminated: { exitCode: 1 } } };
  expect(pod.sent.at(-1)?.containerStatuses).toMatchObject([ended]);
  await pod.clock.pass(100);
  expect(pod.isReady()).toBe(true);
  const isRunning = ({ containerStatuses }: PodStatus) => containerStatuses?.[0]?.state?.running !== undefined;
  expect(pod.sent.find(isRunning)).toMatchObject({
    phase: 'Running',
    containerStatuses: [{ ready: true, restartCount: 1 }],
  });
});

test('an init container is ready once it has succeeded, and all others wait for it', async () => {
  const pod = livePod([{ name: 'c' }], { initContainers: [{ name: 'first' }, { name: 'second' }] });
  await pod.clock.pass(2000);
  const waiting = { state: { waiting: { reason: 'PodInitializing' } } };
  expect(pod.sent[0]).toMatchObject({ initContainerStatuses: [waiting, waiting], containerStatuses: [waiting] });
  expect(pod.sent.at(-1)?.initContainerStatuses?.map(({ ready }) => ready)).toEqual([false, false]);
  await pod.end('first');
  await pod.end('second', 1);
  expect(pod.sent.at(-1)?.initContainerStatuses?.map(({ ready }) => ready)).toEqual([true, false]);
});

test('a container is ready as soon as its startup probe has passed', async () => {
  const pod = livePod([{ name: 'c', startupProbe: { initialDelaySeconds: 5 } }]);
  await pod.clock.pass(5000);
  expect(pod.isReady()).toBe(true);
});

test('a pod that is ending is ready until its containers have ended', async () => {
  const probe = { periodSeconds: 1 };
  const pod = livePod([{ name: 'c', readinessProbe: probe, livenessProbe: probe }]);
  await pod.clock.pass(1000);
  await pod.delete();
  pod.probed.length = 0;
  await pod.clock.pass(2000);
  expect(pod.isReady()).toBe(true);
  expect(new Set(pod.probed)).toEqual(new Set(['c readiness']));
  await pod.end('c');
  expect(pod.isReady()).toBe(false);
});

const sidecar = (name: string) => ({ name, restartPolicy: 'Always' });

test('sidecars end after the other containers, one by one, the last one first', async () => {
  const pod = livePod([{ name: 'c' }], { initContainers: [sidecar('first'), sidecar('second')] });
  await pod.clock.pass(2000);
  await pod.delete();
  expect(pod.stops).toEqual(['c 30000']);
  await pod.clock.pass(10_000);
  await pod.end('c');
  expect(pod.stops).toEqual(['c 30000', 'second 20000']);
  await pod.end('second');
  expect(pod.stops).toEqual(['c 30000', 'second 20000', 'first 20000']);
});

test('sidecars of a finished pod end in the same order', async () => {
  const pod = livePod([{ name: 'c' }], {
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 5,
    initContainers: [sidecar('first'), sidecar('second')],
  });
  await pod.clock.pass(2000);
  await pod.end('c');
  expect(pod.stops).toEqual(['second 5000']);
  await pod.end('second');
  expect(pod.stops).toEqual(['second 5000', 'first 5000']);
  await pod.end('first', 143);
  expect(pod.sent.at(-1)?.phase).toBe('Succeeded');
});

test('sidecars have two seconds to end if the grace period is over', async () => {
  const pod = livePod([{ name: 'c' }], { initContainers: [sidecar('first'), sidecar('second')] });
  await pod.clock.pass(2000);
  await pod.delete(1);
  await pod.clock.pass(1000);
  await pod.end('c', 137);
  expect(pod.stops).toEqual(['c 1000', 'second 2000', 'first 2000']);
});
