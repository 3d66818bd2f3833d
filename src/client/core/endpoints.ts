import type { TimerHandle } from '../../base/util/interfaces/env.js';
import { backoffMs } from './backoff.js';
import type { ClientEnv } from './env.js';
import { checkHealth } from './health.js';
import type { ConnectionUser, RedialOptions } from './redialer.js';
import { Redialer } from './redialer.js';
import type { Call, Connection, Dialer } from './transport.js';

/** First wait after a refused connection; doubles up to the maximum, with a quarter of jitter. */
/** An endpoint that has answered no call for this long, although it was asked, is silent. */
const SILENT_MS = 500;
/** Least time between two health checks of an endpoint. */
const CHECK_EVERY_MS = 500;
/** A client is in light use if it makes at most this many calls per endpoint in the time after which a connection is stale. */
const LIGHT_USE_CALLS = 4;

export type Balance = 'round-robin' | 'pinned';

/**
 * Endpoints of a client and their health.
 *
 *   good --- a call timed out, or the connection was refused or lost ---> suspect
 *   good --- calls have waited for half a second, and none was answered ---> silent
 *   suspect or silent --- any answer ---> good
 *
 * Round robin gives each call the next good endpoint. Pinned stays with one until it is suspect. The other endpoints get a
 * call only if no good one is left, and health checks find out when they answer again. Calls start these checks, so an idle
 * client sends none. A check that fails lets the endpoint's Redialer try another connection. The only endpoint of a client
 * is also checked while a call waits for it, since that call has nowhere else to go.
 *
 * In light use, round robin skips the good endpoints whose connections are stale. Otherwise each connection could be stale
 * again at its next turn, and every call would pay for a handshake.
 */
export class Endpoints {
  readonly #env: ClientEnv;
  readonly #dialer: Dialer;
  readonly #balance: Balance;
  readonly #redial: RedialOptions;
  #list: Endpoint[] = [];
  /** Endpoints named in a call that are not in the list. */
  readonly #unlisted = new Map<string, Endpoint>();
  /** Index where the search for the next call starts. 0 <= #next < #list.length */
  #next = 0;
  /** The number of picks since the clock time `#countedFrom`. */
  #picks = 0;
  #countedFrom = Number.NEGATIVE_INFINITY;

  constructor(env: ClientEnv, dialer: Dialer, urls: readonly string[], balance: Balance, redial: RedialOptions = {}) {
    this.#redial = redial;
    this.#env = env;
    this.#dialer = dialer;
    this.#balance = balance;
    this.update(urls);
    // A random start spreads clients that start together.
    if (balance === 'round-robin' && this.#list.length > 1) this.#next = env.rng.below(this.#list.length);
  }

  get size(): number {
    return this.#list.length;
  }

  urls(): string[] {
    return this.#list.map((e) => e.url);
  }

  /** Sets the list. Endpoints that stay keep their connection; those that go are closed. */
  update(urls: readonly string[]): void {
    const old = new Map(this.#list.map((e) => [e.url, e]));
    const list: Endpoint[] = [];
    for (const url of new Set(urls)) {
      list.push(old.get(url) ?? this.#make(url));
      old.delete(url);
    }
    this.#list = list;
    if (this.#next >= list.length) this.#next = 0;
    for (const gone of old.values()) this.#close(gone);
  }

  /**
   * The endpoint for the next attempt, or null if all are backing off (see readyInMs).
   * @param avoid endpoints tried in this round of the call; chosen only if no other is available
   */
  pick(avoid: ReadonlySet<Endpoint> | null): Endpoint | null {
    const now = this.#env.clock.now();
    this.#countPick(now);
    const prefersFresh = this.#balance === 'round-robin' && this.#picks <= LIGHT_USE_CALLS * this.#list.length;
    let best: Endpoint | null = null;
    let bestRank = Number.POSITIVE_INFINITY;
    let bestAt = 0;
    for (let i = 0; i < this.#list.length; i++) {
      const at = (this.#next + i) % this.#list.length;
      const endpoint = this.#list[at]!;
      if (endpoint.retryAt > now) continue;
      const isSilent = endpoint.isSilent(now);
      if (endpoint.isSuspect || isSilent) this.#check(endpoint, now);
      const isAvoided = endpoint.isSuspect || (isSilent && this.#balance === 'round-robin');
      const isSkipped = prefersFresh && !isAvoided && endpoint.redialer.isStale(now);
      const rank = (avoid?.has(endpoint) ? 4 : 0) + (isAvoided ? 2 : 0) + (isSkipped ? 1 : 0);
      if (rank < bestRank) {
        best = endpoint;
        bestRank = rank;
        bestAt = at;
      }
    }
    if (best === null) return null;
    this.#next = this.#balance === 'pinned' ? bestAt : (bestAt + 1) % this.#list.length;
    return best;
  }

  /** @returns the endpoint of a URL, in the list or not (Status of a named member) */
  named(url: string): Endpoint {
    const listed = this.#list.find((e) => e.url === url);
    if (listed !== undefined) return listed;
    let other = this.#unlisted.get(url);
    if (other === undefined) this.#unlisted.set(url, (other = this.#make(url)));
    return other;
  }

  /** Milliseconds until pick() returns an endpoint; at least 1. */
  readyInMs(): number {
    const now = this.#env.clock.now();
    let at = Number.POSITIVE_INFINITY;
    for (const endpoint of this.#list) at = Math.min(at, endpoint.retryAt);
    return Math.max(1, Math.ceil(at - now));
  }

  connection(endpoint: Endpoint): Connection {
    return endpoint.redialer.connection();
  }

  /** Returns the connection for a call or a stream, which must `release` it at its end. */
  use(endpoint: Endpoint, user: ConnectionUser): Connection {
    const connection = endpoint.redialer.connection();
    endpoint.redialer.add(user);
    return connection;
  }

  release(endpoint: Endpoint, user: ConnectionUser): void {
    endpoint.redialer.remove(user);
    if (!endpoint.redialer.isInUse) this.#stopWatching(endpoint);
  }

  /** Reports that a stream is opened again. */
  reconnecting(endpoint: Endpoint, reason: string): void {
    // This counts as heavy use, or the stream would return to the member that ended it, whose connection is fresh.
    this.#countedFrom = this.#env.clock.now();
    this.#picks = Number.POSITIVE_INFINITY;
    this.#redial.onReconnect?.(endpoint.url, reason);
  }

  /** Records that a call was sent, to which an answer is due. It stays due if the caller gives up. */
  asked(endpoint: Endpoint): void {
    if (endpoint.askedAt === NEVER) endpoint.askedAt = this.#env.clock.now();
    this.#watch(endpoint);
  }

  /** Records an answer of the endpoint, also an error of its own. */
  good(endpoint: Endpoint): void {
    endpoint.failures = 0;
    endpoint.retryAt = 0;
    endpoint.isSuspect = false;
    endpoint.askedAt = NEVER;
  }

  /** Records a refused or lost connection. */
  lost(endpoint: Endpoint): void {
    endpoint.failures++;
    endpoint.retryAt = this.#env.clock.now() + backoffMs(this.#env, endpoint.failures);
    this.#avoid(endpoint);
  }

  /** Records that a connected endpoint did not answer in time or cannot serve now. */
  suspect(endpoint: Endpoint): void {
    // The check must not wait: a member without a leader answers serializable reads, and each answer ends the suspicion.
    if (this.#isAlone(endpoint)) this.#check(endpoint, this.#env.clock.now());
    this.#avoid(endpoint);
  }

  close(): void {
    for (const endpoint of [...this.#list, ...this.#unlisted.values()]) this.#close(endpoint);
    this.#unlisted.clear();
    this.#list = [];
    this.#next = 0;
  }

  #countPick(now: number): void {
    if (now - this.#countedFrom > (this.#redial.idleMs ?? NEVER)) {
      this.#countedFrom = now;
      this.#picks = 0;
    }
    this.#picks++;
  }

  #make(url: string): Endpoint {
    const onReplaced = () => {
      endpoint.endCheck();
      this.good(endpoint);
    };
    const endpoint = new Endpoint(url, new Redialer(this.#env, this.#dialer, url, this.#redial, onReplaced));
    return endpoint;
  }

  #close(endpoint: Endpoint): void {
    this.#stopWatching(endpoint);
    endpoint.endCheck();
    endpoint.redialer.close();
  }

  #isAlone(endpoint: Endpoint): boolean {
    return this.#list.length === 1 && this.#list[0] === endpoint;
  }

  #avoid(endpoint: Endpoint): void {
    if (!endpoint.isSuspect) endpoint.checkAt = this.#env.clock.now() + CHECK_EVERY_MS;
    endpoint.isSuspect = true;
    if (this.#list[this.#next] === endpoint) this.#next = (this.#next + 1) % this.#list.length;
  }

  /** Checks the only endpoint for as long as it owes an answer. */
  #watch(endpoint: Endpoint): void {
    if (endpoint.timer !== null || !this.#isAlone(endpoint)) return;
    endpoint.timer = this.#env.timers.set(SILENT_MS, () => {
      endpoint.timer = null;
      const now = this.#env.clock.now();
      if (endpoint.isSuspect || endpoint.isSilent(now)) this.#check(endpoint, now);
      if (endpoint.askedAt !== NEVER) this.#watch(endpoint);
    });
  }

  #stopWatching(endpoint: Endpoint): void {
    if (endpoint.timer !== null) this.#env.timers.clear(endpoint.timer);
    endpoint.timer = null;
  }

  #check(endpoint: Endpoint, now: number): void {
    if (endpoint.check !== null || now < endpoint.checkAt) return;
    endpoint.checkAt = now + CHECK_EVERY_MS;
    endpoint.check = checkHealth(this.connection(endpoint), (health) => {
      endpoint.check = null;
      if (health === 'healthy') {
        endpoint.redialer.checkPassed();
        return this.good(endpoint);
      }
      if (health === 'unreachable') this.lost(endpoint);
      else this.#avoid(endpoint);
      endpoint.redialer.checkFailed(health === 'silent');
    });
    endpoint.redialer.checkBegan();
  }
}

const NEVER = Number.POSITIVE_INFINITY;

export class Endpoint {
  readonly url: string;
  readonly redialer: Redialer;
  /** Connections refused or lost in a row. */
  failures = 0;
  /** Clock time until which the endpoint is not used. */
  retryAt = 0;
  isSuspect = false;
  /** Clock time of the first call since the endpoint's last answer. */
  askedAt = NEVER;
  /** The health check in flight. */
  check: Call | null = null;
  /** Clock time before which no further health check begins. */
  checkAt = 0;
  /** Runs while this is the only endpoint, and a call waits for it. */
  timer: TimerHandle | null = null;

  constructor(url: string, redialer: Redialer) {
    this.url = url;
    this.redialer = redialer;
  }

  isSilent(now: number): boolean {
    return now - this.askedAt >= SILENT_MS;
  }

  endCheck(): void {
    this.check?.cancel();
    this.check = null;
  }
}
