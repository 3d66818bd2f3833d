import type { MemberParts } from '../parts.js';

/** A follower lags if it still lacks an entry this long after its commit, ms. */
const LAG_MS = 15_000;
/** A follower that has not been connected for this long is down. A wrong MTU breaks the connection again and again, but briefly, ms. */
const DOWN_MS = 5000;
const CHECK_MS = 1000;

interface Follower {
  /** The commit index at the time `since`, which the follower has to reach. */
  readonly goal: number;
  readonly since: number;
  readonly connectedAt: number;
  readonly lags: boolean;
}

type LagWatchParts = Pick<MemberParts, 'raft' | 'hub'>;

/** Leader: finds the followers that are connected, but do not catch up. Probes miss them if only large packets are lost, or a disk hangs. */
export class LagWatch {
  readonly #parts: LagWatchParts;
  #followers = new Map<bigint, Follower>();
  #checkAt = 0;

  constructor(parts: LagWatchParts) {
    this.#parts = parts;
  }

  get lagging(): bigint[] {
    return [...this.#followers].filter(([, { lags }]) => lags).map(([id]) => id);
  }

  reset(): void {
    this.#followers.clear();
  }

  /** @returns whether it has checked the followers */
  tick(now: number): boolean {
    if (now < this.#checkAt) return false;
    this.#checkAt = now + CHECK_MS;
    const { raft, hub } = this.#parts;
    const { progress, commit } = raft.status();
    const followers = new Map<bigint, Follower>();
    for (const { id, match, isLearner } of progress) {
      const before = this.#followers.get(id);
      const connectedAt = hub.activeSince(id) >= 0 ? now : before?.connectedAt;
      if (isLearner || connectedAt === undefined || now > connectedAt + DOWN_MS) continue;
      const isLate = before !== undefined && now > before.since + LAG_MS;
      // Only a goal that is reached in time ends the lag, so that a follower that stays equally far behind stays named.
      if (before === undefined || match >= before.goal)
        followers.set(id, { goal: commit, since: now, connectedAt, lags: isLate });
      else followers.set(id, { ...before, connectedAt, lags: before.lags || isLate });
    }
    this.#followers = followers;
    return true;
  }
}
