import type { InternalRequest, TxnRequest } from '../../../base/wire/index.js';
import { InternalKind } from '../../../base/wire/index.js';
import type { AuthRefusal, AuthStore, Identity, KeyRange, Permissions } from '../../auth/index.js';
import { rangeOf } from '../../auth/index.js';
import type { Lessor } from '../../lease/index.js';
import type { AuthGuard, CallContext, CallIdentity, Refused } from '../api.js';
import type { ServerError } from '../errors.js';
import type { CheckedState } from '../state/auth-checks.js';
import { checkEntry, checkLeaseRead, checkLeaseWrite, checkTxn } from '../state/auth-checks.js';
import { authRefusal } from '../state/auth-errors.js';
import type { Callers } from './callers.js';

export interface GateParts {
  readonly auth: AuthStore;
  readonly lessor: Lessor;
  readonly callers: Callers;
  readonly reads: { whenCurrent(refused: Refused, go: () => void): void };
}

/** The apply rejects a write of keys if users or roles have changed since its check. A new lease gives no access to anything. */
const SAFE_WHILE_BEHIND: ReadonlySet<number> = new Set([
  InternalKind.PUT,
  InternalKind.DELETE_RANGE,
  InternalKind.TXN,
  InternalKind.LEASE_GRANT,
]);

/**
 * Checks the permission of a request's caller, before the request is proposed or read.
 *
 * How an rpc is guarded:
 * - A proposal passes its `ctx` to `Proposer.propose`, which writes the caller's name and auth revision into the entry.
 *   Permissions on keys are checked at apply, on replicated state (auth-checks.ts). The member's own proposals have no ctx
 *   and are permitted.
 * - An rpc for root, or for any user, says so in its route: `unary(Maintenance.Hash, 'root', hash)` (rpc/services/route.ts). The
 *   member checks again for callers that bypass the routes.
 * - A read is checked after its round of ReadIndex, and again when it is done (requests/range-read.ts).
 * - An open stream is checked again after each change of users or roles (rpc/streaming/stream-access.ts).
 * While auth is disabled, every check passes at once.
 */
export class AuthGate implements AuthGuard {
  readonly #auth: AuthStore;
  readonly #permissions: Permissions;
  readonly #state: CheckedState;
  readonly #callers: Callers;
  readonly #reads: GateParts['reads'];
  readonly #listeners = new Set<() => void>();

  constructor({ auth, lessor, callers, reads }: GateParts) {
    this.#auth = auth;
    this.#permissions = auth.strictPermissions;
    this.#state = { auth: { permissions: this.#permissions }, lessor };
    this.#callers = callers;
    this.#reads = reads;
    auth.onChanged = () => {
      for (const listener of [...this.#listeners]) listener();
    };
  }

  get enabled(): boolean {
    return this.#auth.enabled;
  }

  get revision(): number {
    return this.#auth.revision;
  }

  identityOf(ctx: CallContext): CallIdentity {
    return this.#callers.identityOf(ctx);
  }

  identify(ctx: CallContext, refused: Refused, go: (who: Identity) => void): void {
    this.#callers.identify(ctx, refused, go);
  }

  asUser(ctx: CallContext, refused: Refused, go: () => void): void {
    this.#allow(ctx, refused, (who) => this.#permissions.mayConnect(who), go);
  }

  asRoot(ctx: CallContext, refused: Refused, go: () => void): void {
    this.#allow(ctx, refused, (who) => this.#permissions.mayAdminister(who), go);
  }

  /** Like `asRoot`, for a change whose entry does not name its caller. This member first catches up with the changes of users. */
  toReconfigure(ctx: CallContext, refused: Refused, go: () => void): void {
    if (this.enabled) this.#reads.whenCurrent(refused, () => this.asRoot(ctx, refused, go));
    else go();
  }

  /**
   * Whether this member must catch up before it proposes a request. The apply accepts an administrator's name at any auth revision, so
   * only the proposer can see that a login has ended, and a member that lags would not. A grant is split by the permissions that this
   * member knows (grant-splitter.ts).
   */
  needsCurrentUsers(ctx: CallContext, { kind, username }: InternalRequest): boolean {
    if (kind === InternalKind.AUTH_ROLE_GRANT_PERMISSION) return true;
    return !SAFE_WHILE_BEHIND.has(kind) && ctx.token !== undefined && this.isRoot(username);
  }

  /** Returns the error for a request that only a permission of an unknown type would allow at the apply. */
  refusalOf(request: InternalRequest): ServerError | null {
    if (!this.enabled || !this.#permissions.hasUnknownType(request.username)) return null;
    const no = checkEntry(this.#state, request);
    return no === null ? null : authRefusal(no);
  }

  toRead(key: string, rangeEnd: string, ctx: CallContext, refused: Refused, go: () => void): void {
    this.#allow(ctx, refused, (who) => this.#permissions.mayRead(who, key, rangeEnd), go);
  }

  /** Requires READ on some part of a range, and passes those parts to `go`. */
  toReadParts(
    key: string,
    rangeEnd: string,
    ctx: CallContext,
    refused: Refused,
    go: (parts: KeyRange[], isPartial: boolean) => void,
  ): void {
    const range = rangeOf(key || '\0', rangeEnd);
    if (!this.enabled) return go([range], false);
    this.identify(ctx, refused, (who) => {
      const parts = this.#permissions.readableParts(who, range);
      if (typeof parts === 'string') refused.fail(authRefusal(parts));
      else go(parts, this.#permissions.mayRead(who, range.begin, rangeEnd) !== null);
    });
  }

  toTransact(txn: TxnRequest, ctx: CallContext, refused: Refused, go: () => void): void {
    this.#allow(ctx, refused, (who) => checkTxn(this.#state, who, txn), go);
  }

  /** Requires WRITE on the keys of a lease. */
  toRenew(id: bigint, ctx: CallContext, refused: Refused, go: () => void): void {
    this.#callers.noteUse(ctx);
    this.#allow(ctx, refused, (who) => this.#permissions.mayConnect(who) ?? checkLeaseWrite(this.#state, who, id), go);
  }

  /** Requires READ on the keys of the leases if `keys` are listed. */
  toSeeLeases(ids: readonly bigint[], keys: boolean, ctx: CallContext, refused: Refused, go: () => void): void {
    const check = (who: Identity): AuthRefusal | null => {
      const no = this.#permissions.mayConnect(who);
      if (no !== null || !keys) return no;
      for (const id of ids) {
        const unseen = checkLeaseRead(this.#state, who, id);
        if (unseen !== null) return unseen;
      }
      return null;
    };
    this.#allow(ctx, refused, check, go);
  }

  refusalToRead(ctx: CallContext, key: string, rangeEnd: string): ServerError | null {
    return this.#refusalNow(ctx, (who) => this.#permissions.mayRead(who, key, rangeEnd));
  }

  refusalToAdminister(ctx: CallContext): ServerError | null {
    return this.#refusalNow(ctx, (who) => this.#permissions.mayAdminister(who));
  }

  hasUser(username: string): boolean {
    return this.#auth.user(username) !== undefined;
  }

  isRoot(username: string): boolean {
    return this.#permissions.isRoot(username);
  }

  onRulesChanged(cb: () => void): { end(): void } {
    const listener = (): void => cb();
    this.#listeners.add(listener);
    return { end: () => void this.#listeners.delete(listener) };
  }

  nameOf(ctx: CallContext): string {
    return this.enabled ? (ctx.identity ?? this.identityOf(ctx)).user : '';
  }

  #refusalNow(ctx: CallContext, check: (who: Identity) => AuthRefusal | null): ServerError | null {
    const who = this.#callers.identifyNow(ctx);
    const no = typeof who === 'string' ? who : check(who);
    return no === null ? null : authRefusal(no);
  }

  #allow(ctx: CallContext, refused: Refused, check: (who: Identity) => AuthRefusal | null, go: () => void): void {
    if (!this.enabled) return go();
    this.identify(ctx, refused, (who) => {
      const no = check(who);
      if (no === null) go();
      else refused.fail(authRefusal(no));
    });
  }
}
