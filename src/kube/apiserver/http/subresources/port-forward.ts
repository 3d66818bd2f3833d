/** pods/portforward. Source: core/v1 PodPortForwardOptions. */
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import { createWebSocketStream } from 'ws';
import { badRequest } from '../../../api/api-error.js';
import type { Exchange } from '../exchange.js';
import { KubeletStreams } from '../kubelets/kubelet-streams.js';
import type { ServerParts } from '../parts.js';
import { ChannelSocket } from '../streaming/channel-socket.js';
import type { Dial } from '../streaming/forward-port.js';
import { forwardOverChannels, forwardOverSpdy, portOf } from '../streaming/forward-port.js';
import { acceptSpdy, asksForSpdy } from '../streaming/spdy/accept.js';
import { streamProtocolOf } from '../streaming/stream-protocol.js';
import { acceptWebSocket } from '../streaming/web-socket.js';
import type { NodeAccess } from './pod-agent.js';
import { agentOf, mustUpgrade, podForStream } from './pod-agent.js';
import type { SubresourceHandler } from './subresource.js';

/** Plain SPDY, and SPDY tunnelled through a WebSocket. */
const PLAIN = 'portforward.k8s.io';
const TUNNEL = `SPDY/3.1+${PLAIN}`;
const SUBPROTOCOLS = [TUNNEL, 'v5.channel.k8s.io', 'v4.channel.k8s.io', 'v4.base64.channel.k8s.io', ''];
/** Each port takes two channels. Their numbers are one byte, and 255 is reserved. */
const PORTS_MAX = 127;
/** Close codes of RFC 6455 section 7.4.1. */
const [DONE, GOING_AWAY, PROTOCOL_ERROR] = [1000, 1001, 1002];
const REASON_CHARS_MAX = 100;

export function portForwardHandler(parts: ServerParts, nodes: NodeAccess): SubresourceHandler {
  return async (exchange, kind) => {
    const { agents } = nodes;
    const pod = await podForStream(parts, exchange, kind);
    const agent = await agentOf(parts, nodes, pod, exchange);
    mustUpgrade(exchange);
    if (agent instanceof KubeletStreams) return toKubelet(exchange, agent);
    const dial: Dial = (port) => agent.dial(pod, port);
    if (asksForSpdy(exchange)) await overSpdy(exchange, dial, agents.closing);
    else await overWebSocket(exchange, dial, agents.closing);
  };
}

/** Kubelets know no tunnel, so it ends here. */
function toKubelet(exchange: Exchange, kubelet: KubeletStreams): Promise<void> {
  const query = new URLSearchParams();
  if (!asksForSpdy(exchange)) {
    if (streamProtocolOf(exchange, 'sec-websocket-protocol', SUBPROTOCOLS) === TUNNEL) {
      return kubelet.tunnel(PLAIN, () => tunnel(acceptWebSocket(exchange, TUNNEL)));
    }
    query.set('port', portsOf(exchange.info.query).join(','));
  }
  return kubelet.upgrade('portForward', '', query);
}

async function overSpdy(exchange: Exchange, dial: Dial, closing: AbortSignal): Promise<void> {
  const transport = acceptSpdy(exchange, streamProtocolOf(exchange, 'x-stream-protocol-version', [PLAIN]));
  await unless(
    closing,
    () => transport.destroy(),
    () => forwardOverSpdy(transport, dial).catch(() => {}),
  );
}

async function overWebSocket(exchange: Exchange, dial: Dial, closing: AbortSignal): Promise<void> {
  const protocol = streamProtocolOf(exchange, 'sec-websocket-protocol', SUBPROTOCOLS);
  const ports = protocol === TUNNEL ? [] : portsOf(exchange.info.query);
  const socket = acceptWebSocket(exchange, protocol);
  const closed = new Promise<void>((resolve) => void socket.once('close', () => resolve()));
  const stop = (): void => socket.close(GOING_AWAY, 'the node is shutting down');
  await unless(closing, stop, async () => {
    try {
      if (protocol === TUNNEL) await forwardOverSpdy(tunnel(socket), dial);
      else await forwardOverChannels(new ChannelSocket(socket, protocol, 2 * ports.length), ports, dial);
      socket.close(DONE);
    } catch (err) {
      socket.close(PROTOCOL_ERROR, (err as Error).message.slice(0, REASON_CHARS_MAX));
    }
    await closed;
  });
}

function tunnel(socket: WebSocket): Duplex {
  const bytes = createWebSocketStream(socket);
  // Otherwise it would end only after its unread data, which may never be read.
  socket.once('close', () => bytes.destroy());
  return bytes;
}

/** Runs `work`, and calls `stop` if the signal is aborted meanwhile. */
async function unless(signal: AbortSignal, stop: () => void, work: () => Promise<void>): Promise<void> {
  signal.addEventListener('abort', stop, { once: true });
  if (signal.aborted) stop();
  await work();
  signal.removeEventListener('abort', stop);
}

/** Parses `ports=80&ports=81` or `ports=80,81`. @throws ApiError 400 */
function portsOf(query: URLSearchParams): number[] {
  const asked = query.getAll('ports').flatMap((one) => one.split(','));
  if (asked.length === 0) throw badRequest('query parameter "ports" is required');
  if (asked.length > PORTS_MAX) throw badRequest(`at most ${PORTS_MAX} ports can be forwarded by one request`);
  return asked.map((text) => {
    const port = portOf(text);
    if (port === null) throw badRequest(`unable to parse ${JSON.stringify(text)} as a port`);
    return port;
  });
}
