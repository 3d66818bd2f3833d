/** A parsed NetworkPolicy. Source: networking/v1 NetworkPolicy. */
import { BlockList, isIPv6 } from 'node:net';
import type { KubeObject } from '../../api/object.js';
import type { LabelSelector } from '../../api/selectors/label-selector.js';
import { EVERYTHING, labelSelectorOf } from '../../api/selectors/label-selector.js';

export type Direction = 'Ingress' | 'Egress';

/** Peers by address. */
export interface IpBlock {
  readonly cidr: IpSet;
  readonly except: readonly IpSet[];
}

/** Peers by pod: both selectors must match. */
export interface PodPeer {
  /** Null: the policy's own namespace. */
  readonly namespaces: LabelSelector | null;
  readonly pods: LabelSelector;
}

export interface PolicyPort {
  readonly protocol: string;
  /** A name is looked up in the receiving pod. Undefined: all ports of the protocol. */
  readonly port: number | string | undefined;
  /** Inclusive. */
  readonly endPort: number | undefined;
}

/** Matches if one of `peers` and one of `ports` do. */
export interface PolicyRule {
  /** Null: all peers. */
  readonly peers: readonly (IpBlock | PodPeer)[] | null;
  /** Null: all ports. */
  readonly ports: readonly PolicyPort[] | null;
}

export interface Policy {
  /** `namespace/name` */
  readonly key: string;
  readonly pods: LabelSelector;
  /** Undefined: the policy does not restrict this direction. An empty list allows nothing. */
  readonly rules: Readonly<Record<Direction, readonly PolicyRule[] | undefined>>;
}

/** An address range. It never contains addresses of the other IP family. */
export class IpSet {
  readonly #isIpv6: boolean;
  readonly #list = new BlockList();

  /** @throws if `cidr` is not a CIDR */
  constructor(cidr: string) {
    const [address = '', bits = ''] = cidr.split('/');
    this.#isIpv6 = isIPv6(address);
    this.#list.addSubnet(address, Number(bits), this.#isIpv6 ? 'ipv6' : 'ipv4');
  }

  has(ip: string): boolean {
    return isIPv6(ip) === this.#isIpv6 && this.#list.check(ip, this.#isIpv6 ? 'ipv6' : 'ipv4');
  }
}

/** Parsed policies. Objects of an informer never change, so an entry stays valid. */
const READ = new WeakMap<KubeObject, Policy>();

export function policyOf(object: KubeObject): Policy {
  let policy = READ.get(object);
  if (policy === undefined) READ.set(object, (policy = read(object)));
  return policy;
}

function read(object: KubeObject): Policy {
  const { podSelector = {}, ingress, egress, policyTypes } = object.spec ?? {};
  // The API server's default: Ingress always, Egress only if there are egress rules.
  const types: readonly string[] = policyTypes?.length
    ? policyTypes
    : egress?.length
      ? ['Ingress', 'Egress']
      : ['Ingress'];
  const rulesOf = (direction: Direction, rules: readonly RuleObject[] | undefined, peers: 'from' | 'to') =>
    types.includes(direction) ? (rules ?? []).map((rule) => ruleOf(rule[peers], rule.ports)) : undefined;
  return {
    key: `${object.metadata.namespace ?? ''}/${object.metadata.name ?? ''}`,
    pods: labelSelectorOf(podSelector),
    rules: { Ingress: rulesOf('Ingress', ingress, 'from'), Egress: rulesOf('Egress', egress, 'to') },
  };
}

// biome-ignore lint/suspicious/noExplicitAny: peers and ports as they stand in the object
type RuleObject = Record<'from' | 'to' | 'ports', readonly any[] | undefined>;

function ruleOf(peers: RuleObject['from'], ports: RuleObject['ports']): PolicyRule {
  return {
    peers: peers?.length ? peers.map(peerOf) : null,
    ports: ports?.length
      ? ports.map(({ protocol, port, endPort }) => ({ protocol: protocol ?? 'TCP', port: port ?? undefined, endPort }))
      : null,
  };
}

function peerOf({ ipBlock, podSelector, namespaceSelector }: KubeObject): IpBlock | PodPeer {
  if (ipBlock) {
    return { cidr: new IpSet(ipBlock.cidr), except: (ipBlock.except ?? []).map((range: string) => new IpSet(range)) };
  }
  return {
    namespaces: namespaceSelector ? labelSelectorOf(namespaceSelector) : null,
    // A namespaceSelector alone selects all pods in its namespaces; an empty peer selects none.
    pods: podSelector || !namespaceSelector ? labelSelectorOf(podSelector) : EVERYTHING,
  };
}
