/** The largest requests that the API server takes, each beside a client with small ones: nobody waits long for another. */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../../../support/network/ports.js';
import { MemberProcess } from '../../../support/servers/member-process.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import type { Answer } from '../../support/api-client.js';
import { ApiClient } from '../../support/api-client.js';
import type { Plane } from '../../support/plane.js';

/**
 * Longest that a small request may wait, ms, in the best of three attempts, without the time in which its processes waited for a
 * core. Where others need both cores it can be twice as long. KEEL_STALL_REPORT=1 prints all.
 */
const WAIT_MAX_MS = 100;
const REPORT = process.env.KEEL_STALL_REPORT === '1';
const SPACE = '/api/v1/namespaces/default';
const APPS = '/apis/apps/v1/namespaces/default';
const RBAC = '/apis/rbac.authorization.k8s.io/v1/namespaces/default';
const NODES = '/api/v1/nodes';

let dir: string;
let server: MemberProcess;
let api: ApiClient;
let probe: ApiClient;

beforeAll(async () => {
  dir = mkdtempSync(join(tmpdir(), 'keel-large-'));
  const [port] = await freePorts(1);
  const data = join(dir, 'data');
  server = new MemberProcess({
    kind: 'keel',
    name: 'kube',
    command: 'kube',
    flags: ['--data-dir', data, '--secure-port', String(port), '--nodes', '0'],
    ready: 'export KUBECONFIG',
    logFile: join(dir, 'log'),
  });
  server.start();
  await server.ready();
  const plane = { dir, kube: { url: `https://127.0.0.1:${port}` } } as unknown as Plane;
  api = new ApiClient(plane);
  probe = new ApiClient(plane);
});
afterAll(async () => {
  api?.close();
  probe?.close();
  await server?.stop();
  rmSync(dir, { recursive: true, force: true });
});

const many = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const fields = (count: number) => Object.fromEntries(many(count, (i) => [`k${i}`, 'x']));
const map = (name: string, data: object = {}, metadata: object = {}) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, ...metadata },
  data,
});
const variables = (count: number, value: string) => many(count, (i) => ({ name: `v${i}`, value }));
const deployment = (name: string, count: number) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name },
  spec: {
    replicas: 0,
    selector: { matchLabels: { a: 'b' } },
    template: {
      metadata: { labels: { a: 'b' } },
      spec: { containers: [{ name: 'a', image: 'i', env: variables(count, 'x') }] },
    },
  },
});
const pod = (name: string, spec: object) => ({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec });
const type = (name: string) => ({ 'content-type': `application/${name}` });
const patchOf = (count: number) => ({
  spec: { template: { spec: { containers: [{ name: 'a', image: 'i', env: variables(count, 'y') }] } } },
});

/** Each with the statuses that may answer it; the variables of 14,000 fill what a store takes of one object. */
const REQUESTS: readonly [what: string, line: string, body: unknown, headers: object, statuses: readonly number[]][] = [
  ['a ConfigMap of one long value', `POST ${SPACE}/configmaps`, map('long', { a: 'x'.repeat(1_000_000) }), {}, [201]],
  ['a ConfigMap of many fields', `POST ${SPACE}/configmaps`, map('wide', fields(25_000)), {}, [201]],
  ['its replacement', `PUT ${SPACE}/configmaps/wide`, map('wide', fields(25_000)), {}, [200]],
  ['an object that is too large for the store', `POST ${SPACE}/configmaps`, map('big', fields(60_000)), {}, [413]],
  [
    'thousands of owners',
    `POST ${SPACE}/configmaps`,
    map(
      'owned',
      {},
      { ownerReferences: many(9000, (i) => ({ apiVersion: 'v1', kind: 'X', name: `${i}`, uid: `${i}` })) },
    ),
    {},
    [201],
  ],
  ['a Deployment with thousands of variables', `POST ${APPS}/deployments`, deployment('d', 14_000), {}, [201]],
  [
    'a strategic merge patch of all of them',
    `PATCH ${APPS}/deployments/d`,
    patchOf(14_000),
    type('strategic-merge-patch+json'),
    [200],
  ],
  ['a merge patch of all of them', `PATCH ${APPS}/deployments/d`, patchOf(14_000), type('merge-patch+json'), [200]],
  [
    'an apply of all of them',
    `PATCH ${APPS}/deployments/e?fieldManager=x`,
    deployment('e', 12_000),
    type('apply-patch+yaml'),
    [201],
  ],
  [
    'the same apply again',
    `PATCH ${APPS}/deployments/e?fieldManager=x`,
    deployment('e', 12_000),
    type('apply-patch+yaml'),
    [200],
  ],
  [
    'a JSON patch that copies a part into itself',
    `PATCH ${SPACE}/configmaps/owned`,
    many(30, (i) => ({ op: 'copy', from: '/metadata', path: `/metadata/x${i}` })),
    type('json-patch+json'),
    [422],
  ],
  [
    'a JSON patch of ten thousand operations',
    `PATCH ${SPACE}/configmaps/wide`,
    many(10_000, (i) => ({ op: 'replace', path: `/data/k${i}`, value: 'y' })),
    type('json-patch+json'),
    [200],
  ],
  [
    '3 MB of YAML',
    `POST ${SPACE}/configmaps`,
    `kind: ConfigMap\nx:\n${' - abcdefghijklmn\n'.repeat(160_000)}`,
    type('yaml'),
    [400, 422],
  ],
  ['3 MB of empty lists', `POST ${SPACE}/configmaps`, `{"x":[${'[],'.repeat(1_000_000)}0]}`, type('json'), [413]],
  [
    'thousands of unknown fields, each with a warning',
    `POST ${SPACE}/configmaps?fieldValidation=Warn&dryRun=All`,
    { ...map('odd'), ...fields(49_000) },
    {},
    [201],
  ],
  [
    'a Pod of hundreds of containers and volumes',
    `POST ${SPACE}/pods`,
    pod('wide', {
      containers: many(1500, (i) => ({
        name: `c${i}`,
        image: 'i',
        volumeMounts: [{ name: `v${i}`, mountPath: `/${i}` }],
      })),
      volumes: many(1500, (i) => ({ name: `v${i}`, emptyDir: {} })),
    }),
    {},
    [201],
  ],
  [
    'a Role of all combinations of hundreds of words',
    `POST ${RBAC}/roles`,
    {
      metadata: { name: 'r' },
      rules: [{ verbs: many(300, String), apiGroups: many(300, String), resources: many(300, String) }],
    },
    {},
    [201],
  ],
  [
    'a label selector as long as a URL may be',
    `GET ${SPACE}/configmaps?labelSelector=${many(3000, (i) => `k${i}`)}`,
    undefined,
    {},
    [200],
  ],
  [
    'a list of all this as a table',
    `GET ${SPACE}/configmaps`,
    undefined,
    { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' },
    [200],
  ],
  ['a list of all this in YAML', `GET ${SPACE}/configmaps`, undefined, { accept: 'application/yaml' }, [200]],
  ['a list of all this', `GET ${SPACE}/configmaps`, undefined, {}, [200]],
  [
    'a Node with thousands of images',
    `POST ${NODES}`,
    { metadata: { name: 'n' }, status: { images: many(9000, (i) => ({ names: [`i${i}`], sizeBytes: i })) } },
    {},
    [201],
  ],
  ['the deletion of all ConfigMaps', `DELETE ${SPACE}/configmaps`, undefined, {}, [200]],
];

describe('other requests are not delayed by', needsSystem('linux'), () => {
  test.each(REQUESTS)('%s', async (what, line, body, headers, statuses) => {
    const sent = typeof body === 'string' || body === undefined ? body : JSON.stringify(body);
    // A compiler that has not seen the code yet, or a collection of garbage, is not the request's: the best of a few counts.
    const waits: number[] = [];
    for (let attempt = 0; attempt < 3 && Math.min(...waits) >= WAIT_MAX_MS; attempt++) {
      const dryRun = attempt === 0 ? line : line.replace(/$/, line.includes('?') ? '&dryRun=All' : '?dryRun=All');
      const { answer, wait } = await beside(() =>
        api.call(dryRun, { headers: { ...type('json'), ...headers }, ...(sent === undefined ? {} : { body: sent }) }),
      );
      if (attempt === 0) expect(statuses, answer.text.slice(0, 300)).toContain(answer.status);
      waits.push(wait);
    }
    const least = Math.min(...waits);
    if (REPORT) process.stdout.write(`${least.toFixed(0).padStart(5)} ms  ${what} (${waits.map(Math.round)})\n`);
    expect(least).toBeLessThan(WAIT_MAX_MS);
  });
});

/** Does it, and looks at a small object all the while. @returns the longest that a look took */
async function beside(work: () => Promise<Answer>): Promise<{ answer: Answer; wait: number }> {
  let wait = 0;
  let over = false;
  const looking = (async () => {
    while (!over) {
      const before = { at: performance.now(), idle: waitedForCore() };
      expect((await probe.call(`GET ${SPACE}`)).status).toBe(200);
      wait = Math.max(wait, performance.now() - before.at - (waitedForCore() - before.idle));
      await new Promise((resolve) => setTimeout(resolve, 2));
    }
  })();
  const answer = await work();
  over = true;
  await looking;
  return { answer, wait };
}

/** Time that the main threads of the server and of this process were ready to run and did not, ms. */
function waitedForCore(): number {
  const of = (pid: number) => Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ')[1]) / 1e6;
  return of(server.pid!) + of(process.pid);
}
