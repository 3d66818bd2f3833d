import type { Clock, SlowCrypto } from '../../base/util/env.js';
import type { Identity, TokenProvider } from './types.js';

/** Bounds the memory of a client that logs in for every call. Logins with a verified password can come by the thousand a second. */
const TOKENS_PER_USER_MAX = 100_000;

interface Holder {
  readonly username: string;
  /** Expiry if not used before, ms, monotonic. */
  until: number;
}

/**
 * Simple tokens: `<16 letters>.<index>`. The member that handles the login makes the letters, and the log carries them to all
 * members. The index is the one before the log entry's, as etcd has it, so that members of both know the same tokens; a member
 * that has not applied the entry yet knows to wait. Tokens are in memory only: use extends them on that member, and a restart
 * loses them.
 */
export class SimpleTokens implements TokenProvider {
  /** Ordered by the second of `until`: a use moves a token to the end. */
  readonly #holders = new Map<string, Holder>();
  readonly #byUser = new Map<string, Set<string>>();
  readonly #ttlMs: number;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #crypto: Pick<SlowCrypto, 'randomBytes'>;

  constructor(ttlMs: number, clock: Pick<Clock, 'now'>, crypto: Pick<SlowCrypto, 'randomBytes'>) {
    this.#ttlMs = ttlMs;
    this.#clock = clock;
    this.#crypto = crypto;
  }

  get size(): number {
    return this.#holders.size;
  }

  indexOf(token: string): number | null {
    const match = /^[^.]*\.(\d{1,15})$/.exec(token);
    return match === null ? null : Number(match[1]) + 1;
  }

  prefix(): string {
    return tokenPrefix(this.#crypto.randomBytes(PREFIX_BYTES));
  }

  assign(username: string, prefix: string, index: number): string {
    const token = `${prefix}.${index - 1}`;
    this.#drop(token);
    this.#holders.set(token, { username, until: this.#clock.now() + this.#ttlMs });
    let tokens = this.#byUser.get(username);
    if (tokens === undefined) this.#byUser.set(username, (tokens = new Set()));
    tokens.add(token);
    if (tokens.size > TOKENS_PER_USER_MAX) this.#drop(tokens.values().next().value as string);
    return token;
  }

  /** Returns the token's user, and extends the token. */
  identify(token: string, revision: number): Identity | null {
    const holder = this.#holders.get(token);
    const now = this.#clock.now();
    if (holder === undefined || holder.until <= now) return null;
    const until = now + this.#ttlMs;
    // A Map of V8 keeps deleted entries in their bucket for long. If every request moved its token, each would cost as much
    // as there are tokens.
    if (Math.floor(until / 1000) > Math.floor(holder.until / 1000)) {
      this.#holders.delete(token);
      this.#holders.set(token, holder);
    }
    holder.until = until;
    return { username: holder.username, revision };
  }

  tick(now: number): void {
    for (const [token, holder] of this.#holders) {
      if (holder.until > now) break;
      this.#drop(token);
    }
  }

  userInvalidated(name: string): void {
    for (const token of this.#byUser.get(name) ?? []) this.#holders.delete(token);
    this.#byUser.delete(name);
  }

  authDisabled(): void {
    this.#holders.clear();
    this.#byUser.clear();
  }

  #drop(token: string): void {
    const holder = this.#holders.get(token);
    if (holder === undefined) return;
    this.#holders.delete(token);
    const tokens = this.#byUser.get(holder.username);
    tokens?.delete(token);
    if (tokens?.size === 0) this.#byUser.delete(holder.username);
  }
}

const LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';
const PREFIX_LETTERS = 16;

/** Random bytes for one prefix. Enough for 16 letters, although a fifth of them is rejected. */
const PREFIX_BYTES = 64;

function tokenPrefix(random: Buffer): string {
  let prefix = '';
  for (const byte of random) {
    // Reject 208 = 4 x 52 and above, so that all letters are equally likely.
    if (byte >= 208) continue;
    prefix += LETTERS[byte % LETTERS.length];
    if (prefix.length === PREFIX_LETTERS) return prefix;
  }
  throw new Error('auth: the random source returned too few usable bytes');
}
