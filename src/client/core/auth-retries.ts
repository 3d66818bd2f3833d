import { backoffMs } from './backoff.js';
import { authRefusalOf } from './status.js';
import type { Link } from './token.js';

/**
 * "User name is empty" may mean that authentication was just enabled, which each member learns at its own time. But it is also
 * the answer to `userAdd('')`, which no login changes.
 */
const NO_USER_RETRIES_MAX = 3;

/**
 * Decides whether a call or a stream is repeated after the auth store has refused it. Such a request was not applied.
 * Each change of users or roles can cause another refusal, so only the caller's deadline or ttl ends the attempts.
 */
export class AuthRetries {
  readonly #link: Link;
  #retries = 0;
  #noUserRetries = 0;

  constructor(link: Link) {
    this.#link = link;
  }

  get hasRetried(): boolean {
    return this.#retries > 0;
  }

  /**
   * Judges a failure, and drops the token if a new login may help.
   * @param generation of the token that the attempt has carried
   * @returns the wait before the next attempt in ms, which is 0 the first time; null if there should be no further attempt
   */
  refused(message: string, generation: number): number | null {
    const { tokens, env } = this.#link;
    if (!this.#mayPassLater(message)) return null;
    tokens.stale(generation);
    const round = this.#retries++;
    return round === 0 ? 0 : backoffMs(env, round - 1);
  }

  /** Starts the back-off anew, after a success. */
  reset(): void {
    this.#retries = 0;
    this.#noUserRetries = 0;
  }

  #mayPassLater(message: string): boolean {
    const { tokens } = this.#link;
    switch (authRefusalOf(message)) {
      case 'old revision':
        // The user of a certificate gets the current revision with each request. A given token keeps its revision for ever.
        return tokens.used || tokens.token === null;
      case 'invalid token':
        return tokens.used;
      case 'no user':
        return tokens.used && this.#noUserRetries++ < NO_USER_RETRIES_MAX;
      case undefined:
        return false;
    }
  }
}
