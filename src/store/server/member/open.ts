import { poolsOf, SpillFolder } from '../../../base/memory/index.js';
import type { Env } from '../../../base/util/env.js';
import type { Task } from '../../../base/util/task.js';
import { ETCD_VERSION, MIN_CLUSTER_VERSION } from '../../../base/util/versions.js';
import type { TokenProvider } from '../../auth/index.js';
import type { MvccStore } from '../../mvcc/index.js';
import { linkTimesFor, NetPeerHub } from '../../peer/index.js';
import { Raft } from '../../raft/index.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import { readKeelFile } from '../../storage/backend/index.js';
import type { Wal, WalOpened } from '../../storage/wal/index.js';
import type { MemberConfig } from '../config.js';
import { leaseTtlMin } from '../config.js';
import { spillFolder, storeFolder } from '../data-dir/paths.js';
import { openLineage } from '../data-dir/stamps.js';
import { findCheckpoint } from '../maintenance/checkpoint-file.js';
import { IndexCheckpoint } from '../maintenance/index-checkpoint.js';
import { drawIncarnation } from '../reconcile/tls-change.js';
import { parseConfState } from '../state/conf-changes.js';
import type { ReplicatedState } from '../state/load.js';
import { openState } from '../state/load.js';
import { makeMember } from './assemble.js';
import type { Member } from './member.js';
import { storeSizesOf } from './store-sizes.js';

/** The result of a start that has decided to serve: a store and a log that belong together. */
export interface Opened {
  readonly backend: StoredBackend;
  readonly log: WalOpened<Wal>;
  readonly tokens: TokenProvider;
  /**
   * Set for a member that has lost data and has followed a leader before. Old entries may list it as the only voter, and it must not
   * elect itself while it replays them.
   */
  readonly hasPeers: boolean;
  readonly wasImported: boolean;
  readonly unlock: () => void;
}

/** Loads the state, and makes raft, the connections to the peers and the member. Nothing runs before `Member.start`. */
export function* openParts(env: Env, config: MemberConfig, opened: Opened): Task<Member> {
  const { backend, log, tokens, wasImported, unlock } = opened;
  const { nodeId: memberId, clusterId } = log.metadata;
  const state = yield* loadState(env, config, backend);
  const pools = poolsOf(config);
  const versions = { version: ETCD_VERSION, minClusterVersion: MIN_CLUSTER_VERSION };
  const lineage = openLineage(env.disk, config.dataDir);
  const incarnation = drawIncarnation(env, config);
  const identity = { clusterId, memberId, ...versions, peerUrls: config.advertisePeerUrls, lineage, incarnation };
  const hub = new NetPeerHub(env, identity, {
    ...linkTimesFor(config.electionMs),
    pendingBytesMax: Math.min(config.tuning.peerPendingBytesMax, pools.requests),
    snapshotWindowBytes: pools.buffer,
  });
  const fromLog = { wal: log.wal, commit: log.hardState?.commit ?? 0, uncertain: log.uncertain };
  try {
    const raft = makeRaft(env, config, opened);
    return makeMember({
      ...state,
      ...fromLog,
      env,
      config,
      clusterId,
      memberId,
      raft,
      hub,
      tokens,
      wasImported,
      unlock,
    });
  } catch (err) {
    // The store may have resumed a compaction, which must stop before the backend is closed.
    state.mvcc.close();
    throw err;
  }
}

function* loadState(env: Env, config: MemberConfig, backend: StoredBackend): Task<ReplicatedState> {
  const { tuning } = config;
  let mvcc: MvccStore | null = null;
  // Each turn, runs one slice of the compaction and one slice of the watchers' catch-up.
  const step = (): void => {
    try {
      if (mvcc?.step()) env.timers.defer(step);
    } catch (err) {
      env.fatal(err as Error);
    }
  };
  const folder = storeFolder(config.dataDir);
  const storeName = (): string | undefined => readKeelFile(env.disk, folder)?.store;
  const { flushedIndex: index, flushedTerm: term } = backend;
  const leases = { minTtl: leaseTtlMin(config), checkpointMs: config.leaseCheckpoint ? tuning.leaseCheckpointMs : 0 };
  const keys = {
    checkpoint: findCheckpoint(env, folder, storeName() ?? '', { index, term }),
    ...storeSizesOf(config, poolsOf(config)),
    spill: new SpillFolder(env.disk, spillFolder(config.dataDir)),
    txnSliceKeys: tuning.txnSliceKeys,
    readSliceKeys: tuning.readSliceKeys,
    readChunkBytes: tuning.readPieceBytes,
    watchFragmentBytes: tuning.watchFragmentBytes,
    compactionSliceRows: config.compactionBatchLimit,
    compactionPause: pauseOf(env.timers, config.compactionSleepMs),
    wake: () => env.timers.defer(step),
    onError: (err: Error) => env.fatal(err),
  };
  const state = yield* openState(env.clock, backend, { leases, keys });
  mvcc = state.mvcc;
  // Schedule a step now: a compaction left over from the last run may have called `wake` before `mvcc` was set.
  env.timers.defer(step);
  new IndexCheckpoint(env, folder, { backend, mvcc, storeName }, tuning);
  return state;
}

/** Returns a function that pauses between the slices of a compaction, or null if no pause is configured. */
function pauseOf(timers: Env['timers'], ms: number): ((resume: () => void) => void) | null {
  return ms > 0 ? (resume) => timers.set(ms, resume) : null;
}

function makeRaft(env: Env, config: MemberConfig, { backend, log, hasPeers }: Opened): Raft {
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
    snapshotSource: () => ({
      index: backend.appliedIndex,
      term: backend.appliedTerm,
      confState: raft.confState,
    }),
    tracer: trace,
  });
  return raft;
}
