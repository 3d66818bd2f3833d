import { expect, test } from 'vitest';
import type { Pod } from '../../../src/kube/api/api-types.js';
import type { JsonObject } from '../../../src/kube/api/object.js';
import type { ApiClient } from '../../../src/kube/kit/index.js';
import { REAL_CLOCK } from '../../../src/kube/kit/index.js';
import type { Runtime } from '../../../src/kube/node/index.js';
import { PodIps } from '../../../src/kube/node/index.js';
import { RESTART_BACKOFF } from '../../../src/kube/node/pod/pod-container.js';
import { PodWorker } from '../../../src/kube/node/pod/pod-worker.js';
import { StatusWriter } from '../../../src/kube/node/pod/status-writer.js';
import { until } from '../../support/time/until.js';
import { podOf } from './pod-of.js';

const settled = async (): Promise<void> => {
  for (let i = 0; i < 10; i++) await new Promise((resolve) => setImmediate(resolve));
};
const log = { info() {}, warn() {}, error() {} };

/** A pod that runs, and an API whose watch is as late as the test has it. */
function runningPod() {
  let now = 15_000;
  const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime: '1970-01-01T00:00:01Z' }];
  let stored = podOf([{ name: 'c', image: 'x' }], {}, { conditions });
  const versions: Pod[] = [];
  let writes = 0;
  const write = (status: JsonObject): Pod => {
    if (JSON.stringify({ ...stored.status, ...status }) === JSON.stringify(stored.status)) return stored;
    const resourceVersion = String(Number(stored.metadata.resourceVersion) + 1);
    stored = { ...stored, metadata: { ...stored.metadata, resourceVersion }, status: { ...stored.status, ...status } };
    versions.push(stored);
    return stored;
  };
  const patch = async (_namespace: string, _name: string, _type: string, body: { status: JsonObject }) => {
    writes++;
    await new Promise((resolve) => setImmediate(resolve));
    return write(body.status);
  };
  // Nothing here takes time.
  const clock = { ...REAL_CLOCK, now: () => now, setTimeout: (act: () => void) => setImmediate(act) };
  const worker = new PodWorker(stored, {
    runtime: {
      openPod: async () => ({ ip: '10.0.0.2' }),
      pull: async () => ({ imageId: 'x', sizeBytes: 0, present: true }),
      start: async () => ({ id: 'x', startedAt: now, exited: new Promise(() => {}), stop() {} }),
    } as unknown as Runtime,
    clock,
    log,
    events: { event() {} },
    status: new StatusWriter({ client: { resource: () => ({ patch }) } as unknown as ApiClient, clock, log }),
    hostIp: '10.1.1.1',
    ips: () => new PodIps('10.0.0.0/24'),
    backoff: RESTART_BACKOFF,
    remove: async () => {},
  });
  return {
    worker,
    write,
    at: (ms: number) => void (now = ms),
    writes: () => writes,
    conditions: () => stored.status.conditions ?? [],
    /** The watch tells the next version. @returns false: there is none */
    async hear(): Promise<boolean> {
      const next = versions.shift();
      if (next === undefined) return false;
      worker.update(next);
      await settled();
      return true;
    },
  };
}

test('a late watch does not make the kubelet repeat its own statuses', async () => {
  const pod = runningPod();
  pod.worker.sync();
  await settled();
  pod.at(16_000);
  pod.worker.sync();
  await settled();
  pod.at(17_000);
  for (let i = 0; i < 10; i++) await pod.hear();
  expect(await pod.hear()).toBe(false);
  expect(pod.conditions()).toContainEqual(
    expect.objectContaining({ type: 'Ready', status: 'True', lastTransitionTime: '1970-01-01T00:00:15Z' }),
  );
  pod.worker.stop();
});

test('the kubelet corrects a status that somebody else changed', async () => {
  const pod = runningPod();
  pod.worker.sync();
  await settled();
  while (await pod.hear());
  const before = pod.writes();
  pod.write({ conditions: pod.conditions().map((one) => ({ ...one, status: 'False' })) });
  await pod.hear();
  expect(pod.writes()).toBe(before + 1);
  expect(pod.conditions().find(({ type }) => type === 'Ready')).toMatchObject({ status: 'True' });
  while (await pod.hear());
  expect(pod.writes()).toBe(before + 1);
  pod.worker.stop();
});

test('an adopted container stays ready until its probe fails', async () => {
  const since = '1970-01-01T00:00:01Z';
  const probe = { httpGet: { port: 80 }, failureThreshold: 1 };
  const status = {
    phase: 'Running',
    conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: since }],
    containerStatuses: [{ name: 'c', ready: true, started: true, state: { running: { startedAt: since } } }],
  };
  const told: JsonObject[] = [];
  let fail = (): void => {};
  const worker = new PodWorker(podOf([{ name: 'c', image: 'x', readinessProbe: probe }], {}, status), {
    runtime: {
      openPod: async () => ({ ip: '10.0.0.2' }),
      adopt: () => ({ id: 'x', startedAt: 1000, exited: new Promise(() => {}), stop() {} }),
      probe: () => new Promise((resolve) => (fail = () => resolve({ ok: false, message: '' }))),
    } as unknown as Runtime,
    clock: REAL_CLOCK,
    log,
    events: { event() {} },
    status: { set: (_pod: Pod, status: JsonObject) => void told.push(status) } as never,
    hostIp: '10.1.1.1',
    ips: () => new PodIps('10.0.0.0/24'),
    backoff: RESTART_BACKOFF,
    remove: async () => {},
  });
  const ready = () => (told.at(-1)!.conditions as JsonObject[]).find(({ type }) => type === 'Ready');
  worker.sync();
  expect(ready()).toMatchObject({ status: 'True', lastTransitionTime: since });
  await until(() => {
    fail();
    return ready()?.status === 'False';
  });
  worker.stop();
});
