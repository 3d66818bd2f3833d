import type { Logger } from '../../../base/util/log.js';
import { clusterVersionOf, compareVersions, ETCD_VERSION } from '../../../base/util/versions.js';
import { ClusterVersionSetRequest, InternalKind } from '../../../base/wire/index.js';
import type { PeerHub } from '../../peer/index.js';
import type { Raft } from '../../raft/index.js';
import type { Completion } from '../api.js';
import type { Membership } from './membership.js';

/** The cluster's version as applied here, major.minor.0; null: not decided yet. */
export interface ClusterVersion {
  decided: string | null;
}

export interface VersionMonitorParts {
  readonly log: Logger;
  readonly raft: Raft;
  readonly hub: PeerHub;
  readonly membership: Membership;
  readonly clusterVersion: ClusterVersion;
  readonly proposer: { propose(kind: number, body: Buffer, done: Completion<unknown>): void };
}

const CHECK_MS = 4000;

/** First version that shuts out members of etcd 3.5. */
const CLOSES_MOVE = '3.6';

/**
 * Leader: decides the cluster's version by the versions of its members, and raises it once all are upgraded. A cluster that comes
 * from etcd 3.5 keeps its version until `--cluster-version-max` allows more, so that it can move back.
 */
export class ClusterVersionMonitor {
  readonly #parts: VersionMonitorParts;
  readonly #max: string | null;
  #next = 0;
  #hasSaid = false;

  /** @param max the highest version to decide on; null: our own */
  constructor(parts: VersionMonitorParts, max: string | null) {
    this.#parts = parts;
    this.#max = max;
  }

  /** Makes the next check run at once, after this member became leader. */
  reset(): void {
    this.#next = 0;
  }

  tick(now: number): void {
    const { raft, clusterVersion, proposer, log } = this.#parts;
    if (!raft.isLeader || now < this.#next) return;
    const versions = this.#versions();
    if (versions === null) return;
    this.#next = now + CHECK_MS;
    const ver = clusterVersionOf(versions, this.#max);
    const { decided } = clusterVersion;
    if (ver === decided) return;
    if (decided !== null && this.#max === null && compareVersions(decided, CLOSES_MOVE) < 0) {
      if (!this.#hasSaid) log.info(KEPT, { 'cluster-version': decided });
      this.#hasSaid = true;
      return;
    }
    proposer.propose(InternalKind.CLUSTER_VERSION_SET, ClusterVersionSetRequest.encode({ ver }), IGNORE);
  }

  /** @returns null if a member was never connected: it may run the oldest version */
  #versions(): string[] | null {
    const { raft, hub, membership } = this.#parts;
    const versions: string[] = [];
    for (const { id } of membership.all()) {
      const version = id === raft.id ? ETCD_VERSION : hub.versionOf(id);
      if (version === null) return null;
      versions.push(version);
    }
    return versions;
  }
}

const KEPT =
  'the cluster keeps its version, so that members of etcd 3.5 can join; --cluster-version-max=3.6 on all members raises it';
const IGNORE: Completion<unknown> = { ok: () => {}, fail: () => {} };
