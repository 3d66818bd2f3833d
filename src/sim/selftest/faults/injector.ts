import type { Rng } from '../../../base/util/rng.js';
import type { Message, Raft } from '../../../store/raft/index.js';
import type { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import type { FaultEvent, FaultKind } from './kinds.js';
import type { RaftEvent } from './raft-events.js';
import { FAULTS, faultOf } from './registry.js';
import { FaultScene } from './scene.js';

/** Applies a list of faults to a cluster, and heals them at the end. */
export class FaultInjector {
  readonly #cluster: SimCluster;
  readonly #scene: FaultScene;
  /** Number of faults by kind, without those that found no victim. */
  readonly counts = new Map<FaultKind, number>();

  constructor(cluster: SimCluster, note: (text: string) => void) {
    this.#cluster = cluster;
    this.#scene = new FaultScene(cluster, note);
  }

  get total(): number {
    let total = 0;
    for (const count of this.counts.values()) total += count;
    return total;
  }

  /** Members that clients cannot reach. */
  get cutFromClients(): ReadonlySet<string> {
    return this.#scene.cutFromClients;
  }

  /** Whether an fsync still stalls. It outlasts `healAll`, and no check of progress may begin before it has ended. */
  get isStalling(): boolean {
    return this.#cluster.nodes.some((node) => node.diskHangs);
  }

  /** Restarts a member that stopped because it found damage, as systemd would. */
  restartDamaged(node: SimNode): void {
    this.#scene.restart(node, 1000);
  }

  start(events: readonly FaultEvent[], rng: Rng): void {
    for (const event of events) {
      this.#scene.later(event.at, () => {
        const [first, ...rest] = this.#nodes(event);
        if (first === undefined) return;
        this.counts.set(event.kind, (this.counts.get(event.kind) ?? 0) + 1);
        const names = [first, ...rest].map((node) => node.name).join(' ');
        this.#scene.note(`fault ${event.id}: ${event.kind} ${names} for ${event.forMs} ms`);
        this.#cluster.onFault?.(event.kind, names.split(' '), event.forMs);
        faultOf(event.kind).act(this.#scene, event, [first, ...rest], rng.split(event.id));
      });
    }
  }

  /** Sets off the faults that are aimed at this event. */
  happened(event: RaftEvent | null, node: SimNode): void {
    if (event !== null) this.#scene.happened(event, node);
  }

  /** Whether a message from or to a member is lost because that member runs on an old copy. */
  drops(node: SimNode, raft: Raft, message: Message): boolean {
    return this.#scene.lostLogs.get(node)?.drops(raft, message) === true;
  }

  /** Keeps members and lines as they are: faults neither begin nor end any more. */
  hold(): void {
    this.#scene.over = true;
    this.#scene.cutFromClients.clear();
    for (const node of this.#cluster.nodes) {
      node.crashAfterEvents(0, 'process');
      node.crashWhenBusy(0, 'process');
      node.crashWhenAnswers(null);
      node.whenBusy(null);
      node.disk.clearFaults();
      node.stores.clearFaults();
      for (const fault of FAULTS) fault.heal?.(node);
    }
  }

  /** Ends the faults of a machine, and starts its member if it is down. */
  revive(node: SimNode): void {
    const { net } = this.#cluster;
    net.reappear(node.name);
    net.delayName(node.name, 0);
    node.resume();
    node.releaseDisk();
    node.start();
  }

  /** Ends the faults of the line between two machines. */
  reconnect(a: SimNode, b: SimNode): void {
    const { net } = this.#cluster;
    for (const [from, to] of this.#scene.pairs([a], [b])) {
      net.shape(from, to, null);
      net.heal(from, to);
      net.unclog(from, to);
      net.unswamp(from, to);
    }
  }

  /** Ends all faults and starts members that are down. */
  healAll(): void {
    this.hold();
    const { net, nodes } = this.#cluster;
    net.healAll();
    net.unclogAll();
    for (const a of nodes) for (const b of nodes) net.shape(a.name, b.name, null);
    for (const node of nodes) this.revive(node);
  }

  #nodes(event: FaultEvent): SimNode[] {
    // If members change, the numbers refer to those that are left.
    const nodes = this.#cluster.changing ? this.#cluster.nodes.filter((node) => !node.gone) : this.#cluster.nodes;
    const found = new Set<SimNode>();
    for (const i of event.who) {
      const node = i === -1 ? this.#cluster.leader() : nodes[i % nodes.length];
      if (node != null) found.add(node);
    }
    return [...found];
  }
}
