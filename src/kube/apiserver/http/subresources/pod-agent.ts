/** Checks before every connection into a pod: its container, its node and the node's agent. */

import { badRequest, internalError } from '../../../api/api-error.js';
import type { Node, Pod } from '../../../api/api-types.js';
import { mustBeAllowed } from '../../authz/index.js';
import type { Kind } from '../../kinds/kind.js';
import { liveReader } from '../../rest/live-reader.js';
import type { Exchange } from '../exchange.js';
import type { KubeletClient } from '../kubelets/kubelet-client.js';
import { hasKubelet } from '../kubelets/kubelet-client.js';
import { KubeletStreams } from '../kubelets/kubelet-streams.js';
import type { NodeAgent, NodeAgents } from '../node-agents.js';
import type { ServerParts } from '../parts.js';
import { asksForSpdy } from '../streaming/spdy/accept.js';
import { asksForWebSocket } from '../streaming/web-socket.js';
import { admitConnection } from './admit.js';

/** Ways to the nodes: agents in this process, and kubelets elsewhere. */
export interface NodeAccess {
  readonly agents: NodeAgents;
  readonly kubelets: KubeletClient;
}

/**
 * @returns the agent of the pod's node, or the streams of its kubelet
 * @throws ApiError 400 without a node, 500 if it has neither
 */
export async function agentOf(
  { kinds, resources }: ServerParts,
  { agents, kubelets }: NodeAccess,
  pod: Pod,
  exchange: Exchange,
): Promise<NodeAgent | KubeletStreams> {
  const { nodeName: name = '' } = pod.spec;
  if (name === '') throw badRequest(`pod ${pod.metadata.name} does not have a host assigned`);
  const agent = agents.find(name);
  if (agent !== undefined) return agent;
  const node = (await liveReader(kinds, resources).get('', 'nodes', '', name)) as Node | null;
  if (node !== null && hasKubelet(node)) return new KubeletStreams(kubelets, node, pod, exchange);
  throw internalError(
    `error dialing backend: no agent of node ${JSON.stringify(name)} can be reached; ${exchange.info.subresource} needs one`,
  );
}

/**
 * Reads the pod for an exec, attach or port-forward. WebSockets begin with a GET, but permission to read is not enough:
 * `create` is required, as in Kubernetes since 1.35.
 * @throws ApiError 403, 404, or 400 for a finished pod
 */
export async function podForStream(parts: ServerParts, exchange: Exchange, kind: Kind): Promise<Pod> {
  const { info, user } = exchange;
  if (info.verb !== 'create') await mustBeAllowed(parts.authorizer, { ...info, verb: 'create', user });
  await admitConnection(parts, exchange, kind);
  const pod = (await parts.resources.of(kind).get(info.namespace, info.name)) as Pod;
  const { phase } = pod.status;
  if (phase === 'Succeeded' || phase === 'Failed') {
    throw badRequest(`cannot ${info.subresource} into a container in a completed pod; current phase is ${phase}`);
  }
  return pod;
}

/** @throws ApiError 400 */
export function mustUpgrade(exchange: Exchange): void {
  if (!asksForWebSocket(exchange) && !asksForSpdy(exchange)) throw badRequest('Upgrade request required');
}
