import { hex } from '../../../base/util/bytes/hex.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { AlarmRequest, Completion, Refused } from '../api.js';
import type { MemberParts } from '../replication/parts.js';
import { AlarmAction, AlarmType } from '../state/alarms.js';
import type { Quota } from '../state/quota.js';

/** Interval between checks of the alarms, ms. */
const CHECK_MS = 1000;
/** Time after which the leader clears the alarm of a member that it cannot reach, ms. A restart takes less. */
const AWAY_MS = 30_000;

export interface AutoDefragParts
  extends Pick<MemberParts, 'memberId' | 'raft' | 'hub' | 'backend' | 'mvcc' | 'alarms' | 'membership'> {
  readonly log: Logger;
  readonly quota: Quota;
  readonly reads: { whenCurrent(refused: Refused, go: () => void): void };
  proposeAlarm(request: AlarmRequest, done: Completion<unknown>): void;
}

/**
 * --auto-defrag: lets the database's size fall with a compaction, and clears NOSPACE through the log once there is room. The
 * store frees its disk space even without the flag, so nothing is rewritten.
 *
 * Only a member itself knows its quota and its size, so each clears its own alarm. The alarm of an etcd, or of a member without the flag,
 * stays. The leader also clears the alarms of removed or unreachable members. A member that returns without room raises its alarm again.
 */
export class AutoDefrag {
  readonly #parts: AutoDefragParts;
  /** For each member with an alarm, when this leader first found it unreachable; ms, monotonic. */
  #awaySince = new Map<bigint, number>();
  #next = 0;
  #isBusy = false;

  constructor(parts: AutoDefragParts) {
    this.#parts = parts;
  }

  tick(now: number): void {
    const { backend, reads, mvcc } = this.#parts;
    backend.shrink();
    if (now < this.#next || this.#isBusy) return;
    this.#next = now + CHECK_MS;
    this.#noteAway(now);
    if (this.#due(now) === undefined) return;
    this.#isBusy = true;
    const end = (): void => {
      this.#isBusy = false;
    };
    // Catch up first, since a lagging member sees an old alarm and an old size. Then wait for the running compaction: once it has ended
    // here, the other members have room as well.
    reads.whenCurrent({ fail: end }, () => mvcc.onCompacted(() => this.#clear(this.#due(now), end)));
  }

  #noteAway(now: number): void {
    const { raft, hub, alarms } = this.#parts;
    const raised = raft.isLeader ? alarms.list(AlarmType.NOSPACE) : [];
    const away = raised.filter(({ memberId }) => hub.activeSince(memberId) < 0);
    this.#awaySince = new Map(away.map(({ memberId }) => [memberId, this.#awaySince.get(memberId) ?? now]));
  }

  /** Returns the id of a member whose alarm this member should clear. */
  #due(now: number): bigint | undefined {
    const { alarms, quota, memberId, membership } = this.#parts;
    if (!alarms.noSpace || !quota.hasRoom) return undefined;
    const isDue = (id: bigint): boolean => {
      const since = this.#awaySince.get(id);
      return id === memberId || (since !== undefined && (membership.get(id) === undefined || now - since >= AWAY_MS));
    };
    return alarms.list(AlarmType.NOSPACE).find((alarm) => isDue(alarm.memberId))?.memberId;
  }

  #clear(memberId: bigint | undefined, end: () => void): void {
    if (memberId === undefined) return end();
    const { log, backend, quota } = this.#parts;
    log.info('the database is below its quota again; clearing the NOSPACE alarm', {
      'alarm-member-id': hex(memberId),
      'quota-size-bytes': quota.limit,
      'current-db-size-bytes': backend.sizeInUse,
    });
    this.#parts.proposeAlarm(
      { action: AlarmAction.DEACTIVATE, memberId, alarm: AlarmType.NOSPACE },
      { ok: end, fail: end },
    );
  }
}
