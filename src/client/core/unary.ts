import { assert } from '../../base/util/assert.js';
import type { TimerHandle } from '../../base/util/interfaces/env.js';
import { AuthRetries } from './auth-retries.js';
import { backoffMs } from './backoff.js';
import type { Endpoint } from './endpoints.js';
import type { ConnectionUser } from './redialer.js';
import type { Repeat, Status } from './status.js';
import {
  CANCELED,
  CLOSED,
  cannotServe,
  deadlineExceeded,
  GrpcCode,
  isDeadline,
  isLoginDelayed,
  judge,
  NOT_FOR_LEARNERS,
  OK,
} from './status.js';
import type { Link } from './token.js';
import { LOGIN_WAIT_MS } from './token.js';
import type { Call, UnaryDone } from './transport.js';

/** With several endpoints, a read without an answer after this fraction (1/n) of its remaining time goes to the next too. */
const READ_ATTEMPT_SHARE = 3;
/** While the client closes, a read goes to the next endpoint after this many ms without a response. */
const CLOSING_ATTEMPT_MS = 500;

export interface UnaryOptions {
  readonly repeat: Repeat;
  /** Timeout of the whole call with all attempts; 0 is none. */
  readonly timeoutMs: number;
  readonly requireLeader: boolean;
  /** The only endpoint to use, whatever its health (Status, HashKV, Defragment of one member). */
  readonly endpoint: Endpoint | null;
  /** Sends no token: the call is Authenticate itself. */
  readonly anonymous: boolean;
  /** The call goes on while the client closes: it releases something. */
  readonly isCleanup: boolean;
  /** Called when an attempt has failed or is too slow, and another will follow. */
  readonly onRetry: ((url: string, reason: string) => void) | undefined;
}

/** A unary call with retries over all endpoints. Calls `done` once, never before `start` returns. */
export class UnaryCall implements Call, ConnectionUser {
  readonly #link: Link;
  readonly #path: string;
  readonly #request: Buffer;
  readonly #options: UnaryOptions;
  readonly #done: UnaryDone;
  /** Clock time; Infinity for none. */
  readonly #deadlineAt: number;
  #deadlineTimer: TimerHandle | null = null;
  #waitTimer: TimerHandle | null = null;
  #attempt: Call | null = null;
  #attemptTimer: TimerHandle | null = null;
  #attemptEndpoint: Endpoint | null = null;
  /** Attempts of a read that were too slow, the first at each endpoint. They may still be the first to answer. */
  #slow: Map<Endpoint, Call> | null = null;
  #attemptToken = 0;
  #authRetries: AuthRetries | null = null;
  #rounds = 0;
  /** Endpoints tried in this round. */
  #tried: Set<Endpoint> | null = null;
  #lastFailure: Status | null = null;
  /** Whether the call has moved on from an attempt that may have been executed, or may still be. */
  #hasUnsettledAttempt = false;
  #finished = false;

  constructor(link: Link, path: string, request: Buffer, options: UnaryOptions, done: UnaryDone) {
    this.#link = link;
    this.#path = path;
    this.#request = request;
    this.#options = options;
    this.#done = done;
    this.#deadlineAt = options.timeoutMs > 0 ? link.env.clock.now() + options.timeoutMs : Number.POSITIVE_INFINITY;
  }

  start(): this {
    if (this.#link.closed && !(this.#options.isCleanup && this.#link.isCleaningUp)) {
      this.#link.env.timers.defer(() => this.#finish({ ...CLOSED, sent: false }, null));
      return this;
    }
    if (this.#options.timeoutMs > 0) {
      this.#deadlineTimer = this.#link.env.timers.set(this.#options.timeoutMs, () => this.#onDeadline());
    }
    this.#next();
    return this;
  }

  /** Ends the call with Canceled; a late answer is dropped. */
  cancel(): void {
    this.abort(this.#interruptedBy(CANCELED));
  }

  /** Returns the status for a call that ends for a reason outside of its attempts. */
  #interruptedBy(status: Status): Status {
    return this.#mayBeExecuted ? status : { ...status, sent: false };
  }

  /** False for a write between attempts of which none was executed. */
  get #mayBeExecuted(): boolean {
    const isSent = this.#attempt !== null && !this.#attempt.isUnsent;
    return isSent || this.#hasUnsettledAttempt || this.#options.repeat === 'read';
  }

  /**
   * A write that waits at a member without a leader cannot be repeated elsewhere. So in its first round of several endpoints,
   * it asks such a member to refuse it.
   */
  #requiresLeader(at: Endpoint): boolean {
    const { requireLeader, repeat, endpoint } = this.#options;
    const hasChoice = endpoint === null && this.#link.endpoints.size > 1;
    return requireLeader || (repeat === 'write' && hasChoice && this.#rounds === 0 && !this.#tried?.has(at));
  }

  abort(status: Status): void {
    if (this.#finished) return;
    this.#finish(status, null);
  }

  /** Ends the call because the client closes. A cleanup goes on, and waits less for a silent member. */
  closing(): void {
    if (!this.#options.isCleanup) return this.abort(this.#interruptedBy(CLOSED));
    if (this.#attemptTimer === null) return;
    this.#link.env.timers.clear(this.#attemptTimer);
    this.#tryNextAfter(CLOSING_ATTEMPT_MS);
  }

  /** Repeats a read on the new connection. A write may have been applied, so it waits for its answer on the old one. */
  moved(): void {
    if (this.#options.repeat === 'write' || this.#attempt === null || this.#attempt.isReceiving?.()) return;
    this.#setAside();
    this.#next();
  }

  #next(): void {
    if (this.#finished) return;
    const { tokens, endpoints } = this.#link;
    if (!this.#options.anonymous && !tokens.ready) {
      tokens.fetch((status) => {
        if (this.#finished) return;
        if (status === null) return this.#next();
        if (!isLoginDelayed(status)) return this.#finish(this.#interruptedBy(status), null);
        // The login has a timeout of its own, and may have begun long before this call.
        this.#lastFailure = status.cause ?? status;
        this.#wait(LOGIN_WAIT_MS);
      });
      return;
    }
    const endpoint = this.#options.endpoint ?? endpoints.pick(this.#tried);
    if (endpoint === null) {
      this.#wait(endpoints.readyInMs());
      return;
    }
    this.#attemptToken = tokens.generation;
    const remaining = this.#deadlineAt - this.#link.env.clock.now();
    if (remaining <= 0) return this.#onDeadline();
    this.#attemptEndpoint = endpoint;
    const connection = endpoints.use(endpoint, this);
    // The first dial loads grpc-js, and that time is not the member's silence.
    endpoints.asked(endpoint);
    const attempt = connection.unary(
      this.#path,
      this.#request,
      {
        timeoutMs: Number.isFinite(remaining) ? remaining : 0,
        metadata: this.#options.anonymous ? null : tokens.metadata(this.#requiresLeader(endpoint)),
      },
      (status, reply) => {
        if (attempt === this.#attempt) return this.#answered(endpoint, status, reply);
        if (this.#slow?.get(endpoint) !== attempt) return;
        this.#slow.delete(endpoint);
        if (status.code !== GrpcCode.OK) return;
        endpoints.good(endpoint);
        this.#finish(OK, reply);
      },
    );
    this.#attempt = attempt;
    if (
      this.#options.repeat !== 'write' &&
      !this.#options.endpoint &&
      endpoints.size > 1 &&
      Number.isFinite(remaining)
    ) {
      this.#tryNextAfter(this.#link.closed ? CLOSING_ATTEMPT_MS : remaining / READ_ATTEMPT_SHARE);
    }
  }

  #answered(endpoint: Endpoint, status: Status, reply: Buffer | null): void {
    this.#endAttempt();
    const { endpoints } = this.#link;
    if (status.code === GrpcCode.OK) {
      assert(reply !== null, 'a call that succeeded has a reply');
      endpoints.good(endpoint);
      this.#finish(OK, reply);
      return;
    }
    const verdict = judge(status, this.#options.repeat);
    if (verdict === 'authenticate') {
      endpoints.good(endpoint);
      this.#authRetries ??= new AuthRetries(this.#link);
      const waitMs = this.#options.anonymous ? null : this.#authRetries.refused(status.message, this.#attemptToken);
      if (waitMs === null) return this.#finish(status, null);
      this.#lastFailure = status;
      this.#options.onRetry?.(endpoint.url, status.message);
      return waitMs === 0 ? this.#next() : this.#wait(waitMs);
    }
    if (!status.sent) endpoints.lost(endpoint);
    else if (cannotServe(status)) endpoints.suspect(endpoint);
    else if (!isDeadline(status)) endpoints.good(endpoint);
    if (status.code === GrpcCode.DEADLINE_EXCEEDED && this.#deadlineAt <= this.#link.env.clock.now() + 1) {
      endpoints.suspect(endpoint);
      this.#finish(deadlineExceeded({ sent: true, cause: this.#lastFailure }), null);
      return;
    }
    // A learner's refusal is final if no other member can be asked.
    const alone = status.message === NOT_FOR_LEARNERS && (this.#options.endpoint !== null || endpoints.size === 1);
    if (verdict === 'final' || alone) {
      this.#finish(status, null);
      return;
    }
    this.#lastFailure = status;
    this.#hasUnsettledAttempt ||= judge(status, 'write') === 'final';
    this.#options.onRetry?.(endpoint.url, status.message);
    this.#retry(endpoint);
  }

  /** Tries the next endpoint at once, but waits after each round of all endpoints. */
  #retry(endpoint: Endpoint): void {
    this.#tried ??= new Set();
    this.#tried.add(endpoint);
    if (this.#tried.size < this.#link.endpoints.size && !this.#options.endpoint) {
      this.#next();
      return;
    }
    this.#tried.clear();
    this.#wait(backoffMs(this.#link.env, this.#rounds++));
  }

  #wait(ms: number): void {
    this.#waitTimer = this.#link.env.timers.set(ms, () => {
      this.#waitTimer = null;
      this.#next();
    });
  }

  /** A large answer that is arriving is waited for: asking again would only share the line with it. */
  #tryNextAfter(ms: number): void {
    this.#attemptTimer = this.#link.env.timers.set(ms, () => {
      const attempts = [this.#attempt, ...(this.#slow?.values() ?? [])];
      if (attempts.some((call) => call?.isReceiving?.())) return this.#tryNextAfter(ms);
      const endpoint = this.#setAside();
      this.#link.endpoints.suspect(endpoint);
      this.#retry(endpoint);
    });
  }

  /** Stops waiting for the attempt of a read. @returns its endpoint */
  #setAside(): Endpoint {
    const endpoint = this.#attemptEndpoint as Endpoint;
    const attempt = this.#attempt as Call;
    const slow = (this.#slow ??= new Map<Endpoint, Call>());
    if (slow.has(endpoint)) attempt.cancel();
    else slow.set(endpoint, attempt);
    this.#hasUnsettledAttempt = true;
    this.#endAttempt();
    this.#options.onRetry?.(endpoint.url, 'the member did not respond');
    return endpoint;
  }

  #onDeadline(): void {
    if (this.#finished) return;
    if (this.#attemptEndpoint !== null) this.#link.endpoints.suspect(this.#attemptEndpoint);
    this.#finish(
      deadlineExceeded({ sent: this.#mayBeExecuted, cause: this.#lastFailure ?? this.#link.tokens.delayedBy }),
      null,
    );
  }

  #endAttempt(): void {
    if (this.#attemptEndpoint !== null) this.#link.endpoints.release(this.#attemptEndpoint, this);
    this.#attemptEndpoint = null;
    this.#attempt = null;
    if (this.#attemptTimer !== null) this.#link.env.timers.clear(this.#attemptTimer);
    this.#attemptTimer = null;
  }

  #finish(status: Status, reply: Buffer | null): void {
    if (this.#finished) return;
    this.#finished = true;
    this.#attempt?.cancel();
    if (this.#slow !== null) for (const attempt of this.#slow.values()) attempt.cancel();
    this.#endAttempt();
    if (this.#deadlineTimer !== null) this.#link.env.timers.clear(this.#deadlineTimer);
    if (this.#waitTimer !== null) this.#link.env.timers.clear(this.#waitTimer);
    const isUnsettled = this.#hasUnsettledAttempt && this.#options.repeat === 'idempotent';
    this.#done(isUnsettled ? { ...status, hasUnsettledAttempt: true } : status, reply);
  }
}
