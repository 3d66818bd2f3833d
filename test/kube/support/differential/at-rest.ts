/** Runs Kubernetes' own controllers on both servers with drawn workloads, and checks that their writes come to rest alike. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Rng } from '../../../../src/base/util/rng.js';
import type { Loose } from '../../../../src/kube/api/object.js';
import type { Report } from './run.js';
import { emptyReport, note } from './run.js';
import { MERGE, Server, waitFor } from './servers.js';

const APPS = '/apis/apps/v1/namespaces/default';
const PATHS: Loose = {
  Deployment: `${APPS}/deployments`,
  DaemonSet: `${APPS}/daemonsets`,
  StatefulSet: `${APPS}/statefulsets`,
  Job: '/apis/batch/v1/namespaces/default/jobs',
};
/** Time without a write after which the controllers count as at rest. */
const QUIET_MS = 5000;

/** Values that Go and JavaScript spell differently, or that the server completes or rewrites. */
const TEXTS = ['plain', 'setup && run > log', '<b>', 'line\u2028break', 'é 😀', '"\\\b\x7f', ''];
const LABELS = [{}, { 9: 'a', 10: 'b' }, { 2: 'a', '1a': 'b' }, { 'example.com/a': '' }];
const RESOURCES = [{}, { requests: { cpu: '0.1', memory: '1024Ki' } }, { limits: { cpu: '1e-2' } }, { requests: {} }];
const POD_FIELDS = [
  {},
  { securityContext: {}, affinity: {}, tolerations: [] },
  { volumes: [{ name: 'a' }, { name: 'b', emptyDir: {} }, { name: 'c', downwardAPI: {} }] },
  { terminationGracePeriodSeconds: 0, automountServiceAccountToken: false, nodeSelector: {} },
  { tolerations: [{ operator: 'Exists' }], serviceAccount: 'default' },
];

function drawTemplate(rng: Rng, name: string): Loose {
  const container = {
    ...{ name: 'c', image: `image:${rng.below(1000)}`, command: ['sh', '-c', rng.pick(TEXTS)] },
    ...{ env: [{ name: 'A', value: rng.pick(TEXTS) }], resources: rng.pick(RESOURCES) },
    ...(rng.chance(1, 2) && { ports: [{ containerPort: 80 }], readinessProbe: { httpGet: { port: 80 } } }),
  };
  return {
    metadata: { labels: { app: name, ...rng.pick(LABELS) }, annotations: { note: rng.pick(TEXTS) } },
    spec: { containers: [container], ...rng.pick(POD_FIELDS) },
  };
}

function drawWorkload(seed: number) {
  const rng = new Rng(seed);
  const kind = rng.pick(['Deployment', 'DaemonSet', 'DaemonSet', 'StatefulSet', 'Job']);
  const name = `w${seed}`;
  const selector = { matchLabels: { app: name } };
  const [template, next] = [drawTemplate(rng, name), drawTemplate(rng, name)];
  if (kind === 'Job') template.spec.restartPolicy = 'Never';
  const spec = kind === 'Job' ? { template } : { selector, template };
  const change = kind === 'Job' ? { parallelism: 2 } : { template: next };
  return { kind, name, selector, spec, change };
}

type Workload = ReturnType<typeof drawWorkload>;

/** Counts the requests that write, also those that change nothing. kube-apiserver renews Leases by itself. */
async function writesOf(server: Server): Promise<number> {
  const lines: string[] = (await server.call('GET', '/metrics')).body.message.split('\n');
  return lines
    .filter((line) => /^apiserver_request_total.*verb="(POST|PUT|PATCH|APPLY|DELETE)"/.test(line))
    .filter((line) => !line.includes('resource="leases"'))
    .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

/** @returns for each workload, the names of its revisions, which are hashes of their bytes */
async function settle(server: Server, workloads: readonly Workload[]): Promise<string[]> {
  const list = async (path: string): Promise<Loose[]> => (await server.call('GET', path)).body.items;
  const all = async () => (await Promise.all(Object.values<string>(PATHS).map(list))).flat();
  const isSeen = ({ metadata, status }: Loose) => status.startTime || status.observedGeneration === metadata.generation;
  await waitFor(`the writes on port ${server.port} to come to rest`, async () => {
    const before = await writesOf(server);
    const areSeen = (await all()).every(isSeen);
    await sleep(QUIET_MS);
    return areSeen && before > 0 && before === (await writesOf(server));
  });
  const revisions = [...(await list(`${APPS}/controllerrevisions`)), ...(await list(`${APPS}/replicasets`))];
  const names = revisions.map(({ metadata }) => metadata.name as string).sort();
  return workloads.map(({ name }) => names.filter((one) => one.startsWith(`${name}-`)).join(', ') || 'none');
}

async function play(server: Server, workloads: readonly Workload[]): Promise<string[][]> {
  const must = async (...request: Parameters<Server['call']>) => {
    const { code, body } = await server.call(...request);
    if (code >= 300) throw new Error(`${request[0]} ${request[1]} on port ${server.port}: ${body.message}`);
  };
  server.runControllers();
  const status = {
    capacity: { cpu: '1k', memory: '1Ti', pods: '10k' },
    conditions: [{ type: 'Ready', status: 'True' }],
  };
  await must('POST', '/api/v1/nodes', { metadata: { name: 'node' }, status });
  for (const { kind, name, selector, spec } of workloads) {
    const metadata = { name };
    await must('POST', PATHS[kind], { metadata, spec });
    const service = { selector: selector.matchLabels, ports: [{ port: 80 }] };
    await must('POST', '/api/v1/namespaces/default/services', { metadata, spec: service });
    await must('POST', '/apis/policy/v1/namespaces/default/poddisruptionbudgets', {
      metadata,
      spec: { selector, minAvailable: 1 },
    });
  }
  const created = await settle(server, workloads);
  for (const { kind, name, change } of workloads)
    await must('PATCH', `${PATHS[kind]}/${name}`, { spec: change }, MERGE);
  return [created, await settle(server, workloads)];
}

/** @param first seed of the first workload; each further one has the next. @throws if the writes do not come to rest */
export async function compareWorkloads(count: number, first: number): Promise<Report> {
  const report = emptyReport();
  const workloads = Array.from({ length: count }, (_, i) => drawWorkload(first + i));
  const servers = await Promise.all([Server.judge(), Server.keel()]);
  const [theirs, ours] = await Promise.all(servers.map((server) => play(server, workloads)));
  for (const [round, when] of ['created', 'changed'].entries()) {
    for (const [i, { kind, name }] of workloads.entries()) {
      const [their, our] = [theirs![round]![i], ours![round]![i]];
      report.accepted++;
      note(report, kind, `${when} (${name})`, their === our ? [] : [`revisions: ${our} instead of ${their}`]);
    }
  }
  return report;
}
