import type { Env } from '../../../base/util/env.js';
import type { Logger } from '../../../base/util/log.js';
import type { ObjectStore } from '../../../base/util/object-store.js';
import type { Task } from '../../../base/util/task.js';
import { runTask, wait } from '../../../base/util/task.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import { exportSnapshot } from '../../storage/snapshot/index.js';
import type { MemberConfig } from '../config.js';
import type { Ages } from './ages.js';
import type { Clocks } from './clocks.js';
import type { ReadBarrier } from './commit-floor.js';
import { Inspector } from './inspector.js';
import type { BackupFile } from './layout.js';
import { linksDiffer, markOf, snapshotName } from './layout.js';
import { beat } from './pulse.js';
import { deleteBefore } from './retention.js';
import type { Shipper } from './shipper.js';
import { pinStore, uploadSnapshot } from './snapshot-upload.js';
import type { Tail } from './tail.js';

export interface KeeperParts {
  readonly env: Env;
  readonly log: Logger;
  readonly config: MemberConfig;
  readonly store: ObjectStore;
  readonly recipients: readonly string[];
  readonly backend: StoredBackend;
  readonly tail: Tail;
  readonly clocks: Clocks;
  readonly ages: Ages;
  readonly reads: ReadBarrier;
  /** Called for each snapshot that this member has written and read back. */
  readonly onSnapshot: (snapshot: BackupFile) => void;
  /** Called after each round. @param foreign a file in this history's folder that another cluster has written */
  readonly onDone: (err: Error | null, foreign: string | null) => void;
}

/** Without either, a round only finds out where the log is to go on. */
export interface Duty {
  readonly isInCharge: boolean;
  readonly wantsSnapshot: boolean;
}

const HOUR_MS = 3_600_000;
const ROUND_MS = 30_000;
/** A longer log is listed less often, so that a round costs about one request to S3 for it. */
const FILES_PER_ROUND = 1000;
const RETRY_MS = 500;
const RETRY_MS_MAX = 5000;

/**
 * Looks after the folder of one history, in rounds: checks what a restore would need, writes a snapshot if one is due, and deletes
 * old files. The log is uploaded meanwhile.
 */
export class Keeper {
  /** Error of the last round. */
  failure: Error | null = null;
  readonly #parts: KeeperParts;
  readonly #history: string;
  readonly #shipper: Shipper;
  readonly #inspector: Inspector;
  #cancel: (() => void) | null = null;
  #isBusy = false;
  /** Whether the last round has come as far as to check the files. */
  #hasChecked = true;
  /** No round begins before this, unless a snapshot was asked for. */
  #restUntil = 0;
  #retryMs = RETRY_MS;
  /** Time of the next round; 0 if others may have changed the folder since the last one. */
  #dueAt = 0;
  /** Until this time, and as long as this snapshot is the newest and is intact, a round does not list the log. */
  #surveyed = { until: 0, snapshot: '' };
  /** Time that the snapshot of this round has taken. */
  #snapshotMs = 0;
  /** The shipper's `uploadedBytes` at the newest snapshot. Negative if others have uploaded log since. */
  #bytesAtSnapshot = 0;
  /** Index of the snapshot before which all is deleted. */
  #prunedTo = -1;
  /** After a failed deletion, the time of the next attempt. */
  #pruneAt = 0;
  /** Whether the folder is known to be empty. */
  #isNew: boolean;

  constructor(parts: KeeperParts, history: string, shipper: Shipper, isNew: boolean) {
    this.#parts = parts;
    this.#history = history;
    this.#shipper = shipper;
    this.#inspector = new Inspector(parts.env.clock, parts.log, parts.store, history);
    this.#isNew = isNew;
  }

  /** Begins a round if one is due. */
  work(duty: Duty): void {
    const { env, onDone } = this.#parts;
    const start = env.clock.now();
    const { progress } = this.#shipper;
    const isDue = progress === null || (duty.isInCharge && (start >= this.#dueAt || this.#needsSnapshot));
    if (this.#isBusy || !(duty.wantsSnapshot || (isDue && start >= this.#restUntil))) return;
    this.#isBusy = true;
    this.#cancel = runTask(this.#round(duty), (err, foreign) => {
      const now = env.clock.now();
      this.#isBusy = false;
      this.failure = err;
      // A destination that cannot keep up, or is full, gets snapshots half of the time at most.
      this.#restUntil = now + Math.max(err === null ? 0 : this.#retryMs, Math.min(this.#snapshotMs, HOUR_MS / 6));
      this.#snapshotMs = 0;
      this.#retryMs = err === null ? RETRY_MS : Math.min(2 * this.#retryMs, RETRY_MS_MAX);
      this.#dueAt = err === null && duty.isInCharge ? now + this.#roundMs : 0;
      onDone(err, foreign);
    });
  }

  /** Makes a whole round due, for when this member is in charge again. */
  forget(): void {
    this.#dueAt = 0;
  }

  /** Ends the round, and releases the store. */
  close(): void {
    this.#cancel?.();
  }

  /** Whether rounds fail before they have checked the files, so that the progress may be out of date. */
  get isBlind(): boolean {
    return this.failure !== null && !this.#hasChecked;
  }

  get #roundMs(): number {
    return Math.min(ROUND_MS, this.#parts.config.backupRetentionMs / 4);
  }

  /** Whether the log has a gap, or would take longer to apply than a snapshot to write. */
  get #needsSnapshot(): boolean {
    const { backend, config } = this.#parts;
    const logBytes = this.#shipper.uploadedBytes - this.#bytesAtSnapshot;
    return (
      this.#shipper.progress?.gapAt !== -1 || logBytes >= Math.max(backend.sizeInUse, config.tuning.backupLogBytes)
    );
  }

  /** @returns the name of a foreign file, if it finds one */
  *#round({ isInCharge, wantsSnapshot }: Duty): Task<string | null> {
    const { config, ages, tail } = this.#parts;
    if (this.#isNew) {
      this.#isNew = false;
      this.#shipper.resume(null);
      yield* this.#snapshot();
      return null;
    }
    this.#hasChecked = false;
    const isFresh = this.#dueAt === 0;
    if (isFresh) yield* this.#inspector.findLayouts();
    const promised = this.#shipper.progress?.shipped ?? 0;
    const snapshots = yield* this.#inspector.snapshots();
    const newest = snapshots.at(-1);
    if (isFresh || !(yield* this.#isAsSurveyed(newest))) {
      const foreign = yield* this.#survey(snapshots, promised);
      if (foreign !== undefined) return foreign.name;
    }
    this.#hasChecked = true;
    if (newest !== undefined) ages.note([[newest.index, 0]]);
    const everyMs = Math.min(24 * HOUR_MS, config.backupRetentionMs / 2);
    const isOld = newest !== undefined && newest.index < tail.last.index && newest.index <= ages.appliedBefore(everyMs);
    let failure: unknown = null;
    try {
      if (wantsSnapshot || (isInCharge && (isOld || this.#needsSnapshot))) yield* this.#snapshot();
    } catch (err) {
      failure = err;
    }
    // Also after a failure: the destination may be full.
    if (isInCharge) yield* this.#prune(snapshots);
    if (failure !== null) throw failure;
    return null;
  }

  *#isAsSurveyed(newest: BackupFile | undefined): Task<boolean> {
    const { until, snapshot } = this.#surveyed;
    return (
      this.#parts.env.clock.now() < until && newest?.name === snapshot && (yield* this.#inspector.isIntact(newest))
    );
  }

  /**
   * Lists the log after the newest snapshot, reads files back, and tells the shipper what a restore would reach.
   * @param promised the end of the uploaded log before the snapshots were listed
   * @returns a foreign file, if it finds one
   */
  *#survey(snapshots: readonly BackupFile[], promised: number): Task<BackupFile | undefined> {
    const [shipper, inspector] = [this.#shipper, this.#inspector];
    const start = this.#parts.env.clock.now();
    const newest = snapshots.at(-1);
    const log = yield* inspector.surveyLog(newest);
    const foreign = yield* this.#findForeign([...snapshots.slice(-1), ...log.latest]);
    if (foreign !== undefined) return foreign;
    shipper.resume(log.end);
    // A list shows only the compressed sizes, so what this member has counted since the same snapshot may be more.
    const counted = newest?.name === this.#surveyed.snapshot ? this.#bytesAtSnapshot : shipper.uploadedBytes;
    this.#bytesAtSnapshot = Math.min(counted, shipper.uploadedBytes - log.bytes);
    const base = yield* this.#firstIntact(snapshots.filter(({ index }) => index === newest?.index));
    const isWhole = base !== undefined && (yield* inspector.areIntact(log.samples));
    shipper.checked(isWhole ? log.end : null, promised);
    const until = start + this.#roundMs * Math.floor(log.files / FILES_PER_ROUND);
    this.#surveyed = { until: Math.min(until, start + HOUR_MS), snapshot: newest?.name ?? '' };
    return undefined;
  }

  *#firstIntact(snapshots: readonly BackupFile[]): Task<BackupFile | undefined> {
    for (const snapshot of snapshots) if (yield* this.#inspector.isIntact(snapshot)) return snapshot;
    return undefined;
  }

  /** Finds a file with an entry that this cluster does not have, as after a start from an old copy of its data directories. */
  *#findForeign(files: readonly BackupFile[]): Task<BackupFile | undefined> {
    const { backend, reads, tail } = this.#parts;
    // Another member may be ahead of this one. After a round of ReadIndex, all that it can have uploaded is applied here.
    if (files.some(({ index }) => index > backend.appliedIndex)) {
      yield* wait((done) => reads.whenCurrent({ fail: done }, () => done(null)));
    }
    return files.find(({ index, link }) => index > backend.appliedIndex || linksDiffer(link, tail.linkAt(index)));
  }

  *#snapshot(): Task<void> {
    const { env, log, store, backend, tail, clocks, ages, recipients, onSnapshot } = this.#parts;
    const { pin, moment } = yield* pinStore(backend, tail);
    const start = env.clock.now();
    const uploadedBefore = this.#shipper.uploadedBytes;
    const source = exportSnapshot(pin, env.timers);
    let name: string;
    try {
      if (!clocks.knowsDestination) yield* beat(env, store, this.#history, clocks);
      name = snapshotName(
        this.#history,
        clocks.mark(moment),
        env.crypto.randomBytes(4).toString('hex'),
        recipients.length > 0,
      );
      yield* uploadSnapshot(this.#parts, source, name);
    } finally {
      source.close();
      this.#snapshotMs = env.clock.now() - start;
    }
    const written = yield* this.#firstIntact((yield* this.#inspector.snapshots()).filter((file) => file.name === name));
    if (written === undefined) throw new Error(`${name} was written, and is gone or damaged`);
    this.#bytesAtSnapshot = uploadedBefore;
    this.#surveyed = { until: 0, snapshot: name };
    ages.note([[written.index, Math.floor(env.clock.now() - start)]]);
    this.#shipper.restorable(markOf(written));
    log.info('wrote a snapshot to the backup', { file: name, revision: written.revision, bytes: written.size });
    onSnapshot(written);
  }

  /**
   * Deletes all before the newest intact snapshot that is older than the retention time. So the last snapshot stays for ever, however
   * long the cluster is idle or its uploads fail. A destination that refuses deletions still takes backups, so a failure is only logged.
   */
  *#prune(snapshots: readonly BackupFile[]): Task<void> {
    const { env, config, log, store, ages, backend } = this.#parts;
    if (env.clock.now() < this.#pruneAt) return;
    const oldIndex = Math.min(ages.appliedBefore(config.backupRetentionMs), backend.appliedIndex);
    try {
      const old = snapshots.filter(({ index }) => this.#prunedTo < index && index <= oldIndex);
      const base = yield* this.#firstIntact(old.reverse());
      if (base === undefined) return;
      const files = yield* deleteBefore(store, this.#history, base);
      this.#prunedTo = base.index;
      if (files > 0) log.info('deleted backup files that are older than --backup-retention', { files });
    } catch (err) {
      this.#pruneAt = env.clock.now() + Math.min(HOUR_MS, config.backupRetentionMs / 4);
      log.warn('cannot delete old backup files', { error: (err as Error).message });
    }
  }
}
