import type { Env } from '../../../base/util/env.js';
import type { AuthStore, TokenProvider } from '../../auth/index.js';
import type { Lessor } from '../../lease/index.js';
import type { MvccStore } from '../../mvcc/index.js';
import type { PeerHub } from '../../peer/index.js';
import type { Raft } from '../../raft/index.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import type { Wal } from '../../storage/wal/index.js';
import type { MemberConfig } from '../config.js';
import type { Alarms } from '../state/alarms.js';
import type { ClusterVersion } from '../state/cluster-version.js';
import type { Membership } from '../state/membership.js';

/** Opened parts of a member, consistent with each other (boot/open.ts). */
export interface MemberParts {
  readonly env: Env;
  readonly config: MemberConfig;
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly raft: Raft;
  readonly wal: Wal;
  readonly backend: StoredBackend;
  readonly mvcc: MvccStore;
  readonly lessor: Lessor;
  readonly membership: Membership;
  readonly alarms: Alarms;
  readonly auth: AuthStore;
  readonly tokens: TokenProvider;
  readonly hub: PeerHub;
  readonly clusterVersion: ClusterVersion;
  /** Commit index of the hard state in the log. */
  readonly commit: number;
  /** The log may have lost acknowledged entries: the vote is withheld until a leader has caught this member up. */
  readonly uncertain: boolean;
}

/** Callbacks to the owner of a member. */
export interface MemberEvents {
  /** The member has published itself: it serves clients from now on. */
  onReady: (() => void) | null;
  /** Entries were applied and reads confirmed: their answers can be sent. */
  onAnswered: (() => void) | null;
  /** The member was removed from the cluster, and has stopped itself. */
  onEnded: (() => void) | null;
}
