import { ConfChangeType } from '../../../../base/wire/index.js';
import type { Member } from '../../../../store/server/index.js';
import type { SimCluster } from '../../../env/cluster.js';
import type { SimNode } from '../../../env/node.js';
import type { Oracle } from '../../invariants/oracle.js';
import type { List } from './fleet.js';

export const RULE = 'I26 member list';
/** Time for which a leader may act on a list that its file no longer has, µs. It covers the timeouts of its requests. */
const ACTING_US = 20_000_000;
/** Time without a leader that counts as a lost quorum, in election timeouts. */
const LEADERLESS_TIMEOUTS = 15;

/** I26: only one cluster serves, no member is removed that every recent list names, and a change does not cost the quorum. */
export class ListChecks {
  /** Whether the quorum may be lost, because of other faults or of a list that is beyond the limits of the design. */
  mayLoseQuorum: boolean;
  readonly #cluster: SimCluster;
  readonly #oracle: Oracle;
  readonly #hasFaults: boolean;
  /** The last time at which each list was in any machine's file. */
  readonly #seenAt = new Map<List, number>();
  readonly #machines = new Map<bigint, SimNode>();
  #clusterId: bigint | null = null;
  #ledAt = 0;

  constructor(cluster: SimCluster, oracle: Oracle, hasFaults: boolean) {
    this.#cluster = cluster;
    this.#oracle = oracle;
    this.#hasFaults = hasFaults;
    this.mayLoseQuorum = hasFaults;
  }

  attach(node: SimNode, member: Member): void {
    this.#clusterId ??= member.clusterId;
    if (member.clusterId !== this.#clusterId) this.#oracle.report(RULE, `${node.name} has founded a second cluster`);
    this.#machines.set(member.memberId, node);
    const { raft } = member.inside;
    const propose = raft.proposeConfChange.bind(raft);
    raft.proposeConfChange = (change) => {
      if (change.type === ConfChangeType.REMOVE_NODE) this.#checkRemoval(node, change.nodeId);
      return propose(change);
    };
  }

  #checkRemoval(leader: SimNode, id: bigint): void {
    const since = this.#cluster.engine.now - ACTING_US;
    const node = this.#machines.get(id);
    if (node === undefined || node.lostIds.has(id) || leader.stalledSince(since)) return;
    const record = this.#oracle.members.find((one) => one.id === id);
    // A learner may not have published its name yet, and is then known by its URL alone.
    const names = (list: List): boolean =>
      record?.isLearner === false ? list.has(node.name) : list.get(node.name) === record?.peerUrls[0];
    const recent = [...this.#seenAt].flatMap(([list, at]) => (at >= since && list.size > 0 ? [list] : []));
    if (recent.every(names))
      this.#oracle.report(RULE, `${leader.name} removes ${node.name}, which every recent list names`);
  }

  /** Returns the machines of the committed voters. */
  voters(): SimNode[] {
    return this.#oracle.members.flatMap(({ id, isLearner }) => (isLearner ? [] : (this.#machines.get(id) ?? [])));
  }

  /** A list that stops all serving voters at once looks to them like an empty one, even if it starts another voter. */
  beforeChange(list: List): void {
    if (!this.voters().some(({ name, ready, gone }) => ready && !gone && list.has(name))) this.mayLoseQuorum = true;
  }

  /** @param files the lists that are in the machines' files now */
  poll(files: readonly List[], isSettled: boolean): void {
    const { engine, nodes } = this.#cluster;
    for (const list of files) this.#seenAt.set(list, engine.now);
    if (this.voters().every(({ gone }) => gone)) this.mayLoseQuorum = true;
    else if (isSettled) this.mayLoseQuorum = this.#hasFaults;
    if (this.mayLoseQuorum || this.#cluster.leader() !== null) this.#ledAt = engine.now;
    const limitMs = LEADERLESS_TIMEOUTS * Math.max(...nodes.map(({ config }) => config.electionMs));
    if (engine.now - this.#ledAt > limitMs * 1000)
      this.#oracle.report(RULE, 'a change of the list has cost the quorum');
  }
}
