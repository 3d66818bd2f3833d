import type { Logger } from '../../../base/util/log.js';
import {
  clusterVersionOf,
  compareVersions,
  ETCD_VERSION,
  MIN_CLUSTER_VERSION,
  OLDEST_VERSION,
} from '../../../base/util/versions.js';
import { ClusterVersionSetRequest, DowngradeInfoSetRequest, InternalKind } from '../../../base/wire/index.js';
import type { PeerHub } from '../../peer/index.js';
import type { Raft } from '../../raft/index.js';
import type { Completion } from '../api.js';
import type { ClusterVersion } from '../state/cluster-version.js';
import type { Membership } from '../state/membership.js';

export interface VersionMonitorParts {
  readonly log: Logger;
  readonly raft: Raft;
  readonly backend: { readonly appliedIndex: number };
  readonly hub: Pick<PeerHub, 'versionOf' | 'activeSince' | 'runsEtcd'>;
  readonly membership: Pick<Membership, 'all' | 'removed'>;
  readonly clusterVersion: ClusterVersion;
  readonly proposer: { propose(kind: number, body: Buffer, done: Completion<unknown>): void };
}

/** Leader: decides the cluster's version, and ends a downgrade (DESIGN.md, "Versions"). */
export class VersionMonitor {
  readonly #parts: VersionMonitorParts;
  readonly #max: string | null;
  #isProposing = false;
  #hasSaid = false;
  readonly #proposed: Completion<unknown>;

  /** @param max the highest version to decide on; null: our own */
  constructor(parts: VersionMonitorParts, max: string | null) {
    this.#parts = parts;
    this.#max = max;
    const over = (): void => {
      this.#isProposing = false;
    };
    this.#proposed = { ok: over, fail: over };
  }

  tick(): void {
    const { raft, backend, clusterVersion } = this.#parts;
    if (!raft.isLeader || this.#isProposing) return;
    // Entries of earlier terms that are not applied yet may hold a decision. Term 1 has only the first members.
    if (raft.term > 2 && raft.termAt(Math.min(backend.appliedIndex + 1, raft.lastIndex)) !== raft.term) return;
    const wanted = this.#wanted();
    if (wanted !== null && wanted !== clusterVersion.decided) {
      this.#isProposing = true;
      this.setVersion(wanted, this.#proposed);
    } else if (this.#isDowngraded()) {
      this.#isProposing = true;
      this.setDowngrade(null, this.#proposed);
    }
  }

  /**
   * Drops the log's first entry once the version was lowered, as every restart does. A new member then gets a snapshot, and
   * not the entry that set the higher version, at which an older etcd would end.
   */
  turnEnded(): void {
    const { raft, clusterVersion } = this.#parts;
    if (clusterVersion.wasLowered && raft.appliedIndex > 0) raft.compact(1);
  }

  setVersion(ver: string, done: Completion<unknown>): void {
    this.#parts.proposer.propose(InternalKind.CLUSTER_VERSION_SET, ClusterVersionSetRequest.encode({ ver }), done);
  }

  /** @param target null ends the downgrade */
  setDowngrade(target: string | null, done: Completion<unknown>): void {
    const body = DowngradeInfoSetRequest.encode({ enabled: target !== null, ver: target ?? '' });
    this.#parts.proposer.propose(InternalKind.DOWNGRADE_INFO_SET, body, done);
  }

  /** Whether a member was last seen as a Keel that reports 3.6. It would end at an entry of `setDowngrade`, at every start. */
  hasOlderKeel(): boolean {
    const { hub, membership } = this.#parts;
    return membership.all().some(({ id }) => !hub.runsEtcd(id) && compareVersions(hub.versionOf(id) ?? '', '3.7') < 0);
  }

  /** Highest version that all members and the flag allow; null while a member is away, which may return as another. */
  highest(): string | null {
    const versions = this.#versions();
    return versions.every((version) => version !== null) ? clusterVersionOf(versions, this.#max) : null;
  }

  /** @returns null to leave the version as it is */
  #wanted(): string | null {
    const { decided, downgradeTo } = this.#parts.clusterVersion;
    const highest = this.highest();
    if (decided === null || decided === MIN_CLUSTER_VERSION) {
      // The minimum is etcd's choice while a member is unknown: no etcd joins a cluster that has no version.
      const { hub, membership } = this.#parts;
      const hasEtcd = membership.all().some(({ id }) => hub.runsEtcd(id) && hub.activeSince(id) >= 0);
      return highest ?? (hasEtcd ? MIN_CLUSTER_VERSION : null);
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
   * Whether rising closes no way back that the user may want. Keel opens no folder of etcd, so a cluster that has come from
   * etcd has removed members. No release of Keel begins a cluster at 3.5 unasked.
   */
  #mayRise(decided: string): boolean {
    if (this.#max !== null) return true;
    return this.#parts.membership.removed.length === 0 && compareVersions(decided, OLDEST_VERSION) > 0;
  }

  /**
   * Whether an etcd runs the target of the downgrade, and so holds the version down by itself. etcd waits for all members,
   * but lets no other join meanwhile, and an etcd takes the place of a Keel only by joining.
   */
  #isDowngraded(): boolean {
    const { decided, downgradeTo } = this.#parts.clusterVersion;
    if (downgradeTo === null || decided !== downgradeTo || this.hasOlderKeel()) return false;
    return this.#versions().some((version) => version !== null && compareVersions(version, downgradeTo) === 0);
  }

  /** Versions of the members; null for those that are not connected. */
  #versions(): (string | null)[] {
    const { raft, hub, membership } = this.#parts;
    return membership.all().map(({ id }) => {
      if (id === raft.id) return ETCD_VERSION;
      return hub.activeSince(id) < 0 ? null : hub.versionOf(id);
    });
  }
}
