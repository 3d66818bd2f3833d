import type { Rng } from '../../../base/util/rng.js';
import type { SimCluster } from '../../env/cluster.js';
import type { LineShape } from '../../env/net/net-line.js';
import type { SimNode } from '../../env/node.js';
import type { LostLog } from './lost-log.js';
import type { RaftEvent } from './raft-events.js';
import { mayStillDiverge } from './skew-row.js';

/** Interval and number of the looks for a condition that a fault waits for. */
const LOOK_MS = 5;
const LOOKS = 3000;

/** Access of faults to the cluster, with helpers for effects that end by themselves. */
export class FaultScene {
  readonly cluster: SimCluster;
  /** Writes a line to the timeline. */
  readonly note: (text: string) => void;
  /** Members that clients cannot reach. */
  readonly cutFromClients = new Set<string>();
  /** Members that have been started on an old copy. */
  readonly lostLogs = new Map<SimNode, LostLog>();
  /** Virtual time in µs until which a conf-race runs. */
  racesUntil = 0;
  /** Whether the load has ended: faults neither begin nor end any more. */
  over = false;
  readonly #aims = new Set<{ event: RaftEvent; skip: number; hit: (node: SimNode) => void }>();

  constructor(cluster: SimCluster, note: (text: string) => void) {
    this.cluster = cluster;
    this.note = note;
  }

  /** Calls `fn` after `ms` virtual ms, unless the load has ended by then. */
  later(ms: number, fn: () => void): void {
    this.cluster.engine.schedule(ms * 1000, () => {
      if (!this.over) fn();
    });
  }

  /** Calls `then` as soon as a condition holds, unless that takes too long or the load ends. */
  when(isDue: () => boolean, then: () => void, looks = LOOKS): void {
    if (isDue()) then();
    else if (looks > 0) this.later(LOOK_MS, () => this.when(isDue, then, looks - 1));
  }

  /** Lets `skip` such events pass, and calls `hit` in the middle of the next one. */
  aim(event: RaftEvent, skip: number, hit: (node: SimNode) => void): void {
    this.#aims.add({ event, skip, hit });
  }

  happened(event: RaftEvent, node: SimNode): void {
    for (const aim of this.#aims) {
      if (aim.event !== event || aim.skip-- > 0) continue;
      this.#aims.delete(aim);
      aim.hit(node);
    }
  }

  /** Starts a member after `ms`, if it is down then. */
  restart(node: SimNode, ms: number): void {
    this.later(ms, () => {
      if (node.up) return;
      this.note(`${node.name} starts`);
      node.start();
    });
  }

  others(some: readonly SimNode[]): SimNode[] {
    return this.cluster.nodes.filter((node) => !some.includes(node));
  }

  /** Returns both directions of every link between two groups. */
  pairs(a: readonly SimNode[], b: readonly SimNode[]): [string, string][] {
    return a.flatMap((x) =>
      b.flatMap((y): [string, string][] => [
        [x.name, y.name],
        [y.name, x.name],
      ]),
    );
  }

  cut(pairs: readonly [string, string][], forMs: number): void {
    const { net } = this.cluster;
    for (const [from, to] of pairs) net.cut(from, to);
    this.later(forMs, () => {
      for (const [from, to] of pairs) net.heal(from, to);
    });
  }

  /** Gives directions a shape for a while. */
  shape(pairs: readonly [string, string][], shape: LineShape, forMs: number): void {
    const { net } = this.cluster;
    for (const [from, to] of pairs) net.shape(from, to, shape);
    this.later(forMs, () => {
      // A later fault may have given it another shape.
      for (const [from, to] of pairs) if (net.lineOf(from, to)?.shape === shape) net.shape(from, to, null);
    });
  }

  /** Keeps a member away for a while, and drops the messages to it, so that it has to catch up. */
  keepAway(node: SimNode, forMs: number): void {
    const others = this.others([node]);
    this.cut(this.pairs([node], others), forMs);
    for (const other of others) this.cluster.net.breakConns(node.name, other.name);
  }

  /** Whether a majority is left if this member vanishes or loses its disk too. Without one, little else is tested. */
  mayLose(node: SimNode): boolean {
    const { net } = this.cluster;
    const nodes = this.cluster.nodes.filter((other) => !other.gone);
    const isLost = (other: SimNode): boolean => net.hasVanished(other.name) || other.diskHangs;
    return !isLost(node) && 2 * (nodes.filter(isLost).length + 1) < nodes.length;
  }

  /** Cuts and heals links repeatedly. */
  flap(pairs: readonly [string, string][], leftMs: number, rng: Rng): void {
    if (leftMs <= 0) return;
    const down = rng.between(10, 700);
    this.cut(pairs, down);
    const next = down + rng.between(10, 700);
    this.later(next, () => this.flap(pairs, leftMs - next, rng));
  }

  /**
   * Whether a member's disk may be damaged. At most one member per run may be, in a cluster of at least three that does
   * not change: a quorum must stay undamaged. While a skew lasts none may be: a snapshot can pass the skew on, and then
   * it is the third member that rebuilds its store.
   */
  mayDamage(node: SimNode): boolean {
    const { nodes } = this.cluster;
    return (
      !this.cluster.changing &&
      !mayStillDiverge(this.cluster) &&
      nodes.length >= 3 &&
      !nodes.some((other) => (other.rotten || other.rejoins) && other !== node)
    );
  }
}
