import { runTask } from '../../../../base/util/task.js';
import type { Progress } from '../plan/coverage.js';
import { afterSkip, afterUpload, coverageOf, progressOf } from '../plan/coverage.js';
import type { Decision } from '../plan/decide.js';
import { DAY_MS } from '../plan/decide.js';
import type { HistoryFacts } from '../plan/facts.js';
import { Ledger } from './ledger.js';
import { Pulse } from './pulse.js';
import { Shipper } from './shipper.js';
import type { UpkeepParts } from './upkeep.js';
import { Upkeep } from './upkeep.js';

export interface WriterParts extends Omit<UpkeepParts, 'ledger' | 'pulse'> {
  readonly fileBytes: number;
  readonly pulseMs: number;
  /** Called when this member has written a pulse while its inspections work. */
  readonly onVouched: () => void;
}

/** Duration from which an upload counts as hanging. */
const HANGS_MS = 3000;
const PULSE_RETRY_MS = 1000;

/**
 * Carries decisions out in the folder of a history. It exists only while this member's cluster is known to own that history. The log,
 * the pulse and the upkeep of the files do not wait for each other.
 */
export class Writer {
  readonly upkeep: Upkeep;
  readonly #parts: WriterParts;
  readonly #ledger: Ledger;
  readonly #shipper: Shipper;
  readonly #pulse: Pulse;
  #pulseFailure: Error | null = null;
  /** Time of the next pulse; Infinity while one is being written. */
  #pulseAt = 0;
  #cancelPulse: (() => void) | null = null;

  constructor(parts: WriterParts, history: string, { isNew }: { isNew: boolean }) {
    this.#parts = parts;
    this.#ledger = new Ledger(parts.tail);
    this.#shipper = new Shipper(parts, history);
    this.#pulse = new Pulse(parts, history);
    this.upkeep = new Upkeep({ ...parts, ledger: this.#ledger, pulse: this.#pulse }, history);
    if (isNew) this.upkeep.assumeEmpty();
  }

  facts(): HistoryFacts {
    const { config, backend, clocks, encryption, ages, readAccess } = this.#parts;
    const { coverage, logBytes } = this.#ledger;
    const { folder, prunedTo, hasFailedSnapshot, restUntil } = this.upkeep;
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
      prunedTo,
      hasOldPulses: this.#pulse.hasOld,
      hasFailedSnapshot,
      restUntil,
    };
  }

  get failure(): Error | null {
    return this.#shipper.failure ?? this.upkeep.failure ?? this.#pulseFailure;
  }

  /** The progress, unless this member's uploads fail, hang or wait for keys. */
  get goodProgress(): Progress | null {
    const { env, encryption } = this.#parts;
    const { failure, busySince } = this.#shipper;
    const { coverage } = this.#ledger;
    const hangs = busySince !== null && env.clock.now() - busySince >= HANGS_MS;
    const works = failure === null && !hangs && encryption.keys !== null;
    return works && coverage !== null ? progressOf(coverage) : null;
  }

  /** Takes the leader's progress, unless this member has come further. */
  told(progress: Progress): void {
    if (progress.shipped < (this.#ledger.coverage?.shipped ?? 0)) return;
    this.#shipper.failure = null;
    this.#ledger.set(coverageOf(progress));
  }

  act({ uploadsLog, writesPulse, action }: Decision): void {
    if (uploadsLog) this.#ship({ isUrgent: false });
    if (writesPulse && this.#parts.env.clock.now() >= this.#pulseAt) this.#beat();
    this.upkeep.begin(action);
  }

  /** Uploads the next file of the log if one is due. */
  #ship({ isUrgent }: { isUrgent: boolean }): void {
    const { tail, encryption, onDone } = this.#parts;
    const ledger = this.#ledger;
    const { keys } = encryption;
    if (keys === null || this.#shipper.busySince !== null) return;
    this.#skipMissingEntries();
    if (tail.oldest === undefined || !(isUrgent || this.#shipper.isDue)) return;
    this.#shipper.ship(ledger.known, keys, (err, file) => {
      if (file !== null) {
        ledger.set(afterUpload(ledger.known, file.end));
        ledger.logBytes += file.bytes;
        encryption.saw(file.isEncrypted ? 'encrypted' : 'clear');
      }
      onDone(err, null);
    });
  }

  /** Gives up the entries that the backup lacks and this member no longer has. */
  #skipMissingEntries(): void {
    const { log, tail } = this.#parts;
    const { shipped } = this.#ledger.known;
    // A follower may have been told of entries before it applied them.
    tail.keepAfter(shipped);
    const lastMissing = tail.oldest === undefined ? tail.last.index : tail.oldest.first - 1;
    if (lastMissing <= shipped) return;
    log.warn('the backup has a gap: this member no longer has the log that is missing there; a new snapshot follows', {
      'first-index': shipped + 1,
      'last-index': lastMissing,
    });
    this.#ledger.set(afterSkip(this.#ledger.known, lastMissing));
  }

  #beat(): void {
    const { env, pulseMs, onDone, onVouched } = this.#parts;
    const start = env.clock.now();
    this.#pulseAt = Number.POSITIVE_INFINITY;
    this.#cancelPulse = runTask(this.#pulse.beat(), (err) => {
      this.#pulseFailure = err;
      const vouches = err === null && !this.upkeep.isBlind;
      this.#pulseAt = vouches ? start + pulseMs : env.clock.now() + PULSE_RETRY_MS;
      if (vouches) onVouched();
      onDone(err, null);
    });
  }

  /**
   * Uploads the entries up to `index` without a wait, unless uploads fail.
   * @returns whether an upload is in flight
   */
  flush(index: number): boolean {
    const isBehind = (this.#ledger.coverage?.shipped ?? index) < index;
    const mayUpload = this.#shipper.failure === null && this.#parts.clocks.knowsDestination;
    if (isBehind && mayUpload) this.#ship({ isUrgent: true });
    return this.#shipper.busySince !== null;
  }

  /** Ends all but the upload of the log. */
  retire(): void {
    this.upkeep.close();
    this.#cancelPulse?.();
  }

  close(): void {
    this.retire();
    this.#shipper.close();
  }
}
