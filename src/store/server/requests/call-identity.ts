import type { Identity } from '../../auth/index.js';
import type { CallIdentity } from '../api.js';

/** Caller whose name is known, or who has none. */
export class KnownCaller implements CallIdentity {
  readonly user: string;
  readonly isPending = false;
  readonly #proof: Identity | null;
  readonly #authRevision: number;

  /** @param proof the verified identity, which permission checks use instead of the token until users or roles change */
  constructor(user: string, proof: Identity | null = null, authRevision = 0) {
    this.user = user;
    this.#proof = proof;
    this.#authRevision = authRevision;
  }

  provenAt(authRevision: number): Identity | null {
    return authRevision === this.#authRevision ? this.#proof : null;
  }
}

export const ANONYMOUS: CallIdentity = new KnownCaller('');

/** Caller that has just logged in at another member. It gets its name when this member has applied that login. */
export class PendingCaller implements CallIdentity {
  readonly #lookUp: () => string | null;
  #user: string | null = null;

  /** @param lookUp returns null while the login is not applied */
  constructor(lookUp: () => string | null) {
    this.#lookUp = lookUp;
  }

  get user(): string {
    return this.#name() ?? '';
  }

  get isPending(): boolean {
    return this.#name() === null;
  }

  provenAt(): null {
    return null;
  }

  #name(): string | null {
    this.#user ??= this.#lookUp();
    return this.#user;
  }
}
