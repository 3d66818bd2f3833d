import type { Service } from '../../../../src/kube/api/api-types.js';
import type { ZoneView } from '../../../../src/kube/node/network/dns/cluster-zone.js';
import type { Endpoint } from '../../../../src/kube/node/network/service-table.js';

const endpoint = (ip: string, hostname = '', ready = true): Endpoint => ({
  ip,
  hostname,
  ready,
  serving: ready,
  node: 'n',
  pod: '',
  ports: new Map([['http', 8080]]),
});

const http = { name: 'http', port: 80, targetPort: 8080 };

const SERVICES: Record<string, { spec: object; endpoints?: Endpoint[] }> = {
  'default/web': {
    spec: { clusterIP: '10.96.0.7', ports: [http, { name: 'dns', port: 53, protocol: 'UDP' }] },
    endpoints: [endpoint('10.244.0.9')],
  },
  'default/db': {
    spec: { clusterIP: 'None', ports: [http] },
    endpoints: [endpoint('10.244.0.5', 'db-0'), endpoint('10.244.0.6'), endpoint('10.244.0.7', 'db-2', false)],
  },
  'default/early': {
    spec: { clusterIP: 'None', ports: [http], publishNotReadyAddresses: true },
    endpoints: [endpoint('10.244.0.8', 'early-0', false)],
  },
  'default/empty': { spec: { clusterIP: 'None', ports: [http] } },
  'default/plain': { spec: { clusterIP: '10.96.0.8', ports: [{ port: 80 }] } },
  'default/many': {
    spec: { clusterIP: 'None', ports: [http] },
    endpoints: Array.from({ length: 200 }, (_, i) => endpoint(`10.244.1.${i + 1}`)),
  },
  'default/alias': { spec: { type: 'ExternalName', externalName: 'web.default.svc.cluster.local' } },
  'default/circle': { spec: { type: 'ExternalName', externalName: 'circle.default.svc.cluster.local' } },
  'default/out': { spec: { type: 'ExternalName', externalName: 'db.example.com.' } },
};

/** A small cluster, without a cluster. */
export const view: ZoneView = {
  hasNamespace: (name) => name === 'default',
  service: (key) => {
    const found = SERVICES[key] as Service | undefined;
    return found && { ...found, metadata: {} };
  },
  endpoints: (key) => SERVICES[key]?.endpoints ?? [],
  servicesAt: (ip) => (ip === '10.96.0.7' ? ['default/web'] : []),
  servicesBehind: (ip) => Object.keys(SERVICES).filter((key) => SERVICES[key]!.endpoints?.some((one) => one.ip === ip)),
};
