// @module-tag extended
/** Every user of the machine reaches the ports of a local cluster without TLS. These tests do what such a user can do. */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { fromKubeconfig, HttpApiClient, SECRETS } from '../../src/kube/kit/index.js';
import { freePorts } from '../support/network/ports.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import { until } from '../support/time/until.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-kube-secrets-'));
const kubeDir = join(dir, 'data', 'kube');
const WITH_KUBE = 'cluster up --kube-secure-port=0 --kube-nodes=0 --kube-controllers=';
const running: (() => Promise<unknown>)[] = [];
let store: KeelClient;
let url: string;

/** @returns the output up to the moment at which the API serves or has failed */
async function start(line: string, awaited = /KUBECONFIG=|Error: .*\n/): Promise<string> {
  const child = spawn(process.execPath, [KEEL_PROGRAM, ...line.split(' ')], { cwd: dir });
  const ended = new Promise((resolve) => child.on('close', resolve));
  running.push(() => {
    child.kill('SIGTERM');
    return ended;
  });
  let text = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (text += chunk));
  await until(
    () => awaited.test(text),
    () => text,
  );
  return text;
}

async function stopAll(): Promise<void> {
  for (const stop of running.splice(0).reverse()) await stop();
}

/** Starts the API apart from the cluster, as the tutorial does. */
async function startApart(): Promise<void> {
  await start('cluster up', /keel: leader n1/);
  await start(`kube --etcd-servers=${url} --data-dir=data/kube --secure-port=0 --controllers=`);
}

/** Creates a Secret as the administrator. @returns the names of all Secrets */
async function addSecret(name: string): Promise<unknown[]> {
  const api = new HttpApiClient(fromKubeconfig(join(kubeDir, 'admin.kubeconfig')));
  try {
    const secrets = api.resource(SECRETS);
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name }, data: { password: btoa('hunter22') } };
    await secrets.create('default', secret);
    return (await secrets.list('default')).items.map(({ metadata }) => metadata.name);
  } finally {
    api.close();
  }
}

async function readableKeys(): Promise<string[]> {
  const { kvs } = await store.get('/registry/', { prefix: true });
  return kvs.filter(({ value }) => value.includes(btoa('hunter22'))).map(({ key }) => String(key));
}

beforeAll(async () => {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  url = client!;
  const members = [{ name: 'n1', listenClientUrls: client, listenPeerUrls: peer }];
  writeFileSync(join(dir, 'cluster.config.json'), JSON.stringify({ dataDir: 'data', members }));
  store = new KeelClient({ endpoints: url, requestTimeoutMs: 60_000 });
});
afterAll(async () => {
  await store.close();
  await stopAll();
  rmSync(dir, { recursive: true, force: true });
});

test('keel cluster up --kube lets no client of the store read a Secret or grant itself a role', async () => {
  await startApart();
  await addSecret('earlier');
  expect(await readableKeys()).toEqual(['/registry/secrets/default/earlier']);
  await store.put('/registry/notes', 'no object');
  await stopAll();

  const api = /API at (\S+),/.exec(await start(WITH_KUBE))![1];
  expect(await addSecret('later')).toEqual(['earlier', 'later']);
  expect(await readableKeys()).toEqual([]);
  expect(String((await store.get('/registry/notes')).kvs[0]?.value)).toBe('no object');
  expect(statSync(join(kubeDir, 'pki', 'encryption.yaml')).mode & 0o077).toBe(0);

  const apiGroup = 'rbac.authorization.k8s.io';
  const binding = {
    ...{ apiVersion: `${apiGroup}/v1`, kind: 'ClusterRoleBinding', metadata: { name: 'mine', uid: '1' } },
    roleRef: { apiGroup, kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ apiGroup, kind: 'User', name: 'system:anonymous' }],
  };
  await store.put('/registry/clusterrolebindings/mine', JSON.stringify(binding));
  // The server has certainly read the binding after a restart, which must not take it for an object of its own.
  await stopAll();
  await start(WITH_KUBE.replace('port=0', `port=${new URL(api!).port}`));
  const ca = readFileSync(join(kubeDir, 'pki', 'ca.crt'));
  const status = await new Promise((resolve, reject) => {
    get(`${api}/api/v1/secrets`, { ca }, (response) => resolve(response.resume().statusCode)).on('error', reject);
  });
  expect(status).toBe(403);
  await store.delete('/registry/clusterrolebindings/mine');
  await stopAll();
}, 300_000);

test('keel kube finds the key in the same data directory', async () => {
  await startApart();
  expect(await addSecret('third')).toEqual(['earlier', 'later', 'third']);
  expect(await readableKeys()).toEqual([]);
  await stopAll();
}, 180_000);

test('without its key, keel cluster up --kube starts no API and changes no object', async () => {
  renameSync(join(kubeDir, 'pki'), join(kubeDir, 'away'));
  expect(await start(WITH_KUBE)).toMatch(/Error: .* is encrypted, and .*encryption\.yaml is missing/);
  const { kvs } = await store.get('/registry/secrets/', { prefix: true });
  expect(kvs.map(({ version }) => version)).toEqual([2, 1, 1]);

  await store.delete('/registry/', { prefix: true });
  await store.put('/registry/clusterrolebindings/mine', '{"metadata":{"name":"mine"}}');
  await stopAll();
  expect(await start(WITH_KUBE)).toMatch(/Error: .*clusterrolebindings\/mine was not written by a server of/);
}, 180_000);
