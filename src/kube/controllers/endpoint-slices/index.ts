/** Keeps the EndpointSlices of Services that select pods. Source: Kubernetes EndpointSlices. */
import type { Pod } from '../../api/api-types.js';
import type { StartController } from '../../kit/index.js';
import { keyOf, lookUp, NODES, on, PODS, runController, SERVICES, splitKey } from '../../kit/index.js';
import { hasPods, labelsFor, podsOfServices, selects, triggerTime } from '../endpoints/service-pods.js';
import { groupsOf } from './service-groups.js';
import { SliceWriter, since } from './slice-writer.js';

const MANAGER = 'endpointslice-controller.k8s.io';
const ZONE = 'topology.kubernetes.io/zone';
const WORKERS = 5;

export const startEndpointSlices: StartController = (context) => {
  const services = context.informers.of(SERVICES);
  const pods = context.informers.of(PODS);
  const nodes = context.informers.of(NODES);
  const events = context.recorder('endpoint-slice-controller');
  const writer = new SliceWriter(context, MANAGER);
  const zoneOf = (name: string): string | undefined => nodes.get('', name)?.metadata.labels?.[ZONE];
  return runController(context, {
    name: 'endpointslice-controller',
    sources: [
      on(services),
      podsOfServices(services, pods),
      on(nodes, ({ metadata }, { old }) => {
        const isSame = old !== undefined && old.metadata.labels?.[ZONE] === metadata.labels?.[ZONE];
        return isSame ? [] : services.list().filter(hasPods).map(keyOf);
      }),
      ...writer.sources,
    ],
    workers: WORKERS,
    async sync(key) {
      const { namespace, name } = splitKey(key);
      const service = lookUp(services, key);
      if (service === undefined) return writer.sync(namespace, name, [], null);
      // Slices from the time when the Service had a selector stay: others may use them now.
      if (!hasPods(service)) return;
      // The pods of a deleted node stay ready until they are collected, a minute later.
      const isThere = ({ spec }: Pod): boolean =>
        !spec.nodeName || nodes.get('', spec.nodeName) !== undefined || service.spec.publishNotReadyAddresses === true;
      const mine = pods.list(namespace).filter((pod) => selects(service, pod) && isThere(pod));
      const owner = { owner: service, labels: labelsFor(service), annotations: since(triggerTime(service, mine)) };
      try {
        await writer.sync(namespace, name, groupsOf(service, mine, zoneOf), owner);
      } catch (err) {
        const what = `Error updating Endpoint Slices for Service ${key}: ${(err as Error).message}`;
        events.event(service, 'Warning', 'FailedToUpdateEndpointSlices', what);
        throw err;
      }
    },
  });
};
