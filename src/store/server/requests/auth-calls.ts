import type { Env } from '../../../base/util/interfaces/env.js';
import { PASSWORD_BYTES_MAX } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { hostOfRemote } from '../../../base/util/net/addresses.js';
import {
  AuthRoleAddRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  InternalAuthenticateRequest,
  InternalKind,
} from '../../../base/wire/index.js';
import type { AuthStore, HashJob, TokenProvider } from '../../auth/index.js';
import { HashQueue, isKnownType, LoginLimiter, ROOT, VerifiedPasswords } from '../../auth/index.js';
import { KEY_BYTES_MAX } from '../../storage/bbolt/index.js';
import type { AuthApi, AuthGuard, CallContext, Completion, Refused } from '../api.js';
import { refusal, ServerError } from '../errors.js';
import { authRefusal } from '../state/auth-errors.js';
import type { AuthResults, Propose } from '../state/results.js';

export interface AuthCallsParts {
  readonly auth: AuthStore;
  readonly tokens: TokenProvider;
  readonly env: Pick<Env, 'crypto' | 'clock' | 'timers'>;
  readonly log: Logger;
  readonly gate: AuthGuard;
  readonly proposer: { readonly propose: Propose };
  /** Runs `go` after a round of ReadIndex. */
  readonly reads: { whenCurrent(refused: Refused, go: () => void): void };
}

const LOGGED_CHARS_MAX = 256;
/** bcrypt repeats a password and its closing NUL, so a password of NULs has the hash of the empty one. */
const EMPTY_TO_BCRYPT = /^\0*$/;

/** Auth service of the member. Hashes and checks passwords before it proposes anything, so that no password is in the log. */
export class AuthCalls implements AuthApi {
  readonly #auth: AuthStore;
  readonly #tokens: TokenProvider;
  readonly #env: AuthCallsParts['env'];
  readonly #cost: number;
  readonly #gate: AuthCallsParts['gate'];
  readonly #proposer: AuthCallsParts['proposer'];
  readonly #reads: AuthCallsParts['reads'];
  readonly #log: Logger;
  readonly #limiter = new LoginLimiter();
  readonly #hashes = new HashQueue();
  readonly #verified: VerifiedPasswords;
  #isClosed = false;

  /** @param cost bcrypt cost of new password hashes */
  constructor(parts: AuthCallsParts, cost: number) {
    this.#auth = parts.auth;
    this.#tokens = parts.tokens;
    this.#env = parts.env;
    this.#cost = cost;
    this.#gate = parts.gate;
    this.#proposer = parts.proposer;
    this.#reads = parts.reads;
    this.#log = parts.log;
    this.#verified = new VerifiedPasswords(parts.env);
  }

  ask<T>(kind: number, request: Buffer, ctx: CallContext, done: Completion<T>): void {
    if (kind === InternalKind.AUTH_ROLE_ADD && !nameFits(AuthRoleAddRequest.decode(request).name, done)) return;
    if (kind === InternalKind.AUTH_ROLE_GRANT_PERMISSION && !typeIsKnown(request, done)) return;
    // This public signature does not tie T to the kind. The routes in rpc/services/auth.ts do.
    this.#proposer.propose(kind as keyof AuthResults, request, done as Completion<unknown>, ctx);
  }

  userAdd(req: AuthUserAddRequest, ctx: CallContext, done: Completion<void>): void {
    if (!nameFits(req.name, done)) return;
    const propose = (hashedPassword: string): void => {
      const body = AuthUserAddRequest.encode({ ...req, password: '', hashedPassword });
      this.#proposer.propose(InternalKind.AUTH_USER_ADD, body, done, ctx);
    };
    if (req.options?.noPassword === true) propose('');
    else this.#withHash(req, ctx, done, propose);
  }

  userChangePassword(req: AuthUserChangePasswordRequest, ctx: CallContext, done: Completion<void>): void {
    const propose = (hashedPassword: string): void => {
      const body = AuthUserChangePasswordRequest.encode({ ...req, password: '', hashedPassword });
      this.#proposer.propose(InternalKind.AUTH_USER_CHANGE_PASSWORD, body, done, ctx);
    };
    this.#withHash(req, ctx, done, propose);
  }

  /**
   * An empty password gets no hash, so no login succeeds with it. That is the only way in which some clients can add a certificate's user,
   * but it could lock root out for good.
   */
  #withHash(
    { name, password }: { readonly name: string; readonly password: string },
    ctx: CallContext,
    done: Completion<void>,
    go: (hash: string) => void,
  ): void {
    // Check the permission here as well as at apply, so that nobody without it can make us hash passwords.
    if (password !== '') this.#gate.asRoot(ctx, done, () => this.#hash(password, ctx, done, go));
    else if (name === ROOT) done.fail(refusal('ERR_ROOT_PASSWORD_EMPTY'));
    else go('');
  }

  authenticate(name: string, password: string, ctx: CallContext, done: Completion<string>): void {
    const who = `${name}\n${hostOfRemote(ctx.remote ?? '')}`;
    if (this.#limiter.wait(who, this.#env.clock.now()) > 0) return done.fail(refusal('ERR_TOO_MANY_REQUESTS'));
    this.#reads.whenCurrent(done, () => this.#check(name, password, who, ctx, done));
  }

  #check(name: string, password: string, who: string, ctx: CallContext, done: Completion<string>): void {
    if (!this.#auth.enabled) return done.fail(authRefusal('not-enabled'));
    const failed = (): void => {
      this.#limiter.failed(who, this.#env.clock.now());
      this.#log.warn('invalid authentication was requested', {
        user: name.slice(0, LOGGED_CHARS_MAX),
        remote: who.slice(name.length + 1),
      });
      done.fail(authRefusal('auth-failed'));
    };
    const user = this.#auth.user(name);
    if (user === undefined) return failed();
    if (user.options?.noPassword === true) return done.fail(authRefusal('no-password-user'));
    // An etcd or an earlier release may have stored the hash of an empty password.
    if (EMPTY_TO_BCRYPT.test(password.slice(0, PASSWORD_BYTES_MAX))) return failed();
    const { revision } = this.#auth;
    const succeeded = (): void => {
      this.#limiter.succeeded(who);
      this.#assign(name, password, who, revision, ctx, done);
    };
    // Consult the cache only when the login leaves the queue, and hash and count a wrong guess even if its caller has left. If the cache
    // were consulted earlier, the lack of a quick response would tell a caller that its guess is wrong, at no cost.
    this.#queue({ user: name, isLogin: true }, ctx, done, (release) => {
      const isVerified = this.#verified.matches(user, password);
      const isMiss = !isVerified && this.#verified.has(user);
      if (ctx.isOver === true && !isMiss) return cancel(release, done);
      if (isVerified) {
        release();
        return succeeded();
      }
      ctx.meter?.add('hash-round', 2 ** this.#cost);
      this.#env.crypto.bcryptCompare(password, user.password, (err, same) => {
        if (same && !this.#isClosed) this.#verified.add(user, password);
        release(!same);
        if (err !== null) done.fail(new ServerError('ERR_INTERNAL', err.message));
        else if (same) succeeded();
        else failed();
      });
    });
  }

  /** Proposes the token. Checks the password again if users or roles have changed since `revision`, at which it was right. */
  #assign(
    name: string,
    password: string,
    who: string,
    revision: number,
    ctx: CallContext,
    done: Completion<string>,
  ): void {
    const body = InternalAuthenticateRequest.encode({ name, password: '', simpleToken: this.#tokens.prefix() });
    const onApplied: Completion<string> = {
      ok: (token) => {
        if (this.#auth.revision === revision) done.ok(token);
        else this.#check(name, password, who, ctx, done);
      },
      fail: (err) => done.fail(err),
    };
    this.#proposer.propose(InternalKind.AUTHENTICATE, body, onApplied, null);
  }

  #hash(password: string, ctx: CallContext, done: Completion<void>, go: (hash: string) => void): void {
    this.#queue({ user: this.#gate.nameOf(ctx) }, ctx, done, (release) => {
      if (ctx.isOver === true) return cancel(release, done);
      ctx.meter?.add('hash-round', 2 ** this.#cost);
      this.#env.crypto.bcryptHash(password, this.#cost, (err, hash) => {
        release();
        if (err !== null) done.fail(new ServerError('ERR_INTERNAL', err.message));
        else go(Buffer.from(hash).toString('base64'));
      });
    });
  }

  /** Calls `run` when it is the caller's turn at the hashing thread. */
  #queue(job: Pick<HashJob, 'user' | 'isLogin'>, ctx: CallContext, done: Refused, run: HashJob['run']): void {
    this.#hashes.add({
      ...job,
      host: hostOfRemote(ctx.remote ?? ''),
      run,
      refuse: () => done.fail(refusal(this.#isClosed ? 'ERR_STOPPED' : 'ERR_TOO_MANY_REQUESTS')),
    });
  }

  /** Refuses the calls that wait for the hashing thread. */
  close(): void {
    this.#isClosed = true;
    this.#hashes.clear();
    this.#verified.clear();
  }
}

function cancel(release: () => void, done: Refused): void {
  release();
  done.fail(refusal('ERR_CANCELED'));
}

function typeIsKnown(grant: Buffer, done: Refused): boolean {
  const { perm } = AuthRoleGrantPermissionRequest.decode(grant);
  const isKnown = perm === null || isKnownType(perm.permType);
  if (!isKnown) done.fail(refusal('ERR_UNKNOWN_PERMISSION_TYPE'));
  return isKnown;
}

/** Refuses a name that is too long for a key in etcd's database file, which is the format of snapshots. */
function nameFits(name: string, done: Refused): boolean {
  const fits = Buffer.byteLength(name) <= KEY_BYTES_MAX;
  if (!fits) done.fail(refusal('ERR_NAME_TOO_LONG'));
  return fits;
}
