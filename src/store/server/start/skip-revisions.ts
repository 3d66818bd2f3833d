import type { Env } from '../../../base/util/interfaces/env.js';
import type { Task } from '../../../base/util/time/task.js';
import { wait } from '../../../base/util/time/task.js';
import { makeTokens } from '../../auth/index.js';
import { putJump, REVISION_JUMP } from '../../mvcc/index.js';
import { readKeelFile } from '../../storage/backend/index.js';
import { storeFolder } from '../data-dir/paths.js';
import { findCheckpoint } from '../maintenance/checkpoint-file.js';
import { walSnapshot } from '../replication/wal-snapshot.js';
import { parseConfState } from '../state/conf-changes.js';
import { openState } from '../state/load.js';
import { offlineApplier } from '../state/offline-applier.js';
import type { Storage } from './storage.js';

const CACHE_BYTES = 8 << 20;

/**
 * Applies the whole log of a forced member, and then lets its revision jump. It closes the storage.
 *
 * No entry can describe the jump, so it takes the index after the last entry, as if a leader had sent a snapshot. The log then has a gap:
 * a member that joins gets a snapshot, and no store is ever rebuilt from the entries without the jump.
 */
export function* skipRevisions(env: Env, dataDir: string, storage: Storage): Task<void> {
  const { backend, log } = storage;
  const folder = storeFolder(dataDir);
  const flushed = { index: backend.flushedIndex, term: backend.flushedTerm };
  const checkpoint = findCheckpoint(env, folder, readKeelFile(env.disk, folder)?.store ?? '', flushed);
  const keys = { checkpoint, valueCacheBytes: CACHE_BYTES, eventLogRevisions: 0 };
  const tokens = makeTokens('simple', 1, env);
  const state = yield* openState(env.clock, backend, { leases: {}, keys, tokens });
  const applier = offlineApplier(env.clock, state, tokens);
  try {
    for (const entry of log.entries) {
      if (!applier.apply([entry])) while (!applier.resume());
      if (backend.full) yield* wait((done) => backend.flush(done));
    }
  } finally {
    state.mvcc.close();
  }
  const from = state.mvcc.currentRev;
  const to = from + REVISION_JUMP;
  const at = { index: backend.appliedIndex + 1, term: Math.max(backend.appliedTerm, log.hardState?.term ?? 0) };
  putJump(backend, { from, to });
  backend.setApplied(at.index, at.term);
  yield* wait((done) => backend.flush(done));
  yield* wait((done) =>
    log.wal.saveSnapshot(walSnapshot({ ...at, confState: parseConfState(backend.confState) }), done),
  );
  yield* storage.close();
  env.log.info('skipped revisions, so that clients that have seen lost writes read everything again', {
    caller: 'store/server/start/skip-revisions.ts',
    'last-revision': from,
    'new-revision': to,
  });
}
