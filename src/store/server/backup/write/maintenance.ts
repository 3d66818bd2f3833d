import { AssertionError } from '../../../../base/util/assert.js';
import type { Env } from '../../../../base/util/interfaces/env.js';
import type { Logger } from '../../../../base/util/interfaces/log.js';
import type { ObjectStore } from '../../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../../base/util/time/task.js';
import { runTask, wait } from '../../../../base/util/time/task.js';
import type { StoredBackend } from '../../../storage/backend/index.js';
import type { MemberConfig } from '../../config.js';
import type { BackupFile } from '../layout/layout.js';
import { linksDiffer } from '../layout/layout.js';
import type { Ages } from '../plan/ages.js';
import { afterCheck, afterLoss, hasGap, startingAt } from '../plan/coverage.js';
import type { Action } from '../plan/decide.js';
import { HOUR_MS, inspectEveryMs } from '../plan/decide.js';
import type { Encryption, NewestFile } from '../plan/encryption.js';
import type { FolderFacts, TaskKind } from '../plan/facts.js';
import type { Clocks } from './clocks.js';
import type { ReadBarrier } from './commit-floor.js';
import type { Heartbeat } from './heartbeat.js';
import { FolderInspector } from './inspect.js';
import type { ReadAccess } from './read-access.js';
import type { Report } from './report.js';
import { KEYS_UNKNOWN } from './report.js';
import { deleteBefore } from './retention.js';
import type { SnapshotParts } from './snapshot-upload.js';
import { writeSnapshot } from './snapshot-upload.js';
import type { Tail } from './tail.js';
import type { Watermark } from './watermark.js';

export interface MaintenanceParts {
  readonly env: Env;
  readonly log: Logger;
  readonly config: MemberConfig;
  readonly store: ObjectStore;
  readonly backend: StoredBackend;
  readonly reads: ReadBarrier;
  readonly tail: Tail;
  readonly clocks: Clocks;
  readonly encryption: Encryption;
  readonly report: Report;
  readonly ages: Ages;
  readonly readAccess: ReadAccess;
  readonly watermark: Watermark;
  readonly heartbeat: Heartbeat;
  readonly divergence: SnapshotParts['divergence'];
  readonly snapshotDoubt: { readonly upTo: number };
  /** Called for each snapshot that this member has written and checked. */
  readonly onSnapshot: (snapshot: BackupFile) => void;
  /** Called after each action. @param foreign a file in this history's folder that another cluster has written */
  readonly onDone: (err: Error | null, foreign: string | null) => void;
}

/** The backoff after a failure starts at RETRY_MS, and doubles up to RETRY_MS_MAX. */
const RETRY_MS = 500;
const RETRY_MS_MAX = 5000;
const SNAPSHOT_BACKOFF_MS_MAX = 600_000;
const SWEEP_EVERY_MS = 600_000;
const DOUBTED_NAMES_MAX = 10;

/** Carries out the actions of decide.ts, one at a time, and notes their results as facts. */
export class FolderMaintenance {
  folder: FolderFacts | null = null;
  prunedTo = -1;
  readonly backoffUntil: Record<TaskKind, number> = { inspection: 0, snapshot: 0, retention: 0, sweep: 0 };
  readonly #parts: MaintenanceParts;
  readonly #history: string;
  readonly #inspector: FolderInspector;
  readonly #failures: Record<'inspection' | 'snapshot', { readonly error: Error; readonly retryMs: number } | null> = {
    inspection: null,
    snapshot: null,
  };
  /** The uploaded bytes of the log are counted from the snapshot with this name. */
  #countedFrom: string | undefined;
  /** Index of the last snapshot that was reported as vanished. */
  #vanishedIndex = -1;
  #isBusy = false;
  #cancel: (() => void) | null = null;

  constructor(parts: MaintenanceParts, history: string) {
    this.#parts = parts;
    this.#history = history;
    this.#inspector = new FolderInspector(parts, history);
  }

  get failure(): Error | null {
    return (this.#failures.inspection ?? this.#failures.snapshot)?.error ?? null;
  }

  get hasFailedSnapshot(): boolean {
    return this.#failures.snapshot !== null;
  }

  /** Whether inspections fail, so that the coverage may be out of date. */
  get isBlind(): boolean {
    return this.#failures.inspection !== null;
  }

  get uncheckedFiles(): number {
    return this.#inspector.uncheckedFiles;
  }

  /** Marks the folder as empty, so that a new history needs no first inspection. */
  assumeEmpty(): void {
    const { env, tail, watermark, encryption } = this.#parts;
    this.folder = { listedAt: env.clock.now(), endedAt: env.clock.now(), snapshots: [] };
    watermark.set(startingAt(tail.last.index, { isResumed: true }));
    encryption.saw('none');
  }

  /** Drops what the last inspection has found, since others may change the folder. */
  forget(): void {
    this.folder = null;
    this.#inspector.forget();
  }

  /** Begins the action, unless another one is running. */
  begin(action: Action): void {
    if (this.#isBusy || action.kind === 'wait') return;
    this.#isBusy = true;
    this.#cancel = runTask(this.#run(action), (err, foreign) => {
      this.#isBusy = false;
      this.#parts.onDone(err, foreign);
    });
  }

  /** Cancels the running action, which releases any pin on the store. */
  cancel(): void {
    this.#cancel?.();
    this.#isBusy = false;
  }

  /** @returns the name of a foreign file, if it finds one */
  *#run(action: Exclude<Action, { kind: 'wait' }>): Task<string | null> {
    if (action.kind === 'inspect') return yield* this.#retried('inspection', this.#inspect());
    if (action.kind === 'snapshot') yield* this.#retried('snapshot', this.#snapshot());
    else if (action.kind === 'read-back') yield* this.#forRetention(this.#readBack(action.snapshot));
    else if (action.kind === 'delete-before') yield* this.#forRetention(this.#deleteBefore(action.snapshot));
    else yield* this.#sweepHeartbeats();
    return null;
  }

  /** Runs a task that the backup depends on. After a failure, the task is tried again soon. */
  *#retried<T>(kind: 'inspection' | 'snapshot', task: Task<T>): Task<T> {
    try {
      const result = yield* task;
      this.#failures[kind] = null;
      return result;
    } catch (error) {
      const last = this.#failures[kind];
      const retryMs = last === null ? RETRY_MS : Math.min(2 * last.retryMs, RETRY_MS_MAX);
      this.#failures[kind] = { error: error as Error, retryMs };
      this.backoffUntil[kind] = Math.max(this.backoffUntil[kind], this.#parts.env.clock.now() + retryMs);
      this.forget();
      throw error;
    }
  }

  /** Runs a step of retention. A destination that refuses deletions still takes backups, so a failure is only logged. */
  *#forRetention(task: Task<void>): Task<void> {
    const { env, config, log } = this.#parts;
    try {
      yield* task;
    } catch (err) {
      if (err instanceof AssertionError) throw err;
      this.backoffUntil.retention = env.clock.now() + Math.min(HOUR_MS, config.backupRetentionMs / 4);
      log.warn('cannot delete old backup files', { error: (err as Error).message });
    }
  }

  /** @returns the name of a foreign file, if it finds one */
  *#inspect(): Task<string | null> {
    const { env, config, ages, watermark, report } = this.#parts;
    const inspector = this.#inspector;
    const listedAt = env.clock.now();
    // Note the watermark before listing, because later uploads may be missing from the lists.
    const promised = watermark.coverage?.shipped ?? 0;
    const knownIndex = ages.appliedBefore(0);
    const newest = (yield* inspector.listSnapshots()).at(-1);
    if ((newest?.index ?? -1) < knownIndex && knownIndex > this.#vanishedIndex) {
      this.#vanishedIndex = knownIndex;
      report.vanished(this.#history);
    }
    const isRecent = inspector.isSurveyRecent(newest, inspectEveryMs(config.backupRetentionMs));
    if (!isRecent || (yield* inspector.checkNewestSnapshot()) === 'damaged') {
      const foreign = yield* this.#inspectLog(newest, promised);
      if (foreign !== undefined) return foreign.name;
    }
    if (newest !== undefined) ages.note([[newest.index, 0]]);
    this.folder = { listedAt, endedAt: env.clock.now(), snapshots: inspector.snapshots };
    return null;
  }

  /**
   * Lists the log after the newest snapshot, reads files back, and notes what a restore would reach.
   * @param promised the end of the uploaded log before the snapshots were listed
   * @returns a foreign file, if it finds one
   */
  *#inspectLog(snapshot: BackupFile | undefined, promised: number): Task<BackupFile | undefined> {
    const { tail, watermark, encryption, report } = this.#parts;
    const survey = yield* this.#inspector.surveyLog(snapshot);
    const { end } = survey;
    const latest = snapshot === undefined ? survey.latest : [snapshot, ...survey.latest];
    encryption.saw(storageOf(latest.findLast(({ index }) => index > (snapshot?.index ?? 0)) ?? snapshot));
    const foreign = yield* this.#findForeign(latest);
    if (foreign !== undefined) return foreign;

    // Uploads of the log resume at once, while the files are still being checked.
    if (watermark.coverage === null) {
      watermark.set(startingAt(end?.index ?? tail.last.index, { isResumed: end === null || end.first === 0 }));
    }
    // Keep this member's own count since the same snapshot if it is larger: a listing shows only the compressed sizes.
    watermark.logBytes = Math.max(survey.bytes, snapshot?.name === this.#countedFrom ? watermark.logBytes : 0);
    this.#countedFrom = snapshot?.name;

    // For the lag, an unchecked file counts as restorable, since its size is right. The metrics report it, and retention is stricter.
    const reached = (yield* this.#inspector.check(survey)) === 'damaged' ? null : end;
    if (reached !== null && reached.index >= promised) watermark.set(afterCheck(watermark.known, reached));
    else {
      if (reached !== null && !hasGap(watermark.known)) report.lostLog(reached.revision);
      watermark.set(afterLoss(watermark.known, reached));
    }
    return undefined;
  }

  /** Finds a file with an entry that this cluster does not have, as after a start from an old copy of its data directories. */
  *#findForeign(files: readonly BackupFile[]): Task<BackupFile | undefined> {
    const { backend, reads, tail } = this.#parts;
    // Catch up first, since another member may be ahead. After a ReadIndex, every entry that it can have uploaded is applied here.
    if (files.some(({ index }) => index > backend.appliedIndex)) {
      yield* wait((done) => reads.whenCurrent({ fail: done }, () => done(null)));
    }
    return files.find(({ index, link }) => index > backend.appliedIndex || linksDiffer(link, tail.linkAt(index)));
  }

  *#snapshot(): Task<void> {
    const { env, log, ages, watermark, encryption, onSnapshot } = this.#parts;
    const { keys } = encryption;
    if (keys === null) throw new Error(KEYS_UNKNOWN);
    const start = env.clock.now();
    const bytesBefore = watermark.logBytes;
    let name: string;
    try {
      name = yield* writeSnapshot(this.#parts, this.#history, keys);
    } finally {
      // Back off for as long as the upload took, so that a slow or full destination gets snapshots at most half of the time.
      this.backoffUntil.snapshot = env.clock.now() + Math.min(env.clock.now() - start, SNAPSHOT_BACKOFF_MS_MAX);
    }
    const listed = yield* this.#inspector.listSnapshots();
    const written = listed.find((file) => file.name === name);
    if (written === undefined || (yield* this.#inspector.readSnapshot(written)) === 'damaged') {
      throw new Error(`${name} was written, and is gone or damaged`);
    }
    this.folder = null;
    this.#countedFrom = name;
    this.#vanishedIndex = -1;
    watermark.logBytes -= bytesBefore;
    watermark.set(afterCheck(watermark.known, written));
    ages.note([[written.index, 0]]);
    encryption.saw(storageOf(written));
    log.info('wrote a snapshot to the backup', { file: name, revision: written.revision, bytes: written.size });
    this.#reportDoubted(listed.filter((file) => file !== written));
    onSnapshot(written);
  }

  /** Names the earlier snapshots if the new snapshot is the first one after a verdict. */
  #reportDoubted(earlier: readonly BackupFile[]): void {
    const { log, snapshotDoubt } = this.#parts;
    if (earlier.length === 0 || earlier.some(({ index }) => index > snapshotDoubt.upTo)) return;
    log.warn(
      'a member has diverged, and may have written these earlier snapshots of the backup; ' +
        'they are right unless they date from a time when the members could not compare their data, as before Keel 0.13.0',
      { files: earlier.slice(-DOUBTED_NAMES_MAX).map(({ name }) => name) },
    );
  }

  *#readBack(snapshot: BackupFile): Task<void> {
    yield* this.#inspector.readSnapshot(snapshot);
    this.folder &&= { ...this.folder, snapshots: this.#inspector.snapshots };
  }

  *#deleteBefore(snapshot: BackupFile): Task<void> {
    const { log, store } = this.#parts;
    const files = yield* deleteBefore(store, this.#history, snapshot);
    this.prunedTo = snapshot.index;
    if (files > 0) log.info('deleted backup files that are older than --backup-retention', { files });
  }

  *#sweepHeartbeats(): Task<void> {
    const { env, config, log, heartbeat } = this.#parts;
    try {
      yield* heartbeat.sweep(config.backupRetentionMs);
    } catch (err) {
      // Log at debug level only: heartbeats are empty files, and retention already warns if the destination refuses deletions.
      log.debug('cannot delete old heartbeats from the backup', { error: (err as Error).message });
    }
    this.backoffUntil.sweep = env.clock.now() + SWEEP_EVERY_MS;
  }
}

function storageOf(file: BackupFile | undefined): NewestFile {
  if (file === undefined) return 'none';
  return file.isEncrypted ? 'encrypted' : 'clear';
}
