import type { Env, IoCallback } from '../../../base/util/interfaces/env.js';
import { BackendError } from './errors.js';
import { checkOwner, readKeelFile, removeLeftovers, writeKeelFile } from './keel-file.js';
import { loadStore, openStore } from './load.js';
import type { BackendOptions, BackendRules } from './options.js';
import { backendOptions, OFFLINE_RULES } from './options.js';
import { StoreBuilder } from './store-builder.js';
import { StoredBackend } from './stored-backend.js';

type OpenCallback = (err: BackendError | null, backend: StoredBackend | null) => void;

interface OpenOptions extends Partial<BackendOptions> {
  /** Lowest index of a flush that can be replayed from the WAL if the flush's values are missing (rewind.ts). Default: no flush can. */
  readonly replayFrom?: number;
}

const FIRST_STORE = 'db-1';

/**
 * Opens or creates the backend in folder `dir` (a member's `member/keel`):
 *
 *   KEEL      the format, the owner, and which store is the current one
 *   db-<n>/   the store, a LevelDB folder with the value files; its LOCK is the member's lock
 *
 * A folder of another owner or a newer format is refused before anything in it is touched.
 */
export function openBackend(
  env: Env,
  dir: string,
  { replayFrom = Number.POSITIVE_INFINITY, ...partial }: OpenOptions & BackendRules,
  cb: OpenCallback,
): void {
  const options = backendOptions(partial);
  let file: ReturnType<typeof readKeelFile>;
  try {
    file = readKeelFile(env.disk, dir);
    checkOwner(dir, file?.owner, options.owner);
    if (file === undefined) env.disk.mkdirp(dir);
  } catch (err) {
    const failure = BackendError.from(err, `backend: ${dir}`);
    env.timers.defer(() => cb(failure, null));
    return;
  }
  const name = file?.store ?? FIRST_STORE;
  loadStore(env, `${dir}/${name}`, { ...options, create: file === undefined, replayFrom }, (err, loaded) => {
    if (err !== null || loaded === null) return cb(err, null);
    try {
      // Another process may have swapped its store and released the lock between our read and our lock.
      if (readKeelFile(env.disk, dir)?.store !== file?.store) {
        throw new BackendError('ERR_LOCKED', `backend: ${dir}: another process is using it`);
      }
      if (file === undefined && loaded.counters.index !== 0) {
        throw new BackendError('ERR_CORRUPT', `backend: ${dir} holds a store, but its file KEEL is missing`);
      }
      const owner = file?.owner ?? options.owner;
      if (file === undefined || file.owner !== owner) writeKeelFile(env.disk, dir, { store: name, owner });
      removeLeftovers(env.disk, dir, name);
      cb(null, new StoredBackend(env, dir, name, owner, loaded, options));
    } catch (e) {
      loaded.store.close(() => cb(BackendError.from(e, `backend: ${dir}`), null));
    }
  });
}

/**
 * Creates a backend in a new folder, with the rows that `fill` puts. Its applied index is 0, and the file KEEL is not written until `adopt`
 * is called.
 * @param stateHash start of the running hash, which must be equal on members that start with the same rows
 */
export function buildBackend(
  env: Env,
  dir: string,
  fill: (builder: StoreBuilder, done: IoCallback) => void,
  cb: (err: Error | null, backend: StoredBackend | null) => void,
  stateHash = 0,
): void {
  const options = backendOptions(OFFLINE_RULES);
  openStore(env, `${dir}/${FIRST_STORE}`, { ...options, create: true }, (openError, store) => {
    if (openError !== null || store === null) return cb(BackendError.from(openError, `backend: ${dir}`), null);
    const fail = (err: Error): void => store.close(() => cb(err, null));
    const builder = new StoreBuilder(store, true);
    fill(builder, (fillError) => {
      if (fillError !== null) return fail(fillError);
      builder.finish({ index: 0, term: 0, stateHash }, (err, counters) => {
        if (err !== null) return fail(err);
        cb(
          null,
          new StoredBackend(env, dir, FIRST_STORE, undefined, { store, counters, confState: undefined }, options),
        );
      });
    });
  });
}
