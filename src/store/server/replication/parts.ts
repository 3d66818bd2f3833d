import type { Env } from '../../../base/util/interfaces/env.js';
import type { TokenProvider } from '../../auth/index.js';
import type { PeerHub } from '../../peer/index.js';
import type { Raft } from '../../raft/index.js';
import type { Wal } from '../../storage/wal/index.js';
import type { MemberConfig } from '../config.js';
import type { ReplicatedState } from '../state/load.js';

/** Opened parts of a member, consistent with each other (member/open.ts). */
export interface MemberParts extends ReplicatedState {
  readonly env: Env;
  readonly config: MemberConfig;
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly raft: Raft;
  readonly wal: Wal;
  readonly tokens: TokenProvider;
  readonly hub: PeerHub;
  /** Commit index of the hard state in the log. */
  readonly commit: number;
  /** The log may have lost acknowledged entries: the vote is withheld until a leader has caught this member up. */
  readonly uncertain: boolean;
  /** The data directory was converted from etcd's. */
  readonly wasImported: boolean;
  /** Releases the data directory, once all else is closed. */
  readonly unlock: () => void;
}

/** Callbacks to the owner of a member. */
export interface MemberEvents {
  /** The member has published itself, and votes: it serves clients from now on. */
  onReady: (() => void) | null;
  /** Entries are about to be applied. `onAnswered` follows in the same turn. */
  onAnswering: (() => void) | null;
  /** Entries were applied and reads confirmed: their responses can be sent. */
  onAnswered: (() => void) | null;
  /** The member was removed from the cluster, and has stopped itself. */
  onEnded: (() => void) | null;
}
