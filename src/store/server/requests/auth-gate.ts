import type { TxnRequest } from '../../../base/wire/index.js';
import type { AuthRefusal, AuthStore, Identity, TokenProvider } from '../../auth/index.js';
import { NOBODY, ROOT } from '../../auth/index.js';
import type { Lessor } from '../../lease/index.js';
import type { AuthGuard, CallContext, CallIdentity, Refused } from '../api.js';
import { refusal } from '../errors.js';
import type { Deadlines } from '../requests/deadlines.js';
import { checkLeaseRead, checkLeaseWrite, checkTxn } from '../state/auth-checks.js';
import { authRefusal } from '../state/auth-errors.js';
import { ANONYMOUS, KnownCaller, PendingCaller } from './call-identity.js';
import type { RefusedTokens } from './refused-tokens.js';

export interface GateParts {
  readonly auth: AuthStore;
  readonly tokens: TokenProvider;
  readonly lessor: Lessor;
  readonly backend: { readonly appliedIndex: number };
}

interface Waiting {
  readonly index: number;
  readonly until: number;
  readonly token: string;
  readonly refused: Refused;
  readonly go: (who: Identity) => void;
}

/** Context of the process's own calls, such as health checks. Always permitted. */
export const INTERNAL_CALL: CallContext = Object.freeze({ deadline: 0 });

/** Maximum number of calls that wait because this member has not applied their token yet. */
const WAITING_MAX = 10_000;

/**
 * Identifies the caller of a request and checks its permission, before the request is proposed or read.
 *
 * How an rpc is guarded:
 * - A proposal passes its `ctx` to `Proposer.propose`, which writes the caller's name and auth revision into the entry.
 *   Permissions on keys are checked at apply, on replicated state (auth-checks.ts). The member's own proposals have no ctx
 *   and are permitted.
 * - An rpc for root, or for any user, says so in its route: `unary(Maintenance.Hash, 'root', hash)` (rpc/services/route.ts). The
 *   member checks again for callers that bypass the routes.
 * - A read is checked after its round of ReadIndex, and again when it is done (requests/range-read.ts).
 * While auth is disabled, every check passes at once.
 */
export class AuthGate implements AuthGuard {
  readonly #auth: AuthStore;
  readonly #tokens: TokenProvider;
  readonly #lessor: Lessor;
  readonly #backend: GateParts['backend'];
  readonly #deadlines: Deadlines;
  readonly #refusedTokens: RefusedTokens;
  #waiting: Waiting[] = [];
  readonly #listeners = new Set<() => void>();

  constructor({ auth, tokens, lessor, backend }: GateParts, deadlines: Deadlines, refusedTokens: RefusedTokens) {
    this.#auth = auth;
    this.#tokens = tokens;
    this.#lessor = lessor;
    this.#backend = backend;
    this.#deadlines = deadlines;
    this.#refusedTokens = refusedTokens;
    auth.onChanged = () => {
      for (const listener of [...this.#listeners]) listener();
    };
  }

  get enabled(): boolean {
    return this.#auth.enabled;
  }

  identityOf(ctx: CallContext, kind: 'unary' | 'stream'): CallIdentity {
    const token = this.enabled ? ctx.token : undefined;
    if (token === undefined) {
      const { certificateName = '' } = ctx;
      return certificateName === '' ? ANONYMOUS : new KnownCaller(certificateName);
    }
    const { revision } = this.#auth;
    const who = this.#tokens.identify(token, revision);
    // A stream may outlive its token, so each of its requests has the token checked.
    if (who !== null) return new KnownCaller(who.username, kind === 'unary' ? who : null, revision);
    const index = this.#tokens.indexOf(token);
    if (index === null || index <= this.#backend.appliedIndex) return ANONYMOUS;
    return new PendingCaller(() => {
      if (index > this.#backend.appliedIndex) return null;
      return this.#tokens.identify(token, this.#auth.revision)?.username ?? '';
    });
  }

  /** Identifies the caller; null if anonymous. Calls `go` at once, or when the index in the token is applied here. */
  identify(ctx: CallContext, refused: Refused, go: (who: Identity | null) => void): void {
    if (!this.enabled) return go(null);
    if (ctx === INTERNAL_CALL) return go({ username: ROOT, revision: this.#auth.revision });
    const proven = ctx.identity?.provenAt(this.#auth.revision) ?? null;
    if (proven !== null) return go(proven);
    const { token } = ctx;
    if (token === undefined) {
      const { certificateName } = ctx;
      const named = certificateName !== undefined && certificateName !== '';
      return go(named ? { username: certificateName, revision: this.#auth.revision } : null);
    }
    const index = this.#tokens.indexOf(token);
    if (index === null) return this.#refuse(refused, 'the token is malformed: it is not a simple token');
    if (index <= this.#backend.appliedIndex) return this.#named(token, refused, go);
    if (this.#waiting.length >= WAITING_MAX) return refused.fail(refusal('ERR_TOO_MANY_REQUESTS'));
    this.#waiting.push({ index, until: this.#deadlines.of(ctx), token, refused, go });
  }

  asUser(ctx: CallContext, refused: Refused, go: () => void): void {
    this.#allow(ctx, refused, (who) => this.#auth.permissions.mayConnect(who), go);
  }

  asRoot(ctx: CallContext, refused: Refused, go: () => void): void {
    this.#allow(ctx, refused, (who) => this.#auth.permissions.mayAdminister(who), go);
  }

  toRead(key: string, rangeEnd: string, ctx: CallContext, refused: Refused, go: (who: Identity) => void): void {
    this.#allow(ctx, refused, (who) => this.#auth.permissions.mayRead(who, key, rangeEnd), go);
  }

  toTransact(txn: TxnRequest, ctx: CallContext, refused: Refused, go: (who: Identity) => void): void {
    const state = { auth: this.#auth, lessor: this.#lessor };
    this.#allow(ctx, refused, (who) => checkTxn(state, who, txn), go);
  }

  /** Requires WRITE on the keys of a lease. */
  toRenew(id: bigint, ctx: CallContext, refused: Refused, go: () => void): void {
    const state = { auth: this.#auth, lessor: this.#lessor };
    this.#allow(ctx, refused, (who) => this.#auth.permissions.mayConnect(who) ?? checkLeaseWrite(state, who, id), go);
  }

  /** Requires READ on the keys of the leases if `keys` are listed. */
  toSeeLeases(ids: readonly bigint[], keys: boolean, ctx: CallContext, refused: Refused, go: () => void): void {
    const state = { auth: this.#auth, lessor: this.#lessor };
    const check = (who: Identity): AuthRefusal | null => {
      const no = this.#auth.permissions.mayConnect(who);
      if (no !== null || !keys) return no;
      for (const id of ids) {
        const unseen = checkLeaseRead(state, who, id);
        if (unseen !== null) return unseen;
      }
      return null;
    };
    this.#allow(ctx, refused, check, go);
  }

  /** Whether users and roles are unchanged since the caller was identified. If not, a response made meanwhile is refused. */
  isCurrent(who: Identity): boolean {
    return who.revision === 0 || who.revision === this.#auth.revision;
  }

  mayStillRead(username: string, key: string, rangeEnd: string): boolean {
    const who = { username, revision: this.#auth.revision };
    return this.#auth.permissions.mayRead(who, key, rangeEnd) === null;
  }

  hasUser(username: string): boolean {
    return this.#auth.user(username) !== undefined;
  }

  isRoot(username: string): boolean {
    return this.#auth.permissions.isRoot(username);
  }

  onRulesChanged(cb: () => void): { end(): void } {
    const listener = (): void => cb();
    this.#listeners.add(listener);
    return { end: () => void this.#listeners.delete(listener) };
  }

  nameOf(ctx: CallContext): string {
    return this.enabled ? (ctx.identity ?? this.identityOf(ctx, 'unary')).user : '';
  }

  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Continues the calls whose token is known by now, and fails those past their deadline. */
  tick(now: number): void {
    if (this.#waiting.length === 0) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const call of waiting) {
      if (call.index <= this.#backend.appliedIndex) this.#named(call.token, call.refused, call.go);
      else if (call.until <= now) this.#refuse(call.refused, "this member has not applied the token's login");
      else this.#waiting.push(call);
    }
  }

  /** Refuses the waiting calls. */
  close(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { refused } of waiting) refused.fail(refusal('ERR_STOPPED'));
  }

  #refuse(refused: Refused, reason: string): void {
    this.#refusedTokens.note(reason);
    refused.fail(INVALID_TOKEN);
  }

  #named(token: string, refused: Refused, go: (who: Identity) => void): void {
    const who = this.#tokens.identify(token, this.#auth.revision, this.#refusedTokens.note);
    if (who === null) refused.fail(INVALID_TOKEN);
    else go(who);
  }

  #allow(
    ctx: CallContext,
    refused: Refused,
    check: (who: Identity) => AuthRefusal | null,
    go: (who: Identity) => void,
  ): void {
    if (!this.enabled) return go(NOBODY);
    this.identify(ctx, refused, (named) => {
      const who = named ?? NOBODY;
      const no = check(who);
      if (no === null) go(who);
      else refused.fail(authRefusal(no));
    });
  }
}

const INVALID_TOKEN = refusal('ERR_INVALID_AUTH_TOKEN');
