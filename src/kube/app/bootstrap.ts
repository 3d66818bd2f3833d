/** Creates and restores the objects that every cluster starts with. Source: kube-apiserver, pkg/controlplane/controller. */
import { randomUUID } from 'node:crypto';
import type { Logger } from '../../base/util/interfaces/log.js';
import { messageOf } from '../../base/util/thrown.js';
import { ApiError } from '../api/api-error.js';
import type { KubeObject } from '../api/object.js';
import { timeText } from '../api/time-text.js';
import type { Kind, Kinds } from '../apiserver/kinds/kind.js';
import type { ObjectStore } from '../apiserver/registry/index.js';
import type { Resources } from '../apiserver/rest/resource.js';
import { serverContext } from '../apiserver/rest/server-user.js';
import { DEFAULT_ACCOUNT, rootCaMap } from '../controllers/namespace-content.js';
import { attemptAll } from '../util/attempt-all.js';
import type { KubeClock } from '../util/clock.js';
import { sleep } from '../util/clock.js';

export interface BootstrapOptions {
  readonly kinds: Kinds;
  readonly resources: Resources;
  storeOf(kind: Kind): ObjectStore;
  now(): number;
  /** First address of the service range: that of default/kubernetes. */
  readonly serviceIp: string;
  readonly serviceCidr: string;
  /** Address at which clients reach the server. */
  readonly address: string;
  readonly port: number;
  readonly publishesEndpoints: boolean;
  /** PEM. */
  readonly clientCa: string;
  readonly frontProxyCa: string;
}

const CONTEXT = serverContext('kube-apiserver');
/** Interval at which kube-apiserver looks for its Service. */
const RESTORE_MS = 10_000;
const NAMESPACES = ['default', 'kube-system', 'kube-public', 'kube-node-lease'];
const PRIORITIES = { 'system-cluster-critical': 2_000_000_000, 'system-node-critical': 2_000_001_000 };
const CRITICAL: Readonly<Record<string, string>> = {
  'system-cluster-critical':
    'Used for system critical pods that must run in the cluster, but can be moved to another node if necessary.',
  'system-node-critical': 'Used for system critical pods that must not be moved from their current node.',
};

/**
 * Runs once, at the start of a server. The endpoints of the Service `kubernetes` then lead to this server.
 * @param onFailure gets the error of each object that fails, while the others are still created
 * @throws if no namespace can be read or created, as with the wrong encryption keys
 */
export async function bootstrap(options: BootstrapOptions, onFailure: (err: unknown) => void): Promise<void> {
  const namespaces = ensureNamespaces(options);
  await Promise.allSettled(namespaces);
  await Promise.any(namespaces).catch(({ errors }: AggregateError) => Promise.reject(errors[0]));
  for (const result of await Promise.allSettled([...namespaces, ...ensureOthers(options, 'replace')])) {
    if (result.status === 'rejected') onFailure(result.reason);
  }
}

/** @returns one promise for each built-in object that is no namespace */
function ensureOthers(options: BootstrapOptions, ifPresent: IfPresent): Promise<void>[] {
  return [
    ...Object.entries(PRIORITIES).map(([name, value]) =>
      ensure(options, 'scheduling.k8s.io', 'priorityclasses', {
        apiVersion: 'scheduling.k8s.io/v1',
        kind: 'PriorityClass',
        metadata: { name },
        value,
        description: CRITICAL[name],
      }),
    ),
    ensureServiceCidr(options),
    ensureAuthenticationConfig(options),
    ensureKubernetesService(options),
    ...publishEndpoints(options, ifPresent),
  ];
}

/**
 * Creates the built-in objects again after somebody has deleted them. It never changes an object that exists, so
 * several servers on one store do not overwrite each other.
 * @param unfinished work that has failed at the start. Each pass tries it, until it has succeeded.
 * @returns a function that ends the loop. It does not wait for a running pass, which may be waiting for the store.
 */
export function startRestoring(
  options: BootstrapOptions,
  clock: KubeClock,
  log: Logger,
  unfinished?: () => Promise<unknown>,
): () => void {
  const stopping = new AbortController();
  const { signal } = stopping;
  const warn = (err: unknown): void => {
    if (!signal.aborted) log.warn('built-in objects could not be restored; will try again', { error: messageOf(err) });
  };
  const run = async (): Promise<void> => {
    let left = unfinished;
    await sleep(clock, RESTORE_MS, signal);
    while (!signal.aborted) {
      // A quota or webhook that rejects one object must not hold up the others.
      const results = await Promise.allSettled([
        left?.(),
        ...ensureNamespaces(options),
        ...ensureOthers(options, 'keep'),
      ]);
      if (results[0].status === 'fulfilled') left = undefined;
      const failed = results.find((result) => result.status === 'rejected');
      if (failed !== undefined) warn(failed.reason);
      await sleep(clock, RESTORE_MS, signal);
    }
  };
  void run();
  return () => stopping.abort();
}

function ensureNamespaces(options: BootstrapOptions): Promise<void>[] {
  return NAMESPACES.map((name) =>
    ensure(options, '', 'namespaces', { apiVersion: 'v1', kind: 'Namespace', metadata: { name } }),
  );
}

function ensureServiceCidr(options: BootstrapOptions): Promise<void> {
  return ensure(options, 'networking.k8s.io', 'servicecidrs', {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'ServiceCIDR',
    metadata: { name: 'kubernetes' },
    spec: { cidrs: [options.serviceCidr] },
  });
}

/**
 * Creates at once what controllers would soon put into the first namespaces, since the first pod needs it.
 * @param ca PEM
 */
export async function ensurePodNeeds(
  options: Pick<BootstrapOptions, 'kinds' | 'resources'>,
  controllers: ReadonlyMap<string, unknown>,
  ca: string,
): Promise<void> {
  const needs = [
    ['root-ca-certificate-publisher-controller', 'configmaps', rootCaMap(ca)],
    ['serviceaccount-controller', 'serviceaccounts', DEFAULT_ACCOUNT],
  ] as const;
  await attemptAll(needs, async ([controller, plural, object]) => {
    if (!controllers.has(controller)) return;
    const into = (namespace: string) => structuredClone({ ...object, metadata: { ...object.metadata, namespace } });
    await attemptAll(NAMESPACES, (namespace) => ensure(options, '', plural, into(namespace)));
  });
}

/** Tells servers behind the aggregation layer which client certificates to trust. */
function ensureAuthenticationConfig(options: BootstrapOptions): Promise<void> {
  const { clientCa, frontProxyCa } = options;
  return ensure(options, '', 'configmaps', {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'extension-apiserver-authentication', namespace: 'kube-system' },
    data: {
      'client-ca-file': clientCa,
      'requestheader-allowed-names': '["front-proxy-client"]',
      'requestheader-client-ca-file': frontProxyCa,
      'requestheader-extra-headers-prefix': '["X-Remote-Extra-"]',
      'requestheader-group-headers': '["X-Remote-Group"]',
      'requestheader-username-headers': '["X-Remote-User"]',
    },
  });
}

async function ensureKubernetesService(options: BootstrapOptions): Promise<void> {
  const metadata = {
    name: 'kubernetes',
    namespace: 'default',
    labels: { component: 'apiserver', provider: 'kubernetes' },
  };
  await ensure(options, '', 'services', {
    apiVersion: 'v1',
    kind: 'Service',
    metadata,
    spec: {
      type: 'ClusterIP',
      clusterIP: options.serviceIp,
      ports: [{ name: 'https', port: 443, protocol: 'TCP', targetPort: options.port }],
    },
  });
}

/** What becomes of endpoints that exist already. */
type IfPresent = 'replace' | 'keep';

function publishEndpoints(options: BootstrapOptions, ifPresent: IfPresent): Promise<void>[] {
  if (!options.publishesEndpoints) return [];
  const ports = [{ name: 'https', port: options.port, protocol: 'TCP' }];
  const endpoints = publish(options, ifPresent, '', 'endpoints', {
    apiVersion: 'v1',
    kind: 'Endpoints',
    metadata: {
      name: 'kubernetes',
      namespace: 'default',
      labels: { 'endpointslice.kubernetes.io/skip-mirror': 'true' },
    },
    subsets: [{ addresses: [{ ip: options.address }], ports }],
  });
  const slice = publish(options, ifPresent, 'discovery.k8s.io', 'endpointslices', {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: 'kubernetes', namespace: 'default', labels: { 'kubernetes.io/service-name': 'kubernetes' } },
    addressType: options.address.includes(':') ? 'IPv6' : 'IPv4',
    endpoints: [{ addresses: [options.address], conditions: { ready: true } }],
    ports,
  });
  return [endpoints, slice];
}

/** Creates the object unless it exists. */
async function ensure(
  options: Pick<BootstrapOptions, 'kinds' | 'resources'>,
  group: string,
  plural: string,
  object: KubeObject,
): Promise<void> {
  const kind = options.kinds.findResource(group, plural);
  if (kind === undefined) return;
  const resource = options.resources.of(kind);
  const namespace = object.metadata.namespace ?? '';
  try {
    await resource.get(namespace, object.metadata.name as string);
    return;
  } catch (err) {
    if (!(err instanceof ApiError) || err.code !== 404) throw err;
  }
  try {
    await resource.create(CONTEXT, namespace, object);
  } catch (err) {
    // Another server on the same store created it first.
    if (!(err instanceof ApiError) || err.reason !== 'AlreadyExists') throw err;
  }
}

/**
 * Writes the object directly into the store. The validation of Endpoints rejects loopback addresses, and a server for
 * one machine has no others.
 */
async function publish(
  options: BootstrapOptions,
  ifPresent: IfPresent,
  group: string,
  plural: string,
  object: KubeObject,
): Promise<void> {
  const kind = options.kinds.findResource(group, plural);
  if (kind === undefined) return;
  const { namespace = '', name = '' } = object.metadata;
  await options.storeOf(kind).update(
    namespace,
    name,
    (old) => {
      if (old !== null && ifPresent === 'keep') return { unchanged: true };
      const { uid = randomUUID(), creationTimestamp = timeText(options.now()) } = old?.metadata ?? {};
      return { object: { ...object, metadata: { ...old?.metadata, ...object.metadata, uid, creationTimestamp } } };
    },
    { allowMissing: true },
  );
}
