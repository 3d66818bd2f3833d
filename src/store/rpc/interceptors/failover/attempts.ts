import { crc32c } from '../../../../base/util/crc32c.js';

/** A call that has come back more often than this is stranded: its client seems to have no other member. */
const ATTEMPTS_MAX = 8;
/** Attempts within this time count as one, since they may be a burst of equal calls. Go's client pauses for about 25 ms. */
const BURST_MS = 20;
/** A retry arrives within this time, unless another member has kept the call. */
const RETRY_MS = 1000;
/** A call that has come back often is remembered for longer, since it may be waiting at other members that have no leader either. */
const REMEMBERED_MS = 60_000;
/** The attempts of one call have the same deadline, apart from the network's jitter. */
const DEADLINE_STEP_MS = 25;
/** gRPC rounds a longer timeout to seconds, so that the deadline no longer identifies the call. */
const EXACT_TIMEOUT_MS_MAX = 24 * 3_600_000;
/** Calls beyond this number are not remembered, and count as stranded for a long time. */
const CALLS_MAX = 50_000;

interface Attempt {
  readonly remote: string;
  readonly path: string;
  readonly request: Buffer;
  /** ms, monotonic; 0 for none */
  readonly deadline: number;
}

interface SentAway {
  readonly remote: string;
  readonly deadline: number;
  readonly firstAt: number;
  lastAt: number;
  count: number;
}

/** Recognizes the calls that come back after they were sent away. Go's client does not number its attempts. */
export class Attempts {
  readonly #calls = new Map<string, SentAway>();

  get isEmpty(): boolean {
    return this.#calls.size === 0;
  }

  /** Counts an attempt. @returns 0, or for a stranded call the ms since its first attempt */
  note(attempt: Attempt, now: number): number {
    const { remote, path, request } = attempt;
    const isExact = attempt.deadline > 0 && attempt.deadline - now < EXACT_TIMEOUT_MS_MAX;
    const deadline = isExact ? attempt.deadline : Number.POSITIVE_INFINITY;
    const name = `${remote} ${path} ${crc32c(request)}`;
    const step = Math.floor(deadline / DEADLINE_STEP_MS);
    const key = `${name} ${step}`;
    let call = this.#calls.get(key) ?? this.#calls.get(`${name} ${step - 1}`) ?? this.#calls.get(`${name} ${step + 1}`);
    if (call === undefined) {
      if (this.#calls.size >= CALLS_MAX) return REMEMBERED_MS;
      call = { remote, deadline, firstAt: now, lastAt: now, count: 1 };
      this.#calls.set(key, call);
    } else if (now - call.lastAt >= BURST_MS) {
      call.lastAt = now;
      call.count++;
    }
    return call.count > ATTEMPTS_MAX ? now - call.firstAt : 0;
  }

  /** Forgets the calls that are over. @returns the connections of the calls that stayed away, so that another member must have taken them */
  expire(now: number): Set<string> {
    const servedElsewhere = new Set<string>();
    const stranded = new Set<string>();
    for (const [key, call] of this.#calls) {
      const { remote, deadline, lastAt, count } = call;
      if (count > ATTEMPTS_MAX && now - lastAt < 2 * RETRY_MS) stranded.add(remote);
      const keptMs = count < ATTEMPTS_MAX / 2 ? RETRY_MS : REMEMBERED_MS;
      if (now < Math.min(lastAt + keptMs, deadline + RETRY_MS)) continue;
      this.#calls.delete(key);
      if (count === 1 && deadline - lastAt > RETRY_MS / 2) servedElsewhere.add(remote);
    }
    // A call also stays away if it was cancelled, or if its next attempt was not recognized.
    for (const remote of stranded) servedElsewhere.delete(remote);
    return servedElsewhere;
  }
}
