import type { Logger } from '../../../base/util/interfaces/log.js';
import type { HistorySizes, MvccStore } from '../../mvcc/index.js';
import { refusal } from '../errors.js';
import type { QuotaQueue } from '../requests/quota-queue.js';
import type { Quota } from '../state/quota.js';
import { ROOM_BELOW } from '../state/quota.js';
import type { CompactorView } from './auto-compactor.js';
import { RECENT_MS, RecentWrites } from './recent-writes.js';

export interface EarlyCompactorParts {
  readonly quota: Quota;
  readonly quotaQueue: QuotaQueue;
  readonly mvcc: Pick<MvccStore, 'measureHistory' | 'writtenBytes' | 'compactRev' | 'onCompacted'>;
  readonly wake: () => void;
  readonly log: Logger;
}

/**
 * Room is made for coming writes once the database takes `quotaShare` of the quota, and the history takes `roomShare` of the room that the
 * live data leaves. A follower acts later than the leader, and so only if the leader lacks the setting or has a larger quota. It also reserves
 * little, because a follower that catches up takes the writes of minutes for a burst.
 */
const LEADER = { quotaShare: 0.7, roomShare: 1 / 2, reserveShareMax: 1 };
const FOLLOWER = { quotaShare: 0.78, roomShare: 2 / 3, reserveShareMax: 0.05 };
/** Recent history makes room only for the writes of this time. */
const SOON_MS = 5000;
/** Older history makes at least this share of the quota free. That keeps the database below the warning at 80%. */
const OLD_RESERVE_SHARE = 0.17;
/** The reserve leaves the history this share of the room. Otherwise a fast writer would leave watchers no history to catch up from. */
const KEPT_SHARE = 1 / 3;
/** A compaction may free this share of the quota beyond the need, so that the next compaction does not follow at once. */
const SLACK_SHARE = 0.05;
/** The history is measured again when puts have added this share of the quota. */
const GROWTH_SHARE = 0.01;
/** A full database gets no puts, but deletions turn its live data into history. So it is also measured at this interval. */
const FULL_CHECK_MS = 5000;

/**
 * --adaptive-compaction: drops the oldest history when writes need its room.
 *
 * The database has to stay below the size at which NOSPACE clears, less a reserve for coming writes. The reserve is an estimate from past
 * puts: from those of ten minutes if the history at stake is older than that, and otherwise from those of five seconds.
 * Deletions never count as writes here, although their tombstones take space. `tick` takes monotonic ms.
 */
export class EarlyCompactor {
  readonly #view: CompactorView;
  readonly #parts: EarlyCompactorParts;
  readonly #writes = new RecentWrites();
  /** The store's `writtenBytes` when the history was last measured, or needed no measuring. */
  #measuredAtBytes = 0;
  #nextFullCheck = 0;
  /** Whether the history is being measured, or a compaction is proposed or running. */
  #isBusy = false;
  /** Whether a compaction has failed since the last tick. Otherwise waiting writes would repeat it in every turn. */
  #hasFailed = false;

  constructor(view: CompactorView, parts: EarlyCompactorParts) {
    this.#view = view;
    this.#parts = parts;
  }

  tick(now: number): void {
    const { quota, mvcc } = this.#parts;
    const { writtenBytes } = mvcc;
    this.#writes.sample(now, this.#view.revision, writtenBytes);
    this.#hasFailed = false;
    if (quota.size < this.#role.quotaShare * quota.limit) this.#measuredAtBytes = writtenBytes;
    const hasGrown = writtenBytes - this.#measuredAtBytes >= GROWTH_SHARE * quota.limit;
    const isFull = !quota.hasRoom;
    const isDue = hasGrown || (isFull && now >= this.#nextFullCheck);
    if (this.#isBusy || !isDue) return;
    if (isFull) this.#nextFullCheck = now + FULL_CHECK_MS;
    this.#measure();
  }

  /** Releases the waiting writes that fit, and begins to make room for the others. */
  turnEnded(now: number): void {
    const { quota, quotaQueue } = this.#parts;
    quotaQueue.release(now);
    if (!this.#isBusy && !this.#hasFailed && (quota.wasExceeded || quotaQueue.needsRoom)) this.#measure();
  }

  #measure(): void {
    const { mvcc } = this.#parts;
    this.#measuredAtBytes = mvcc.writtenBytes;
    this.#isBusy = true;
    mvcc.measureHistory((history) => this.#compact(history));
  }

  get #role(): typeof LEADER {
    return this.#view.isLeader ? LEADER : FOLLOWER;
  }

  /** Refuses the writes for which no compaction will make room. NOSPACE is raised only if the live data fills the store. */
  #refuseUnfitting(liveBytes: number): void {
    const { quota, quotaQueue } = this.#parts;
    const isFull = liveBytes >= ROOM_BELOW * quota.limit;
    if (isFull && quota.wasExceeded) quota.exceeded(null);
    quota.wasExceeded = false;
    for (const write of [...quotaQueue.waiting]) {
      if (quota.has(write.cost)) continue;
      if (isFull) quota.exceeded(quotaQueue.reject(write));
      else if (liveBytes + write.cost >= quota.limit) quotaQueue.reject(write).fail(refusal('ERR_NO_SPACE'));
    }
  }

  #compact(history: HistorySizes): void {
    const { log, quota, mvcc, wake } = this.#parts;
    const done = (): void => {
      this.#isBusy = false;
      wake();
    };
    this.#refuseUnfitting(history.databaseBytes - history.bytes);
    const { revision, keptBytes } = this.#choose(history);
    if (revision === 0) return done();
    log.warn('history is filling the quota; compacting early. To keep more history, raise --quota-backend-bytes', {
      revision,
      'history-left-revisions': history.revision - revision,
      'history-left-bytes': keptBytes,
      'quota-size-bytes': quota.limit,
      'current-db-size-bytes': history.databaseBytes,
    });
    this.#view.compactTo(revision, () => {
      this.#hasFailed = mvcc.compactRev < revision;
      mvcc.onCompacted(done);
    });
  }

  /** Gives up the history from its oldest end, until the rest leaves enough room. The revision is 0 if no compaction is needed. */
  #choose(history: HistorySizes): { revision: number; keptBytes: number } {
    const { limit } = this.#parts.quota;
    const liveBytes = history.databaseBytes - history.bytes;
    const roomBytes = ROOM_BELOW * limit - liveBytes;
    let chosen = { revision: 0, keptBytes: history.bytes };
    // No compaction would clear the alarm if the live data alone is too large.
    if (roomBytes <= 0) return chosen;
    const floorBytes = KEPT_SHARE * roomBytes;
    const besideWaiting = this.#besideWaiting(limit - liveBytes, floorBytes);
    for (const { revision, bytes } of history.oldestFirst()) {
      const besideReserve = Math.max(roomBytes - this.#reserveBytes(history, revision), floorBytes);
      const allowedBytes = Math.min(besideReserve, besideWaiting);
      const keptBytes = chosen.keptBytes - bytes;
      const isNeeded = chosen.keptBytes >= allowedBytes;
      // Slack is never the reason to begin a compaction, or to go on from old history into recent history.
      const isSlack =
        chosen.revision > 0 &&
        this.#writes.isOld(chosen.revision) === this.#writes.isOld(revision) &&
        keptBytes >= Math.max(allowedBytes - SLACK_SHARE * limit, floorBytes);
      if (!isNeeded && !isSlack) break;
      chosen = { revision, keptBytes };
    }
    return chosen;
  }

  /**
   * Returns the bytes of history that may stay beside the waiting writes. Only the first write can take the history below `floorBytes`,
   * so a burst that needs more room gets it from several compactions.
   * @param freeBytes the quota less the live data
   */
  #besideWaiting(freeBytes: number, floorBytes: number): number {
    const { needsRoom, waiting } = this.#parts.quotaQueue;
    if (!needsRoom) return Number.POSITIVE_INFINITY;
    const costs = Array.from(waiting, ({ cost }) => cost);
    const totalCost = costs.reduce((sum, cost) => sum + cost);
    return Math.min(freeBytes - costs[0]!, Math.max(freeBytes - totalCost, floorBytes));
  }

  /** Returns the room for coming writes that is worth more than the history up to `revision`. */
  #reserveBytes({ databaseBytes, bytes }: HistorySizes, revision: number): number {
    const { limit } = this.#parts.quota;
    const { quotaShare, roomShare, reserveShareMax } = this.#role;
    const liveBytes = databaseBytes - bytes;
    if (databaseBytes < quotaShare * limit || bytes < roomShare * (limit - liveBytes)) return 0;
    // Only puts after the revision count: a bulk load that ended before a delete says nothing about the writes to come.
    const reserveBytes = this.#writes.isOld(revision)
      ? Math.max(this.#writes.bytesAfter(revision, RECENT_MS), OLD_RESERVE_SHARE * limit)
      : this.#writes.bytesAfter(revision, SOON_MS);
    return Math.min(reserveBytes, reserveShareMax * limit);
  }
}
