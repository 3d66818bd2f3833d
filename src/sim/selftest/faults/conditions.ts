import type { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';

/** State of machines and lines at one moment, and the progress that it allows. Does not look at who leads. */
export class Conditions {
  /** Members that run, have a working disk, and can talk to another such member. */
  readonly active: readonly SimNode[];
  /** Active members that can talk to all others, and so to any leader. */
  readonly reachable: readonly SimNode[];
  readonly #cluster: SimCluster;
  readonly #electionMinUs: number;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#electionMinUs = 1000 * Math.min(...cluster.nodes.map((node) => node.config.electionMs));
    const working = cluster.nodes.filter((node) => this.#runs(node) && !node.diskHangs);
    this.active = working.filter((a) => working.length === 1 || working.some((b) => a !== b && this.#talk(a, b)));
    this.reachable = this.active.filter((a) => this.active.every((b) => this.#talk(a, b)));
  }

  /** Text that changes whenever a member begins or ceases to be active. */
  get key(): string {
    return this.active.map((node) => `${node.name}.${node.lives}`).join();
  }

  /**
   * Whether some undamaged voters are near each other, and a majority in the configuration of each. A member that lags
   * counts by an old one.
   */
  get hasQuorum(): boolean {
    const votes = ({ member }: SimNode): boolean => member?.configuration.voters.includes(member.memberId) === true;
    const sound = this.active.filter((node) => votes(node) && !node.rotten && !node.leaving);
    return sound.some((first) => {
      const group = [first];
      for (const node of sound) if (node !== first && group.every((other) => this.near(node, other))) group.push(node);
      const ids = group.map((node) => node.member?.memberId);
      return group.every(({ member }) => {
        const voters = member?.configuration.voters ?? [];
        return 2 * voters.filter((id) => ids.includes(id)).length > voters.length;
      });
    });
  }

  /** Members without pre-vote that the others hear, and that may not hear the leader: they depose one after the other. */
  get disruptors(): SimNode[] {
    const { net, nodes } = this.#cluster;
    return nodes.filter(
      (a) =>
        !a.config.preVote &&
        this.#runs(a) &&
        this.active.some((b) => a !== b && !net.isCut(a.name, b.name)) &&
        this.active.some((b) => !this.near(a, b)),
    );
  }

  /** Whether a round trip between two members takes at most half an election timeout. */
  near(a: SimNode, b: SimNode): boolean {
    return a === b || (this.#talk(a, b) && 2 * this.#roundTripUs(a, b) <= this.#electionMinUs);
  }

  /** Longest round trip between active members, in µs. */
  get roundTripUs(): number {
    return Math.max(0, ...this.#pairs().map(([a, b]) => this.#roundTripUs(a, b)));
  }

  /** Bandwidth of the thinnest line between active members. */
  get bytesPerSecond(): number {
    const { net } = this.#cluster;
    return Math.min(...this.#pairs().map(([a, b]) => net.lineOf(a.name, b.name)?.shape.bytesPerSecond ?? Infinity));
  }

  /** Longest look-up of an active member's name, in µs. */
  get lookUpUs(): number {
    const times = this.active.map((node) => this.#cluster.net.nameDelayUs(node.name));
    return Math.max(0, ...times.filter(Number.isFinite));
  }

  #pairs(): [SimNode, SimNode][] {
    return this.active.flatMap((a) =>
      this.active.filter((b) => a !== b && this.#talk(a, b)).map((b): [SimNode, SimNode] => [a, b]),
    );
  }

  #runs(node: SimNode): boolean {
    return node.up && !node.paused && !this.#cluster.net.hasVanished(node.name);
  }

  #talk(a: SimNode, b: SimNode): boolean {
    return a === b || (this.#reaches(a.name, b.name) && this.#reaches(b.name, a.name));
  }

  #reaches(from: string, to: string): boolean {
    const { net } = this.#cluster;
    return net.hasRoute(from, to) && !net.isSwamped(from, to) && Number.isFinite(net.nameDelayUs(to));
  }

  #roundTripUs(a: SimNode, b: SimNode): number {
    const { net } = this.#cluster;
    return net.worstDelayUs(a.name, b.name) + net.worstDelayUs(b.name, a.name);
  }
}
