import { compareVersions, ETCD_VERSION, minorPlus } from '../../../base/release/versions.js';
import { ClusterVersionSetRequest, decodeInternalRequest, InternalKind } from '../../../base/wire/index.js';
import type { Member } from '../../../store/server/index.js';
import { AS_ROOT } from '../../caller.js';
import type { SimCluster } from '../../env/cluster.js';
import type { SimOptions } from '../options.js';
import type { Oracle } from './oracle.js';

const RULE = 'I21 cluster version';
const NEWEST = minorPlus(ETCD_VERSION, 0);
const OLDER = minorPlus(ETCD_VERSION, -1);
const LEARNER_URL = 'http://never-started:2380';
const IGNORE = { ok: () => {}, fail: () => {} };
/** Time for an election and a decision, in election timeouts. */
const TIMEOUTS_MAX = 30;

/**
 * I21: a cluster that serves gets a version even while a member has never been seen, since no etcd joins a cluster without one.
 * The version never falls, is never above that of a member, and in the end is the highest that all members allow.
 */
export class Versions {
  readonly #cluster: SimCluster;
  readonly #oracle: Oracle;
  readonly #options: SimOptions;
  /** Peer URL of the member that plays an older release. It is the last one, which may start late. */
  readonly #olderUrl: string | null = null;
  #olderId: bigint | null = null;
  #decided: string | null = null;

  constructor(cluster: SimCluster, oracle: Oracle, options: SimOptions) {
    this.#cluster = cluster;
    this.#oracle = oracle;
    this.#options = options;
    oracle.onCommitted = (data) => this.#committed(data);
    if (!options.olderMember) return;
    const { config } = cluster.nodes.at(-1)!;
    this.#olderUrl = config.advertisePeerUrls[0]!;
    // The limit makes it decide as the older release would when it leads.
    Object.assign(config, { clusterVersionMax: OLDER });
  }

  /** Makes a member that has just opened see the older member's version. */
  attach(member: Member): void {
    if (member.config.advertisePeerUrls[0] === this.#olderUrl) this.#olderId = member.memberId;
    const { hub } = member.inside;
    const versionOf = hub.versionOf.bind(hub);
    hub.versionOf = (id) => versionOf(id) && (id === this.#olderId ? OLDER : versionOf(id));
  }

  /** Starts the members of a new cluster, in the way that the seed has drawn. */
  begin(failed: () => boolean): void {
    const { nodes } = this.#cluster;
    const { beginning } = this.#options;
    if (beginning === 'together') return this.#cluster.startAll();
    const late = nodes.length >= 3 ? nodes.at(-1) : undefined;
    for (const node of nodes) if (node !== late) node.start();
    if (beginning === 'early-learner') {
      this.#cluster.run(this.#limitMs, () => failed() || this.#cluster.leader()?.ready === true);
      const request = { peerUrls: [LEARNER_URL], isLearner: true };
      this.#cluster.leader()?.enter((member) => member.memberAdd(request, AS_ROOT, IGNORE));
    }
    this.#await(failed, 'a member is missing at the first start', (version) => version !== null);
    late?.start();
    if (beginning === 'early-learner') this.#removeLearner(failed);
  }

  /** Checks the version once all faults are healed. */
  end(failed: () => boolean): void {
    const older = this.#olderId;
    // Once the older member is removed, the version stays as it was: a cluster that has lost a member does not rise unasked.
    const allowed = older === null ? [NEWEST] : this.#oracle.isRemoved(older) ? [OLDER, NEWEST] : [OLDER];
    this.#await(failed, 'all members are connected', (version) => allowed.includes(version ?? ''));
  }

  #committed(data: Buffer): void {
    const { kind, body } = decodeInternalRequest(data);
    if (kind !== InternalKind.CLUSTER_VERSION_SET) return;
    const { ver } = ClusterVersionSetRequest.decode(body);
    const hasOlder = this.#olderUrl !== null && (this.#olderId === null || !this.#oracle.isRemoved(this.#olderId));
    if (hasOlder && compareVersions(ver, OLDER) > 0) {
      this.#oracle.report(RULE, `${ver} was decided, and a member runs ${OLDER}`);
    } else if (this.#decided !== null && compareVersions(ver, this.#decided) < 0) {
      this.#oracle.report(RULE, `${ver} was decided after ${this.#decided}, and nobody asked for a downgrade`);
    }
    this.#decided = ver;
  }

  #await(failed: () => boolean, when: string, isRight: (version: string | null) => boolean): void {
    const wrong = () =>
      this.#cluster.nodes.find(
        ({ up, leaving, member }) => up && !leaving && !isRight(member?.inside.clusterVersion.decided ?? null),
      );
    for (let ms = 0; ms < this.#limitMs && !failed() && wrong() !== undefined; ms += 100)
      this.#cluster.run(100, failed);
    const node = wrong();
    if (node === undefined || failed()) return;
    this.#oracle.report(RULE, `${when}, and ${node.name} stays at ${node.member?.clientVersion.cluster}`);
  }

  #removeLearner(failed: () => boolean): void {
    for (let left = TIMEOUTS_MAX; left > 0 && !failed(); left--) {
      this.#cluster.run(this.#limitMs / TIMEOUTS_MAX, failed);
      const leader = this.#cluster.leader();
      const learner = leader?.member?.members().find(({ isLearner }) => isLearner);
      if (learner !== undefined) leader?.enter((member) => member.memberRemove(learner.id, AS_ROOT, IGNORE));
      else if (leader !== null) return;
    }
  }

  get #limitMs(): number {
    return TIMEOUTS_MAX * Math.max(...this.#cluster.nodes.map(({ config }) => config.electionMs));
  }
}
