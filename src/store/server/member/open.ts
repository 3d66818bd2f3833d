import { poolsOf, SpillFolder } from '../../../base/memory/index.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { Task } from '../../../base/util/time/task.js';
import type { TokenProvider } from '../../auth/index.js';
import type { MvccStore } from '../../mvcc/index.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import { readKeelFile } from '../../storage/backend/index.js';
import type { MemberConfig } from '../config.js';
import { leaseTtlMin } from '../config.js';
import { spillFolder, storeFolder } from '../data-dir/paths.js';
import { findCheckpoint } from '../maintenance/checkpoint-file.js';
import { IndexCheckpoint } from '../maintenance/index-checkpoint.js';
import type { ReplicatedState } from '../state/load.js';
import { openState } from '../state/load.js';
import { makeMember } from './assemble.js';
import type { RaftStart } from './consensus.js';
import type { Member } from './member.js';
import { storeSizesOf } from './store-sizes.js';

/** The result of a start that has decided to serve: a store and a log that belong together. */
export interface Opened extends RaftStart {
  readonly backend: StoredBackend;
  readonly tokens: TokenProvider;
  readonly wasImported: boolean;
  readonly unlock: () => void;
}

/** Loads the state, and makes the member. Nothing runs before `Member.start`. */
export function* openParts(env: Env, config: MemberConfig, opened: Opened): Task<Member> {
  const { backend, log, tokens, wasImported, unlock } = opened;
  const { nodeId: memberId, clusterId } = log.metadata;
  let member: Member;
  const state = yield* loadState(env, config, {
    backend,
    tokens,
    isOverloaded: () => member.memory.hasResponseBacklog,
  });
  const fromLog = { wal: log.wal, commit: log.hardState?.commit ?? 0, uncertain: log.uncertain };
  try {
    member = makeMember(
      { ...state, ...fromLog, env, config, clusterId, memberId, tokens, wasImported, unlock },
      opened,
    );
    return member;
  } catch (err) {
    // The store may have resumed a compaction, which must stop before the backend is closed.
    state.mvcc.close();
    throw err;
  }
}

function* loadState(
  env: Env,
  config: MemberConfig,
  { backend, tokens, isOverloaded }: Pick<Opened, 'backend' | 'tokens'> & { readonly isOverloaded: () => boolean },
): Task<ReplicatedState> {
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
    isOverloaded,
    wake: () => env.timers.defer(step),
    onError: (err: Error) => env.fatal(err),
  };
  const state = yield* openState(env.clock, backend, { leases, keys, tokens });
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
