import type { Logger } from '../../../base/util/log.js';
import type { HistorySizes, MvccStore } from '../../mvcc/index.js';
import type { Quota } from '../state/quota.js';
import { ROOM_BELOW } from '../state/quota.js';

/** The member, as the compactor sees it. */
export interface CompactorView {
  readonly isLeader: boolean;
  readonly revision: number;
  /** @param done is called when the compaction is applied, or has failed */
  compactTo(revision: number, done?: () => void): void;
}

/** What the compactor needs to compact early when the quota is near. */
export interface NearQuotaParts {
  readonly quota: Pick<Quota, 'size' | 'limit' | 'hasRoom'>;
  readonly mvcc: Pick<MvccStore, 'measureHistory'>;
  readonly log: Logger;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const REVISION_CHECK_MS = 5 * MINUTE_MS;

/**
 * An early compaction is due when the database takes `quotaShare` of the quota, and the history takes `roomShare` of the room that the live
 * data leaves. A follower acts later than the leader, and so only if the leader lacks the setting or has a larger quota.
 */
const LEADER_DUE = { quotaShare: 0.7, roomShare: 1 / 2 };
const FOLLOWER_DUE = { quotaShare: 0.78, roomShare: 2 / 3 };
/** An early compaction keeps this share of the room between the live data and the size at which NOSPACE clears. */
const KEPT_SHARE = 1 / 3;
/** The history is measured again when the database has grown by this share of the quota. */
const GROWTH_SHARE = 0.01;
/** A full database cannot grow, but deletions turn its live data into history. So it is also measured at this interval. */
const FULL_CHECK_MS = 5000;

interface Sample {
  readonly at: number;
  readonly revision: number;
}

/**
 * Compacts the history by age or by number of revisions, at etcd's intervals. Only the leader does that, but every member
 * samples revisions, so that a new leader continues without a gap. `tick` takes monotonic ms.
 *
 * With `nearQuota` it also compacts by size. That rule reads only the store, so it holds at once after a restart or an election.
 */
export class AutoCompactor {
  readonly #mode: 'periodic' | 'revision';
  /** ms, or a number of revisions; 0 is off */
  readonly #retention: number;
  readonly #view: CompactorView;
  #samples: Sample[] = [];
  #nextSample = 0;
  #nextRun: number;
  #last = 0;
  readonly #nearQuota: NearQuotaParts | undefined;
  /** The smallest size of the database since the history was last measured. */
  #lowestSize = Number.POSITIVE_INFINITY;
  #nextFullCheck = 0;
  /** Whether the history is being measured, or an early compaction is proposed. */
  #isBusy = false;

  constructor(
    mode: 'periodic' | 'revision',
    retention: number,
    now: number,
    view: CompactorView,
    nearQuota?: NearQuotaParts,
  ) {
    this.#nearQuota = nearQuota;
    this.#mode = mode;
    this.#retention = retention;
    this.#view = view;
    this.#nextSample = now;
    this.#nextRun = now + (mode === 'periodic' ? retention : REVISION_CHECK_MS);
  }

  tick(now: number): void {
    if (this.#nearQuota !== undefined) this.#bySize(now, this.#nearQuota);
    if (this.#retention <= 0) return;
    if (this.#mode === 'revision') this.#byRevision(now);
    else this.#byTime(now);
  }

  #byRevision(now: number): void {
    if (now < this.#nextRun) return;
    this.#nextRun = now + REVISION_CHECK_MS;
    this.#compact(this.#view.revision - this.#retention);
  }

  #byTime(now: number): void {
    const interval = Math.min(this.#retention / 10, 6 * MINUTE_MS);
    if (now >= this.#nextSample) {
      this.#nextSample = now + interval;
      this.#samples.push({ at: now, revision: this.#view.revision });
    }
    if (now < this.#nextRun) return;
    this.#nextRun = now + Math.min(this.#retention, HOUR_MS);
    let target = 0;
    while (this.#samples.length > 0 && (this.#samples[0] as Sample).at <= now - this.#retention) {
      target = (this.#samples.shift() as Sample).revision;
    }
    this.#compact(target);
  }

  #bySize(now: number, { quota, mvcc, log }: NearQuotaParts): void {
    const { size, limit } = quota;
    const due = this.#view.isLeader ? LEADER_DUE : FOLLOWER_DUE;
    this.#lowestSize = Math.min(this.#lowestSize, size);
    if (this.#isBusy || size < due.quotaShare * limit) return;
    const hasGrown = size - this.#lowestSize >= GROWTH_SHARE * limit;
    if (!hasGrown && (quota.hasRoom || now < this.#nextFullCheck)) return;
    this.#lowestSize = size;
    this.#nextFullCheck = now + FULL_CHECK_MS;
    this.#isBusy = true;
    const done = (): void => {
      this.#isBusy = false;
    };
    mvcc.measureHistory((history) => {
      const early = earlyCompaction(history, limit, due);
      if (early === null) return done();
      log.warn('history is filling the quota; compacting early. To keep more history, raise --quota-backend-bytes', {
        revision: early.revision,
        'history-left-revisions': history.revision - early.revision,
        'history-left-bytes': early.keptBytes,
        'quota-size-bytes': limit,
        'current-db-size-bytes': history.databaseBytes,
      });
      this.#view.compactTo(early.revision, done);
    });
  }

  #compact(revision: number): void {
    if (revision <= 0 || revision <= this.#last || !this.#view.isLeader) return;
    this.#last = revision;
    this.#view.compactTo(revision);
  }
}

/** Returns null if no compaction is due, or if the live data alone is too large, so that none would help. */
function earlyCompaction(history: HistorySizes, limit: number, due: typeof LEADER_DUE) {
  const { databaseBytes, bytes } = history;
  const liveBytes = databaseBytes - bytes;
  const isDue = databaseBytes >= due.quotaShare * limit && bytes >= due.roomShare * (limit - liveBytes);
  const roomBytes = ROOM_BELOW * limit - liveBytes;
  return isDue && roomBytes > 0 ? history.compactionKeeping(KEPT_SHARE * roomBytes) : null;
}
