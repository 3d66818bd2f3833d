import type { AuthRefusal, AuthStore, Identity, Login, TokenProvider } from '../../auth/index.js';
import { NOBODY, ROOT } from '../../auth/index.js';
import type { CallContext, CallIdentity, Refused } from '../api.js';
import { refusal } from '../errors.js';
import { authRefusal } from '../state/auth-errors.js';
import { ANONYMOUS, KnownCaller, PendingCaller } from './call-identity.js';
import type { Deadlines } from './deadlines.js';
import type { RefusedTokens } from './refused-tokens.js';

export interface CallersParts {
  readonly auth: AuthStore;
  readonly tokens: TokenProvider;
  readonly backend: { readonly appliedIndex: number };
}

/** What this member must have applied before it can judge a token: the entry of its login, and the users as they were then. */
class Unapplied {
  readonly index: number;
  readonly authRevision: number;

  constructor(index: number, authRevision: number) {
    this.index = index;
    this.authRevision = authRevision;
  }
}

interface Waiting {
  readonly needs: Unapplied;
  readonly until: number;
  readonly ctx: CallContext;
  readonly refused: Refused;
  readonly go: (who: Identity) => void;
}

/** Context of the process's own calls, such as health checks. Always permitted. */
export const INTERNAL_CALL: CallContext = Object.freeze({ deadline: 0 });

/** Maximum number of calls that wait because this member has not applied their token yet. */
const WAITING_MAX = 10_000;

/**
 * Finds out who makes a call. A token must be valid when its call begins. The call then keeps that login until the login ends
 * (auth/logins.ts), even if the token expires. While a login of Keel's stands, its caller acts at the current auth revision.
 */
export class Callers {
  readonly #auth: AuthStore;
  readonly #tokens: TokenProvider;
  readonly #backend: CallersParts['backend'];
  readonly #deadlines: Deadlines;
  readonly #refusedTokens: RefusedTokens;
  #waiting: Waiting[] = [];

  constructor({ auth, tokens, backend }: CallersParts, deadlines: Deadlines, refusedTokens: RefusedTokens) {
    this.#auth = auth;
    this.#tokens = tokens;
    this.#backend = backend;
    this.#deadlines = deadlines;
    this.#refusedTokens = refusedTokens;
  }

  identityOf(ctx: CallContext): CallIdentity {
    const token = this.#auth.enabled ? ctx.token : undefined;
    if (token === undefined) {
      const { certificateName = '' } = ctx;
      return certificateName === '' ? ANONYMOUS : new KnownCaller(certificateName);
    }
    return this.#callerOf(token) ?? new PendingCaller(() => this.#callerOf(token));
  }

  /** Calls `go` at once, or when this member has applied the caller's login. */
  identify(ctx: CallContext, refused: Refused, go: (who: Identity) => void): void {
    const who = this.#judge(ctx, this.#refusedTokens.note);
    if (typeof who === 'string') refused.fail(authRefusal(who));
    else if (!(who instanceof Unapplied)) go(who);
    else if (this.#waiting.length >= WAITING_MAX) refused.fail(refusal('ERR_TOO_MANY_REQUESTS'));
    else this.#waiting.push({ needs: who, until: this.#deadlines.of(ctx), ctx, refused, go });
  }

  /** Like `identify`, but a login that this member has not applied is rejected. */
  identifyNow(ctx: CallContext): Identity | AuthRefusal {
    const who = this.#judge(ctx);
    return who instanceof Unapplied ? 'invalid-token' : who;
  }

  /** Extends a simple token, which a call that keeps its login would not do by itself. */
  noteUse({ token }: CallContext): void {
    if (token !== undefined) this.#tokens.verify(token);
  }

  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Continues the calls whose token is known by now, and fails those past their deadline. */
  tick(now: number): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const call of waiting) {
      const { needs, ctx, refused, go } = call;
      const isApplied = needs.index <= this.#backend.appliedIndex && needs.authRevision <= this.#auth.revision;
      if (isApplied) this.identify(ctx, refused, go);
      else if (call.until > now) this.#waiting.push(call);
      else {
        this.#refusedTokens.note("this member has not applied the token's login");
        refused.fail(authRefusal('invalid-token'));
      }
    }
  }

  /** Refuses the waiting calls. */
  close(): void {
    for (const { refused } of this.#waiting.splice(0)) refused.fail(refusal('ERR_STOPPED'));
  }

  /** @returns null until this member has applied the token's login */
  #callerOf(token: string): CallIdentity | null {
    const login = this.#loginOf(token);
    if (login instanceof Unapplied) return null;
    if (typeof login === 'string') return ANONYMOUS;
    // A foreign token of the current revision is as good as a new login, so a long call outlasts other users' changes with it too.
    const isRenewed = login.digest === null && login.revision === this.#auth.revision;
    return new KnownCaller(login.username, isRenewed ? this.#auth.logins.of(login.username) : login);
  }

  #judge(ctx: CallContext, onRefusal?: (reason: string) => void): Identity | AuthRefusal | Unapplied {
    const { enabled, revision, logins } = this.#auth;
    if (!enabled) return NOBODY;
    if (ctx === INTERNAL_CALL) return { username: ROOT, revision };
    const { token } = ctx;
    if (token === undefined) {
      const { certificateName = '' } = ctx;
      return certificateName === '' ? NOBODY : { username: certificateName, revision };
    }
    const kept = ctx.identity?.login ?? null;
    const login = kept === null ? this.#loginOf(token, onRefusal) : (logins.refusalOf(kept) ?? kept);
    if (typeof login === 'string' || login instanceof Unapplied) return login;
    // As in etcd, any change of users or roles outdates a foreign token for keys. Its revision may be from before a restore.
    if (login.digest === null) return login;
    // A login at another member may have a later revision, which spares its write a rejection at the apply.
    return { username: login.username, revision: Math.max(revision, login.revision) };
  }

  /** @returns the token's login, if it stands */
  #loginOf(token: string, onRefusal?: (reason: string) => void): Login | AuthRefusal | Unapplied {
    const login = this.#tokens.verify(token);
    if (typeof login === 'string') {
      const index = this.#tokens.indexOf(token);
      if (index > this.#backend.appliedIndex) return new Unapplied(index, 0);
      onRefusal?.(login);
      return 'invalid-token';
    }
    const ended = this.#auth.logins.refusalOf(login);
    if (ended === null) return login;
    if (login.revision > this.#auth.revision) return new Unapplied(0, login.revision);
    if (ended === 'invalid-token') onRefusal?.("the token's user was deleted, or has a new password");
    return ended;
  }
}
