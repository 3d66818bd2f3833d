import type { Env } from '../../../base/util/env.js';
import type { Logger } from '../../../base/util/log.js';
import type { ObjectStore } from '../../../base/util/object-store.js';
import type { Task } from '../../../base/util/task.js';
import { runTask, wait } from '../../../base/util/task.js';
import type { BackendPin, StoredBackend } from '../../storage/backend/index.js';
import { exportSnapshot } from '../../storage/snapshot/index.js';
import type { Refused } from '../api.js';
import type { MemberConfig } from '../config.js';
import type { BackupFile, Mark } from './layout.js';
import { Listing, linksDiffer, reach, snapshotName } from './layout.js';
import { prune } from './retention.js';
import type { Shipper } from './shipper.js';
import { writeSnapshot } from './snapshot-file.js';
import type { Tail } from './tail.js';

export interface KeeperParts {
  readonly env: Env;
  readonly log: Logger;
  readonly config: MemberConfig;
  readonly store: ObjectStore;
  readonly backend: StoredBackend;
  readonly tail: Tail;
  readonly reads: { whenCurrent(refused: Refused, go: () => void): void };
  /** Returns the Unix time by the slowest clock that this member knows of. */
  readonly earliestWall: () => number;
  /** Called after each round. @param foreign a file in this history's folder that another cluster has written */
  readonly onDone: (err: Error | null, foreign: string | null) => void;
}

const HOUR_MS = 3_600_000;
const RETRY_MS = 500;
const RETRY_MS_MAX = 5000;
/** Newest files that are compared with this member's log. */
const COMPARED_FILES = 16;

/**
 * Looks after the folder of one history, in rounds: lists its end, writes a snapshot if one is needed, and deletes old files. The
 * log is uploaded meanwhile.
 */
export class Keeper {
  /** Error of the last round. */
  failure: Error | null = null;
  readonly #parts: KeeperParts;
  readonly #history: string;
  readonly #shipper: Shipper;
  #cancel: (() => void) | null = null;
  #isBusy = false;
  #isClosed = false;
  /** No round begins before this. */
  #restUntil = 0;
  #retryMs = RETRY_MS;
  #dueAt = 0;
  /** Time that the snapshot of this round has taken. */
  #snapshotMs = 0;
  /** The shipper's `uploadedBytes` at the newest snapshot. Negative if others have uploaded log since. */
  #bytesAtSnapshot = 0;
  /** Whether the folder is known to be empty. */
  #isNew: boolean;

  constructor(parts: KeeperParts, history: string, shipper: Shipper, isNew: boolean) {
    this.#parts = parts;
    this.#history = history;
    this.#shipper = shipper;
    this.#isNew = isNew;
  }

  /** Makes a round due, for when this member is in charge again: others may have changed the folder. */
  forget(): void {
    this.#dueAt = 0;
  }

  /** Begins a round if one is due. @param isInCharge false: only finds out where the log is to go on */
  work(isInCharge: boolean): void {
    const { env, config, onDone } = this.#parts;
    const start = env.clock.now();
    const { progress } = this.#shipper;
    const isDue =
      progress === null || (isInCharge && (start >= this.#dueAt || progress.gapAt >= 0 || this.#hasMuchLog));
    if (this.#isBusy || start < this.#restUntil || !isDue) return;
    this.#isBusy = true;
    this.#cancel = runTask(this.#round(isInCharge), (err, foreign) => {
      const now = env.clock.now();
      this.#isBusy = false;
      this.failure = err;
      // A destination that cannot keep up, or is full, gets snapshots half of the time at most.
      this.#restUntil = now + Math.max(err === null ? 0 : this.#retryMs, Math.min(this.#snapshotMs, HOUR_MS / 6));
      this.#snapshotMs = 0;
      this.#retryMs = err === null ? RETRY_MS : Math.min(2 * this.#retryMs, RETRY_MS_MAX);
      this.#dueAt = err === null && isInCharge ? now + Math.min(HOUR_MS, config.backupRetentionMs / 4) : 0;
      onDone(err, foreign);
    });
  }

  /** Ends the round, and releases the store. */
  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
  }

  /** Whether the log since the newest snapshot would take longer to apply than a snapshot to write. */
  get #hasMuchLog(): boolean {
    const { backend, config } = this.#parts;
    return (
      this.#shipper.uploadedBytes - this.#bytesAtSnapshot >= Math.max(backend.sizeInUse, config.tuning.backupLogBytes)
    );
  }

  /** @returns the name of a foreign file, if it finds one */
  *#round(isInCharge: boolean): Task<string | null> {
    const { env, config, store } = this.#parts;
    const shipper = this.#shipper;
    const before = shipper.progress;
    const snapshots = this.#isNew ? [] : yield* Listing.from(store, this.#history, 'snapshots', 0).all();
    const newest = snapshots.at(-1);
    let end = newest ?? null;
    let latest = snapshots.slice(-1);
    this.#bytesAtSnapshot = shipper.uploadedBytes;
    for (const logs = Listing.from(store, this.#history, 'log', newest?.index ?? 0); !this.#isNew && !logs.isOver; ) {
      const files = yield* logs.next();
      end &&= reach(end, files);
      latest = [...latest, ...files].slice(-COMPARED_FILES);
      for (const file of files) if (file.index !== newest?.index) this.#bytesAtSnapshot -= file.size;
    }
    this.#isNew = false;
    const foreign = yield* this.#findForeign(latest);
    if (foreign !== undefined) return foreign.name;
    shipper.surveyed(end, before);
    if (!isInCharge) return null;
    const everyMs = Math.min(24 * HOUR_MS, config.backupRetentionMs / 2);
    const isOld = newest !== undefined && end !== newest && Math.abs(env.clock.wall() - newest.time) >= everyMs;
    let failure: unknown = null;
    try {
      if (shipper.progress?.gapAt !== -1 || isOld || this.#hasMuchLog) yield* this.#snapshot();
    } catch (err) {
      failure = err;
    }
    // Also after a failure: the destination may be full.
    yield* this.#prune(snapshots);
    if (failure !== null) throw failure;
    return null;
  }

  /** Finds a file with an entry that this cluster does not have, as after a start from a copy of its data directories. */
  *#findForeign(files: readonly BackupFile[]): Task<BackupFile | undefined> {
    const { backend, reads, tail } = this.#parts;
    // Another member may be ahead of this one. After a round of ReadIndex, all that it can have uploaded is applied here.
    if (files.some(({ index }) => index > backend.appliedIndex)) {
      yield* wait((done) => reads.whenCurrent({ fail: done }, () => done(null)));
    }
    return files.find(({ index, link }) => index > backend.appliedIndex || linksDiffer(link, tail.linkAt(index)));
  }

  *#snapshot(): Task<void> {
    const { env, log, store } = this.#parts;
    const { pin, mark } = yield* this.#pin();
    const start = env.clock.now();
    const uploadedBefore = this.#shipper.uploadedBytes;
    const name = snapshotName(this.#history, mark, env.crypto.randomBytes(4).toString('hex'));
    const source = exportSnapshot(pin, env.timers);
    const upload = store.upload(name);
    let size = -1;
    try {
      size = yield* writeSnapshot(source, upload);
    } finally {
      source.close();
      if (size < 0) upload.abort();
      this.#snapshotMs = env.clock.now() - start;
    }
    this.#bytesAtSnapshot = uploadedBefore;
    this.#shipper.restorable(mark);
    log.info('wrote a snapshot to the backup', { file: name, revision: mark.revision, bytes: size });
  }

  /** Pins the store. Entries are applied while it is flushed, so the pin's mark is known only afterwards. */
  *#pin(): Task<{ pin: BackendPin; mark: Mark }> {
    const { backend, tail } = this.#parts;
    const marks = [tail.last];
    tail.onMark = (mark) => marks.push(mark);
    try {
      yield* wait((done) => backend.flush(done));
      const pin = yield* wait<BackendPin>((done) =>
        backend.pin((err, made) => (this.#isClosed ? made?.close() : done(err, made))),
      );
      const mark = marks.find(({ index }) => index === pin.index);
      if (mark !== undefined) return { pin, mark };
      pin.close();
      throw new Error('a snapshot from the leader has replaced the store');
    } finally {
      tail.onMark = null;
    }
  }

  /** A destination that refuses deletions still takes backups, so a failure here is only logged. */
  *#prune(snapshots: readonly BackupFile[]): Task<void> {
    const { config, log, store, earliestWall } = this.#parts;
    try {
      const files = yield* prune(store, this.#history, snapshots, earliestWall() - config.backupRetentionMs);
      if (files > 0) log.info('deleted backup files that are older than --backup-retention', { files });
    } catch (err) {
      log.warn('cannot delete old backup files', { error: (err as Error).message });
    }
  }
}
