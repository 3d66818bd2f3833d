/** Makes pods reachable at the `hostPort`s of their containers. Source: core/v1 ContainerPort. */

import type { Pod } from '../../../api/api-types.js';
import type { ControllerContext } from '../../../kit/index.js';
import { PODS } from '../../../kit/index.js';
import { isFinal } from '../../spec/phase.js';
import type { PolicyGate } from '../policy/policy-gate.js';
import type { Backend } from '../service-table.js';
import type { LocalNode } from './frontends.js';
import { HOST } from './frontends.js';
import { Listener } from './listener.js';
import type { OpenListener, Route } from './route.js';

export interface HostPortsOptions {
  readonly context: ControllerContext;
  readonly gate: Pick<PolicyGate, 'allows'>;
  readonly nodes: readonly LocalNode[];
  readonly listen: (protocol: string, ip: string, port: number, route: Route) => Promise<OpenListener>;
}

/** @returns a function that ends it */
export function serveHostPorts({ context, gate, nodes, listen }: HostPortsOptions): () => void {
  const { informers, clock, log } = context;
  const served = new Map<string, readonly Listener[]>();
  const end = (uid = ''): void => {
    for (const listener of served.get(uid) ?? []) listener.close();
    served.delete(uid);
  };

  const open = (pod: Pod, backend: Backend, protocol: string, ip: string, port: number): Listener => {
    const frontend = { ip, port, protocol, portName: '', isOwn: true, scope: 'cluster' } as const;
    const route: Route = {
      backends: () => [backend],
      allows: (client) => gate.allows(client, backend, protocol),
      chose() {},
    };
    return new Listener(frontend, {
      clock,
      open: (host, number) => listen(protocol, host, number, route),
      isTaken: () => false,
      report(code) {
        if (code !== '') log.warn('a hostPort cannot be served', { pod: pod.metadata.name, ip, port, code });
      },
    });
  };

  const onPod = (pod: Pod): void => {
    const { metadata, spec, status } = pod;
    const { uid = '' } = metadata;
    const node = nodes.find(({ name }) => name === spec.nodeName);
    if (node === undefined || spec.hostNetwork === true) return;
    if (isFinal(status.phase)) return end(uid);
    const { podIP: ip } = status;
    if (!ip || served.has(uid)) return;
    const ports = spec.containers.flatMap((container) => container.ports ?? []).filter(({ hostPort }) => hostPort);
    const listeners = ports.flatMap(({ hostPort = 0, hostIP, containerPort, protocol = 'TCP' }) => {
      const backend = { ip, port: containerPort, node: node.name, pod: `${metadata.namespace}/${metadata.name}` };
      const places = hostIP && hostIP !== '0.0.0.0' ? [hostIP] : new Set([HOST, node.address]);
      return [...places].map((place) => open(pod, backend, protocol, place, hostPort));
    });
    if (listeners.length > 0) served.set(uid, listeners);
  };

  const unfollow = informers.of(PODS).onChange({
    add: onPod,
    update: (_, pod) => onPod(pod),
    delete: ({ metadata }) => end(metadata.uid),
  });
  return () => {
    unfollow();
    for (const uid of [...served.keys()]) end(uid);
  };
}
