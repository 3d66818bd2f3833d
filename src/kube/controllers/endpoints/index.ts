/** Keeps the Endpoints of Services that select pods. Source: Kubernetes Endpoints. */

import type { Endpoints, Pod, Service } from '../../api/api-types.js';
import { equalJson } from '../../api/json-value.js';
import type { StartController } from '../../kit/index.js';
import {
  ENDPOINTS,
  isAlreadyExists,
  isConflict,
  isNamespaceTerminating,
  isNotFound,
  keyOf,
  lookUp,
  on,
  orNull,
  PODS,
  runController,
  SERVICES,
  splitKey,
} from '../../kit/index.js';
import { deleteSeen } from '../seen-objects.js';
import { hasPods, LEADER, labelsFor, podsOfServices, selects, TRIGGER_TIME, triggerTime } from './service-pods.js';
import { subsetsOf, truncate } from './subsets.js';

const MANAGED_BY = 'endpoints.kubernetes.io/managed-by';
const OVER_CAPACITY = 'endpoints.kubernetes.io/over-capacity';
const WORKERS = 5;
/** An informer that lists again never reports a Service that came and went meanwhile, so look again after this time. */
const SUCCESSOR_MS = 60_000;

export const startEndpoints: StartController = (context) => {
  const services = context.informers.of(SERVICES);
  const pods = context.informers.of(PODS);
  const endpoints = context.informers.of(ENDPOINTS);
  const client = context.client.resource(ENDPOINTS);
  const events = context.recorder('endpoint-controller');
  /** Deleted Services whose Endpoints may still exist. */
  const gone = new Set<string>();
  return runController(context, {
    name: 'endpoints-controller',
    sources: [
      on(services, (service, { isDeleted }) => {
        if (isDeleted) gone.add(keyOf(service));
        return [keyOf(service)];
      }),
      podsOfServices(services, pods),
      // Endpoints may outlive their Service, or be changed by others.
      on(endpoints),
    ],
    workers: WORKERS,
    async sync(key) {
      const { namespace, name } = splitKey(key);
      const service = lookUp(services, key);
      const current = lookUp(endpoints, key);
      if (service === undefined) {
        const { annotations = {} } = current?.metadata ?? {};
        // Other Endpoints may have been created by hand, before their Service.
        const isLeftOver = gone.has(key) || annotations[TRIGGER_TIME] !== undefined;
        if (current !== undefined && annotations[LEADER] === undefined && isLeftOver) {
          // These may be the Endpoints of a new Service of that name, which the informer does not show yet.
          const successor = await orNull(context.client.resource(SERVICES).get(namespace, name));
          if (successor !== null) return SUCCESSOR_MS;
          await deleteSeen(client, current);
        }
      }
      gone.delete(key);
      if (service === undefined || !hasPods(service)) return undefined;
      const mine = pods.list(namespace).filter((pod) => selects(service, pod));
      const wanted = endpointsOf(service, mine, current);
      if (wanted === current) return undefined;
      try {
        await (current === undefined ? client.create(namespace, wanted) : client.update(namespace, wanted));
      } catch (err) {
        if (isNamespaceTerminating(err) || (current !== undefined && isNotFound(err))) return undefined;
        if (!isAlreadyExists(err) && !isConflict(err)) {
          const [reason, verb] =
            current === undefined ? ['FailedToCreateEndpoint', 'create'] : ['FailedToUpdateEndpoint', 'update'];
          const what = `Failed to ${verb} endpoint for service ${key}: ${(err as Error).message}`;
          events.event(service, 'Warning', reason!, what);
        }
        throw err;
      }
      return undefined;
    },
  });
};

/** Returns the Endpoints that the Service should have; `current` itself if nothing is to change. */
function endpointsOf(service: Service, pods: readonly Pod[], current: Endpoints | undefined): Endpoints {
  const subsets = subsetsOf(service, pods);
  const isOver = truncate(subsets);
  const labels = { ...labelsFor(service), [MANAGED_BY]: 'endpoint-controller' };
  const { [OVER_CAPACITY]: over, ...before } = current?.metadata.annotations ?? {};
  if (
    current !== undefined &&
    equalJson(current.subsets ?? [], subsets) &&
    equalJson(current.metadata.labels ?? {}, labels) &&
    (over !== undefined) === isOver &&
    before[TRIGGER_TIME] !== undefined
  )
    return current;
  const annotations = {
    ...before,
    ...(isOver ? { [OVER_CAPACITY]: 'truncated' } : {}),
    [TRIGGER_TIME]: triggerTime(service, pods),
  };
  const { namespace = '', name = '' } = service.metadata;
  const metadata = { ...(current?.metadata ?? { namespace, name }), labels, annotations };
  return { apiVersion: 'v1', kind: 'Endpoints', ...current, metadata, subsets };
}
