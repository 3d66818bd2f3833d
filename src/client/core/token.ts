import type { Clock } from '../../base/util/interfaces/env.js';
import type { Endpoints } from './endpoints.js';
import type { ClientEnv } from './env.js';
import type { Status } from './status.js';
import type { Metadata } from './transport.js';

/** A token with which no call was answered for this long may be the reason. */
export const DOUBT_MS = 3000;
/** Wait after a login that got no answer. */
export const LOGIN_WAIT_MS = 250;

/** Fetches a token with the client's name and password. */
export type Authenticate = (done: (status: Status, token: string) => void) => void;

/**
 * Token of the client's user. One Authenticate call serves all calls that wait for it.
 *
 *   none --fetch--> fetching --> have --stale--> none
 */
export class TokenSource {
  readonly #authenticate: Authenticate | null;
  readonly #clock: Clock;
  /** Why the last attempt of the login in progress has failed, for the calls that time out while they wait for it. */
  delayedBy: Status | null = null;
  #token: string | null = null;
  /** Clock time at which the last call succeeded, or the last login ended. */
  #answeredAt = 0;
  #fetching = false;
  #waiting: ((status: Status | null) => void)[] = [];
  /** Counts tokens, so that several calls that failed with the same token refresh it once. */
  #generation = 0;
  /** The server answered "authentication is not enabled": send no token. */
  #off = false;
  /** The metadata of the calls with the token. Calls that share a request send each of these objects once. */
  #metadata: { readonly plain: Metadata; readonly withLeader: Metadata } | null = null;

  /** @param token for a client that cannot authenticate */
  constructor(clock: Clock, authenticate: Authenticate | null, token: string | null = null) {
    this.#clock = clock;
    this.#token = token;
    this.#authenticate = authenticate;
  }

  /** False if the client has no user. */
  get used(): boolean {
    return this.#authenticate !== null;
  }

  /** True if a call may start now; otherwise call `fetch` first. */
  get ready(): boolean {
    return this.#authenticate === null || this.#off || this.#token !== null;
  }

  get generation(): number {
    return this.#generation;
  }

  get token(): string | null {
    return this.#token;
  }

  /** @returns the metadata of a call, with the current token; null for none */
  metadata(requireLeader: boolean): Metadata | null {
    const token = this.#token;
    if (token === null) return requireLeader ? REQUIRE_LEADER : null;
    if (this.#metadata?.plain.token !== token)
      this.#metadata = { plain: { token }, withLeader: { ...REQUIRE_LEADER, token } };
    return requireLeader ? this.#metadata.withLeader : this.#metadata.plain;
  }

  /** Drops the token of `generation`, which the server refused; keeps a newer one. */
  stale(generation: number): void {
    if (generation !== this.#generation) return;
    this.#token = null;
    this.#off = false;
  }

  /** Records that a call has succeeded. */
  answered(): void {
    if (this.#authenticate !== null) this.#answeredAt = this.#clock.now();
  }

  /**
   * Records that a call got no answer, and logs in again if no other call got one lately. A simple token names an index of
   * the log, and a member holds the call until it has applied that index, which a restored store may never reach. The old
   * token stays in use meanwhile, because a login needs a quorum and a serializable read does not.
   */
  doubt(): void {
    if (!this.used || this.#token === null || this.#fetching) return;
    if (this.#clock.now() - this.#answeredAt >= DOUBT_MS) this.fetch(() => {});
  }

  /** @param done receives null when calls may start, else the error */
  fetch(done: (status: Status | null) => void): void {
    this.#waiting.push(done);
    if (this.#fetching || this.#authenticate === null) return;
    this.#fetching = true;
    this.#authenticate((status, token) => {
      this.#fetching = false;
      this.delayedBy = null;
      this.answered();
      this.#off = status.message === 'etcdserver: authentication is not enabled';
      if (status.code === 0 || this.#off) {
        this.#generation++;
        this.#token = this.#off ? null : token;
      }
      const waiting = this.#waiting;
      this.#waiting = [];
      for (const wake of waiting) wake(status.code === 0 || this.#off ? null : status);
    });
  }
}

/** State shared by all calls and streams of a client. */
export interface Link {
  readonly env: ClientEnv;
  readonly endpoints: Endpoints;
  readonly tokens: TokenSource;
  readonly user: string | undefined;
  /** True once the client has begun to close. */
  closed: boolean;
  /** True while a closing client still makes the calls that release something. */
  isCleaningUp: boolean;
}

/** Makes a member without a leader refuse the call, or end the stream. */
const REQUIRE_LEADER: Metadata = Object.freeze({ hasleader: 'true' });
