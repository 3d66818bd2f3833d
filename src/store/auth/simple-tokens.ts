import { TextMap } from '../../base/util/collections/text-map.js';
import type { Clock, SlowCrypto } from '../../base/util/interfaces/env.js';
import type { Login, TokenProvider } from './types.js';

/** Bounds the memory of a client that logs in for every call. Logins with a verified password can come by the thousand a second. */
const TOKENS_PER_USER_MAX = 100_000;

interface Holder {
  readonly login: Login;
  /** Time at which the token expires unless it is used again, in ms on the monotonic clock. */
  until: number;
}

/**
 * Simple tokens: `<16 letters>.<index>`. The member that handles the login makes the letters, and the log carries them to all members.
 * The index is that of the login's entry minus one, as in etcd, so that Keel and etcd members know the same tokens. The index also tells
 * a member that has not applied the entry yet to wait. Tokens are in memory only, so a restart loses them. Using a token extends its
 * lifetime on that member.
 */
export class SimpleTokens implements TokenProvider {
  /** Ordered by `until`, rounded down to seconds: using a token moves it to the end. */
  readonly #holders = new Map<string, Holder>();
  readonly #byUser = new TextMap<Set<string>>();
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

  indexOf(token: string): number {
    const match = /^[^.]*\.(\d{1,15})$/.exec(token);
    return match === null ? 0 : Number(match[1]) + 1;
  }

  prefix(): string {
    return tokenPrefix(this.#crypto.randomBytes(PREFIX_BYTES));
  }

  assign(login: Login, prefix: string, index: number): string {
    const { username } = login;
    const token = `${prefix}.${index - 1}`;
    this.#drop(token);
    this.#holders.set(token, { login, until: this.#clock.now() + this.#ttlMs });
    let tokens = this.#byUser.get(username);
    if (tokens === undefined) this.#byUser.set(username, (tokens = new Set()));
    tokens.add(token);
    if (tokens.size > TOKENS_PER_USER_MAX) this.#drop(tokens.values().next().value as string);
    return token;
  }

  /** Also extends the token. */
  verify(token: string): Login | string {
    const holder = this.#holders.get(token);
    const now = this.#clock.now();
    if (holder === undefined || holder.until <= now) {
      return this.indexOf(token) === 0
        ? 'the token is malformed: it is not a simple token'
        : 'the token is unknown: it has expired, or this member has restarted';
    }
    const until = now + this.#ttlMs;
    // Move a token at most once a second. V8's Map keeps deleted entries in their bucket for a long time, so a move at every request
    // would make each request cost O(number of tokens).
    if (Math.floor(until / 1000) > Math.floor(holder.until / 1000)) {
      this.#holders.delete(token);
      this.#holders.set(token, holder);
    }
    holder.until = until;
    return holder.login;
  }

  tick(now: number): void {
    for (const [token, holder] of this.#holders) {
      if (holder.until > now) break;
      this.#drop(token);
    }
  }

  authDisabled(): void {
    this.#holders.clear();
    this.#byUser.clear();
  }

  #drop(token: string): void {
    const holder = this.#holders.get(token);
    if (holder === undefined) return;
    this.#holders.delete(token);
    const tokens = this.#byUser.get(holder.login.username);
    tokens?.delete(token);
    if (tokens?.size === 0) this.#byUser.delete(holder.login.username);
  }
}

const LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';
const PREFIX_LETTERS = 16;

/** Random bytes for one prefix. They are enough for 16 letters, although a fifth of the bytes are rejected. */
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
