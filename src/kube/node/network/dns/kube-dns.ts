/** Publishes the DNS server as the Service `kube-system/kube-dns`, which `kubectl cluster-info` shows. */
import type { ControllerContext } from '../../../kit/index.js';
import { ENDPOINT_SLICES, orNull, SERVICES } from '../../../kit/index.js';
import type { Listening } from './dns-server.js';

const NAMESPACE = 'kube-system';
const NAME = 'kube-dns';
const KEY = `${NAMESPACE}/${NAME}`;
const METRICS_PORT = 9153;

export interface DnsAddresses {
  readonly dns: Listening;
  readonly metrics: Listening;
}

/**
 * Creates the Service, also after a deletion, with an EndpointSlice that tells where the server listens.
 * @param clusterIP tenth address of the Services' range
 */
export function publishKubeDns(
  { client, informers, queue: newQueue, log }: ControllerContext,
  clusterIP: string,
  places: DnsAddresses,
): { stop(): Promise<void> } {
  const queue = newQueue('kube-dns');
  const services = client.resource(SERVICES);
  const slices = client.resource(ENDPOINT_SLICES);
  const end = informers.of(SERVICES).onChange({
    delete: ({ metadata }) => void (metadata.name === NAME && metadata.namespace === NAMESPACE && queue.add(KEY)),
  });
  queue.run(1, async () => {
    // Get before create: creating an existing Service fails, because its own address is taken.
    const made =
      (await orNull(services.get(NAMESPACE, NAME))) ?? (await services.create(NAMESPACE, serviceObject(clusterIP)));
    if (made.spec.clusterIP !== clusterIP) {
      log.warn('the Service kube-dns has another address than the server', { has: made.spec.clusterIP, clusterIP });
    }
    await slices.patch(NAMESPACE, NAME, 'apply', sliceObject(places), { fieldManager: 'keel-dns', force: true });
  });
  queue.add(KEY);
  return {
    async stop() {
      end();
      await queue.shutDown();
    },
  };
}

function serviceObject(clusterIP: string) {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: {
      name: NAME,
      namespace: NAMESPACE,
      labels: {
        'k8s-app': NAME,
        'kubernetes.io/cluster-service': 'true',
        'kubernetes.io/name': 'CoreDNS',
      },
      annotations: { 'prometheus.io/port': String(METRICS_PORT), 'prometheus.io/scrape': 'true' },
    },
    spec: {
      clusterIP,
      ports: [
        { name: 'dns', port: 53, protocol: 'UDP', targetPort: 53 },
        { name: 'dns-tcp', port: 53, protocol: 'TCP', targetPort: 53 },
        { name: 'metrics', port: METRICS_PORT, protocol: 'TCP', targetPort: METRICS_PORT },
      ],
    },
  };
}

function sliceObject({ dns, metrics }: DnsAddresses) {
  return {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: {
      name: NAME,
      namespace: NAMESPACE,
      labels: { 'kubernetes.io/service-name': NAME, 'endpointslice.kubernetes.io/managed-by': 'keel-dns' },
    },
    addressType: 'IPv4',
    endpoints: [{ addresses: [dns.address], conditions: { ready: true } }],
    ports: [
      { name: 'dns', port: dns.port, protocol: 'UDP' },
      { name: 'dns-tcp', port: dns.port, protocol: 'TCP' },
      { name: 'metrics', port: metrics.port, protocol: 'TCP' },
    ],
  };
}
