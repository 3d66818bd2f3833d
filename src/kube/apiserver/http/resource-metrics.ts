/**
 * metrics.k8s.io/v1beta1: resource usage of nodes and pods, as their agents and kubelets report it. Served here unless
 * an APIService names another server for it.
 */

import { methodNotAllowed, notFound, unknownResource } from '../../api/api-error.js';
import type { Pod } from '../../api/api-types.js';
import type { RemoteVersion } from '../../api/discovery/discovery.js';
import type { KubeObject } from '../../api/object.js';
import type { RequestInfo } from '../../api/request.js';
import { parseSelection } from '../../api/selectors/selectors.js';
import { timeText } from '../../api/time-text.js';
import type { ApiServices } from '../crd/index.js';
import { liveReader } from '../rest/live-reader.js';
import type { Exchange } from './exchange.js';
import type { KubeletUsage } from './kubelets/kubelet-usage.js';
import type { AgentPodUsage, AgentUsage, NodeAgents } from './node-agents.js';
import type { RemoteVersions } from './pages/discovery.js';
import type { ServerParts } from './parts.js';
import type { Peers } from './peers.js';
import { wasRerouted } from './peers.js';
import { respond } from './respond.js';

const GROUP = 'metrics.k8s.io';
const VERSION = 'v1beta1';
const API_VERSION = `${GROUP}/${VERSION}`;
const WINDOW = '30s';

const OURS: RemoteVersion = {
  group: GROUP,
  version: VERSION,
  stale: false,
  resources: [
    { name: 'nodes', singularName: '', namespaced: false, kind: 'NodeMetrics', verbs: ['get', 'list'] },
    { name: 'pods', singularName: '', namespaced: true, kind: 'PodMetrics', verbs: ['get', 'list'] },
  ],
};

type Measured = Pick<KubeObject, 'kind' | 'apiVersion' | 'metadata'>;

export class ResourceMetrics {
  readonly #agents: NodeAgents;
  readonly #peers: Peers;
  readonly #parts: ServerParts;
  readonly #kubelets: KubeletUsage;
  readonly #services: Pick<ApiServices, 'remote'>;

  constructor(
    parts: ServerParts,
    agents: NodeAgents,
    kubelets: KubeletUsage,
    peers: Peers,
    services: Pick<ApiServices, 'remote'>,
  ) {
    this.#agents = agents;
    this.#peers = peers;
    this.#parts = parts;
    this.#kubelets = kubelets;
    this.#services = services;
  }

  /** Adds this group to those in discovery, if there are agents to report usage. */
  beside(others: RemoteVersions): RemoteVersions {
    const isOurs = (): boolean => this.#isOurs();
    return {
      list: () => [...others.list(), ...(isOurs() ? [OURS] : [])],
      get generation() {
        return others.generation * 2 + (isOurs() ? 1 : 0);
      },
    };
  }

  /**
   * @returns false if the request is not for this group, or another server handles it
   * @throws ApiError 404, 405
   */
  async serve(exchange: Exchange): Promise<boolean> {
    const { info } = exchange;
    if (info.group !== GROUP || info.version !== VERSION || info.resource === '' || !this.#isOurs()) return false;
    if (info.resource !== 'nodes' && info.resource !== 'pods') return false;
    mustBeServed(info);
    const own: readonly Measured[] = await (info.resource === 'nodes' ? this.#nodes(exchange) : this.#pods(exchange));
    const within = info.namespace === '' ? '' : `/namespaces/${info.namespace}`;
    const others = await this.#peers.items(exchange, `/apis/${API_VERSION}${within}/${info.resource}`);
    const items = [...own, ...others];
    if (info.verb === 'get') {
      const found = items.find((one) => one.metadata.name === info.name);
      if (found === undefined) throw notFound({ group: GROUP, plural: info.resource }, info.name);
      respond(exchange, 200, found);
      return true;
    }
    const { name, filter = () => true } = parseSelection(
      info.query.get('labelSelector'),
      info.query.get('fieldSelector'),
      undefined,
    );
    const kind = info.resource === 'nodes' ? 'NodeMetricsList' : 'PodMetricsList';
    const chosen = items.filter((one) => (name === undefined || one.metadata.name === name) && filter(one));
    respond(exchange, 200, { kind, apiVersion: API_VERSION, metadata: {}, items: chosen });
    return true;
  }

  #isOurs(): boolean {
    return this.#hasNodes() && this.#services.remote(GROUP, VERSION) === undefined;
  }

  #hasNodes(): boolean {
    return this.#agents.all().length > 0 || this.#peers.others().length > 0 || this.#kubelets.hasNodes;
  }

  /** The server that a client asks calls the kubelets itself, so its peers leave them out. */
  #asksKubelets(exchange: Exchange): boolean {
    return !wasRerouted(exchange) && this.#kubelets.hasNodes;
  }

  async #nodes(exchange: Exchange) {
    const timestamp = this.#time();
    const real = this.#asksKubelets(exchange) ? await this.#kubelets.nodes(exchange.info.name) : [];
    const all = [
      ...this.#agents.all().map((agent) => {
        return { name: agent.node, labels: { 'kubernetes.io/hostname': agent.node }, usage: agent.nodeUsage() };
      }),
      ...real.map(({ node: { metadata }, usage }) => ({
        name: metadata.name ?? '',
        labels: metadata.labels ?? {},
        usage,
      })),
    ];
    return all.map(({ name, labels, usage }) => ({
      kind: 'NodeMetrics',
      apiVersion: API_VERSION,
      metadata: { name, labels, creationTimestamp: timestamp },
      timestamp,
      window: WINDOW,
      usage: usageText(usage),
    }));
  }

  async #pods(exchange: Exchange) {
    const { namespace } = exchange.info;
    const timestamp = this.#time();
    const used: AgentPodUsage[] = this.#agents.all().flatMap((agent) => [...agent.podUsage()]);
    const { kinds, resources } = this.#parts;
    const pods = this.#asksKubelets(exchange) ? await liveReader(kinds, resources).list('', 'pods', namespace) : [];
    return [...used, ...(await this.#kubelets.pods(pods as Pod[]))]
      .filter(({ pod }) => namespace === '' || pod.metadata.namespace === namespace)
      .map(({ pod, containers }) => ({
        kind: 'PodMetrics',
        apiVersion: API_VERSION,
        metadata: {
          name: pod.metadata.name ?? '',
          namespace: pod.metadata.namespace ?? '',
          labels: pod.metadata.labels ?? {},
          creationTimestamp: timestamp,
        },
        timestamp,
        window: WINDOW,
        containers: containers.map((one) => ({ name: one.name, usage: usageText(one) })),
      }));
  }

  #time(): string {
    return timeText(this.#parts.now());
  }
}

/** Accepts only nodes and namespaced pods: the request was authorised for exactly its path. @throws ApiError */
function mustBeServed({ verb, resource, namespace, subresource }: RequestInfo): void {
  if (subresource !== '' || (resource === 'nodes' && namespace !== '')) throw unknownResource();
  if (verb !== 'get' && verb !== 'list') throw methodNotAllowed();
  if (resource === 'pods' && verb === 'get' && namespace === '') throw unknownResource();
}

function usageText({ cpuMillis, memoryBytes }: AgentUsage): { cpu: string; memory: string } {
  return { cpu: `${Math.round(cpuMillis)}m`, memory: `${Math.round(memoryBytes / 1024)}Ki` };
}
