/** Addresses at which a Service is reached, by its spec. Source: core/v1 ServiceSpec. */

import type { Service } from '../../../api/api-types.js';
import { canonicalIp } from '../../../apiserver/kinds/index.js';

export interface LocalNode {
  readonly name: string;
  readonly address: string;
}

export interface Frontend {
  readonly ip: string;
  readonly port: number;
  readonly protocol: string;
  /** The Service port's name; '' where it has none. */
  readonly portName: string;
  /** False if the address may belong to another machine: that of a node, an external IP or a load balancer's. */
  readonly isOwn: boolean;
  /** Endpoints that may answer: all, those on the client's node, or those on the named nodes. */
  readonly scope: 'cluster' | 'client' | readonly string[];
}

export const HOST = '127.0.0.1';

/** Each address and port appears once. Headless Services and ExternalName have none. */
export function frontendsOf(service: Service, nodes: readonly LocalNode[]): readonly Frontend[] {
  const { type, clusterIP, externalIPs = [], ports = [], ...spec } = service.spec;
  if (type === 'ExternalName' || !clusterIP || clusterIP === 'None') return [];
  const found = new Map<string, Frontend>();
  const names = nodes.map(({ name }) => name);
  const inside = spec.internalTrafficPolicy === 'Local' ? 'client' : 'cluster';
  const outside = (where: readonly string[]) => (spec.externalTrafficPolicy === 'Local' ? where : 'cluster');
  const balancers = (service.status.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []);
  for (const { name: portName = '', port, nodePort, protocol = 'TCP' } of ports) {
    const add = (frontend: Pick<Frontend, 'ip' | 'port' | 'isOwn' | 'scope'>): void => {
      const key = frontendKey({ ...frontend, protocol });
      if (!found.has(key)) found.set(key, { ...frontend, protocol, portName });
    };
    add({ ip: clusterIP, port, isOwn: true, scope: inside });
    if (nodePort) {
      // The machine itself counts as all of its nodes.
      add({ ip: HOST, port: nodePort, isOwn: true, scope: outside(names) });
      for (const { name, address } of nodes) add({ ip: address, port: nodePort, isOwn: false, scope: outside([name]) });
    }
    for (const ip of [...externalIPs, ...balancers].flatMap((text) => canonicalIp(text) ?? []))
      add({ ip, port, isOwn: false, scope: outside(names) });
  }
  return [...found.values()];
}

export function frontendKey({ protocol, ip, port }: Pick<Frontend, 'protocol' | 'ip' | 'port'>): string {
  return `${protocol} ${ip}:${port}`;
}
