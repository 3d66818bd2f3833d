/** What a pod's spec alone decides on a simulated node, and what a new image does. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { Pod, PodStatus } from '../../../src/kube/api/api-types.js';
import { imageNameError } from '../../../src/kube/node/checks/image-name.js';
import { admissionFindings } from '../../../src/kube/node/checks/pod-checks.js';
import { PodIps, SimRuntime, sysctlPatternError } from '../../../src/kube/node/index.js';
import { RESTART_BACKOFF } from '../../../src/kube/node/pod/pod-container.js';
import { PodWorker } from '../../../src/kube/node/pod/pod-worker.js';
import { HandClock } from '../support/hand-clock.js';
import { podOf } from './pod-of.js';

const podWith = (container: object, spec: object = {}, status: object = {}): Pod =>
  podOf([{ name: 'c', image: 'app:1', ...container }], spec, status);

/** Runs a pod on a simulated node, under a clock that the test moves. */
async function run(pod: Pod, images?: string) {
  const clock = new HandClock();
  const ips = new PodIps('10.0.0.0/24');
  const events: string[] = [];
  let status: PodStatus = {};
  const worker = new PodWorker(pod, {
    ...{ runtime: new SimRuntime(clock, Math.random, undefined, images), clock, log: nullLogger },
    events: { event: (_pod, _type, reason, message) => void events.push(`${reason}: ${message}`) },
    status: { set: (_, sent) => void (status = sent), async flush() {}, forget() {} },
    ...{ hostIp: '10.1.1.1', ips: () => ips, backoff: RESTART_BACKOFF, remove: async () => {} },
  });
  /** Returns the container's state and its restart count after some time. */
  async function after(seconds: number): Promise<string> {
    for (let i = 0; i < seconds * 2; i++) await clock.pass(500);
    const { ready, state, restartCount } = status.containerStatuses?.[0] ?? {};
    return `${ready ? 'ready' : ((state?.waiting ?? state?.terminated)?.reason ?? 'unready')} ${restartCount}`;
  }
  worker.sync();
  return { worker, events, after, status: () => status };
}

const digest = `sha256:${'a'.repeat(64)}`;

test('image names of every valid form are accepted', () => {
  const names = ['a', 'localhost:5000/a/b:v1.2_3-RC', `Example.com/a__b/c--d:1@${digest}`, '[::1]:5000/a', 'a_b.c/d'];
  expect(names.filter(imageNameError)).toEqual([]);
});

test('image names that templates get wrong are refused', () => {
  const tags = ['a:', 'a:1.2.3+4', 'a:<no value>', 'a:1:2', 'a:-1', `a:${'1'.repeat(129)}`, `a:${digest}`];
  const paths = ['/a', 'a/', 'a//b', 'None', 'https://example.com/a', 'a___b', 'a'.repeat(64), 'z'.repeat(248)];
  const digests = ['a@', 'a@sha256:abc', `a@${digest}a`, `a@md5:${'a'.repeat(32)}`, `a@sha256:${'A'.repeat(64)}`];
  expect([...tags, ...paths, ...digests].filter((name) => imageNameError(name) === null)).toEqual([]);
});

test('a sysctl is admitted if it is safe or if a pattern allows it', () => {
  const isAdmitted = (name: string, ...patterns: string[]) =>
    [...admissionFindings(podWith({}, { securityContext: { sysctls: [{ name }] } }), patterns)].length === 0;
  expect(isAdmitted('net/ipv4/tcp_syncookies')).toBe(true);
  expect(isAdmitted('net.core.somaxconn')).toBe(false);
  expect(isAdmitted('net.core.somaxconn', 'net.core.*')).toBe(true);
  expect(isAdmitted('net.core.somaxconn', 'net.core.so')).toBe(false);
  expect(['kernel.msg*', 'net.*', 'kernel.sem'].filter(sysctlPatternError)).toEqual([]);
  expect(['vm.max_map_count', '*', 'kernel.*', 'net.*.a'].filter(sysctlPatternError)).toHaveLength(4);
});

const tiny = { resources: { limits: { memory: '512m' } } };
const mount = (fields: object) => ({ volumeMounts: [{ name: 'v', mountPath: '/v', ...fields }] });
const volume = (source: object) => ({ volumes: [{ name: 'v', ...source }] });
const exec = (...command: string[]) => ({ exec: { command }, periodSeconds: 1 });
const unknownPort = { httpGet: { port: 'http' }, periodSeconds: 1 };
const ofOtherContainer = { path: 'a', resourceFieldRef: { containerName: 'other', resource: 'limits.cpu' } };
const longName = { hostname: 'h'.repeat(50), subdomain: 's', setHostnameAsFQDN: true };

/** The container, the pod's spec, the state after five seconds, and a part of an event. */
const REFUSED: [object, object, string, string][] = [
  [{ image: 'app:1+2' }, {}, 'InvalidImageName 0', 'InspectFailed: Failed to apply default image tag'],
  [mount({}), volume({ image: { reference: 'A' } }), 'InvalidImageName 0', 'must be lowercase'],
  [tiny, { automountServiceAccountToken: false }, 'ContainerCreating 0', 'FailedCreatePodSandBox'],
  [{}, longName, 'ContainerCreating 0', 'is too long'],
  [{}, { securityContext: { runAsGroup: 5 } }, 'ContainerCreating 0', 'specified without user'],
  [mount({}), volume({ emptyDir: { medium: 'memory' } }), 'ContainerCreating 0', 'unknown storage medium'],
  [mount({ subPathExpr: '$(A)' }), volume({ emptyDir: {} }), 'CreateContainerConfigError 0', 'missing value for A'],
  [tiny, { initContainers: [{ name: 'i', image: 'app' }] }, 'CrashLoopBackOff 1', 'OOM-killed'],
  [
    { workingDir: 'app', command: ['sleep', '1d'] },
    { restartPolicy: 'Never' },
    'StartError 0',
    'Cwd must be an absolute path',
  ],
  [{ command: ['sleep 60'] }, {}, 'CrashLoopBackOff 1', 'executable file not found'],
  [mount({ mountPath: '/proc/a' }), volume({ emptyDir: {} }), 'CrashLoopBackOff 1', 'is inside /proc'],
  [{ env: [{ name: 'A', value: 'a\0' }] }, {}, 'CrashLoopBackOff 1', 'nul byte'],
  [mount({}), volume({ gitRepo: {} }), 'ContainerCreating 0', 'has been disabled'],
  [mount({}), volume({ downwardAPI: { items: [ofOtherContainer] } }), 'ContainerCreating 0', 'other not found'],
  [{ lifecycle: { postStart: { tcpSocket: { port: 80 } } } }, {}, 'CrashLoopBackOff 1', 'FailedPostStartHook'],
  [{ readinessProbe: unknownPort }, {}, 'unready 0', 'Readiness probe errored'],
  [{ startupProbe: unknownPort }, {}, 'unready 0', 'port "http" not found'],
  [{ readinessProbe: exec('false') }, {}, 'unready 0', 'Readiness probe failed'],
  [{ readinessProbe: exec('sleep', '2') }, {}, 'unready 0', 'timed out'],
  [{ livenessProbe: exec('sh', '-c', 'exit 3') }, {}, 'CrashLoopBackOff 1', 'failed liveness probe'],
  [{ lifecycle: { postStart: exec('false') } }, {}, 'CrashLoopBackOff 1', 'FailedPostStartHook'],
  [{ lifecycle: { postStart: unknownPort } }, {}, 'CrashLoopBackOff 1', 'FailedPostStartHook'],
];

test.each(REFUSED)('a pod with %j and %j shows %s', async (container, spec, state, event) => {
  const { after, events } = await run(podWith(container, spec));
  expect(await after(5)).toBe(state);
  expect(events.join('\n')).toContain(event);
});

test.each(REFUSED)('a pod with %j and %j goes on if an earlier release has started it', async (container, spec) => {
  const { image } = podWith(container).spec.containers[0]!;
  const running = { name: 'c', image, containerID: 'sim://1', ready: true, started: true, state: { running: {} } };
  const done = { name: 'i', state: { terminated: { exitCode: 0 } } };
  const status = { phase: 'Running', containerStatuses: [running], initContainerStatuses: [done] };
  const { after, events } = await run(podWith(container, spec, status));
  expect(await after(5)).toBe('ready 0');
  expect(events).toEqual([]);
});

test.each([
  { livenessProbe: unknownPort },
  { readinessProbe: exec('cat', '/ready') },
  { readinessProbe: unknownPort, ports: [{ name: 'http', containerPort: 80 }] },
  { resources: { limits: { memory: '0' } } },
  { ...mount({ subPathExpr: '$(A)' }), env: [{ name: 'A', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }] },
])('a pod with %j becomes ready', async (container) => {
  const { after } = await run(podWith(container, volume({ emptyDir: {} })));
  expect(await after(5)).toBe('ready 0');
});

test('an argument of 128 KiB keeps a container from starting, and a shorter one does not', async () => {
  const stateWith = async (bytes: number) => (await run(podWith({ args: ['a'.repeat(bytes)] }))).after(5);
  expect(await stateWith(128 * 1024)).toBe('CrashLoopBackOff 1');
  expect(await stateWith(128 * 1024 - 1)).toBe('ready 0');
});

test.each(['Always', 'Never'])('a new image restarts its container under the policy %s', async (restartPolicy) => {
  const withImage = (image: string) => podWith({ image, command: ['sleep', '1d'] }, { restartPolicy });
  const { worker, after, status } = await run(withImage('app:1'));
  await after(2);
  for (const restarts of [1, 2, 3]) {
    worker.update(withImage(`app:v${restarts}`));
    expect(await after(3)).toBe(`ready ${restarts}`);
    expect(status()).toMatchObject({ phase: 'Running', containerStatuses: [{ image: `app:v${restarts}` }] });
  }
});

test('a client that reads a pod just after it has changed the image still finds it ready', async () => {
  const { worker, after } = await run(podWith({}));
  await after(2);
  worker.update(podWith({ image: 'app:2' }));
  expect(await after(0.5)).toBe('ready 0');
});

test('updates that follow a new image do not put off the restart', async () => {
  const { worker, after } = await run(podWith({}));
  await after(2);
  for (let i = 0; i < 6; i++) {
    worker.update(podWith({ image: 'app:2' }));
    await after(0.5);
  }
  expect(await after(0)).toBe('ready 1');
});

test('a corrected image starts without the back-off of the wrong one', async () => {
  const { worker, after } = await run(podWith({}));
  await after(2);
  worker.update(podWith({ image: 'app:missing' }));
  expect(await after(35)).toBe('ImagePullBackOff 0');
  worker.update(podWith({ image: 'app:2' }));
  expect(await after(2)).toBe('ready 1');
});

test('an image that may not be pulled starts once the file of images lists it', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-images-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const file = join(dir, 'images.yaml');
  writeFileSync(file, 'other: {}');
  const { after } = await run(podWith({ imagePullPolicy: 'Never' }), file);
  expect(await after(2)).toBe('ErrImageNeverPull 0');
  writeFileSync(file, 'app: {}');
  expect(await after(12)).toBe('ready 0');
});
