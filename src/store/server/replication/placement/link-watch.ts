import type { MemberParts } from '../parts.js';
import { isClearlySlower, MARGIN_MS } from './decide.js';
import { TrafficMeter } from './own-traffic.js';

/** The links are judged once in this time, in which each has had a new ping, ms. */
const PERIOD_MS = 2000;
/** A link has changed if its round trip has grown by this factor, plus the margin. */
const GROWTH = 1.5;
/** The growth must show twice within so many periods. A survey costs too much CPU time to follow every hiccup. */
const CONFIRM_PERIODS = 5;
/** While the links carry data in bulk, it must show in so many periods in a row. Each burst of writes would otherwise pay for a survey. */
const LOADED_PERIODS = 8;
/** A link that has been clearly slower than its baseline for this long gets a new one, as after a member has moved, ms. */
const BASELINE_MS = 86_400_000;

type LinkWatchParts = Pick<MemberParts, 'env' | 'raft' | 'hub' | 'config'>;

export function otherVoters({ raft }: Pick<MemberParts, 'raft'>): bigint[] {
  return raft.confState.voters.filter((id) => id !== raft.id);
}

/** Notices that a link may have changed. It times only the heartbeats and pings that are sent anyway, so an idle cluster stays idle. */
export class LinkWatch {
  readonly #parts: LinkWatchParts;
  readonly #traffic: TrafficMeter;
  readonly #baselines = new Map<bigint, { readonly ms: number; readonly at: number }>();
  #links = new Map<bigint, WatchedLink>();
  #tickedAt = 0;
  #periodEnd = 0;

  constructor(parts: LinkWatchParts) {
    this.#parts = parts;
    this.#traffic = new TrafficMeter(parts);
  }

  get carriesBulk(): boolean {
    return this.#traffic.isBulk;
  }

  /** Returns the shortest ping to a voter, or Infinity if there was none. It outlasts the terms. */
  baselineMs(id: bigint): number {
    return this.#baselines.get(id)?.ms ?? Number.POSITIVE_INFINITY;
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
    this.#traffic.endPeriod(now);
    let hasChanged = false;
    for (const [id, link] of this.#links) {
      link.endHeartbeat(now);
      if (link.endPeriod(hub.activeSince(id) >= 0, hub.lastPingMs(id), this.carriesBulk)) hasChanged = true;
    }
    this.#beginPeriod(now);
    return hasChanged;
  }

  #updateBaseline(id: bigint, now: number): void {
    const ms = this.#parts.hub.lastPingMs(id);
    const old = this.#baselines.get(id);
    if (ms < 0) return;
    if (old === undefined || now > old.at + BASELINE_MS) this.#baselines.set(id, { ms, at: now });
    else if (!isClearlySlower(ms, old.ms)) this.#baselines.set(id, { ms: Math.min(ms, old.ms), at: now });
  }

  #beginPeriod(now: number): void {
    this.#periodEnd = now + PERIOD_MS;
    this.#links = new Map(otherVoters(this.#parts).map((id) => [id, this.#links.get(id) ?? new WatchedLink()]));
    for (const id of this.#links.keys()) this.#updateBaseline(id, now);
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
