import type { Rng } from '../../../../base/util/rng.js';
import type { Completion, Member } from '../../../../store/server/index.js';
import type { ClusterOptions } from '../../../env/cluster.js';
import { SimCluster } from '../../../env/cluster.js';
import type { LineShape } from '../../../env/net/net-line.js';
import type { SimNode } from '../../../env/node.js';
import type { Stutter } from '../../faults/degraded.js';
import { CLEAR_LINE, stutterFor } from '../../faults/degraded.js';
import { FaultScene } from '../../faults/scene.js';
import { send } from '../../workload/requests.js';
import { HarnessFailure } from '../harness.js';

/** What is wrong with a machine: all its lines, or its process. */
export type Degradation = Partial<LineShape> | Stutter;

const CALL_EVERY_MS = 200;

/** A cluster with a light load, in which machines are degraded for minutes. It judges by terms and calls alone. */
export class HandOverHarness {
  readonly cluster: SimCluster;
  readonly scene: FaultScene;
  readonly rng: Rng;
  /** Members whose calls may fail for now. */
  readonly cutOff = new Set<SimNode>();
  /** The size of the values that the load writes. */
  valueBytes = 10;
  #failure: string | null = null;

  constructor(rng: Rng, options: Omit<ClusterOptions, 'seed'> = {}) {
    this.rng = rng;
    this.cluster = new SimCluster({ seed: rng.u32(), size: rng.pick([3, 3, 5]), ...options });
    this.scene = new FaultScene(this.cluster, () => {});
    this.cluster.startAll();
    this.cluster.run(30_000, () => this.cluster.nodes.every(({ ready }) => ready));
    this.run(rng.between(1000, 5000));
  }

  get leader(): SimNode {
    const leads = ({ member }: SimNode): boolean =>
      member?.inside.raft.isLeader === true && member.raftTerm === this.term;
    if (!this.cluster.nodes.some(leads)) this.cluster.run(5000, () => this.cluster.nodes.some(leads));
    const leader = this.cluster.nodes.find(leads);
    if (leader === undefined) throw new HarnessFailure('no member leads');
    return leader;
  }

  get followers(): SimNode[] {
    return this.scene.others([this.leader]);
  }

  get term(): number {
    return Math.max(...this.cluster.members().map(({ raftTerm }) => raftTerm));
  }

  degrade(node: SimNode, how: Degradation, forMs = 3_600_000): void {
    const { scene } = this;
    if ('stopMs' in how) stutterFor(scene, node, how, forMs);
    else scene.shape(scene.pairs([node], scene.others([node])), { ...CLEAR_LINE, ...how }, forMs);
  }

  /** Begins a call that must not fail. */
  call<T>(node: SimNode, what: (member: Member, done: Completion<T>) => void): void {
    const fail = (err: Error): void => {
      this.#failure ??= `a call at ${node.name} fails: ${err.message}`;
    };
    node.enter((member) => what(member, { ok: () => {}, fail }));
  }

  /** Runs the load. No call may fail, nor may any member at any moment refuse the calls that require a leader. */
  run(ms: number): void {
    const nodes = this.cluster.nodes.filter((node) => node.ready && !this.cutOff.has(node));
    const hasFailed = (): boolean => {
      const refusing = nodes.find(({ member }) => !member?.hasLeader);
      if (refusing !== undefined)
        this.#failure ??= `${refusing.name} ${refusing.failure?.stack ?? 'says that it has no leader'}`;
      return this.#failure !== null;
    };
    const put = { kind: 'put', key: 'k', value: 'v'.repeat(this.valueBytes), lease: '0', prev: false } as const;
    const get = { kind: 'range', key: 'k', rangeEnd: '', revision: 0, serializable: false } as const;
    for (let left = ms; left > 0; left -= CALL_EVERY_MS) {
      for (const op of [put, get]) this.call(this.rng.pick(nodes), (member, done) => send(member, op, done));
      this.cluster.run(CALL_EVERY_MS, hasFailed);
      if (this.#failure !== null) throw new HarnessFailure(this.#failure);
    }
  }

  mustRest(ms = 40_000): void {
    const { term } = this;
    this.run(ms);
    if (this.term !== term)
      throw new HarnessFailure(`leadership does not rest: the term has risen from ${term} to ${this.term}`);
  }

  /** Checks that one change of leader within `ms` takes leadership away from these members. */
  mustMoveFrom(nodes: readonly SimNode[], ms = 20_000): void {
    const { term } = this;
    this.run(ms);
    if (nodes.includes(this.leader)) throw new HarnessFailure(`${this.leader.name} leads after ${ms} ms`);
    if (this.term !== term + 1) throw new HarnessFailure(`the hand-over took ${this.term - term} terms`);
  }
}
