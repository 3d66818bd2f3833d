/**
 * Decides whether NetworkPolicies allow a connection. A pod that no policy selects for a direction is open in it; a
 * selected one allows the union of the policies' rules. Both the sender's egress and the receiver's ingress must allow
 * a connection; replies always pass. Source: networking/v1 NetworkPolicy.
 */

import type { KubeObject } from '../../api/object.js';
import { matchesLabels } from '../../api/selectors/label-selector.js';
import { keyOf } from '../informer.js';
import { namedPort } from '../named-port.js';
import type { Direction, IpBlock, PodPeer, PolicyPort, PolicyRule } from './policy.js';
import { policyOf } from './policy.js';

/** A Pod, or an IP address outside of the cluster's pods. */
export type Party = KubeObject | string;

export interface Connection {
  readonly from: Party;
  readonly to: Party;
  /** Port of the receiving pod, not that of a Service in front of it. */
  readonly port: number;
  /** Default TCP. */
  readonly protocol?: string;
}

/** Objects that decide, beside the two parties. */
export interface PolicyWorld {
  /** Lists the NetworkPolicies of a namespace. */
  policies(namespace: string): readonly KubeObject[];
  namespaceLabels(namespace: string): Readonly<Record<string, string>> | undefined;
}

export interface Judgement {
  readonly allowed: boolean;
  /**
   * `namespace/name` of the policies that decided: those that allow the connection, else those that select the pod.
   * Empty if none selects it.
   */
  readonly by: readonly string[];
}

export interface Verdict {
  readonly allowed: boolean;
  readonly egress: Judgement;
  readonly ingress: Judgement;
}

const OPEN: Judgement = { allowed: true, by: [] };

export function judgeConnection({ from, to, port, protocol = 'TCP' }: Connection, world: PolicyWorld): Verdict {
  if (isNear(from, to)) return { allowed: true, egress: OPEN, ingress: OPEN };
  const judge = (direction: Direction, subject: Party, peer: Party): Judgement => {
    if (!isOnPodNetwork(subject)) return OPEN;
    const isolating: string[] = [];
    const allowing: string[] = [];
    const { namespace = '', labels } = subject.metadata;
    for (const object of world.policies(namespace)) {
      const policy = policyOf(object);
      const rules = policy.rules[direction];
      if (rules === undefined || !matchesLabels(policy.pods, labels)) continue;
      isolating.push(policy.key);
      const allows = ({ peers, ports }: PolicyRule): boolean =>
        (ports === null || ports.some((one) => isPort(one, to, port, protocol))) &&
        (peers === null || peers.some((one) => isPeer(one, peer, namespace, world)));
      if (rules.some(allows)) allowing.push(policy.key);
    }
    if (isolating.length === 0) return OPEN;
    return allowing.length > 0 ? { allowed: true, by: allowing } : { allowed: false, by: isolating };
  };
  const egress = judge('Egress', from, to);
  const ingress = judge('Ingress', to, from);
  return { allowed: egress.allowed && ingress.allowed, egress, ingress };
}

/** Makes a PolicyWorld of NetworkPolicies and Namespaces in a list. */
export function policyWorld(objects: readonly KubeObject[]): PolicyWorld {
  const of = (kind: string) => objects.filter((one) => one.kind === kind);
  return {
    policies: (namespace) => of('NetworkPolicy').filter(({ metadata }) => metadata.namespace === namespace),
    // The API server gives every Namespace this label.
    namespaceLabels: (name) => ({
      'kubernetes.io/metadata.name': name,
      ...of('Namespace').find(({ metadata }) => metadata.name === name)?.metadata.labels,
    }),
  };
}

/** Whether the party is a pod with an address of its own. Pods on the host network cannot be told from their node. */
function isOnPodNetwork(party: Party): party is KubeObject {
  return typeof party !== 'string' && party.spec?.hostNetwork !== true;
}

/** Whether policies do not apply: a pod always reaches itself, and a node and its pods reach each other, for probes. */
function isNear(from: Party, to: Party): boolean {
  if (!isOnPodNetwork(from)) return isOnPodNetwork(to) && isNodeOf(to, from);
  return isOnPodNetwork(to) ? keyOf(from) === keyOf(to) : isNodeOf(from, to);
}

function isNodeOf(pod: KubeObject, other: Party): boolean {
  if (typeof other !== 'string') return pod.spec?.nodeName !== undefined && pod.spec.nodeName === other.spec?.nodeName;
  const { hostIP, hostIPs = [] } = pod.status ?? {};
  return hostIP === other || hostIPs.some(({ ip }: { ip: string }) => ip === other);
}

function isPeer(peer: IpBlock | PodPeer, party: Party, own: string, world: PolicyWorld): boolean {
  if ('cidr' in peer) {
    return addressesOf(party).some((ip) => peer.cidr.has(ip) && !peer.except.some((range) => range.has(ip)));
  }
  if (!isOnPodNetwork(party)) return false;
  const { namespace = '', labels } = party.metadata;
  const isThere =
    peer.namespaces === null ? namespace === own : matchesLabels(peer.namespaces, world.namespaceLabels(namespace));
  return isThere && matchesLabels(peer.pods, labels);
}

function addressesOf(party: Party): readonly string[] {
  if (typeof party === 'string') return [party];
  const { podIP = '', podIPs } = party.status ?? {};
  return podIPs?.map(({ ip }: { ip: string }) => ip) ?? [podIP];
}

function isPort(wanted: PolicyPort, to: Party, port: number, protocol: string): boolean {
  if (wanted.protocol !== protocol) return false;
  if (wanted.port === undefined) return true;
  if (typeof wanted.port === 'string') return isOnPodNetwork(to) && namedPort(to, wanted.port, protocol) === port;
  return port >= wanted.port && port <= (wanted.endPort ?? wanted.port);
}
