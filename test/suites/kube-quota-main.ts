/** `npm run suite -- kube-quota`: under a real kube-apiserver, one custom resource floods its quota. */
import { match, ok, strictEqual } from 'node:assert';
import { runKeelctl } from '../support/programs/ctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { ApiServer } from '../support/servers/kube-apiserver.js';
import { until } from '../support/time/until.js';
import { rerunOnLoopback } from './loopback-only.js';
import { suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- kube-quota

While clients flood a custom resource, Leases and ConfigMaps must be written as before. Its objects, which have finalizers, must be
deletable, and its creates must then resume by themselves. It needs kube-apiserver, and a network namespace.
`;
suiteArgs(USAGE, {});

const WIDGETS = '/apis/example.com/v1/namespaces/default/widgets';
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/default/leases';
const MAPS = '/api/v1/namespaces/default/configmaps';
const CRD = {
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { plural: 'widgets', kind: 'Widget' },
    versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }],
  },
};
/** The smallest object grows the most by its mark of deletion. */
const WIDGET = {
  apiVersion: 'example.com/v1',
  kind: 'Widget',
  metadata: { generateName: 'w-', finalizers: ['example.com/hold'] },
};

async function flood(server: ApiServer): Promise<void> {
  const must = async (status: number, ...request: Parameters<ApiServer['call']>) => {
    const response = await server.call(...request);
    strictEqual(response.status, status, `${request[0]} ${request[1]}: ${JSON.stringify(response.body)}`);
    return response.body;
  };
  await must(201, 'POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', CRD);
  await until(async () => (await server.call('GET', WIDGETS)).status === 200, 'widgets are served');
  const created: string[] = [];
  const rejections: { status: number; body: { message: string } }[] = [];
  let isFlooding = true;
  const floods = Array.from({ length: 4 }, async () => {
    while (isFlooding) {
      const response = await server.call('POST', WIDGETS, WIDGET);
      if (response.status === 201) created.push(response.body.metadata.name);
      else rejections.push(response);
    }
  });
  try {
    await until(() => rejections.length > 100, 'the quota is full');
    const full = [...created];
    let lease = await must(201, 'POST', LEASES, { metadata: { name: 'holder' } });
    for (let i = 0; i < 100; i++) {
      lease = await must(200, 'PUT', `${LEASES}/holder`, { ...lease, spec: { holderIdentity: `${i}` } });
      await must(201, 'POST', MAPS, { metadata: { name: `map-${i}` } });
    }
    await must(200, 'GET', '/readyz');
    // All objects are marked before any is gone, as when the controller of their finalizer is down.
    const marked = [];
    for (const name of full) marked.push(await must(200, 'DELETE', `${WIDGETS}/${name}`));
    strictEqual(created.length, full.length, 'a create has passed the full quota');
    for (const widget of marked) {
      ok(widget.metadata.deletionTimestamp);
      const path = `${WIDGETS}/${widget.metadata.name}`;
      await must(200, 'PUT', path, { ...widget, metadata: { ...widget.metadata, finalizers: [] } });
      await must(404, 'GET', path);
    }
    await until(() => created.length > 1.9 * full.length, 'creates resume');
    for (const { body } of rejections) match(body.message, /quota exceeded: "\/registry\/example.com\/widgets\/"/);
    const { status, body } = rejections[0]!;
    console.log(
      `${full.length} widgets were deleted, and creates resumed; ${rejections.length} got ${status}: ${body.message}`,
    );
  } finally {
    isFlooding = false;
    await Promise.all(floods);
  }
}

async function main(): Promise<number> {
  const cluster = await Cluster.start({});
  try {
    const args = [
      `--endpoints=${cluster.endpoints}`,
      'quota',
      'set',
      '/registry/example.com/widgets/',
      '--bytes=200kB',
    ];
    const { code, err } = await runKeelctl({ args });
    strictEqual(code, 0, err);
    const server = await ApiServer.start(cluster.endpoints);
    await flood(server).finally(() => server.stop());
    return 0;
  } finally {
    await cluster.dispose();
  }
}

process.exitCode = rerunOnLoopback() ?? (await main());
