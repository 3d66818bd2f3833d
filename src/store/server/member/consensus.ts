/** Makes raft and the connections to the peers from a member's settings and its log. */

import { poolsOf } from '../../../base/memory/index.js';
import { ETCD_VERSION, MIN_CLUSTER_VERSION } from '../../../base/release/versions.js';
import type { PeerHandlers } from '../../peer/index.js';
import { linkTimesFor, NetPeerHub } from '../../peer/index.js';
import type { RaftConfig } from '../../raft/index.js';
import { Raft } from '../../raft/index.js';
import type { Wal, WalOpened } from '../../storage/wal/index.js';
import { openLineage } from '../data-dir/stamps.js';
import { drawIncarnation } from '../reconcile/tls-change.js';
import type { MemberParts } from '../replication/parts.js';
import { parseConfState } from '../state/conf-changes.js';

export type StoredParts = Omit<MemberParts, 'raft' | 'hub'>;

export interface RaftStart {
  readonly log: WalOpened<Wal>;
  /**
   * Set for a member that has lost data and has followed a leader before. Old entries may list it as the only voter, and it must not
   * elect itself while it replays them.
   */
  readonly hasPeers: boolean;
}

interface RaftSources extends Required<Pick<RaftConfig, 'olderLog' | 'firstEntries'>> {
  /** False while this member's state may be wrong. */
  readonly maySendSnapshot: () => boolean;
}

export function makeHub({ env, config, clusterId, memberId }: StoredParts, handlers: () => PeerHandlers): NetPeerHub {
  const pools = poolsOf(config);
  const versions = { version: ETCD_VERSION, minClusterVersion: MIN_CLUSTER_VERSION };
  const lineage = openLineage(env.disk, config.dataDir);
  const incarnation = drawIncarnation(env, config);
  const identity = { clusterId, memberId, ...versions, peerUrls: config.advertisePeerUrls, lineage, incarnation };
  return new NetPeerHub(env, identity, handlers, {
    ...linkTimesFor(config.electionMs),
    pendingBytesMax: Math.min(config.tuning.peerPendingBytesMax, pools.requests),
    snapshotWindowBytes: pools.buffer,
  });
}

export function makeRaft(
  { env, config, backend }: StoredParts,
  { log, hasPeers }: RaftStart,
  { maySendSnapshot, ...sources }: RaftSources,
): Raft {
  const hardState = log.hardState ?? { term: 0, vote: 0n, commit: 0 };
  const { tuning } = config;
  const { appliedIndex, appliedTerm } = backend;
  // After a crash while a snapshot was installed, the store is ahead of the log.
  const commit = Math.max(hardState.commit, appliedIndex);
  const [oldest, ...older] = log.older;
  const trace = env.log.enabled('debug')
    ? (text: string): void => env.log.debug(text, { caller: 'store/raft/raft.ts' })
    : null;
  const raft: Raft = new Raft({
    id: log.metadata.nodeId,
    electionTicks: Math.round(config.electionMs / config.heartbeatMs),
    heartbeatTicks: 1,
    rng: env.rng,
    preVote: config.preVote,
    maxAppendBytes: tuning.maxAppendBytes,
    maxInflightMessages: tuning.maxInflightMessages,
    maxInflightBytes: Math.max(tuning.maxAppendBytes, Math.ceil(poolsOf(config).requests / 4)),
    maxCommittedBytesPerReady: tuning.maxCommittedBytesPerReady,
    initial: {
      hardState: { ...hardState, term: Math.max(hardState.term, appliedTerm), commit },
      confState: parseConfState(backend.confState),
      // Keep older, applied entries in raft's log, so that a member that lags slightly needs no snapshot.
      snapshotIndex: oldest?.index ?? appliedIndex,
      snapshotTerm: oldest?.term ?? appliedTerm,
      entries: [...older, ...log.entries],
      applied: appliedIndex,
      withholdVote: log.uncertain,
      hasPeers,
    },
    snapshotSource: () =>
      maySendSnapshot() ? { index: backend.appliedIndex, term: backend.appliedTerm, confState: raft.confState } : null,
    ...sources,
    tracer: trace,
  });
  return raft;
}
