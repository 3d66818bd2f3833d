import type { Env } from '../../../base/util/env.js';
import type { Logger } from '../../../base/util/log.js';
import type { MemberConfig } from '../config.js';
import type { BackupMetrics } from '../metrics.js';
import type { Clocks } from './clocks.js';
import type { Tail } from './tail.js';
import type { Writer } from './writer.js';

export interface LagParts {
  readonly env: Env;
  readonly log: Logger;
  readonly config: MemberConfig;
  readonly tail: Tail;
  readonly clocks: Clocks;
  readonly pulseMs: number;
}

const LATE_MS = 10_000;
const WARN_EVERY_MS = 60_000;
/** Number of pulses after which a backup that nobody has vouched for counts as behind. */
const UNCHECKED_PULSES = 3;

/** Measures how far the backup is from a restore of the newest write, for the metrics and the log. */
export class Lag {
  readonly #parts: LagParts;
  /** Time of the apply of the oldest entry that cannot be restored; null if all can. */
  #waitingSince: number | null;
  #safeIndex = -1;
  /** Last time at which this member or the leader could check the files. */
  #vouchedAt: number;
  #failures = 0;
  #isLate = false;
  /** Times of the last warning of each kind. */
  readonly #warnedAt = new Map<string, number>();

  constructor(parts: LagParts) {
    this.#parts = parts;
    this.#vouchedAt = parts.env.clock.now();
    this.#waitingSince = this.#vouchedAt;
  }

  get isUnchecked(): boolean {
    return this.#parts.env.clock.now() - this.#vouchedAt > UNCHECKED_PULSES * this.#parts.pulseMs;
  }

  get isBehind(): boolean {
    return this.#waitingSince !== null || this.isUnchecked;
  }

  get #ms(): number {
    const now = this.#parts.env.clock.now();
    const since = Math.min(this.#waitingSince ?? now, this.isUnchecked ? this.#vouchedAt : now);
    // Only a backup that is not behind reports 0.
    return this.isBehind ? Math.max(1, now - since) : 0;
  }

  vouch(at: number): void {
    this.#vouchedAt = Math.max(this.#vouchedAt, at);
  }

  update(writer: Writer | null): void {
    const { env, tail } = this.#parts;
    const safeIndex = writer?.shipper.progress?.safe?.index ?? -1;
    if (writer !== null) this.vouch(writer.vouchedAt);
    if (safeIndex >= tail.last.index) this.#waitingSince = null;
    else if (this.#waitingSince === null || safeIndex > this.#safeIndex) {
      this.#waitingSince = tail.oldest?.appliedAt ?? this.#waitingSince ?? env.clock.now();
    }
    this.#safeIndex = safeIndex;
    if (this.#isLate && this.#ms < LATE_MS) this.#parts.log.info('the backup has caught up');
    this.#isLate &&= this.#ms >= LATE_MS;
  }

  metrics(writer: Writer | null): BackupMetrics {
    const { env, clocks } = this.#parts;
    this.update(writer);
    const safe = writer?.shipper.progress?.safe ?? null;
    return {
      revision: safe?.revision ?? 0,
      ageSeconds: safe === null ? null : Math.max(0, env.clock.wall() - safe.time) / 1000,
      lagSeconds: this.#ms / 1000,
      failures: this.#failures,
      clockSkewSeconds: clocks.skewMs / 1000,
    };
  }

  failed(err: Error): void {
    this.#failures++;
    this.#warnOnce('a write to the backup failed, and is tried again', { error: err.message });
  }

  /** Warns of a late backup and of a wrong clock. Only a member that uploads does so. */
  warn(writer: Writer | null, failure: Error | null): void {
    const { skewMs } = this.#parts.clocks;
    if (skewMs > 0) {
      const text = "this member's clock differs from those of its peers and the backup; exports by time may be refused";
      this.#warnOnce(text, { 'skew-seconds': Math.round(skewMs / 1000) });
    }
    if (this.#ms < LATE_MS) return;
    this.#isLate = true;
    const progress = writer?.shipper.progress;
    let waitsFor = progress?.gapAt === -1 ? 'the destination is slow' : 'a snapshot is not complete or not checked yet';
    if (writer === null) waitsFor = 'it is not known yet whether another cluster writes to this history';
    this.#warnOnce('the backup is behind: the newest writes cannot be restored', {
      'behind-seconds': Math.round(this.#ms / 1000),
      'restorable-revision': progress?.safe?.revision ?? 0,
      reason: failure?.message ?? waitsFor,
    });
  }

  /** Logs each text at most once a minute. */
  #warnOnce(text: string, fields: Record<string, string | number>): void {
    const { env, log, config } = this.#parts;
    const now = env.clock.now();
    if (now - (this.#warnedAt.get(text) ?? Number.NEGATIVE_INFINITY) < WARN_EVERY_MS) return;
    this.#warnedAt.set(text, now);
    log.warn(text, { 'backup-url': config.backupUrl, ...fields });
  }
}
