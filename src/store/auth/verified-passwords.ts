import { hmacSha256 } from '../../base/util/bytes/sha.js';
import type { Env, TimerHandle } from '../../base/util/interfaces/env.js';
import type { User } from '../../base/wire/index.js';

const LIFETIME_MS = 3 * 60_000;
const KEY_BYTES = 32;

/**
 * Remembers the passwords that bcrypt has just verified, as HMACs under a random key. An HMAC is quick to crack for somebody who
 * can read this process's memory, so the key and all entries are dropped a few minutes after the first entry.
 */
export class VerifiedPasswords {
  readonly #env: Pick<Env, 'crypto' | 'timers'>;
  /** Keyed by the User object. Every change of a user replaces that object, which invalidates the entry. */
  #macs = new WeakMap<User, Buffer>();
  #key: Buffer | null = null;
  #timer: TimerHandle | null = null;

  constructor(env: Pick<Env, 'crypto' | 'timers'>) {
    this.#env = env;
  }

  has(user: User): boolean {
    return this.#macs.has(user);
  }

  /** The comparison need not take constant time, because a caller cannot predict the HMAC of its guess. */
  matches(user: User, password: string): boolean {
    return this.#macs.get(user)?.equals(this.#macOf(user, password)) ?? false;
  }

  add(user: User, password: string): void {
    this.#timer ??= this.#env.timers.set(LIFETIME_MS, () => this.clear());
    this.#macs.set(user, this.#macOf(user, password));
  }

  clear(): void {
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#timer = null;
    this.#key?.fill(0);
    this.#key = null;
    this.#macs = new WeakMap();
  }

  /** The user's bcrypt hash is the salt, so that users with the same password have different entries. */
  #macOf(user: User, password: string): Buffer {
    this.#key ??= this.#env.crypto.randomBytes(KEY_BYTES);
    return hmacSha256(this.#key, user.password + password);
  }
}
