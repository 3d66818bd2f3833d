/** Identified caller, and the auth revision at which it was identified; revision 0 if anonymous. */
export interface Identity {
  readonly username: string;
  readonly revision: number;
}

/** What a token says about the login that has issued it. */
export interface Login extends Identity {
  /** Digest of the user's password hash at the login; '' without a password. Null if Keel has not issued the token. */
  readonly digest: string | null;
}

/** Caller without a token or certificate name. */
export const NOBODY: Identity = Object.freeze({ username: '', revision: 0 });

export const ROOT = 'root';

/** Reason to refuse a request. store/server/state/auth-errors.ts maps it to an error code, rpc/errors.ts to etcd's text. */
export type AuthRefusal =
  | 'root-user-missing'
  | 'root-role-missing'
  | 'user-empty'
  | 'user-exists'
  | 'user-not-found'
  | 'role-empty'
  | 'role-exists'
  | 'role-not-found'
  | 'role-not-granted'
  | 'permission-not-granted'
  | 'permission-not-given'
  | 'auth-failed'
  | 'no-password-user'
  | 'permission-denied'
  | 'old-revision'
  | 'not-enabled'
  | 'invalid-management'
  | 'invalid-token';

/** Makes and verifies tokens: simple ones or JSON Web Tokens. Whether a token's login still stands is decided in logins.ts. */
export interface TokenProvider {
  /** Returns the index that this member must apply before it knows the token, or 0. */
  indexOf(token: string): number;
  /** Returns the token's login, or the reason to reject the token. That is one of a few fixed texts, with nothing from the token. */
  verify(token: string): Login | string;
  /** Makes the part of a new token that goes through the log to every member, or ''. */
  prefix(): string;
  /**
   * Assigns a token when an Authenticate is applied.
   * @param wanted whether the call waits on this member
   * @returns the token if wanted; null if this member has no key to sign it
   */
  assign(login: Login, prefix: string, index: number, wanted: boolean): string | null;
  authDisabled(): void;
  /** @param now ms, monotonic */
  tick(now: number): void;
}
