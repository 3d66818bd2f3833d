/**
 * Limits how fast nodes that are not ready lose their pods. When many nodes fall silent together, the likely cause is
 * the network at the control plane, and their pods still serve. Source: Kubernetes nodes, rate limits on eviction.
 */
import type { Node } from '../../api/api-types.js';
import { conditionOf } from '../../api/conditions.js';

const EXCLUDED = 'node.kubernetes.io/exclude-disruption';
/** A zone is unhealthy if this share of its nodes is not ready, and at least this number. */
const UNHEALTHY_SHARE = 0.55;
const UNHEALTHY_MIN = 3;
/** An unhealthy zone of up to this many nodes evicts nothing. */
const SMALL_ZONE = 50;
const PAUSE_MS = 10_000;
const UNHEALTHY_PAUSE_MS = 100_000;

export function isNodeReady(node: Node): boolean {
  return conditionOf(node, 'Ready')?.status === 'True';
}

/** Whether no node is ready. The control plane is then probably cut off itself. */
export function isAllDown(nodes: readonly Node[]): boolean {
  const counted = nodes.filter(isCounted);
  return counted.length > 0 && !counted.some(isNodeReady);
}

export class EvictionPace {
  /** When each zone last began to evict the pods of a node. */
  readonly #began = new Map<string, number>();

  /**
   * Returns the nodes whose eviction may begin now, at most one of each zone.
   * @param waiting nodes that are not ready, and whose eviction has not begun
   */
  due(nodes: readonly Node[], waiting: readonly Node[], now: number): Set<Node> {
    for (const [zone, at] of this.#began) if (now - at >= UNHEALTHY_PAUSE_MS) this.#began.delete(zone);
    const firstOf = new Map<string, Node>();
    for (const node of waiting) if (!firstOf.has(zoneOf(node))) firstOf.set(zoneOf(node), node);
    const due = new Set<Node>();
    for (const [zone, node] of firstOf) {
      const pause = pauseIn(nodes.filter((each) => isCounted(each) && zoneOf(each) === zone));
      const last = this.#began.get(zone);
      if (pause !== undefined && (last === undefined || now - last >= pause)) due.add(node);
    }
    return due;
  }

  /** Records that the eviction of a node has begun. */
  begin(node: Node, now: number): void {
    this.#began.set(zoneOf(node), now);
  }
}

/** Returns the time between the evictions of two nodes of a zone in ms, or undefined if it evicts nothing. */
function pauseIn(zone: readonly Node[]): number | undefined {
  const down = zone.filter((node) => !isNodeReady(node)).length;
  // A zone that is down as a whole, while another is not, has really failed.
  if (down === zone.length || down < UNHEALTHY_MIN || down / zone.length < UNHEALTHY_SHARE) return PAUSE_MS;
  return zone.length > SMALL_ZONE ? UNHEALTHY_PAUSE_MS : undefined;
}

function isCounted({ metadata }: Node): boolean {
  return metadata.labels?.[EXCLUDED] === undefined;
}

function zoneOf({ metadata: { labels = {} } }: Node): string {
  const part = (name: string): string =>
    labels[`failure-domain.beta.kubernetes.io/${name}`] ?? labels[`topology.kubernetes.io/${name}`] ?? '';
  return `${part('region')}/${part('zone')}`;
}
