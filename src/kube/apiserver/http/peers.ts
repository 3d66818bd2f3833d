/**
 * Other API servers on the same store and their nodes. A request that needs a node's agent is forwarded to the server
 * in whose process the agent runs.
 *
 * The address is an annotation of the Node. Whoever may write it can only choose among the API servers of this cluster:
 * the target must first present a certificate of their shared authority. It trusts our user headers because of the
 * front proxy's certificate, and authorises the request itself.
 */
import type { OutgoingHttpHeaders } from 'node:http';
import { ApiError, internalError } from '../../api/api-error.js';
import type { Node } from '../../api/api-types.js';
import type { KubeObject } from '../../api/object.js';
import type { Kind } from '../kinds/kind.js';
import { liveReader } from '../rest/live-reader.js';
import { SERVER_USER } from '../rest/server-user.js';
import { WatchedKind } from '../rest/watched-kind.js';
import { remoteHeaders } from './aggregation.js';
import type { Exchange } from './exchange.js';
import type { NodeAgents } from './node-agents.js';
import { NODE_SERVER } from './node-agents.js';
import type { ServerParts } from './parts.js';
import { askJson } from './proxy/ask-json.js';
import type { ProxyTarget } from './proxy/reverse-proxy.js';
import { proxyRequest } from './proxy/reverse-proxy.js';
import type { SubresourceHandler } from './subresources/subresource.js';

/** Marks forwarded requests, which are never forwarded again. Same name as in kube-apiserver. */
const REROUTED = 'x-kubernetes-apiserver-rerouted';

export interface PeersOptions {
  readonly parts: ServerParts;
  readonly agents: NodeAgents;
  /** Address of this server, `host:port`. */
  readonly advertised: () => string;
  /** Client certificate for the other API servers, PEM. */
  readonly proxyCert: string;
  readonly proxyKey: string;
  /** Certificate authorities of API servers, PEM. */
  readonly peerCa: string;
  /** Name in the certificate of every API server. Default: the host of its address. */
  readonly peerName?: string | undefined;
}

export class Peers {
  readonly #options: PeersOptions;
  readonly #nodes: WatchedKind;

  constructor(options: PeersOptions) {
    this.#options = options;
    const { kinds, resources } = options.parts;
    this.#nodes = new WatchedKind(resources.of(kinds.findResource('', 'nodes') as Kind));
  }

  start(): void {
    this.#nodes.start();
  }

  stop(): void {
    this.#nodes.stop();
  }

  /** All nodes of the cluster, from memory. */
  nodes(): Iterable<Node> {
    return this.#nodes.list() as Iterable<Node>;
  }

  /** Other servers, each once. */
  others(): URL[] {
    const all = new Set([...this.#nodes.list()].map((node) => this.#serverOf(node)?.origin));
    return [...all].filter((one) => one !== undefined).map((one) => new URL(one));
  }

  /** Wraps `handler`: requests for nodes and pods of another server are forwarded there. */
  beside(handler: SubresourceHandler): SubresourceHandler {
    const { parts, agents } = this.#options;
    const pods = liveReader(parts.kinds, parts.resources);
    return async (exchange, kind) => {
      const { info } = exchange;
      const isNode = kind.plural === 'nodes';
      // The handler reports a missing pod, after its own checks of the user.
      const pod = isNode ? null : await pods.get('', kind.plural, info.namespace, info.name);
      // A node name with a port refers to that port of the node's address, not to its agent.
      const name: string = isNode ? info.name : (pod?.spec?.nodeName ?? '');
      const isElsewhere = name !== '' && agents.find(name) === undefined && !wasRerouted(exchange);
      const server = isElsewhere ? this.#serverOf(this.#nodes.get('', name)) : undefined;
      if (server === undefined) return await handler(exchange, kind);
      const { request, response, user } = exchange;
      const headers = { ...remoteHeaders(user), [REROUTED]: 'true' };
      try {
        await proxyRequest(exchange, { ...this.#target(server, request.url ?? '/'), headers });
      } catch (err) {
        if (!(err instanceof ApiError) || response.headersSent) throw err;
        throw internalError(`error dialing backend: ${err.details?.causes?.[0]?.message ?? err.message}`);
      }
    };
  }

  /** Lists a path on all other servers. A server that does not respond contributes nothing. */
  async items(exchange: Exchange, path: string): Promise<KubeObject[]> {
    if (wasRerouted(exchange)) return [];
    // The user was authorised here, maybe for a single object, so ask as the server.
    const headers: OutgoingHttpHeaders = { ...remoteHeaders(SERVER_USER), [REROUTED]: 'true' };
    const answers = this.others().map(async (server) => {
      const { items = [] } = (await askJson(this.#target(server, path), headers)) as { items?: KubeObject[] };
      return items;
    });
    return (await Promise.allSettled(answers)).flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  }

  #serverOf(node: KubeObject | undefined): URL | undefined {
    const text = node?.metadata.annotations?.[NODE_SERVER] ?? '';
    if (!URL.canParse(text)) return undefined;
    const url = new URL(text);
    return url.protocol === 'https:' && url.host !== this.#options.advertised() ? url : undefined;
  }

  #target({ hostname, port }: URL, path: string): ProxyTarget {
    const { peerCa, peerName, proxyCert, proxyKey } = this.#options;
    return {
      secure: true,
      host: hostname.replace(/^\[|\]$/g, ''),
      port: port === '' ? 443 : Number(port),
      path,
      tls: { ca: peerCa, cert: proxyCert, key: proxyKey, ...(peerName === undefined ? {} : { servername: peerName }) },
    };
  }
}

/** Any client may send this header. It only stops the request from being forwarded. */
export function wasRerouted({ request }: Exchange): boolean {
  return request.headers[REROUTED] !== undefined;
}
