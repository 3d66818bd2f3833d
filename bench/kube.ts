/** The Kubernetes API: creates, lists, watches and memory, beside a real kube-apiserver where one is named. */
import type { IncomingMessage } from 'node:http';
import { Histogram } from '../src/tools/bench/histogram.js';
import { arrivals, sleepUntil } from '../src/tools/bench/method/slices.js';
import { getOnce, newConnections } from './connections.js';
import type { KubeSubject } from './kube-system.js';
import { KubeSystem } from './kube-system.js';
import type { Call, Closed } from './load/https.js';
import type { Metrics } from './metrics.js';
import { amountOf, quantiles } from './metrics.js';
import type { BenchOptions } from './options.js';
import { sidesOf } from './options.js';
import type { Round, Stage } from './stage.js';

const PODS = 5000;
const WATCHERS = 200;
const WRITES_PER_SECOND = 20;
const APPS = 100;
const WARM_UP = 500;
const SLICES = 10;
const TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io';
const PODS_PATH = '/api/v1/namespaces/bench/pods';

type KubeRound = Omit<Round<KubeSystem>, 'group'>;

/** Has the servers whose programs are named. The published table has only the real kube-apiserver. */
export function kubeStage(options: BenchOptions): Stage<KubeSystem> {
  const subjects = new Map<string, KubeSubject>();
  if (!options.isTable) subjects.set('keel kube', { server: 'keel kube' });
  for (const store of options.isTable ? [] : sidesOf(options))
    subjects.set(`keel kube on ${store.label}`, { server: 'keel kube', store });
  for (const store of options.kubeApiserver ? sidesOf(options) : [])
    subjects.set(`kube-apiserver on ${store.label}`, { server: 'kube-apiserver', store });
  let lastStart: Promise<unknown> = Promise.resolve();
  return {
    labels: [...subjects.keys()],
    rounds: kubeRounds(options).map((round) => ({ ...round, group: 'kube' })),
    // The time of a start is measured, so the systems start one after the other.
    start(label) {
      const started = lastStart.then(() => KubeSystem.start(label, subjects.get(label)!, options));
      lastStart = started.catch(() => {});
      return started;
    },
  };
}

function kubeRounds({ durationMs, sliceMs }: BenchOptions): KubeRound[] {
  const closed = (name: string, atOnce: number, next: () => Call, http2 = false): KubeRound => ({
    name,
    isReadOnly: next().method === 'GET',
    run: (system) => measured(system, (load) => load.closed(atOnce, sliceMs, next, http2)),
  });
  const list = (name: string, query: string, accept?: string): KubeRound =>
    closed(name, 1, () => ({
      method: 'GET',
      path: `${PODS_PATH}${query}`,
      ...(accept === undefined ? {} : { accept }),
    }));
  let maps = 0;
  const map = (): Call => ({
    method: 'POST',
    path: '/api/v1/namespaces/bench/configmaps',
    body: JSON.stringify({ metadata: { name: `m${process.pid}-${maps++}` }, data: { text: 'x'.repeat(1000) } }),
  });
  return [
    { name: 'start to ready', slices: 1, run: begin, isNeeded: true },
    closed('create a ConfigMap of 1 kB, one after the other', 1, map),
    closed('create a ConfigMap of 1 kB, 50 at once', 50, map),
    { name: `create ${n(PODS)} Pods, 50 at once`, slices: SLICES, run: createPods, isNeeded: true },
    closed('create a ConfigMap of 1 kB, 50 at once, HTTP/2', 50, map, true),
    list(`list ${n(PODS)} Pods, JSON`, ''),
    list(`list ${n(PODS)} Pods, JSON, resourceVersion=0`, '?resourceVersion=0'),
    list(`list ${n(PODS)} Pods, Table`, '', TABLE),
    list(`list ${n(PODS / APPS)} of ${n(PODS)} Pods by label`, '?labelSelector=app%3Da7'),
    list('list 500 Pods, a page', '?limit=500'),
    {
      name: `watch, ${WRITES_PER_SECOND} writes/s to ${WATCHERS} watchers`,
      isPaced: true,
      slices: SLICES,
      run: (system) => watch(system, durationMs / 2),
    },
    {
      name: 'a new connection with a client certificate for each get',
      isReadOnly: true,
      warm: (system) => connectAnew(system, WARM_UP),
      run: (system) => connectAnew(system),
    },
    {
      name: 'memory of server and store after it',
      isReadOnly: true,
      slices: 3,
      run: async (system) => {
        const { server, store } = system.memory();
        const part = store === null ? 'one process' : `of it the store ${Math.round(store / 2 ** 20)}`;
        const storeMiB = (store ?? 0) / 2 ** 20;
        return { ...amountOf(server / 2 ** 20 + storeMiB, 'MiB', part), figures: { storeMiB } };
      },
    },
  ];
}

const n = (count: number): string => count.toLocaleString('en');

async function begin(system: KubeSystem): Promise<Metrics> {
  const body = JSON.stringify({ metadata: { name: 'bench' } });
  const { status } = await system.load.call({ method: 'POST', path: '/api/v1/namespaces', body });
  if (status !== 201) throw new Error(`the namespace could not be made: ${status}`);
  // Warm up the JIT compilers and caches.
  let left = WARM_UP;
  const path = '/apis/coordination.k8s.io/v1/namespaces/bench/leases';
  const lease = (): Call => ({ method: 'POST', path, body: JSON.stringify({ metadata: { name: `warm-${left}` } }) });
  await system.load.closed(10, Number.POSITIVE_INFINITY, () => (left-- > 0 ? lease() : null));
  return amountOf(system.readyMs, 'ms', '');
}

async function measured(system: KubeSystem, run: (load: KubeSystem['load']) => Promise<Closed>): Promise<Metrics> {
  const [before, storeBefore] = [system.cpu(), system.storeCpu()];
  const { done, failed, bytes, elapsedMs, latency, problem } = await run(system.load);
  if (done === 0) throw new Error(problem || 'nothing was done');
  return {
    perSecond: (done / elapsedMs) * 1000,
    operations: done,
    failed,
    cpuMicros: (system.cpu() - before) / done,
    latency: quantiles(latency),
    histograms: { latency },
    figures: { storeMicros: (system.storeCpu() - storeBefore) / done },
    bytesPerAnswer: Math.round(bytes / done),
    generator: 'own',
    ...(problem === '' ? {} : { note: problem }),
  };
}

function connectAnew(system: KubeSystem, count?: number): Promise<Metrics> {
  return newConnections(system, () => getOnce(system.admin, '/api/v1/namespaces/bench'), count);
}

const podCounts = new WeakMap<KubeSystem, number>();

/** Creates one slice of the Pods, however long that takes. */
function createPods(system: KubeSystem): Promise<Metrics> {
  let i = podCounts.get(system) ?? 0;
  const end = i + PODS / SLICES;
  podCounts.set(system, end);
  const next = (): Call | null => (i < end ? { method: 'POST', path: PODS_PATH, body: podText(i++) } : null);
  return measured(system, (load) => load.closed(50, Number.POSITIVE_INFINITY, next));
}

function podText(i: number): string {
  const container = {
    name: 'main',
    image: 'registry.example.com/app:1.2.3',
    ports: [{ containerPort: 8080 }],
    env: [{ name: 'MODE', value: 'production' }],
    resources: { requests: { cpu: '100m', memory: '128Mi' }, limits: { memory: '256Mi' } },
  };
  return JSON.stringify({
    metadata: { name: `pod-${String(i).padStart(5, '0')}`, labels: { app: `a${i % APPS}`, tier: 'bench' } },
    spec: { containers: [container] },
  });
}

let watchedWrites = 0;

/** Measures the time from sending a write to receiving its event, at each watcher. */
async function watch(system: KubeSystem, durationMs: number): Promise<Metrics> {
  const { load } = system;
  const path = '/apis/coordination.k8s.io/v1/namespaces/bench/leases';
  const latency = new Histogram();
  const sent = new Map<string, number>();
  let events = 0;
  const streams: IncomingMessage[] = [];
  // Without a version, each watch would begin with the objects of the slices before.
  const { body: list } = await load.call({ method: 'GET', path: `${path}?limit=1` });
  const query = `watch=true&allowWatchBookmarks=true&resourceVersion=${JSON.parse(`${list}`).metadata.resourceVersion}`;
  for (let i = 0; i < WATCHERS; i++) {
    const stream = await load.open({ method: 'GET', path: `${path}?${query}` });
    if (stream.statusCode !== 200) throw new Error(`watch: ${stream.statusCode}`);
    streams.push(stream);
    let rest = '';
    stream.setEncoding('utf8').on('data', (chunk: string) => {
      const lines = (rest + chunk).split('\n');
      rest = lines.pop()!;
      const now = performance.now();
      for (const line of lines) {
        const at = sent.get(/"name":"(w-\d+)"/.exec(line)?.[1] ?? '');
        if (at === undefined) continue;
        events++;
        latency.record(now - at);
      }
    });
    stream.on('error', () => {});
  }
  const before = system.cpu();
  const began = performance.now();
  const writes = Math.round((durationMs / 1000) * WRITES_PER_SECOND);
  const open: Promise<unknown>[] = [];
  let failed = 0;
  for (const ms of arrivals(writes, WRITES_PER_SECOND)) {
    await sleepUntil(began + ms);
    const name = `w-${watchedWrites++}`;
    sent.set(name, began + ms);
    const body = JSON.stringify({ metadata: { name } });
    open.push(
      load.call({ method: 'POST', path, body }).then(({ status }) => {
        if (status !== 201) failed++;
      }),
    );
  }
  await Promise.all(open);
  const until = performance.now() + 10_000;
  while (events < writes * WATCHERS && performance.now() < until)
    await new Promise((resolve) => setTimeout(resolve, 20));
  const elapsedMs = performance.now() - began;
  const cpu = system.cpu() - before;
  for (const stream of streams) stream.destroy();
  const missing = writes * WATCHERS - events;
  return {
    perSecond: (events / elapsedMs) * 1000,
    operations: events,
    failed: failed + missing,
    cpuMicros: cpu / Math.max(1, events),
    latency: quantiles(latency),
    histograms: { latency },
    generator: 'own',
  };
}
