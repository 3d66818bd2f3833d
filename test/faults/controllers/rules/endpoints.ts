import type { KubeObject, Loose } from '../../../../src/kube/api/object.js';
import type { History } from '../history.js';
import { isActive, isReady, nameOf, titleOf } from '../objects.js';
import type { Finding, Rule } from './rule.js';
import { NOT_APPLICABLE, wrongNames } from './rule.js';

const entry = (address: string, ready: boolean): string => (ready ? address : `${address} (not ready)`);

function wrongAddresses(service: KubeObject, published: readonly string[], history: History): Finding {
  if (service.spec.selector === undefined) return NOT_APPLICABLE;
  const wanted = history
    .all('Pod')
    .filter((pod) => pod.metadata.labels?.tier === service.spec.selector.tier && isActive(pod) && pod.status.podIP)
    .map((pod) => entry(pod.status.podIP, isReady(pod)));
  return wrongNames(`${titleOf(service)} has the addresses`, published, wanted);
}

export const ENDPOINT_RULES: Rule[] = [
  {
    says: "A Service's Endpoints end with the addresses of its running pods",
    upstream: 'endpoint: syncService',
    kind: 'Service',
    atEnd(service, history) {
      const subsets: Loose[] = history.named('Endpoints', nameOf(service))?.subsets ?? [];
      const published = subsets.flatMap(({ addresses = [], notReadyAddresses = [] }) => [
        ...addresses.map(({ ip }: Loose) => entry(ip, true)),
        ...notReadyAddresses.map(({ ip }: Loose) => entry(ip, false)),
      ]);
      return wrongAddresses(service, published, history);
    },
  },
  {
    says: "A Service's EndpointSlices end with the addresses of its running pods",
    upstream: 'k8s.io/endpointslice: Reconcile',
    kind: 'Service',
    atEnd(service, history) {
      const endpoints = history.ownedBy(service, 'EndpointSlice').flatMap((slice): Loose[] => slice.endpoints ?? []);
      const published = endpoints.map(({ addresses, conditions }) => entry(addresses[0], conditions.ready));
      return wrongAddresses(service, published, history);
    },
  },
  {
    says: 'Endpoints do not outlive their Service',
    upstream: 'endpoint: syncService and checkLeftoverEndpoints',
    kind: 'Endpoints',
    atEnd: (endpoints, history) => !history.named('Service', nameOf(endpoints)) && `${titleOf(endpoints)} is left`,
  },
];
