import {
  clusterVersionOf,
  compareVersions,
  ETCD_VERSION,
  MIN_CLUSTER_VERSION,
  OLDEST_VERSION,
} from '../../../base/release/versions.js';
import type { Clock } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import {
  ClusterVersionSetRequest,
  DowngradeInfoSetRequest,
  encodeInternalRequest,
  InternalKind,
} from '../../../base/wire/index.js';
import type { PeerHub } from '../../peer/index.js';
import type { Raft } from '../../raft/index.js';
import type { Completion } from '../api.js';
import type { MemberConfig } from '../config.js';
import type { RequestIds } from '../ids.js';
import type { ClusterVersion } from '../state/cluster-version.js';
import type { Membership } from '../state/membership.js';
import type { Propose } from '../state/results.js';

export interface VersionMonitorParts {
  readonly log: Logger;
  readonly clock: Clock;
  readonly ids: RequestIds;
  readonly raft: Raft;
  readonly backend: { readonly appliedIndex: number };
  readonly hub: Pick<PeerHub, 'versionOf' | 'activeSince' | 'runsEtcd'>;
  readonly membership: Pick<Membership, 'all' | 'removed'>;
  readonly clusterVersion: ClusterVersion;
  /** This member's data directory was etcd's. */
  readonly wasImported: boolean;
  readonly proposer: { readonly open: boolean; readonly propose: Propose };
}

/** Leader: decides the cluster's version, and ends a downgrade (DESIGN.md, "Versions"). */
export class VersionMonitor {
  readonly #parts: VersionMonitorParts;
  readonly #max: string | null;
  readonly #electionMs: number;
  /** Log position of this member's last decision. */
  #proposed = { term: 0, index: 0 };
  /** When this member, as leader of a cluster without a version, first found another member disconnected; ms, monotonic. */
  #missingSince: number | null = null;
  #hasSaid = false;

  constructor(parts: VersionMonitorParts, config: Pick<MemberConfig, 'clusterVersionMax' | 'electionMs'>) {
    this.#parts = parts;
    this.#max = config.clusterVersionMax;
    this.#electionMs = config.electionMs;
  }

  tick(): void {
    const { raft, backend, clusterVersion, proposer } = this.#parts;
    if (!raft.isLeader || !proposer.open) return;
    if (this.#proposed.term === raft.term && this.#proposed.index > backend.appliedIndex) return;
    // Wait until the entries of earlier terms are applied, since they may hold a decision. Term 1 only adds the first members.
    if (raft.term > 2 && raft.log.term(Math.min(backend.appliedIndex + 1, raft.lastIndex)) !== raft.term) return;
    const wanted = this.#wanted();
    if (wanted !== null && wanted !== clusterVersion.decided) {
      this.#proposeHere(InternalKind.CLUSTER_VERSION_SET, ClusterVersionSetRequest.encode({ ver: wanted }));
    } else if (this.#isDowngraded()) {
      this.#proposeHere(InternalKind.DOWNGRADE_INFO_SET, DowngradeInfoSetRequest.encode({ enabled: false, ver: '' }));
    }
  }

  /** Never forwards: the next leader may have decided otherwise by the time the entry reaches it. */
  #proposeHere(kind: number, body: Buffer): void {
    const { raft, ids } = this.#parts;
    if (raft.propose([encodeInternalRequest(ids.full(ids.next()), '', 0, kind, body)]) !== 'accepted') return;
    this.#proposed = { term: raft.term, index: raft.lastIndex };
  }

  /**
   * Drops the log's first entry once the version was lowered, as every restart does. A new member then gets a snapshot, and
   * not the entry that set the higher version, which would crash an older etcd.
   */
  turnEnded(): void {
    const { raft, clusterVersion } = this.#parts;
    if (clusterVersion.wasLowered && raft.appliedIndex > 0) raft.compact(1);
    // The first version does not wait for a tick, since a script may add a member as soon as this one serves.
    if (clusterVersion.decided === null) this.tick();
  }

  setVersion(ver: string, done: Completion<unknown>): void {
    this.#parts.proposer.propose(InternalKind.CLUSTER_VERSION_SET, ClusterVersionSetRequest.encode({ ver }), done);
  }

  /** @param target null ends the downgrade */
  setDowngrade(target: string | null, done: Completion<unknown>): void {
    const body = DowngradeInfoSetRequest.encode({ enabled: target !== null, ver: target ?? '' });
    this.#parts.proposer.propose(InternalKind.DOWNGRADE_INFO_SET, body, done);
  }

  /** Whether a member was last seen as a Keel that reports 3.6. An entry of `setDowngrade` would crash it at every start. */
  hasOlderKeel(): boolean {
    const { hub, membership } = this.#parts;
    return membership.all().some(({ id }) => !hub.runsEtcd(id) && compareVersions(hub.versionOf(id) ?? '', '3.7') < 0);
  }

  /** Highest version that all members and the flag allow; null while a member is disconnected, since it may return with another version. */
  highest(): string | null {
    const versions = this.#versions();
    return versions.every((version) => version !== null) ? clusterVersionOf(versions, this.#max) : null;
  }

  /** @returns null to leave the version as it is */
  #wanted(): string | null {
    const { decided, downgradeTo } = this.#parts.clusterVersion;
    const highest = this.highest();
    if (decided === null || decided === MIN_CLUSTER_VERSION) {
      return highest ?? (this.#hasWaitedEnough() ? MIN_CLUSTER_VERSION : null);
    }
    if (downgradeTo !== null) {
      const isKnown = compareVersions(downgradeTo, OLDEST_VERSION) >= 0;
      return isKnown && compareVersions(downgradeTo, decided) < 0 ? downgradeTo : null;
    }
    if (highest === null || compareVersions(highest, decided) <= 0 || this.#mayRise(decided)) return highest;
    if (!this.#hasSaid) {
      const way = `--cluster-version-max=${highest.slice(0, -2)} on all members raises it`;
      this.#parts.log.info(`the cluster keeps its version, so that an etcd of that version can join; ${way}`, {
        'cluster-version': decided,
      });
    }
    this.#hasSaid = true;
    return null;
  }

  /**
   * Whether to decide on the minimum, which is etcd's choice while a member is unknown. That member may be an etcd, which
   * refuses to join a cluster without a version. Members that start together connect within the wait.
   */
  #hasWaitedEnough(): boolean {
    const { hub, membership, clock } = this.#parts;
    this.#missingSince ??= clock.now();
    if (clock.now() - this.#missingSince >= this.#electionMs) return true;
    return membership.all().some(({ id }) => hub.runsEtcd(id) && hub.activeSince(id) >= 0);
  }

  /**
   * Whether the version may rise without blocking a return to etcd that the user may want. A cluster that has come from etcd has imported
   * or removed members. No release of Keel begins a cluster at 3.5 unasked.
   */
  #mayRise(decided: string): boolean {
    if (this.#max !== null) return true;
    const { membership, wasImported } = this.#parts;
    return !wasImported && membership.removed.length === 0 && compareVersions(decided, OLDEST_VERSION) > 0;
  }

  /**
   * Whether some etcd runs the target version of the downgrade, and so keeps the cluster's version down by itself. etcd instead waits until
   * all members run that version, and lets no member join meanwhile. That cannot work here, since an etcd replaces a Keel only by joining.
   */
  #isDowngraded(): boolean {
    const { decided, downgradeTo } = this.#parts.clusterVersion;
    if (downgradeTo === null || decided !== downgradeTo || this.hasOlderKeel()) return false;
    return this.#versions().some((version) => version !== null && compareVersions(version, downgradeTo) === 0);
  }

  /** The members' versions, with null for each member that is not connected. */
  #versions(): (string | null)[] {
    const { raft, hub, membership } = this.#parts;
    return membership.all().map(({ id }) => {
      if (id === raft.id) return ETCD_VERSION;
      return hub.activeSince(id) < 0 ? null : hub.versionOf(id);
    });
  }
}
