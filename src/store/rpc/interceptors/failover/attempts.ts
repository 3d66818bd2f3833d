import { crc32c } from '../../../../base/util/bytes/crc32c.js';
import { hostOfRemote } from '../../../../base/util/net/addresses.js';
import type { StreamCall, UnaryCall } from '../../call.js';

/** A call is stranded after more attempts than this, over at least this time. Equal calls in a burst take less time. */
const STRANDED = { attempts: 8, ageMs: 200 };
/** A retry arrives within this time, unless another member has kept the call. */
const RETRY_MS = 1000;
/** A stranded call is remembered for longer, since it may be waiting at other members that have no leader either. */
const REMEMBERED_MS = 60_000;
/** gRPC rounds a longer timeout to seconds, so that it no longer shows a call's age. */
const EXACT_TIMEOUT_MS_MAX = 24 * 3_600_000;
/** Calls beyond this number are not remembered, and count as stranded for a long time. */
const CALLS_MAX = 50_000;

interface SentAway {
  /** Null once it has come on two connections, as it may through a proxy. It then proves nothing about either. */
  remote: string | null;
  firstAt: number;
  lastAt: number;
  /** The longest timeout of its attempts; 0 for none. */
  timeoutMs: number;
  count: number;
  wasStranded: boolean;
}

/** Recognizes the calls that come back after they were sent away. Go's client does not number its attempts. */
export class Attempts {
  readonly #calls = new Map<string, SentAway>();
  /** For each connection, the recent calls that stayed away minus those that were stranded. Above 0, it has another endpoint. */
  readonly #verdicts = new Map<string, number>();

  get isEmpty(): boolean {
    return this.#calls.size === 0;
  }

  /** Counts an attempt. @param content what the attempts of one call have in common @returns 0, or the age of a stranded call in ms */
  note({ remote = '', deadline }: UnaryCall | StreamCall, content: readonly Buffer[], now: number): number {
    const timeoutMs = deadline > 0 && deadline - now < EXACT_TIMEOUT_MS_MAX ? deadline - now : 0;
    const key = [hostOfRemote(remote), timeoutMs === 0, ...content.map((part) => crc32c(part))].join();
    const call = this.#calls.get(key) ?? { remote, firstAt: now, lastAt: now, timeoutMs, count: 0, wasStranded: false };
    if (call.count === 0 && this.#calls.size >= CALLS_MAX) return REMEMBERED_MS;
    this.#calls.set(key, call);
    if (call.remote !== remote) call.remote = null;
    call.lastAt = now;
    call.timeoutMs = Math.max(call.timeoutMs, timeoutMs);
    // A retry has used up a part of its timeout, and an equal new call has not.
    const ageMs = Math.min(now - call.firstAt, timeoutMs === 0 ? Number.POSITIVE_INFINITY : call.timeoutMs - timeoutMs);
    if (++call.count <= STRANDED.attempts || ageMs < STRANDED.ageMs) return 0;
    if (!call.wasStranded) this.#vote(remote, -1);
    call.wasStranded = true;
    return ageMs;
  }

  /** Forgets the calls that are over. @returns the connections that have just shown that they have another endpoint */
  expire(now: number): Set<string | null> {
    const servedElsewhere = new Set<string | null>();
    for (const [key, { remote, lastAt, timeoutMs, count, wasStranded }] of this.#calls) {
      if (now - lastAt < (wasStranded ? REMEMBERED_MS : RETRY_MS)) continue;
      this.#calls.delete(key);
      // A lock makes the same read before and after its wait. A call with a short timeout may have had no time to come back.
      const hasStayedAway = count <= 2 && (timeoutMs === 0 || timeoutMs > RETRY_MS / 2);
      if (hasStayedAway && remote !== null && this.#vote(remote, 1) > 0) servedElsewhere.add(remote);
    }
    // What looked like one stranded call of such a connection was a series of equal calls.
    for (const call of this.#calls.values()) if (servedElsewhere.has(call.remote)) call.firstAt = now;
    if (this.isEmpty || this.#verdicts.size > CALLS_MAX) this.#verdicts.clear();
    return servedElsewhere;
  }

  #vote(remote: string, vote: number): number {
    const verdict = Math.max(-STRANDED.attempts, Math.min((this.#verdicts.get(remote) ?? 0) + vote, STRANDED.attempts));
    this.#verdicts.set(remote, verdict);
    return verdict;
  }
}
