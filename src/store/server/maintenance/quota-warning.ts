import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Quota } from '../state/quota.js';

/** Percentages of the quota at which a warning is logged at once. The first is also the threshold of the alert KeelQuotaNearlyFull. */
const THRESHOLDS = [80, 90, 95] as const;
const REPEAT_MS = 3_600_000;

/** Warns before the quota stops the cluster's writes: at each threshold, and once an hour above the first. */
export class QuotaWarning {
  readonly #quota: Pick<Quota, 'size' | 'limit'>;
  readonly #backend: { readonly sizeInUse: number };
  readonly #log: Logger;
  /** The last warning. It is kept when the size falls, so that a size around a threshold does not flood the log. */
  #last = { threshold: 0, at: Number.NEGATIVE_INFINITY };

  constructor(quota: Pick<Quota, 'size' | 'limit'>, backend: { readonly sizeInUse: number }, log: Logger) {
    this.#quota = quota;
    this.#backend = backend;
    this.#log = log;
  }

  tick(now: number): void {
    const { size, limit } = this.#quota;
    const percent = Math.floor((100 * size) / limit);
    const threshold = THRESHOLDS.findLast((each) => percent >= each);
    if (threshold === undefined) return;
    if (threshold <= this.#last.threshold && now - this.#last.at < REPEAT_MS) return;
    this.#last = { threshold, at: now };
    const { sizeInUse } = this.#backend;
    const isDefragEnough = (100 * sizeInUse) / limit < THRESHOLDS[0];
    const advice = isDefragEnough ? 'run keelctl defrag' : 'compact or delete keys, and then run keelctl defrag';
    this.#log.warn(`database is nearly at its quota, where writes fail; ${advice}, or raise --quota-backend-bytes`, {
      'quota-used-percent': percent,
      'quota-size-bytes': limit,
      'current-db-size-bytes': size,
      'current-db-size-in-use-bytes': sizeInUse,
    });
  }
}
