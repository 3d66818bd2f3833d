import type { Env, KvRange, KvRow, KvStore } from '../../../base/util/interfaces/env.js';
import { Bucket } from './bucket.js';
import type { Counters } from './counters.js';
import {
  CONF_STATE_KEY,
  CONSISTENT_INDEX_KEY,
  COUNTERS_ROW,
  checkNumbers,
  FORMAT,
  fromBe64,
  NUMBERS_GTE,
  NUMBERS_LT,
  parseCounters,
  putCounters,
} from './counters.js';
import { BackendError } from './errors.js';
import { rewindToValues } from './rewind.js';
import { bucketEnd, EMPTY_BYTES, unsealed } from './row.js';
import { CATALOG_ROWS, parseCatalog } from './values/catalog.js';
import type { ValueOptions } from './values/value-store.js';
import { ValueStore } from './values/value-store.js';

/** An open store whose rows were checked to be the state at counters.index. */
export interface Loaded {
  readonly store: ValueStore;
  readonly counters: Counters;
  readonly confState: Buffer | undefined;
}

type LoadCallback = (err: BackendError | null, loaded: Loaded | null) => void;

const EMPTY: Counters = {
  format: FORMAT,
  flush: 1,
  window: 1,
  index: 0,
  term: 0,
  sizeInUse: EMPTY_BYTES,
  size: EMPTY_BYTES,
  rowCount: 0,
  stateHash: 0,
};

type OpenOptions = ValueOptions & { readonly create: boolean; readonly replayFrom?: number };

/** Opens a LevelDB folder with its value files. */
export function openStore(
  env: Env,
  path: string,
  options: OpenOptions,
  cb: (err: Error | null, store: ValueStore | null) => void,
): void {
  const { create, replayFrom = Number.POSITIVE_INFINITY } = options;
  env.stores.open(path, { create, ...rewindToValues(env, path, replayFrom) }, (err, db) => {
    if (err !== null || db === null) return cb(err, null);
    readRows(db, CATALOG_ROWS, (scanErr, rows) => {
      let store: ValueStore;
      try {
        if (scanErr !== null) throw scanErr;
        store = new ValueStore(env, path, db, parseCatalog(rows), options);
      } catch (e) {
        return db.close(() => cb(e as Error, null));
      }
      cb(null, store);
    });
  });
}

/**
 * Opens a store and checks that no flush is missing in it.
 * @param create accept a missing or empty store and initialize it
 */
export function loadStore(env: Env, path: string, options: OpenOptions, cb: LoadCallback): void {
  openStore(env, path, options, (err, store) => {
    if (err !== null || store === null) return cb(BackendError.from(err, `backend: ${path}`), null);
    const fail = (what: unknown): void => store.close(() => cb(BackendError.from(what, `backend: ${path}`), null));
    try {
      const stored = store.getSync(COUNTERS_ROW);
      if (stored === undefined) return options.create ? createRows(store, cb, fail) : fail(incomplete(path));
      const counters = parseCounters(stored);
      readRows(store, { gte: NUMBERS_GTE, lt: NUMBERS_LT }, (scanErr, numbers) => {
        if (scanErr !== null) return fail(scanErr);
        try {
          checkNumbers(counters, numbers);
          const loaded = checked(store, counters);
          store.removeLeftovers();
          cb(null, loaded);
        } catch (e) {
          fail(e);
        }
      });
    } catch (e) {
      fail(e);
    }
  });
}

function incomplete(path: string): BackendError {
  return new BackendError('ERR_CORRUPT', `backend: ${path} is not a complete store: it has no counters`);
}

/** Checks that index row and counters agree. One batch writes both, so a difference is damage. */
function checked(store: ValueStore, counters: Counters): Loaded {
  const stored = store.getSync(CONSISTENT_INDEX_KEY);
  const index = stored === undefined ? 0 : fromBe64(unsealed(CONSISTENT_INDEX_KEY, stored));
  if (index !== counters.index) {
    throw new BackendError('ERR_CORRUPT', `backend: consistent_index is ${index}, the counters have ${counters.index}`);
  }
  const conf = store.getSync(CONF_STATE_KEY);
  return { store, counters, confState: conf === undefined ? undefined : unsealed(CONF_STATE_KEY, conf) };
}

/** Initializes an empty store with its first flush. Fails if the store has rows without counters, which means that a flush was lost. */
function createRows(store: ValueStore, cb: LoadCallback, fail: (what: unknown) => void): void {
  const scan = store.scan({ gte: Buffer.alloc(1), lt: bucketEnd(Bucket.cluster) });
  scan.next(1, (err, rows) => {
    scan.close();
    if (err !== null) return fail(err);
    if (rows.length > 0) return fail(new BackendError('ERR_HOLE', 'backend: the store has rows but no counters'));
    const batch = store.newBatch();
    putCounters(batch, EMPTY, EMPTY.window);
    batch.write({ sync: true }, (writeErr) => {
      if (writeErr !== null) return fail(writeErr);
      cb(null, { store, counters: EMPTY, confState: undefined });
    });
  });
}

function readRows(store: KvStore, range: KvRange, cb: (err: Error | null, rows: KvRow[]) => void): void {
  const into: KvRow[] = [];
  const scan = store.scan(range);
  const more = (): void =>
    scan.next(10_000, (err, rows) => {
      for (const row of rows) into.push(row);
      if (err === null && rows.length > 0) return more();
      scan.close();
      cb(err, into);
    });
  more();
}
