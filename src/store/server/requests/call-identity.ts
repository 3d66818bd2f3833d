import type { Login } from '../../auth/index.js';
import type { CallIdentity } from '../api.js';

/** Caller whose name is known, or who has none. */
export class KnownCaller implements CallIdentity {
  readonly user: string;
  readonly isPending = false;
  readonly login: Login | null;

  constructor(user: string, login: Login | null = null) {
    this.user = user;
    this.login = login;
  }
}

export const ANONYMOUS: CallIdentity = new KnownCaller('');

/** Caller that has just logged in at another member. It gets its name when this member has applied that login. */
export class PendingCaller implements CallIdentity {
  readonly #lookUp: () => CallIdentity | null;
  #known: CallIdentity | null = null;

  /** @param lookUp returns null while the login is not applied */
  constructor(lookUp: () => CallIdentity | null) {
    this.#lookUp = lookUp;
  }

  get user(): string {
    return this.#caller()?.user ?? '';
  }

  get isPending(): boolean {
    return this.#caller() === null;
  }

  get login(): Login | null {
    return this.#caller()?.login ?? null;
  }

  #caller(): CallIdentity | null {
    this.#known ??= this.#lookUp();
    return this.#known;
  }
}
