import { runTask } from '../../../../base/util/time/task.js';
import type { Progress } from '../plan/coverage.js';
import { afterSkip, afterUpload, coverageOf, progressOf } from '../plan/coverage.js';
import type { Decision } from '../plan/decide.js';
import { DAY_MS } from '../plan/decide.js';
import type { HistoryFacts } from '../plan/facts.js';
import { Heartbeat } from './heartbeat.js';
import type { MaintenanceParts } from './maintenance.js';
import { FolderMaintenance } from './maintenance.js';
import { Shipper } from './shipper.js';
import { Watermark } from './watermark.js';

export interface WriterParts extends Omit<MaintenanceParts, 'watermark' | 'heartbeat'> {
  readonly fileBytes: number;
  readonly heartbeatMs: number;
  /** Called when this member has written a heartbeat, unless its last inspection failed. */
  readonly onVerified: () => void;
}

/** An upload that takes this long counts as hanging. */
const HANGS_MS = 3000;
const HEARTBEAT_RETRY_MS = 1000;

/**
 * Carries decisions out in the folder of a history. It exists only while this member's cluster is known to own that history. The log,
 * the heartbeat and the maintenance of the files do not wait for each other.
 */
export class BackupWriter {
  readonly maintenance: FolderMaintenance;
  readonly #parts: WriterParts;
  readonly #watermark: Watermark;
  readonly #shipper: Shipper;
  readonly #heartbeat: Heartbeat;
  #heartbeatFailure: Error | null = null;
  /** Time of the next heartbeat; Infinity while one is being written. */
  #heartbeatAt = 0;
  #cancelHeartbeat: (() => void) | null = null;

  constructor(parts: WriterParts, history: string, { isNew }: { isNew: boolean }) {
    this.#parts = parts;
    this.#watermark = new Watermark(parts.tail);
    this.#shipper = new Shipper(parts, history);
    this.#heartbeat = new Heartbeat(parts, history);
    this.maintenance = new FolderMaintenance(
      { ...parts, watermark: this.#watermark, heartbeat: this.#heartbeat },
      history,
    );
    if (isNew) this.maintenance.assumeEmpty();
  }

  facts(): HistoryFacts {
    const { config, backend, clocks, encryption, ages, readAccess } = this.#parts;
    const { coverage, logBytes } = this.#watermark;
    const { folder, prunedTo, hasFailedSnapshot, backoffUntil } = this.maintenance;
    return {
      coverage,
      folder,
      knowsKeys: encryption.keys !== null,
      knowsClock: clocks.knowsDestination,
      readAt: readAccess.readAt,
      deniedSince: readAccess.deniedSince,
      isLogLong: logBytes >= Math.max(backend.sizeInUse, config.tuning.backupLogBytes),
      renewUpTo: ages.appliedBefore(Math.min(DAY_MS, config.backupRetentionMs / 2)),
      expiredUpTo: ages.appliedBefore(config.backupRetentionMs),
      doubtedUpTo: this.#parts.snapshotDoubt.upTo,
      prunedTo,
      hasOldHeartbeats: this.#heartbeat.hasOld,
      hasFailedSnapshot,
      backoffUntil,
    };
  }

  get failure(): Error | null {
    return this.#shipper.failure ?? this.maintenance.failure ?? this.#heartbeatFailure;
  }

  /** The progress, unless this member's uploads fail, hang or wait for keys. */
  get goodProgress(): Progress | null {
    const { env, encryption } = this.#parts;
    const { failure, busySince } = this.#shipper;
    const { coverage } = this.#watermark;
    const hangs = busySince !== null && env.clock.now() - busySince >= HANGS_MS;
    const works = failure === null && !hangs && encryption.keys !== null;
    return works && coverage !== null ? progressOf(coverage) : null;
  }

  /** Adopts the leader's progress, unless this member is further ahead. */
  told(progress: Progress): void {
    if (progress.shipped < (this.#watermark.coverage?.shipped ?? 0)) return;
    this.#shipper.failure = null;
    this.#watermark.set(coverageOf(progress));
  }

  act({ uploadsLog, writesHeartbeat, action }: Decision): void {
    if (uploadsLog) this.#ship({ isUrgent: false });
    if (writesHeartbeat && this.#parts.env.clock.now() >= this.#heartbeatAt) this.#beat();
    this.maintenance.begin(action);
  }

  /** Uploads the next file of the log if one is due. */
  #ship({ isUrgent }: { isUrgent: boolean }): void {
    const { tail, encryption, onDone } = this.#parts;
    const watermark = this.#watermark;
    const { keys } = encryption;
    if (keys === null || this.#shipper.busySince !== null) return;
    this.#skipMissingEntries();
    if (tail.oldest === undefined || !(isUrgent || this.#shipper.isDue)) return;
    this.#shipper.ship(watermark.known, keys, (err, file) => {
      if (file !== null) {
        watermark.set(afterUpload(watermark.known, file.end));
        watermark.logBytes += file.bytes;
        encryption.saw(file.isEncrypted ? 'encrypted' : 'clear');
      }
      onDone(err, null);
    });
  }

  /** Skips the entries that the backup lacks and this member no longer has, which leaves a gap. */
  #skipMissingEntries(): void {
    const { log, tail } = this.#parts;
    const { shipped } = this.#watermark.known;
    // Trim the tail again: a follower may have learned that entries are uploaded before it applied them.
    tail.keepAfter(shipped);
    const lastMissing = tail.oldest === undefined ? tail.last.index : tail.oldest.first - 1;
    if (lastMissing <= shipped) return;
    log.warn('the backup has a gap: this member no longer has the log that is missing there; a new snapshot follows', {
      'first-index': shipped + 1,
      'last-index': lastMissing,
    });
    this.#watermark.set(afterSkip(this.#watermark.known, lastMissing));
  }

  #beat(): void {
    const { env, heartbeatMs, onDone, onVerified } = this.#parts;
    const start = env.clock.now();
    this.#heartbeatAt = Number.POSITIVE_INFINITY;
    this.#cancelHeartbeat = runTask(this.#heartbeat.beat(), (err) => {
      this.#heartbeatFailure = err;
      const isVerified = err === null && !this.maintenance.isBlind;
      this.#heartbeatAt = isVerified ? start + heartbeatMs : env.clock.now() + HEARTBEAT_RETRY_MS;
      if (isVerified) onVerified();
      onDone(err, null);
    });
  }

  /**
   * Uploads the entries up to `index` without waiting for the next file to be due, unless uploads are failing.
   * @returns whether an upload is in flight
   */
  flush(index: number): boolean {
    const isBehind = (this.#watermark.coverage?.shipped ?? index) < index;
    const mayUpload = this.#shipper.failure === null && this.#parts.clocks.knowsDestination;
    if (isBehind && mayUpload) this.#ship({ isUrgent: true });
    return this.#shipper.busySince !== null;
  }

  /** Cancels the maintenance and the heartbeat, but lets the upload of the log continue. */
  retire(): void {
    this.maintenance.cancel();
    this.#cancelHeartbeat?.();
  }

  close(): void {
    this.retire();
    this.#shipper.close();
  }
}
