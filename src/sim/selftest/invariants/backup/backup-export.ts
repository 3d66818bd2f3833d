import type { Env } from '../../../../base/util/interfaces/env.js';
import type { ObjectStore } from '../../../../base/util/interfaces/object-store.js';
import type { Rng } from '../../../../base/util/rng.js';
import { wait } from '../../../../base/util/time/task.js';
import { makeRangeRequest } from '../../../../base/wire/index.js';
import { AuthStore } from '../../../../store/auth/index.js';
import type { LeaseRow } from '../../../../store/lease/index.js';
import { readLeases } from '../../../../store/lease/index.js';
import type { Catalog, HistoryMark, Target, Task } from '../../../../store/server/backup/index.js';
import { Replica, rebuild, runTask } from '../../../../store/server/backup/index.js';
import { memberDefaults } from '../../../../store/server/index.js';
import { loadAuth } from '../../../../store/server/state/load.js';
import type { SimCluster } from '../../../env/cluster.js';
import { SimNode } from '../../../env/node.js';
import type { Kv } from '../../../history/index.js';
import { kvOf } from '../../workload/requests.js';
import { authText } from '../auth-model.js';

const TOOL_MS = 600_000;
/** The machine that the destination sees for keelutl. */
export const TOOL_MACHINE = 'keelutl';

/** Runs a task as keelutl would, on a machine of its own. @throws the task's error */
export function runTool<T>(cluster: SimCluster, rng: Rng, make: (store: ObjectStore, env: Env) => Task<T>): T {
  const { engine, net, objects } = cluster;
  const node = new SimNode(engine, net, rng, { config: memberDefaults(TOOL_MACHINE), objects });
  const env = node.startTool();
  const ends: { err: Error | null; value: T | null }[] = [];
  runTask(make(env.openObjects(''), env), (err, value) => ends.push({ err, value }));
  if (ends.length === 0) cluster.run(TOOL_MS, () => ends.length > 0 || !node.up);
  const { err, value } = ends[0] ?? { err: node.failure ?? new Error('keelutl does not end'), value: null };
  node.crash('process');
  if (err !== null) throw err;
  return value as T;
}

/** What an export holds. */
export interface Exported {
  readonly mark: HistoryMark;
  readonly compactRevision: number;
  readonly kvs: readonly Kv[];
  /** The keys at the oldest revision that it can read. */
  readonly oldestKvs: readonly Kv[];
  readonly leases: string;
  readonly auth: string;
  /** Covers every row that entries have written, users and roles included. */
  readonly stateHash: number;
  readonly warnings: readonly string[];
}

export function* exported(store: ObjectStore, env: Env, catalog: Catalog, target: Target): Task<Exported> {
  const replica = yield* Replica.create(env, '/export');
  const warnings: string[] = [];
  const mark = yield* rebuild(replica, { store, packer: env.packer, identities: [] }, catalog, target, {
    onProgress: () => {},
    onWarning: (text) => warnings.push(text),
  });
  const { backend, mvcc } = replica;
  const keysAt = (revision: number): Kv[] => {
    const result = mvcc.range({ ...makeRangeRequest(), key: '\0', rangeEnd: '\0', revision });
    if (typeof result === 'string') throw new Error(`revision ${revision} is ${result}`);
    return result.kvs.map(kvOf) as Kv[];
  };
  const leases = yield* wait<LeaseRow[]>((done) => readLeases(backend, done));
  const auth = new AuthStore(backend, null);
  yield* loadAuth(backend, auth);
  const result = {
    mark: { ...mark, revision: mvcc.currentRev },
    compactRevision: mvcc.compactRev,
    kvs: keysAt(0),
    oldestKvs: keysAt(Math.max(1, mvcc.compactRev)),
    leases: leases
      .map(({ id }) => String(id))
      .sort()
      .join(' '),
    auth: authText(auth.enabled, auth.revision),
    stateHash: backend.stateHash,
    warnings,
  };
  yield* replica.close();
  return result;
}
