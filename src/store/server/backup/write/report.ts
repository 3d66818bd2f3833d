import type { Env } from '../../../../base/util/interfaces/env.js';
import type { Logger } from '../../../../base/util/interfaces/log.js';
import type { MemberConfig } from '../../config.js';
import type { BackupMetrics } from '../../metrics.js';
import { hasGap } from '../plan/coverage.js';
import type { Decision } from '../plan/decide.js';
import { DAY_MS, HOUR_MS } from '../plan/decide.js';
import type { Encryption } from '../plan/encryption.js';
import type { Facts, HistoryFacts } from '../plan/facts.js';
import type { Clocks } from './clocks.js';

export interface ReportParts {
  readonly env: Env;
  readonly log: Logger;
  readonly config: MemberConfig;
  readonly clocks: Clocks;
  readonly encryption: Encryption;
}

export const KEYS_UNKNOWN =
  'this member lacks --backup-encrypt-to, and uploads nothing until its peers have said whether they encrypt';

const LATE_MS = 10_000;
const MINUTE_MS = 60_000;

/** Tells the operator about the backup, in the metrics and in the log. */
export class Report {
  readonly #parts: ReportParts;
  #failures = 0;
  #isLate = false;
  #vanishedAt = Number.NEGATIVE_INFINITY;
  /** Times of the last warning of each kind. */
  readonly #warnedAt = new Map<string, number>();

  constructor(parts: ReportParts) {
    this.#parts = parts;
  }

  metrics({ restorable, lagMs }: Decision, uncheckedFiles: number, history: string): BackupMetrics {
    const { env, clocks, config, encryption } = this.#parts;
    return {
      revision: restorable?.revision ?? 0,
      ageSeconds: restorable === null ? null : Math.max(0, env.clock.wall() - restorable.time) / 1000,
      lagSeconds: lagMs / 1000,
      failures: this.#failures,
      clockSkewSeconds: clocks.skewMs / 1000,
      uncheckedFiles,
      historyVanished: env.clock.now() - this.#vanishedAt < DAY_MS ? 1 : 0,
      destination: { url: config.backupUrl ?? '', history, keys: encryption.keys ?? [] },
    };
  }

  failed(err: Error): void {
    this.#failures++;
    this.#warnEvery(MINUTE_MS, 'a write to the backup failed, and is tried again', { error: err.message });
  }

  damaged(err: Error): void {
    this.#parts.log.warn('a file of the backup is damaged', { error: err.message });
  }

  denied(err: Error): void {
    const text = 'the backup is checked by sizes alone; allow this member s3:GetObject';
    this.#warnEvery(DAY_MS, text, { error: err.message });
  }

  /** Reports that the destination lacks the newest snapshot that the cluster had found there. */
  vanished(history: string): void {
    this.#failures++;
    this.#vanishedAt = this.#parts.env.clock.now();
    const text =
      'the history has vanished from the backup, or its newest snapshot has; a new snapshot follows. ' +
      'Check that all members share the destination, and that nothing else deletes files there';
    this.#warnEvery(MINUTE_MS, text, { history });
  }

  /** Reports that files of the uploaded log are missing or damaged. */
  lostLog(restorableRevision: number): void {
    const text = 'files of the log are missing from the backup, or are damaged; a new snapshot follows';
    this.#warnEvery(MINUTE_MS, text, { 'restorable-revision': restorableRevision });
  }

  /** Logs the warnings for this tick. A standby leaves most warnings to the members that upload. */
  ticked({ role, history }: Facts, decision: Decision, failure: Error | null): void {
    const { log, clocks } = this.#parts;
    const isLate = decision.lagMs >= LATE_MS;
    if (this.#isLate && !isLate) log.info('the backup has caught up');
    this.#isLate &&= isLate;
    this.#warnOfKeys(decision);
    if (role === 'standby') return;
    if (clocks.skewMs > 0) {
      const text = "this member's clock differs from those of its peers and the backup; exports by time may be refused";
      this.#warnEvery(MINUTE_MS, text, { 'skew-seconds': Math.round(clocks.skewMs / 1000) });
    }
    if (!isLate) return;
    this.#isLate = true;
    this.#warnEvery(MINUTE_MS, 'the backup is behind: the newest writes cannot be restored', {
      'behind-seconds': Math.round(decision.lagMs / 1000),
      'restorable-revision': decision.restorable?.revision ?? 0,
      reason: failure?.message ?? awaited(history),
    });
  }

  #warnOfKeys({ uploadsLog }: Decision): void {
    const { ownKeys, keys, newestFile } = this.#parts.encryption;
    if (ownKeys.length > 0 || keys === null) return;
    if (keys.length > 0) {
      const text = 'this member lacks --backup-encrypt-to, and encrypts to the keys of a peer; give it the flag too';
      this.#warnEvery(HOUR_MS, text, { keys: keys.join(',') });
    } else if (uploadsLog && newestFile === 'encrypted') {
      const text =
        'the backup was encrypted, and no member has --backup-encrypt-to any more; new files are unencrypted';
      this.#warnEvery(HOUR_MS, text, {});
    }
  }

  #warnEvery(intervalMs: number, text: string, fields: Record<string, string | number>): void {
    const { env, log, config } = this.#parts;
    const now = env.clock.now();
    if (now - (this.#warnedAt.get(text) ?? Number.NEGATIVE_INFINITY) < intervalMs) return;
    this.#warnedAt.set(text, now);
    log.warn(text, { 'backup-url': config.backupUrl, ...fields });
  }
}

/** Says what a late backup waits for, if nothing has failed. */
function awaited(history: HistoryFacts | null): string {
  if (history === null) return 'it is not known yet whether another cluster writes to this history';
  if (history.coverage !== null && !history.knowsKeys) return KEYS_UNKNOWN;
  const isWhole = history.coverage !== null && !hasGap(history.coverage);
  return isWhole ? 'the destination is slow' : 'a snapshot is not complete or not checked yet';
}
