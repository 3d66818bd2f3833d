/** Loads the replicated state from a store: at a start, after a snapshot was installed, and for the export of a backup. */

import type { Clock, KvRow } from '../../../base/util/interfaces/env.js';
import type { Task } from '../../../base/util/time/task.js';
import { wait } from '../../../base/util/time/task.js';
import type { TokenProvider } from '../../auth/index.js';
import { AuthStore } from '../../auth/index.js';
import type { LeaseRow } from '../../lease/index.js';
import { Lessor, readLeases } from '../../lease/index.js';
import type { MvccStore, Preload } from '../../mvcc/index.js';
import { openMvcc } from '../../mvcc/index.js';
import type { Backend, StoredBackend } from '../../storage/backend/index.js';
import { Bucket } from '../../storage/backend/index.js';
import { Alarms } from './alarms.js';
import type { ClusterVersion } from './cluster-version.js';
import { readClusterVersion } from './cluster-version.js';
import { parseConfState } from './conf-changes.js';
import { Membership } from './membership.js';
import { readBucket } from './rows.js';

/** All the state that applying entries changes. A reload refills these objects, and does not replace them. */
export interface ReplicatedState {
  readonly backend: StoredBackend;
  readonly mvcc: MvccStore;
  readonly lessor: Lessor;
  readonly membership: Membership;
  readonly alarms: Alarms;
  readonly auth: AuthStore;
  readonly clusterVersion: ClusterVersion;
}

export interface StateOptions {
  readonly leases: ConstructorParameters<typeof Lessor>[1];
  readonly keys: Omit<Parameters<typeof openMvcc>[1], 'leases'>;
  readonly tokens: TokenProvider;
}

export function* openState(clock: Clock, backend: StoredBackend, options: StateOptions): Task<ReplicatedState> {
  const lessor = new Lessor(backend, options.leases);
  const tables = {
    membership: new Membership(backend),
    alarms: new Alarms(backend),
    auth: new AuthStore(backend, options.tokens),
  };
  const clusterVersion = yield* loadTables(backend, tables);
  const mvcc = yield* wait<MvccStore>((done) => openMvcc(backend, { ...options.keys, leases: lessor }, done));
  const state = { backend, mvcc, lessor, ...tables, clusterVersion };
  try {
    yield* loadLeases(clock, state);
  } catch (err) {
    mvcc.close();
    throw err;
  }
  return state;
}

/**
 * Loads the state again after a snapshot has replaced the store's rows. The caller has suspended `mvcc` before that.
 * @param preload the key index that was built while the snapshot arrived
 */
export function* reloadState(clock: Clock, state: ReplicatedState, preload: Preload | undefined): Task<void> {
  const clusterVersion = yield* loadTables(state.backend, state);
  yield* wait((done) => state.mvcc.restore(state.backend, done, preload));
  yield* loadLeases(clock, state);
  Object.assign(state.clusterVersion, clusterVersion);
}

export function* loadMembers(backend: Backend, membership = new Membership(backend)): Task<Membership> {
  const members = (yield* rowsOf(backend, Bucket.members)).map(([, value]) => value);
  const removed = (yield* rowsOf(backend, Bucket.membersRemoved)).map(([key]) => key.toString());
  membership.load(backend, { members, removed, confState: parseConfState(backend.confState) });
  return membership;
}

export function* loadAuth(backend: Backend, auth: AuthStore): Task<void> {
  auth.load(backend, {
    auth: yield* rowsOf(backend, Bucket.auth),
    users: (yield* rowsOf(backend, Bucket.authUsers)).map(([, value]) => value),
    roles: (yield* rowsOf(backend, Bucket.authRoles)).map(([, value]) => value),
  });
}

type Tables = Pick<ReplicatedState, 'membership' | 'alarms' | 'auth'>;

function* loadTables(backend: Backend, { membership, alarms, auth }: Tables): Task<ClusterVersion> {
  yield* loadMembers(backend, membership);
  const raised = (yield* rowsOf(backend, Bucket.alarm)).map(([key]) => key);
  alarms.load(backend, raised);
  yield* loadAuth(backend, auth);
  return readClusterVersion(backend);
}

function* loadLeases(clock: Clock, { backend, mvcc, lessor }: ReplicatedState): Task<void> {
  const rows = yield* wait<LeaseRow[]>((done) => readLeases(backend, done));
  lessor.reset(backend, rows, mvcc.attachments(), clock.now());
}

export function rowsOf(backend: Backend, bucket: Bucket): Task<KvRow[]> {
  return wait((done) => readBucket(backend, bucket, done));
}
