/**
 * Connections that the server makes because an object names the target: pods, backends of Services, webhooks. A pod is
 * reached through its node's agent if there is one, since only the agent knows which pod owns a port.
 */
import type { TcpNetConnectOpts } from 'node:net';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { canonicalHost } from '../../../../base/util/net/addresses.js';
import type { Node, Pod } from '../../../api/api-types.js';
import { UNVERIFIED_ADDRESSES, verifiedAddresses } from '../../admission/node-addresses.js';
import type { ObjectReader } from '../../kinds/kind.js';
import type { NodeAgents } from '../node-agents.js';
import { NODE_SERVER } from '../node-agents.js';
import type { AddressRule } from './address-guard.js';
import { guarded, isLoopbackAddress, isWithin, outsideOnly, rangesOf } from './address-guard.js';

export interface TargetPolicyOptions {
  /** Address ranges of Services and pods, CIDR. */
  readonly ranges: readonly string[];
  /** Whether this is the server's own address and port. */
  readonly isOwn: (ip: string, port: number) => boolean;
  /** Whether the Service of a webhook or an APIService may be an ExternalName for this machine. Default false. */
  readonly loopbackServices?: boolean;
}

/**
 * Decides where the server may connect, without connecting. All methods throw an Error with the reason for a refusal.
 */
export class TargetPolicy {
  readonly #isOwn: TargetPolicyOptions['isOwn'];
  /** Addresses with nothing of this cluster behind them: packets would leave the machine. */
  readonly #madeUp: ReturnType<typeof rangesOf>;
  readonly #ranges: ReturnType<typeof rangesOf>;
  readonly #loopbackServices: boolean;

  constructor({ ranges, isOwn, loopbackServices = false }: TargetPolicyOptions) {
    this.#loopbackServices = loopbackServices;
    this.#isOwn = isOwn;
    this.#ranges = rangesOf(...ranges);
    this.#madeUp = rangesOf(...ranges.filter((cidr) => !isLoopbackAddress(cidr.split('/')[0] ?? '')));
  }

  /** @param node null if it does not exist */
  pod({ metadata, status }: Pod, node: Node | null, port: number): TcpNetConnectOpts {
    const name = `pod ${JSON.stringify(metadata.name)}`;
    if (node === null) throw new Error(`${name} is on no node that there is`);
    mustBeReal(node, name);
    const { podIP: ip = '' } = status;
    if (ip === '') throw new Error(`${name} has no address`);
    // Servers that share a machine give pods loopback addresses, each from its node's range. A kubelet elsewhere could
    // register with any range, so only the cluster's counts for it.
    const isInRange = node.spec.podCIDR !== undefined && isWithin(ip, rangesOf(node.spec.podCIDR));
    const isItsOwn =
      isInRange && (isWithin(ip, this.#ranges) || node.metadata.annotations?.[NODE_SERVER] !== undefined);
    return this.#way(ip, port, isItsOwn ? () => undefined : outsideOnly);
  }

  /** @param willProve the caller checks by the server's certificate that the address is the node's */
  node(node: Node, host: string, port: number, willProve = false): TcpNetConnectOpts {
    const name = `node ${JSON.stringify(node.metadata.name)}`;
    mustBeReal(node, name);
    const verified = verifiedAddresses(node);
    const foreign: AddressRule = (ip) =>
      willProve || [host, ip].some((one) => verified.includes(canonicalHost(one)))
        ? undefined
        : `${name} reports ${host} but does not connect from there; if it is its own, remove it from the annotation ${UNVERIFIED_ADDRESSES}`;
    return this.#way(host, port, (ip) => outsideOnly(ip) ?? this.#refuseMadeUp(ip) ?? foreign(ip));
  }

  /** @param host address or name set by a user, who may not reach this machine */
  address(host: string, port: number): TcpNetConnectOpts {
    return this.#way(host, port, (ip) => outsideOnly(ip) ?? this.#refuseMadeUp(ip));
  }

  /** Host of an ExternalName Service. Whoever may write that Service chooses it, and need not be an administrator. */
  externalName(host: string, port: number): TcpNetConnectOpts {
    if (this.#loopbackServices) return this.url(host, port);
    return this.#way(host, port, (ip) =>
      isLoopbackAddress(ip)
        ? `${outsideOnly(ip)} without --allow-loopback-services`
        : (outsideOnly(ip) ?? this.#refuseMadeUp(ip)),
    );
  }

  /** Target of a webhook's URL, which only administrators can set. It may be on this machine. */
  url(host: string, port: number): TcpNetConnectOpts {
    return this.#way(host, port, (ip) =>
      isLoopbackAddress(ip) ? undefined : (outsideOnly(ip) ?? this.#refuseMadeUp(ip)),
    );
  }

  #way(host: string, port: number, rule: AddressRule): TcpNetConnectOpts {
    const all: AddressRule = (ip) =>
      rule(ip) ?? (this.#isOwn(ip, port) ? `${ip}:${port} is the API server itself` : undefined);
    return { ...guarded(host, all), port };
  }

  #refuseMadeUp(ip: string): string | undefined {
    return isWithin(ip, this.#madeUp)
      ? `${ip} is in the cluster's own range, where nothing runs that could be called`
      : undefined;
  }
}

/** Opens connections. All methods throw an Error if nothing answers or the target is not allowed. */
export class TargetDialer {
  readonly #objects: ObjectReader;
  readonly #agents: NodeAgents;
  readonly #policy: TargetPolicy;

  constructor(objects: ObjectReader, agents: NodeAgents, policy: TargetPolicy) {
    this.#objects = objects;
    this.#agents = agents;
    this.#policy = policy;
  }

  async pod(pod: Pod, port: number): Promise<Duplex> {
    const { nodeName: name = '' } = pod.spec;
    const agent = this.#agents.find(name);
    if (agent !== undefined) return agent.dial(pod, port);
    const node = (await this.#objects.get('', 'nodes', '', name)) as Node | null;
    return connected(this.#policy.pod(pod, node, port));
  }

  async node(node: Node, host: string, port: number, willProve = false): Promise<Duplex> {
    return connected(this.#policy.node(node, host, port, willProve));
  }

  async address(host: string, port: number): Promise<Duplex> {
    return connected(this.#policy.address(host, port));
  }

  async externalName(host: string, port: number): Promise<Duplex> {
    return connected(this.#policy.externalName(host, port));
  }

  async url(host: string, port: number): Promise<Duplex> {
    return connected(this.#policy.url(host, port));
  }
}

export function isSimulated(node: Node): boolean {
  return node.status.nodeInfo.containerRuntimeVersion.startsWith('sim:');
}

/** @throws Error if the node is simulated */
function mustBeReal(node: Node, what: string): void {
  if (isSimulated(node)) throw new Error(`${what} is simulated: nothing runs at its address`);
}

function connected(to: TcpNetConnectOpts): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const socket = connect(to);
    socket.once('error', reject).once('connect', () => resolve(socket.off('error', reject)));
  });
}
