import type { TimerHandle } from '../../base/util/interfaces/env.js';
import { AuthRetries } from './auth-retries.js';
import { backoffMs } from './backoff.js';
import type { Endpoint } from './endpoints.js';
import { checkHealth } from './health.js';
import type { ConnectionUser } from './redialer.js';
import type { Status } from './status.js';
import { cannotServe, isLoginDelayed, judgeStream } from './status.js';
import type { Link } from './token.js';
import { DOUBT_MS } from './token.js';
import type { Call, Connection, Stream } from './transport.js';

export interface StreamOwner {
  /** Requests may be sent. Whether the endpoint accepts the stream is known with the first answer. */
  opened(connection: Connection): void;
  message(reply: Buffer): void;
  /** The stream ended and will be reopened, if possible on another endpoint. */
  lost(): void;
  /** The stream that was abandoned has answered first, and is the open one again. Its successor is dropped. */
  returned?(): void;
  /** The stream ended with an error that is not retried. The keeper stops. */
  failed(status: Status): void;
}

/**
 * Keeps a bidirectional stream open between start() and stop(): chooses the endpoint, sends the token, and changes
 * to the next endpoint, with growing waits, when the stream breaks.
 *
 *   stopped --start--> waiting --> open --broken--> waiting        any --stop--> stopped
 */
export class StreamKeeper implements ConnectionUser {
  readonly #link: Link;
  readonly #path: string;
  readonly #requireLeader: boolean;
  readonly #owner: StreamOwner;
  #started = false;
  #stream: Stream | null = null;
  #endpoint: Endpoint | null = null;
  /** An abandoned stream, kept until any stream answers: its member may only be far away. */
  #slow: Stream | null = null;
  /** The checks of `catchUp` that are in flight. They end with the open stream. */
  readonly #checks = new Set<Call>();
  #timer: TimerHandle | null = null;
  /** Counts attempts to open, so that the token for an outdated attempt is ignored. */
  #opening = 0;
  #failures = 0;
  readonly #authRetries: AuthRetries;
  #tokenGeneration = 0;
  #hasAnswered = false;
  /** Runs while the open stream has a token and waits for its first answer. */
  #doubtTimer: TimerHandle | null = null;
  /** Doubles with each stream that was given up for its token, so that a slow line gets its time. */
  #doubtMs = DOUBT_MS;

  constructor(link: Link, path: string, requireLeader: boolean, owner: StreamOwner) {
    this.#link = link;
    this.#path = path;
    this.#requireLeader = requireLeader;
    this.#owner = owner;
    this.#authRetries = new AuthRetries(link);
  }

  get open(): boolean {
    return this.#stream !== null;
  }

  /** The endpoint of the open stream. */
  get url(): string | null {
    return this.#endpoint?.url ?? null;
  }

  start(): void {
    if (this.#started || this.#link.closed) return;
    this.#started = true;
    this.#failures = 0;
    this.#authRetries.reset();
    // Deferred: no callback may run before the owner's caller has its handle.
    this.#wait(0);
  }

  send(request: Buffer): void {
    if (this.#stream === null) return;
    this.#stream.send(request);
    const { endpoints } = this.#link;
    if (endpoints.size === 1) endpoints.asked(this.#endpoint as Endpoint);
    if (!this.#hasAnswered && this.#doubtTimer === null && this.#link.tokens.used) this.#armDoubt();
  }

  /** Records an answer: the endpoint is healthy. */
  good(): void {
    this.#failures = 0;
    if (this.#endpoint !== null) this.#link.endpoints.good(this.#endpoint);
  }

  /** Records that the auth store has accepted the stream's requests. */
  authorized(): void {
    this.#authRetries.reset();
  }

  /**
   * Reopens the stream, after `owner.lost`, if a request that was refused with this message may pass on a new one.
   * @returns false if the refusal stands
   */
  maybeRestart(message: string): boolean {
    const waitMs = this.#authRetries.refused(message, this.#tokenGeneration);
    if (waitMs !== null) this.#reopen(waitMs);
    return waitMs !== null;
  }

  /**
   * Calls `done` when the member of the open stream has applied all that is committed now. If the member cannot tell, a
   * stream that requires a leader is reopened elsewhere, and `done` is not called.
   */
  catchUp(done: () => void): void {
    const { endpoints } = this.#link;
    const endpoint = this.#endpoint as Endpoint;
    const check = checkHealth(endpoints.connection(endpoint), (health) => {
      this.#checks.delete(check);
      if (health === 'healthy' || !this.#requireLeader) return done();
      endpoints.suspect(endpoint);
      this.#reopen();
    });
    this.#checks.add(check);
  }

  moved(): void {
    this.#reopen();
  }

  #reopen(waitMs = 0): void {
    this.#drop();
    this.#owner.lost();
    if (this.#started) this.#wait(waitMs);
  }

  /** Whether an abandoned stream may still answer. */
  get mayReturn(): boolean {
    return this.#slow !== null;
  }

  /** Moves to another endpoint, because this one does not answer. */
  abandon(): void {
    if (this.#endpoint !== null) {
      this.#link.endpoints.suspect(this.#endpoint);
      this.#link.endpoints.reconnecting(this.#endpoint, 'the member did not respond');
    }
    if (this.#slow === null) {
      this.#slow = this.#stream;
      this.#stream = null;
    }
    this.#drop();
    this.#owner.lost();
    if (this.#started) this.#wait(0);
  }

  stop(): void {
    this.#started = false;
    this.#opening++;
    this.#drop();
    this.#dropSlow();
    if (this.#timer !== null) this.#link.env.timers.clear(this.#timer);
    this.#timer = null;
  }

  /** A member may hold a stream's requests for ever because of its token: see `TokenSource.doubt`. */
  #armDoubt(): void {
    const { env, tokens } = this.#link;
    this.#doubtTimer = env.timers.set(this.#doubtMs, () => {
      this.#doubtTimer = null;
      if (tokens.generation === this.#tokenGeneration) {
        tokens.doubt();
        return this.#armDoubt();
      }
      this.#doubtMs *= 2;
      this.#reopen();
    });
  }

  #endDoubt(): void {
    if (this.#doubtTimer !== null) this.#link.env.timers.clear(this.#doubtTimer);
    this.#doubtTimer = null;
  }

  #drop(): void {
    this.#stream?.cancel();
    this.#forget();
  }

  #forget(): void {
    this.#endDoubt();
    for (const check of this.#checks) check.cancel();
    this.#checks.clear();
    if (this.#endpoint !== null) this.#link.endpoints.release(this.#endpoint, this);
    this.#stream = null;
    this.#endpoint = null;
  }

  #dropSlow(): void {
    this.#slow?.cancel();
    this.#slow = null;
  }

  #wait(ms: number): void {
    if (this.#timer !== null) this.#link.env.timers.clear(this.#timer);
    this.#timer = this.#link.env.timers.set(ms, () => {
      this.#timer = null;
      this.#open();
    });
  }

  #open(): void {
    if (!this.#started || this.#stream !== null) return;
    const { endpoints, tokens } = this.#link;
    if (!tokens.ready) {
      const opening = ++this.#opening;
      tokens.fetch((status) => {
        if (opening !== this.#opening || !this.#started) return;
        if (status === null) this.#open();
        else if (isLoginDelayed(status) || judgeStream(status) === 'retry') this.#wait(this.#backoff());
        else this.#fail(status);
      });
      return;
    }
    const endpoint = endpoints.pick(null);
    if (endpoint === null) {
      this.#wait(endpoints.readyInMs());
      return;
    }
    this.#tokenGeneration = tokens.generation;
    this.#hasAnswered = false;
    const connection = endpoints.use(endpoint, this);
    const stream: Stream = connection.stream(
      this.#path,
      { timeoutMs: 0, metadata: tokens.metadata(this.#requireLeader) },
      {
        message: (reply) => {
          if (stream === this.#slow) {
            this.#drop();
            this.#stream = stream;
            this.#endpoint = endpoint;
            this.#slow = null;
            endpoints.use(endpoint, this);
            this.#owner.returned?.();
          }
          if (stream !== this.#stream) return;
          this.#hasAnswered = true;
          this.#doubtMs = DOUBT_MS;
          this.#endDoubt();
          this.#dropSlow();
          this.#owner.message(reply);
        },
        end: (status) => {
          if (stream === this.#stream) this.#ended(status);
          else if (stream === this.#slow) this.#slow = null;
        },
      },
    );
    this.#stream = stream;
    this.#endpoint = endpoint;
    this.#owner.opened(connection);
  }

  #ended(status: Status): void {
    const endpoint = this.#endpoint;
    this.#forget();
    const verdict = judgeStream(status);
    if (endpoint !== null) {
      if (!status.sent) this.#link.endpoints.lost(endpoint);
      else if (cannotServe(status)) this.#link.endpoints.suspect(endpoint);
    }
    const authWaitMs = this.#authRetries.refused(status.message, this.#tokenGeneration);
    if (verdict !== 'retry' && authWaitMs === null) return this.#fail(status);
    if (endpoint !== null) this.#link.endpoints.reconnecting(endpoint, status.message || 'the member ended the stream');
    this.#owner.lost();
    if (this.#started) this.#wait(authWaitMs ?? this.#backoff());
  }

  #fail(status: Status): void {
    this.#started = false;
    this.#dropSlow();
    this.#owner.failed(status);
  }

  /** 0 in the first round of endpoints, then growing. */
  #backoff(): number {
    const round = Math.floor(this.#failures++ / Math.max(1, this.#link.endpoints.size));
    return round === 0 ? 0 : backoffMs(this.#link.env, round);
  }
}
