/** services/proxy, pods/proxy and nodes/proxy: forwards plain HTTP to the object's address. */

import { ApiError, badRequest } from '../../../api/api-error.js';
import type { Container, Node, Pod } from '../../../api/api-types.js';
import { mustBeAllowed } from '../../authz/index.js';
import type { Kind } from '../../kinds/kind.js';
import type { Exchange } from '../exchange.js';
import type { KubeletClient } from '../kubelets/kubelet-client.js';
import { hasKubelet, kubeletPort } from '../kubelets/kubelet-client.js';
import type { NodeAgents } from '../node-agents.js';
import type { ServerParts } from '../parts.js';
import type { ProxyTarget } from '../proxy/reverse-proxy.js';
import { proxyRequest } from '../proxy/reverse-proxy.js';
import type { Address, ServiceAddresses } from '../proxy/service-address.js';
import type { TargetDialer } from '../proxy/target-dialer.js';
import { admitConnection } from './admit.js';
import { NodePages } from './node-pages.js';
import type { SubresourceHandler } from './subresource.js';

interface Named {
  /** Empty if not given. */
  readonly scheme: string;
  readonly name: string;
  readonly port: string;
}

export interface ProxyTargets {
  readonly dialer: TargetDialer;
  readonly addresses: ServiceAddresses;
  readonly kubelets: KubeletClient;
}

export function proxyHandler(parts: ServerParts, targets: ProxyTargets, agents: NodeAgents): SubresourceHandler {
  const pages = new NodePages(parts.now);
  return async (exchange, kind) => {
    const { info } = exchange;
    const named = parseName(info.name);
    await admitConnection(parts, exchange, kind);
    const agent = kind.plural === 'nodes' && named.port === '' ? agents.find(named.name) : undefined;
    if (agent !== undefined) return pages.serve(exchange, agent);
    const { upgrade, request, response } = exchange;
    const { url = '' } = request;
    const [path = ''] = url.split('?', 1);
    const search = url.slice(path.length);
    if (info.rest === '' && upgrade === null && ['GET', 'HEAD'].includes(request.method ?? '')) {
      // Relative links of the page need the slash.
      return void response.writeHead(301, { location: `${path}/${search}`, 'Audit-Id': exchange.auditId }).end();
    }
    const address =
      kind.plural === 'nodes'
        ? await nodeAddress(parts, targets, kind, exchange, named)
        : withScheme(await addressOf(parts, targets, kind, exchange, named), named);
    const rest = info.rest === '' ? '/' : info.rest;
    const target: ProxyTarget = {
      ...address,
      path: `${rest}${search}`,
      headers: { 'x-forwarded-uri': info.path },
      // Pods and nodes have certificates of their own making. The API says where they are.
      tls: { rejectUnauthorized: false },
      staysThere: kind.plural === 'nodes',
      locationPrefix: info.path.slice(0, info.path.length - info.rest.length),
    };
    await proxyRequest(exchange, target);
  };
}

/** Parses `web`, `web:80`, `https:web:443`, `http:web:`. */
function parseName(text: string): Named {
  const parts = text.split(':');
  if (parts.length === 1) return { scheme: '', name: text, port: '' };
  if (parts.length === 2) return { scheme: '', name: parts[0] as string, port: parts[1] as string };
  const [scheme = '', name = '', port = ''] = parts;
  if (parts.length > 3 || !['http', 'https', ''].includes(scheme)) {
    throw badRequest(`invalid service, pod or node name ${JSON.stringify(text)}`);
  }
  return { scheme, name, port };
}

function withScheme(address: Address, { scheme }: Named): Address {
  return scheme === '' ? address : { ...address, secure: scheme === 'https' };
}

/** The kubelet's own port is called with our certificate, and no other port is. */
async function nodeAddress(
  parts: ServerParts,
  { dialer, kubelets }: ProxyTargets,
  kind: Kind,
  exchange: Exchange,
  named: Named,
): Promise<Address> {
  const node = (await parts.resources.of(kind).get('', named.name)) as Node;
  const host = kubelets.hostOf(node);
  const port = named.port === '' ? kubeletPort(node) : Number(named.port);
  if (host === undefined || !isPort(port))
    throw unreachable(`no address of node ${JSON.stringify(named.name)} is known`);
  if (port !== kubeletPort(node) || named.scheme === 'http' || !hasKubelet(node)) {
    return withScheme({ host, port, secure: named.port === '', dial: () => dialer.node(node, host, port) }, named);
  }
  // An upgrade begins with a GET, but runs commands in the node's pods.
  const { info, user, upgrade } = exchange;
  if (upgrade !== null) await mustBeAllowed(parts.authorizer, { ...info, verb: 'create', user });
  return { host, port, secure: false, dial: () => kubelets.connect(node) };
}

async function addressOf(
  parts: ServerParts,
  { dialer, addresses }: ProxyTargets,
  kind: Kind,
  exchange: Exchange,
  { name, port }: Named,
): Promise<Address> {
  if (kind.plural === 'services') return await addresses.pod(exchange.info.namespace, name, port);
  const pod = (await parts.resources.of(kind).get(exchange.info.namespace, name)) as Pod;
  const { podIP: host = '' } = pod.status;
  if (host === '') throw badRequest(`pod ${JSON.stringify(name)} has no address yet`);
  const number = port === '' ? firstPort(pod.spec.containers) : portOf(pod.spec.containers, port);
  if (!isPort(number)) throw badRequest(`no port ${JSON.stringify(port)} of pod ${JSON.stringify(name)}`);
  return { host, port: number, secure: false, dial: () => dialer.pod(pod, number) };
}

function firstPort(containers: readonly Container[] = []): number {
  return containers.flatMap((one) => one.ports ?? [])[0]?.containerPort ?? 80;
}

function portOf(containers: readonly Container[] = [], port: string): number | undefined {
  if (/^\d+$/.test(port)) return Number(port);
  return containers.flatMap((one) => one.ports ?? []).find((one) => one.name === port)?.containerPort;
}

function isPort(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value > 0 && value < 65536;
}

function unreachable(message: string): ApiError {
  return new ApiError(503, 'ServiceUnavailable', message, {});
}
