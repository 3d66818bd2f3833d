/** Identified caller, and the auth revision at which it was identified; revision 0 if anonymous. */
export interface Identity {
  readonly username: string;
  readonly revision: number;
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

/** Changes that invalidate tokens. */
export interface TokenEvents {
  /** The user was deleted or has a new password: its tokens become invalid. */
  userInvalidated(name: string): void;
  authDisabled(): void;
}

/** Makes and checks tokens: simple ones or JSON Web Tokens. */
export interface TokenProvider extends TokenEvents {
  /** Returns the index that this member must apply before it knows the token, or null if the token is not valid. */
  indexOf(token: string): number | null;
  /**
   * Returns the token's user and auth revision; null if the token is invalid or expired.
   * @param revision current auth revision, which simple tokens always have
   * @param onRefusal gets the reason for a null. It is one of a few fixed texts, with nothing from the token.
   */
  identify(token: string, revision: number, onRefusal?: (reason: string) => void): Identity | null;
  /** Makes the part of a new token that goes through the log to every member, or ''. */
  prefix(): string;
  /**
   * Assigns a token when an Authenticate is applied.
   * @param wanted whether the call waits on this member
   * @returns the token if wanted; null if this member has no key to sign it
   */
  assign(username: string, prefix: string, index: number, revision: number, wanted: boolean): string | null;
  /** @param now ms, monotonic */
  tick(now: number): void;
}
