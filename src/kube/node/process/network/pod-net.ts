/** Makes the Node programs of a pod use the pod's address: a module that they load first, and its settings. */

import { fileURLToPath } from 'node:url';
import { usesTrick } from '../../../../base/util/runtime/tricks.js';
import type { Pod } from '../../../api/api-types.js';
import { lowestPort } from '../../host/low-ports.js';
import { clusterSearches } from '../../network/dns/resolv-conf.js';
import { hostnameOf } from '../../spec/environment.js';

const PRELOAD = fileURLToPath(new URL('./pod-net.cjs', import.meta.url));

export interface PodNetRequest {
  readonly pod: Pod;
  /** Empty for a pod that needs nothing of this: it has a network of its own, or uses the machine's. */
  readonly podIp: string;
  /** Address of the cluster's DNS, `127.96.0.10:53`; absent if there is none. */
  readonly dns?: string;
  /** Services with lower ports are reached at moved ones. Default: the lowest port that this process may listen on. */
  readonly lowestPort?: number;
}

/** @param env of a container @returns env with the settings for Node programs; its own NODE_OPTIONS stay */
export function withPodNet(env: Readonly<Record<string, string>>, request: PodNetRequest): Record<string, string> {
  const { pod, podIp, lowestPort: lowest = lowestPort() } = request;
  if (podIp === '') return { ...env };
  const { dnsPolicy = 'ClusterFirst', dnsConfig = {} } = pod.spec;
  const isCluster = dnsPolicy.startsWith('ClusterFirst');
  const server = isCluster ? request.dns : dnsConfig.nameservers?.[0];
  const search = [...(isCluster ? clusterSearches(pod.metadata.namespace ?? '') : []), ...(dnsConfig.searches ?? [])];
  const preload = `--require ${JSON.stringify(PRELOAD)}`;
  return {
    ...env,
    KEEL_POD_IP: podIp,
    KEEL_POD_HOSTNAME: hostnameOf(pod),
    KEEL_HOSTS: hostsOf(pod, podIp).join(' '),
    ...(server === undefined ? {} : { KEEL_DNS: server, KEEL_DNS_SEARCH: search.join(' ') }),
    ...(lowest === 0 ? {} : { KEEL_LOWEST_PORT: String(lowest) }),
    ...(usesTrick('pod-net') ? { NODE_OPTIONS: env.NODE_OPTIONS ? `${preload} ${env.NODE_OPTIONS}` : preload } : {}),
  };
}

/** Names of the pod itself and of hostAliases, as `name=address`. */
function hostsOf(pod: Pod, podIp: string): string[] {
  const named = (pod.spec.hostAliases ?? []).flatMap(({ ip, hostnames = [] }) =>
    hostnames.map((name) => `${name}=${ip}`),
  );
  return [...named, `${hostnameOf(pod)}=${podIp}`];
}
