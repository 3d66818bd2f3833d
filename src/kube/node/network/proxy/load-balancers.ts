/**
 * Gives Services of type LoadBalancer their cluster IP as external address. Nothing is allocated, so several processes
 * need no coordination.
 */

import type { Service } from '../../../api/api-types.js';
import type { StartController } from '../../../kit/index.js';
import { isNotFound, keyOf, SERVICES, splitKey } from '../../../kit/index.js';

export const startLoadBalancers: StartController = ({ client, informers, queue: newQueue }) => {
  const queue = newQueue('load-balancer');
  const services = informers.of(SERVICES);
  const onService = (service: Service): void => {
    if (balancerStatus(service) !== undefined) queue.add(keyOf(service));
  };
  const end = services.onChange({ add: onService, update: (_, service) => onService(service) });
  queue.run(1, async (key) => {
    const { namespace, name } = splitKey(key);
    const service = services.get(namespace, name);
    const ingress = service && balancerStatus(service);
    if (ingress === undefined) return;
    const { resourceVersion = '' } = service?.metadata ?? {};
    const body = { metadata: { resourceVersion }, status: { loadBalancer: { ingress } } };
    try {
      await client.resource(SERVICES).patch(namespace, name, 'merge', body, { subresource: 'status' });
    } catch (err) {
      if (!isNotFound(err)) throw err;
    }
  });
  return {
    name: 'load-balancers',
    async stop() {
      end();
      await queue.shutDown();
    },
  };
};

/** Wanted status.loadBalancer.ingress. Null removes it; undefined keeps one that is right, or somebody else's. */
export function balancerStatus({ spec, status }: Service): { ip: string }[] | null | undefined {
  const { type, clusterIP = '', loadBalancerClass } = spec;
  const now = status.loadBalancer?.ingress ?? [];
  if (type !== 'LoadBalancer' || loadBalancerClass)
    return now.length === 1 && now[0]?.ip === clusterIP ? null : undefined;
  return now.length === 0 && clusterIP !== '' ? [{ ip: clusterIP }] : undefined;
}
