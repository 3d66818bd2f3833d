import { AssertionError } from '../../../../base/util/assert.js';
import type { Env } from '../../../../base/util/env.js';
import type { Logger } from '../../../../base/util/log.js';
import type { ObjectStore } from '../../../../base/util/object-store.js';
import type { Task } from '../../../../base/util/task.js';
import { runTask, wait } from '../../../../base/util/task.js';
import type { StoredBackend } from '../../../storage/backend/index.js';
import type { MemberConfig } from '../../config.js';
import type { BackupFile } from '../layout/layout.js';
import { linksDiffer } from '../layout/layout.js';
import type { Ages } from '../plan/ages.js';
import { afterCheck, afterLoss, hasGap, startingAt } from '../plan/coverage.js';
import type { Action } from '../plan/decide.js';
import { HOUR_MS, inspectEveryMs } from '../plan/decide.js';
import type { Encryption, NewestFile } from '../plan/encryption.js';
import type { FolderFacts, Work } from '../plan/facts.js';
import type { Clocks } from './clocks.js';
import type { ReadBarrier } from './commit-floor.js';
import { Inspector } from './inspect.js';
import type { Ledger } from './ledger.js';
import type { Pulse } from './pulse.js';
import type { ReadAccess } from './read-access.js';
import type { Report } from './report.js';
import { KEYS_UNKNOWN } from './report.js';
import { deleteBefore } from './retention.js';
import { writeSnapshot } from './snapshot-upload.js';
import type { Tail } from './tail.js';

export interface UpkeepParts {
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
  readonly ledger: Ledger;
  readonly pulse: Pulse;
  /** Called for each snapshot that this member has written and checked. */
  readonly onSnapshot: (snapshot: BackupFile) => void;
  /** Called after each action. @param foreign a file in this history's folder that another cluster has written */
  readonly onDone: (err: Error | null, foreign: string | null) => void;
}

/** The pause after a failure doubles from the first to the second. */
const RETRY_MS = 500;
const RETRY_MS_MAX = 5000;
const SNAPSHOT_REST_MS_MAX = 600_000;
const SWEEP_EVERY_MS = 600_000;

/** Carries out the actions of decide.ts, one at a time, and notes their results as facts. */
export class Upkeep {
  folder: FolderFacts | null = null;
  prunedTo = -1;
  readonly restUntil: Record<Work, number> = { inspection: 0, snapshot: 0, retention: 0, sweep: 0 };
  readonly #parts: UpkeepParts;
  readonly #history: string;
  readonly #inspector: Inspector;
  readonly #failures: Record<'inspection' | 'snapshot', { readonly error: Error; readonly retryMs: number } | null> = {
    inspection: null,
    snapshot: null,
  };
  /** Name of the snapshot from which the ledger counts the bytes of the log. */
  #countedFrom: string | undefined;
  /** Index of the last snapshot that was reported as vanished. */
  #vanishedIndex = -1;
  #isBusy = false;
  #cancel: (() => void) | null = null;

  constructor(parts: UpkeepParts, history: string) {
    this.#parts = parts;
    this.#history = history;
    this.#inspector = new Inspector(parts, history);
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

  /** Spares a history that has just begun its first inspection. */
  assumeEmpty(): void {
    const { env, tail, ledger, encryption } = this.#parts;
    this.folder = { listedAt: env.clock.now(), endedAt: env.clock.now(), snapshots: [] };
    ledger.set(startingAt(tail.last.index, { isResumed: true }));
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

  /** Ends the action, and releases the store. */
  close(): void {
    this.#cancel?.();
  }

  /** @returns the name of a foreign file, if it finds one */
  *#run(action: Exclude<Action, { kind: 'wait' }>): Task<string | null> {
    if (action.kind === 'inspect') return yield* this.#retried('inspection', this.#inspect());
    if (action.kind === 'snapshot') yield* this.#retried('snapshot', this.#snapshot());
    else if (action.kind === 'read-back') yield* this.#forRetention(this.#readBack(action.snapshot));
    else if (action.kind === 'delete-before') yield* this.#forRetention(this.#deleteBefore(action.snapshot));
    else yield* this.#sweepPulses();
    return null;
  }

  /** Runs work that the backup depends on. After a failure, it is tried again soon. */
  *#retried<T>(work: 'inspection' | 'snapshot', task: Task<T>): Task<T> {
    try {
      const result = yield* task;
      this.#failures[work] = null;
      return result;
    } catch (error) {
      const last = this.#failures[work];
      const retryMs = last === null ? RETRY_MS : Math.min(2 * last.retryMs, RETRY_MS_MAX);
      this.#failures[work] = { error: error as Error, retryMs };
      this.restUntil[work] = Math.max(this.restUntil[work], this.#parts.env.clock.now() + retryMs);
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
      this.restUntil.retention = env.clock.now() + Math.min(HOUR_MS, config.backupRetentionMs / 4);
      log.warn('cannot delete old backup files', { error: (err as Error).message });
    }
  }

  /** @returns the name of a foreign file, if it finds one */
  *#inspect(): Task<string | null> {
    const { env, config, ages, ledger, report } = this.#parts;
    const inspector = this.#inspector;
    const listedAt = env.clock.now();
    // What the cluster learns from now on may be newer than the lists.
    const promised = ledger.coverage?.shipped ?? 0;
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
    const { tail, ledger, encryption, report } = this.#parts;
    const survey = yield* this.#inspector.surveyLog(snapshot);
    const { end } = survey;
    const latest = snapshot === undefined ? survey.latest : [snapshot, ...survey.latest];
    encryption.saw(storageOf(latest.findLast(({ index }) => index > (snapshot?.index ?? 0)) ?? snapshot));
    const foreign = yield* this.#findForeign(latest);
    if (foreign !== undefined) return foreign;

    // The log goes on at once, while the files are still being read.
    if (ledger.coverage === null) {
      ledger.set(startingAt(end?.index ?? tail.last.index, { isResumed: end === null || end.first === 0 }));
    }
    // A list shows only the compressed sizes, so what this member has counted since the same snapshot may be more.
    ledger.logBytes = Math.max(survey.bytes, snapshot?.name === this.#countedFrom ? ledger.logBytes : 0);
    this.#countedFrom = snapshot?.name;

    // An unchecked file has the right size. That is enough for the lag, and the metrics show it, but it lets nothing be deleted.
    const reached = (yield* this.#inspector.check(survey)) === 'damaged' ? null : end;
    if (reached !== null && reached.index >= promised) ledger.set(afterCheck(ledger.known, reached));
    else {
      if (reached !== null && !hasGap(ledger.known)) report.lostLog(reached.revision);
      ledger.set(afterLoss(ledger.known, reached));
    }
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
    const { env, log, ages, ledger, encryption, onSnapshot } = this.#parts;
    const { keys } = encryption;
    if (keys === null) throw new Error(KEYS_UNKNOWN);
    const start = env.clock.now();
    const bytesBefore = ledger.logBytes;
    let name: string;
    try {
      name = yield* writeSnapshot(this.#parts, this.#history, keys);
    } finally {
      // A destination that cannot keep up, or is full, gets snapshots half of the time at most.
      this.restUntil.snapshot = env.clock.now() + Math.min(env.clock.now() - start, SNAPSHOT_REST_MS_MAX);
    }
    const written = (yield* this.#inspector.listSnapshots()).find((file) => file.name === name);
    if (written === undefined || (yield* this.#inspector.readSnapshot(written)) === 'damaged') {
      throw new Error(`${name} was written, and is gone or damaged`);
    }
    this.folder = null;
    this.#countedFrom = name;
    this.#vanishedIndex = -1;
    ledger.logBytes -= bytesBefore;
    ledger.set(afterCheck(ledger.known, written));
    ages.note([[written.index, 0]]);
    encryption.saw(storageOf(written));
    log.info('wrote a snapshot to the backup', { file: name, revision: written.revision, bytes: written.size });
    onSnapshot(written);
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

  *#sweepPulses(): Task<void> {
    const { env, config, log, pulse } = this.#parts;
    try {
      yield* pulse.sweep(config.backupRetentionMs);
    } catch (err) {
      // Pulses are empty. Retention warns if the destination refuses deletions.
      log.debug('cannot delete old pulses from the backup', { error: (err as Error).message });
    }
    this.restUntil.sweep = env.clock.now() + SWEEP_EVERY_MS;
  }
}

function storageOf(file: BackupFile | undefined): NewestFile {
  if (file === undefined) return 'none';
  return file.isEncrypted ? 'encrypted' : 'clear';
}
