/** HTTPS server in front of the resources. */
import type { Duplex } from 'node:stream';
import type { PeerCertificate } from '../authn/index.js';
import type { ApiServices } from '../crd/index.js';
import type { VirtualHandler } from '../rest/virtual.js';
import { WatchedKind } from '../rest/watched-kind.js';
import { Aggregation } from './aggregation.js';
import type { ApiServerOptions } from './api-server.js';
import { ApiServer } from './api-server.js';
import type { Exchange } from './exchange.js';
import type { KubeletAccess } from './kubelets/kubelet-client.js';
import { KubeletClient } from './kubelets/kubelet-client.js';
import { KubeletUsage } from './kubelets/kubelet-usage.js';
import type { ListenerOptions } from './listener.js';
import { Listener } from './listener.js';
import type { NodeAgents } from './node-agents.js';
import { DiscoveryPages } from './pages/discovery.js';
import type { HealthCheck } from './pages/health.js';
import { HealthPages } from './pages/health.js';
import { PageSet } from './pages/index.js';
import { ServerMetrics } from './pages/metrics.js';
import { OpenApiPages } from './pages/openapi.js';
import type { TokenKeysSource } from './pages/tokens.js';
import { TokenPages } from './pages/tokens.js';
import type { ServerParts } from './parts.js';
import { Peers } from './peers.js';
import type { ServiceAddresses } from './proxy/service-address.js';
import type { TargetDialer } from './proxy/target-dialer.js';
import { RemoteProber } from './remote-prober.js';
import { ResourceMetrics } from './resource-metrics.js';
import { bindingHandler } from './subresources/binding.js';
import { evictionHandler } from './subresources/eviction.js';
import { logHandler } from './subresources/log.js';
import type { NodeAccess } from './subresources/pod-agent.js';
import { portForwardHandler } from './subresources/port-forward.js';
import { proxyHandler } from './subresources/proxy.js';
import { runHandler } from './subresources/run.js';
import { scaleHandler } from './subresources/scale.js';
import { Subresources } from './subresources/subresource.js';
import { virtualSubresource } from './subresources/virtual.js';

export { ADDRESS_TYPES } from './kubelets/kubelet-client.js';
export * from './node-agents.js';
export type { HealthCheck } from './pages/health.js';
export { KUBERNETES_VERSION } from './pages/version.js';
export type { ServerParts } from './parts.js';
export { guarded, lookupBy, outsideOnly } from './proxy/address-guard.js';
export { endToEnd, headOf, joinSockets, requestHeaders } from './proxy/hops.js';
export { ServiceAddresses } from './proxy/service-address.js';
export { TargetDialer, TargetPolicy } from './proxy/target-dialer.js';

export interface ServerOptions extends ApiServerOptions, ListenerOptions {
  readonly parts: ServerParts;
  /** Connections to targets that objects name. */
  readonly dialer: TargetDialer;
  readonly addresses: ServiceAddresses;
  readonly tokenKeys: TokenKeysSource;
  readonly issuer: string;
  readonly checks: readonly HealthCheck[];
  /** Groups that aggregated servers serve. */
  readonly services: ApiServices;
  /** Client certificate for aggregated servers, PEM. */
  readonly proxyCert: string;
  readonly proxyKey: string;
  /**
   * Certificate authorities of the other API servers on the store, and a name in their certificates; see PeersOptions.
   */
  readonly peerCa: string;
  readonly peerName?: string | undefined;
  readonly kubeletAccess: KubeletAccess;
  /** Agents of local nodes. Default: none. */
  readonly agents?: NodeAgents;
  /** Interval of checks of aggregated servers, in ms. Default 30 s. */
  readonly probeMs?: number;
  /** `host:port` that discovery returns. */
  readonly advertised: () => string;
}

export interface OpenServer {
  /** @returns the bound port */
  listen(): Promise<number>;
  /** Connects a client in this process, without a socket or TLS. Its requests are handled like all others. */
  connect(user: PeerCertificate): Duplex;
  /** Likewise, for a client that has the other end of `connection`. */
  serve(connection: Duplex, user: PeerCertificate): void;
  /** Handles a request that has come over no connection. */
  readonly handle: ApiServer['handle'];
  /** Records the duration of a finished store call. */
  observeStore(operation: string, seconds: number): void;
  /** Starts the periodic checks of aggregated servers. */
  probe(): void;
  stop(graceMs: number): Promise<void>;
}

export function openServer(options: ServerOptions): OpenServer {
  const { parts, agents = NO_AGENTS } = options;
  const metrics = new ServerMetrics(parts.kinds, (kind) => parts.storeOf(kind).count());
  const prober = new RemoteProber({
    ...options,
    slices: new WatchedKind(parts.resources.of(parts.kinds.findResource('discovery.k8s.io', 'endpointslices')!)),
    ...(options.probeMs === undefined ? {} : { roundMs: options.probeMs }),
  });
  const peers = new Peers({ ...options, agents });
  const kubelets = new KubeletClient(options.dialer, options.kubeletAccess);
  const measured = new KubeletUsage(kubelets, () => peers.nodes());
  const usage = new ResourceMetrics(parts, agents, measured, peers, options.services);
  const pages = new PageSet({
    kinds: parts.kinds,
    health: new HealthPages(options.checks, parts.now),
    discovery: new DiscoveryPages(parts.kinds, usage.beside(prober), options.advertised),
    openapi: new OpenApiPages(parts.kinds, prober),
    metrics,
    tokens: new TokenPages(options.tokenKeys, options.issuer),
  });
  const subresources = subresourcesOf(options, { agents, kubelets }, peers);
  const remote = new Aggregation(options);
  const aggregation = {
    serve: async (exchange: Exchange) => (await usage.serve(exchange)) || (await remote.serve(exchange)),
  };
  const api = new ApiServer(parts, pages, metrics, subresources, aggregation, options);
  const listener = new Listener(api, options);
  return {
    listen: () => listener.listen(),
    connect: (certificate) => listener.connect({ certificate }),
    serve: (connection, certificate) => listener.serve(connection, { certificate }),
    handle: api.handle.bind(api),
    observeStore: (operation, seconds) => metrics.storeCall(operation, seconds),
    probe: () => {
      peers.start();
      prober.start();
    },
    stop: async (graceMs) => {
      prober.stop();
      peers.stop();
      await listener.stop(graceMs);
    },
  };
}

const NO_AGENTS: NodeAgents = { find: () => undefined, all: () => [], closing: new AbortController().signal };

/** Handlers of the subresources that are more than a part of their object. */
function subresourcesOf({ parts, ...targets }: ServerOptions, nodes: NodeAccess, peers: Peers): Subresources {
  const all = new Subresources()
    .add('*', 'scale', scaleHandler(parts))
    .add('/pods', 'binding', bindingHandler(parts))
    .add('/pods', 'eviction', evictionHandler(parts))
    .add('/pods', 'log', peers.beside(logHandler(parts, nodes)))
    .add('/pods', 'exec', peers.beside(runHandler(parts, nodes)))
    .add('/pods', 'attach', peers.beside(runHandler(parts, nodes)))
    .add('/pods', 'portforward', peers.beside(portForwardHandler(parts, nodes)));
  const proxy = proxyHandler(parts, { ...targets, kubelets: nodes.kubelets }, nodes.agents);
  all.add('/pods', 'proxy', proxy).add('/services', 'proxy', proxy).add('/nodes', 'proxy', peers.beside(proxy));
  for (const [name, handler] of parts.virtual) {
    const match = /^([^/]*)\/([^/]+)\/([^/]+)$/.exec(name);
    if (match === null) continue;
    all.add(`${match[1]}/${match[2]}`, match[3] as string, virtualSubresource(parts, handler as VirtualHandler));
  }
  return all;
}
