import type { Rng } from '../../../base/util/rng.js';
import type { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import type { LogRevision, Subject } from '../../history/index.js';
import type { Rule } from '../../history/rules.js';
import type { SimOptions } from '../options.js';
import type { ClientPort } from './client-port.js';
import type { History } from './history.js';

/** State that all clients of a run share. */
export interface Workload {
  readonly options: SimOptions;
  readonly cluster: SimCluster;
  readonly port: ClientPort;
  readonly history: History;
  /** Whether the faults are held for the check of progress: the load is steady, and members do not change. */
  holding: boolean;
  /** Whether clients must not begin new operations. */
  stopping: boolean;
  /** Returns all revisions from 2 on, as the cluster has applied them. */
  log(): readonly LogRevision[];
  /** Returns the number of leaders elected so far. */
  leaderChanges(): number;
  /** Reports a violation. */
  report(rule: Rule, message: string, subjects?: Subject[]): void;
  /** Whether a lease exists, as the cluster has applied it. */
  hasLease(id: bigint): boolean;
  /** Returns the current compact revision. */
  compactRevision(): number;
  /** Newest revision that any client has seen. */
  seenRevision: number;
  /** Called with the key of each write once a client gets its acknowledgement. */
  readonly writeListeners: ((key: string) => void)[];
}

/** Picks a node that was not removed, other than `not` if there is one. */
export function pickNode({ cluster }: Workload, rng: Rng, not: SimNode | null = null): SimNode {
  const left = cluster.nodes.filter((node) => !node.gone);
  const nodes = left.length > 0 ? left : cluster.nodes;
  const node = rng.pick(nodes);
  if (node !== not || nodes.length === 1) return node;
  return nodes[(nodes.indexOf(node) + 1) % nodes.length] as SimNode;
}
