import type { Env, IoCallback, KvRow } from '../../../../base/util/interfaces/env.js';
import type { Task } from '../../../../base/util/time/task.js';
import { wait } from '../../../../base/util/time/task.js';
import type { TokenProvider } from '../../../auth/index.js';
import { makeTokens } from '../../../auth/index.js';
import type { MvccStore } from '../../../mvcc/index.js';
import { encodeRevision } from '../../../mvcc/revision.js';
import type { Entry } from '../../../raft/index.js';
import type { StoredBackend } from '../../../storage/backend/index.js';
import { Bucket, OFFLINE_RULES, openBackend } from '../../../storage/backend/index.js';
import { SnapshotImport } from '../../../storage/snapshot/index.js';
import type { Applier } from '../../state/applier.js';
import type { ReplicatedState } from '../../state/load.js';
import { openState, reloadState } from '../../state/load.js';
import { offlineApplier } from '../../state/offline-applier.js';
import type { Chunks } from '../layout/file-bytes.js';
import type { BackupFile } from '../layout/layout.js';
import { readSnapshot } from '../layout/snapshot-file.js';

const CACHE_BYTES = 8 << 20;
/** Bytes of entries that are applied before yielding to the event loop, so that flushes can run. */
const TURN_BYTES = 128 << 10;
const PAGE_ROWS = 200;

/** A member's state without raft, peers or clients, in a folder of its own. It applies entries with the member's applier. */
export class Replica {
  readonly backend: StoredBackend;
  readonly mvcc: MvccStore;
  /** Gets each row of the keys after `loadedCompactRev` once and in order: before a compaction deletes it, or from `reportRows`. */
  onRow: ((rowKey: Buffer, row: Buffer) => void) | null = null;
  /** The compact revision of the snapshot that was loaded, or 0. */
  loadedCompactRev = 0;
  readonly #env: Env;
  readonly #state: ReplicatedState;
  readonly #tokens: TokenProvider;
  #applier: Applier | null = null;
  #turnBytes = 0;
  #reportedRev = 0;
  #failure: Error | null = null;
  /** Callback of the wait in `#rest`. A failed flush must call it too, or the wait would never end. */
  #waiter: IoCallback | null = null;

  private constructor(env: Env, state: ReplicatedState, tokens: TokenProvider) {
    const { backend, mvcc } = state;
    this.#env = env;
    this.backend = backend;
    this.mvcc = mvcc;
    this.#state = state;
    this.#tokens = tokens;
    backend.onDrain = () => this.#wake();
  }

  /** Creates an empty replica in `dir`. */
  static *create(env: Env, dir: string): Task<Replica> {
    const options = { ...OFFLINE_RULES, overlayBytesMax: 8 << 20, onError: (err: Error) => replica.#fail(err) };
    const backend = yield* wait<StoredBackend>((done) => openBackend(env, dir, options, done));
    const keys = { valueCacheBytes: CACHE_BYTES, eventLogRevisions: 0 };
    const tokens = makeTokens('simple', 1, env);
    const replica: Replica = new Replica(
      env,
      yield* openState(env.clock, backend, { leases: {}, keys, tokens }),
      tokens,
    );
    return replica;
  }

  #fail(err: Error): void {
    this.#failure ??= err;
    this.#wake();
  }

  /** Loads the state from a snapshot. @throws DamagedFile, after which another snapshot may be loaded */
  *load(file: BackupFile, plain: Chunks): Task<void> {
    const { backend, mvcc } = this;
    const preload = mvcc.preload();
    const incoming = new SnapshotImport(this.#env, backend, preload, { isBulk: true });
    try {
      yield* readSnapshot(file, plain, (chunk) => wait((done) => incoming.write(chunk, done)));
      yield* wait((done) => incoming.end((err) => done(err)));
    } catch (err) {
      yield* wait((done) => incoming.abort(() => done(null)));
      throw err;
    }
    mvcc.suspend();
    yield* wait((done) => incoming.install(done));
    yield* reloadState(this.#env.clock, this.#state, preload);
    this.#applier = offlineApplier(this.#env.clock, this.#state, this.#tokens);
    this.loadedCompactRev = Math.max(0, mvcc.compactRev);
    this.#reportedRev = this.loadedCompactRev;
  }

  /** Applies entries, and completes any compaction that they start. */
  *apply(entries: readonly Entry[]): Task<void> {
    const applier = this.#applier as Applier;
    if (!applier.apply(entries)) while (!applier.resume());
    for (const entry of entries) this.#turnBytes += entry.dataBytes + 100;
    if (this.#turnBytes >= TURN_BYTES) yield* this.#rest();
    yield* this.compact();
  }

  /** Deletes the rows that a compaction has made unreachable. */
  *compact(): Task<void> {
    if (this.mvcc.compactRev > this.#reportedRev) yield* this.reportRows();
    while (this.mvcc.step()) yield* this.#rest();
  }

  /** Passes the rows that `onRow` has not yet got to it. */
  *reportRows(): Task<void> {
    if (this.onRow === null) return;
    const from = encodeRevision(this.#reportedRev + 1, 0);
    this.#reportedRev = this.mvcc.currentRev;
    const cursor = this.backend.scan(Bucket.key, from, encodeRevision(this.#reportedRev + 1, 0), { reuse: true });
    try {
      for (;;) {
        const rows = yield* wait<KvRow[]>((done) => cursor.next(PAGE_ROWS, done));
        if (rows.length === 0) return;
        for (const [rowKey, row] of rows) this.onRow(rowKey, row);
      }
    } finally {
      cursor.close();
    }
  }

  *#rest(): Task<void> {
    this.#turnBytes = 0;
    yield* wait((done) => {
      this.#waiter = done;
      if (!this.backend.full || this.#failure !== null) this.#env.timers.defer(() => this.#wake());
    });
  }

  #wake(): void {
    const waiter = this.#waiter;
    this.#waiter = null;
    waiter?.(this.#failure);
  }

  *close(): Task<void> {
    this.mvcc.close();
    // The folder is thrown away, so a failure to flush it does not matter.
    yield* wait((done) => this.backend.close(() => done(null)));
  }
}
