/** Starts any release of Keel on the forms in a fixture's directory, and reads them. The same code runs when they are frozen and when they are opened. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { etcdctlBinary } from '../programs/binaries.js';
import { COMPILE_CACHE } from '../programs/compile-cache.js';
import { runProgram } from '../programs/run-program.js';
import { PATIENCE_MS, until } from '../time/until.js';

/** The members have stored their addresses, so these never change. */
export const HOST = '127.81.0.1';
export const PEER_URL = `http://${HOST}:2380`;
export const CLUSTER_PORTS = [2479, 2579, 2679].map((port) => ({ client: port, peer: port + 1 }));
export const KUBE_TOKEN = 'frozen';

/** A build of Keel, and the directory in which it works. */
export interface Site {
  readonly program: string;
  readonly dir: string;
  readonly env?: Record<string, string>;
}

export interface Running extends AsyncDisposable {
  stop(signal: NodeJS.Signals): Promise<void>;
}

/** Runs a command to its end. @returns its output */
export async function run(site: Site, line: string): Promise<string> {
  const child = spawnIn(site, line);
  const [out, err, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  assert.equal(code, 0, `${line}: ${err}`);
  return out;
}

function spawnIn({ program, dir, env }: Site, line: string) {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(ETCD|KEEL)/.test(name));
  return spawn(process.execPath, [program, ...line.split(' ')], {
    cwd: dir,
    env: { ...Object.fromEntries(inherited), ...COMPILE_CACHE, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
}

async function start(site: Site, line: string, isReady: () => Promise<boolean>): Promise<Running> {
  const child = spawnIn(site, line);
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
  const exited = once(child, 'exit');
  const stop = async (signal: NodeJS.Signals): Promise<void> => {
    child.kill(signal);
    await exited;
  };
  try {
    await until(async () => child.exitCode !== null || (await isReady()), `keel ${line} serves`, 3 * PATIENCE_MS, 200);
    assert.equal(child.exitCode, null, `keel ${line} has exited`);
  } catch (err) {
    await stop('SIGTERM');
    throw new Error(`${(err as Error).message}\n${log}`);
  }
  return { stop, [Symbol.asyncDispose]: () => stop('SIGTERM') };
}

export type Etcdctl = (line: string, stdin?: string) => Promise<string>;

function etcdctlWith(...flags: string[]): Etcdctl {
  return async (line, stdin = '') => {
    const args = [...flags, '--dial-timeout=30s', '--command-timeout=30s', ...line.split(' ')];
    const { code, out, err } = await runProgram(etcdctlBinary()!, { args, stdin });
    assert.equal(code, 0, `etcdctl ${line}: ${err}`);
    return out;
  };
}

/** Authentication is on in each stored form, so the password of root is part of what must open. */
const AS_ROOT = '--user=root:secret';
export const onMember = etcdctlWith(`--endpoints=${HOST}:2379`, AS_ROOT);

/** The clock of etcdctl cannot be set back, so it does not verify the certificate of the member. */
export function onCluster({ dir }: Site, member = 0): Etcdctl {
  const tls = [`--cert=${join(dir, 'local/pki/etcd/client.crt')}`, `--key=${join(dir, 'local/pki/etcd/client.key')}`];
  const endpoint = `--endpoints=https://${HOST}:${CLUSTER_PORTS[member]!.client}`;
  return etcdctlWith(endpoint, ...tls, '--insecure-skip-tls-verify', AS_ROOT);
}

const succeeds = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => true,
    () => false,
  );

export function startMember(site: Site, dataDir: string, ...flags: string[]): Promise<Running> {
  const urls = [
    `--listen-client-urls=http://${HOST}:2379 --advertise-client-urls=http://${HOST}:2379`,
    `--listen-peer-urls=${PEER_URL} --initial-advertise-peer-urls=${PEER_URL} --initial-cluster=m1=${PEER_URL}`,
  ];
  const line = ['server --name=m1 --bcrypt-cost=4', `--data-dir=${dataDir}`, ...urls, ...flags].join(' ');
  return start(site, line, () => succeeds(fetch(`http://${HOST}:2379/version`).then(() => onMember('get a'))));
}

export function startCluster(site: Site, ...flags: string[]): Promise<Running> {
  const serves = (_: unknown, member: number) => onCluster(site, member)('get a');
  return start(site, ['cluster up', ...flags].join(' '), () => succeeds(Promise.all(CLUSTER_PORTS.map(serves))));
}

export function startKube(site: Site): Promise<Running> {
  const serving = `--bind-address=${HOST} --token-auth-file=tokens.csv --ingress-http-port=0 --ingress-https-port=0`;
  return start(site, `kube --data-dir=kube --nodes=1 ${serving}`, () => succeeds(callKube('GET', '/readyz')));
}

/** What a store holds. Values are replaced by their SHA-256. */
export interface Content {
  readonly revision: number;
  readonly hash: number;
  readonly keys: unknown[];
  /** The keys at the oldest revision that has a deleted key. */
  readonly history: unknown[];
  readonly leases: string;
  readonly access: string[];
}

export async function contentOf(etcdctl: Etcdctl): Promise<Content> {
  const json = async (line: string) => JSON.parse(await etcdctl(`${line} -w json`));
  const keysIn = ({ kvs = [] }: { kvs?: { value: string }[] }) =>
    kvs.map((kv) => ({ ...kv, value: createHash('sha256').update(kv.value).digest('hex') }));
  const [now, then, [{ HashKV }], leases, ...access] = await Promise.all([
    json('get --from-key a'),
    json('get --from-key a --rev=4'),
    json('endpoint hashkv'),
    etcdctl('lease list'),
    ...['user list', 'user get ann', 'role get app', 'auth status'].map((line) => etcdctl(line)),
  ]);
  return { revision: now.header.revision, hash: HashKV.hash, keys: keysIn(now), history: keysIn(then), leases, access };
}

export interface KubeObject {
  readonly metadata: { readonly name: string; readonly [field: string]: unknown };
  readonly [field: string]: unknown;
}

export function callKube(method: string, path: string, body?: object): Promise<string> {
  const headers = { authorization: `Bearer ${KUBE_TOKEN}`, 'content-type': 'application/json' };
  return new Promise((resolve, reject) => {
    request({ host: HOST, port: 6443, method, path, headers, rejectUnauthorized: false, agent: false }, (response) =>
      text(response).then((answer) => {
        if (response.statusCode! < 300) resolve(answer);
        else reject(new Error(`${method} ${path}: ${answer}`));
      }, reject),
    )
      .on('error', reject)
      .end(body && JSON.stringify(body));
  });
}

export const inShop = (group: string, plural: string): string =>
  `/${group === 'v1' ? 'api' : 'apis'}/${group}/namespaces/shop/${plural}`;

const LISTS = [
  ...['configmaps', 'secrets', 'services', 'persistentvolumeclaims', 'pods'].map((plural) => inShop('v1', plural)),
  ...['deployments', 'replicasets'].map((plural) => inShop('apps/v1', plural)),
  inShop('rbac.authorization.k8s.io/v1', 'roles'),
  inShop('example.com/v1', 'widgets'),
  '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
];

/** Lists the objects of a fixture, without the fields that change when a controller reports on them. */
export async function kubeObjects(): Promise<KubeObject[]> {
  const lists = await Promise.all(LISTS.map(async (path) => JSON.parse(await callKube('GET', path)).items));
  return lists.flat().map(({ status, metadata: { resourceVersion, managedFields, ...metadata }, ...rest }) => ({
    metadata,
    ...rest,
  }));
}
