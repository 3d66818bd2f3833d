// @module-tag extended
import { spawn } from 'node:child_process';
import { describe, expect, onTestFinished, test } from 'vitest';
import { findProgram } from '../../support/binaries.js';
import { ApiServer } from '../../support/kube-apiserver.js';
import { needs } from '../../support/tiers.js';
import { until } from '../../support/until.js';
import { Store } from './support/store.js';

const PATH = '/api/v1/namespaces/kube-system/configmaps';
const KEY = '/registry/configmaps/kube-system/routes';

describe('under a real kube-apiserver', needs('kube-apiserver', 'kubectl'), () => {
  const store = new Store({ kind: 'keel' });

  test('a deleted ConfigMap comes back from the history and from a snapshot, and kubectl get -w sees it', {
    timeout: 400_000,
  }, async () => {
    const server = await ApiServer.start(store.cluster.endpoints, ['--etcd-compaction-interval=0']);
    onTestFinished(() => server.stop());
    const data = { upstream: 'blue' };
    await until(async () => (await server.call('POST', PATH, { metadata: { name: 'routes' }, data })).status === 201);
    const { uid } = (await server.call('GET', `${PATH}/routes`)).body.metadata;
    const args = 'get configmaps -n kube-system -w --output-watch-events'.split(' ');
    const kubectl = spawn(findProgram('kubectl')!, args, {
      env: { KUBECONFIG: server.kubeconfig(), HOME: store.cluster.dir },
    });
    onTestFinished(() => void kubectl.kill('SIGKILL'));
    let watched = '';
    kubectl.stdout.on('data', (chunk) => (watched += chunk));
    const added = (times: number) => until(() => watched.match(/^ADDED +routes /gm)?.length === times);
    await added(1);

    await server.call('DELETE', `${PATH}/routes`);
    const [{ revision }] = (await store.json(`history ${KEY}`)).revisions;
    expect((await store.ctl(`diff ${KEY} --from ${revision - 1}`)).out).toContain('-    "upstream": "blue"');
    expect((await store.ctl(`undo ${revision} --yes`)).code).toBe(0);
    await added(2);

    const snapshot = await store.snapshot();
    await server.call('DELETE', `${PATH}/routes`);
    await store.compact();
    expect((await store.ctl(`undo ${KEY} --snapshot ${snapshot} --yes`)).code).toBe(0);
    await added(3);
    expect((await server.call('GET', `${PATH}/routes`)).body).toMatchObject({ metadata: { uid }, data });
  });
});
