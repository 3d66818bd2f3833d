import type { MemberParts } from '../parts.js';
import { MARGIN_MS } from './decide.js';
import { BULK_BYTES_PER_MS, otherVoters } from './link-survey.js';

/** The links are judged once in this time, in which each has had a new ping, ms. */
const PERIOD_MS = 2000;
/** A link has changed if its round trip has grown by this factor, plus the margin. */
const GROWTH = 1.5;
/** The growth must show twice within so many periods. A survey costs too much CPU time to follow every hiccup. */
const CONFIRM_PERIODS = 5;
/** While the links carry data in bulk, it must show in so many periods in a row. Each burst of writes would otherwise pay for a survey. */
const LOADED_PERIODS = 8;

type LinkWatchParts = Pick<MemberParts, 'env' | 'raft' | 'hub' | 'config'>;

/** Notices that a link may have changed. It times only the heartbeats and pings that are sent anyway, so an idle cluster stays idle. */
export class LinkWatch {
  readonly #parts: LinkWatchParts;
  #links = new Map<bigint, WatchedLink>();
  #tickedAt = 0;
  #periodEnd = 0;
  #hadBulk = false;
  #bytesBefore = { sent: 0, received: 0 };

  constructor(parts: LinkWatchParts) {
    this.#parts = parts;
  }

  /** Forgets what is usual, so that a new leader hears of every link that is slow or broken. */
  reset(now: number): void {
    this.#links.clear();
    this.#beginPeriod(now);
    this.#tickedAt = now;
  }

  heartbeatAnswered(from: bigint): void {
    const link = this.#links.get(from);
    if (link?.heartbeatDueAt != null) link.endHeartbeat(this.#parts.env.clock.now());
  }

  /** @returns whether a link has changed */
  tick(now: number): boolean {
    const { raft, config } = this.#parts;
    const hasChanged = now >= this.#periodEnd && this.#endPeriod(now);
    // Time a heartbeat from when it was due, so that a stall of this process counts too.
    const dueAt = Math.min(now, this.#tickedAt + config.heartbeatMs);
    if (raft.isLeader) for (const link of this.#links.values()) link.heartbeatDueAt ??= dueAt;
    this.#tickedAt = now;
    return hasChanged;
  }

  #endPeriod(now: number): boolean {
    const { hub } = this.#parts;
    const { sent, received } = this.#bytes();
    // What a follower receives, the leader sends over each of its links.
    const bytes = Math.max(sent - this.#bytesBefore.sent, (received - this.#bytesBefore.received) * this.#links.size);
    const hasBulk = bytes > BULK_BYTES_PER_MS * (PERIOD_MS + now - this.#periodEnd);
    // The end of a burst may fall into the next period.
    const isLoaded = hasBulk || this.#hadBulk;
    this.#hadBulk = hasBulk;
    let hasChanged = false;
    for (const [id, link] of this.#links) {
      link.endHeartbeat(now);
      if (link.endPeriod(hub.activeSince(id) >= 0, hub.lastPingMs(id), isLoaded)) hasChanged = true;
    }
    this.#beginPeriod(now);
    return hasChanged;
  }

  #bytes(): { sent: number; received: number } {
    const peers = this.#parts.hub.metrics();
    return {
      sent: peers.reduce((sum, peer) => sum + peer.sentBytes, 0),
      received: peers.reduce((sum, peer) => sum + peer.receivedBytes, 0),
    };
  }

  #beginPeriod(now: number): void {
    this.#bytesBefore = this.#bytes();
    this.#periodEnd = now + PERIOD_MS;
    this.#links = new Map(otherVoters(this.#parts).map((id) => [id, this.#links.get(id) ?? new WatchedLink()]));
  }
}

class WatchedLink {
  /** The time at which the oldest unanswered heartbeat was due. */
  heartbeatDueAt: number | null = null;
  #heartbeats = 0;
  #heartbeatsMs = 0;
  #lastPingMs = 0;
  #wasConnected = true;
  /** It rises only with a reported change, so that a slow creep is reported too in the end. */
  #usualMs = 0;
  #periodsSinceGrowth = Number.POSITIVE_INFINITY;
  #growthsInARow = 0;

  endHeartbeat(now: number): void {
    if (this.heartbeatDueAt === null) return;
    this.#heartbeats++;
    this.#heartbeatsMs += now - this.heartbeatDueAt;
    this.heartbeatDueAt = null;
  }

  /** @returns whether the link has changed */
  endPeriod(isConnected: boolean, pingMs: number, isLoaded: boolean): boolean {
    const meanHeartbeatMs = this.#heartbeatsMs / Math.max(1, this.#heartbeats);
    // One slow ping may be chance, so it counts fully only if the ping before was slow too.
    const ms = isConnected ? Math.max(meanHeartbeatMs, pingMs / 3, Math.min(pingMs, this.#lastPingMs)) : 0;
    const hasGrown = ms > GROWTH * this.#usualMs + MARGIN_MS;
    const hasChanged = this.#confirmGrowth(hasGrown, isLoaded) || isConnected !== this.#wasConnected;
    this.#usualMs = hasChanged ? ms : Math.min(this.#usualMs, (this.#usualMs + ms) / 2);
    this.#wasConnected = isConnected;
    this.#lastPingMs = pingMs;
    this.#heartbeats = 0;
    this.#heartbeatsMs = 0;
    return hasChanged;
  }

  #confirmGrowth(hasGrown: boolean, isLoaded: boolean): boolean {
    this.#growthsInARow = hasGrown ? this.#growthsInARow + 1 : 0;
    if (isLoaded) {
      // An earlier growth may have been the beginning of this load.
      this.#periodsSinceGrowth = Number.POSITIVE_INFINITY;
      return this.#growthsInARow >= LOADED_PERIODS;
    }
    const isConfirmed = hasGrown && this.#periodsSinceGrowth < CONFIRM_PERIODS;
    this.#periodsSinceGrowth = hasGrown ? 0 : this.#periodsSinceGrowth + 1;
    return isConfirmed;
  }
}
