/** Makes Services reachable on this machine. Runs beside a node whose pods are processes here. */

import type { Pod } from '../api/api-types.js';
import type { ControllerContext } from '../kit/index.js';
import type { Kubelet } from '../node/index.js';
import type { LocalNode } from '../node/network/index.js';
import { PodAddresses, PolicyGate, ServiceProxy, ServiceTable } from '../node/network/index.js';

/**
 * @param kubelets of this machine, by name
 * @param isShared false if pods have networks of their own: their addresses are not this machine's to use
 */
export function startNetwork(
  context: ControllerContext,
  kubelets: ReadonlyMap<string, Kubelet>,
  isShared = true,
): { stop(): void } {
  const nodes: LocalNode[] = [...kubelets.values()].map(({ name, facts }) => ({ name, address: facts.address }));
  const addresses = new PodAddresses(context.informers, (ip) => unreportedPod(kubelets, ip));
  const table = new ServiceTable(context.informers);
  const gate = new PolicyGate(context, addresses);
  const proxy = new ServiceProxy({
    context,
    table,
    addresses,
    gate,
    nodes,
    ...(isShared ? {} : { source: () => undefined }),
  });
  proxy.start();
  return proxy;
}

/** Finds a pod whose status has not reached the server yet. */
function unreportedPod(kubelets: ReadonlyMap<string, Kubelet>, ip: string): Pod | undefined {
  for (const kubelet of kubelets.values()) {
    for (const { pod, podIp } of kubelet.workers) {
      if (podIp === ip && pod.spec.hostNetwork !== true) return { ...pod, status: { ...pod.status, podIP: ip } };
    }
  }
  return undefined;
}
