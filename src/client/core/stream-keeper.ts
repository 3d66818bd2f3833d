import type { TimerHandle } from '../../base/util/interfaces/env.js';
import type { Endpoint } from './endpoints.js';
import { checkHealth } from './health.js';
import type { ConnectionUser } from './redialer.js';
import type { Status } from './status.js';
import { cannotServe, isLoginDelayed, judgeStream } from './status.js';
import type { Link } from './token.js';
import { callMetadata, DOUBT_MS } from './token.js';
import type { Call, Stream } from './transport.js';

/** Wait before another attempt after the stream failed on all endpoints; doubles each round. */
const REOPEN_MIN_MS = 25;
const REOPEN_MAX_MS = 1000;
/** Token refreshes in a row, none followed by an answer, after which the stream fails. */
const TOKEN_REFRESH_MAX = 3;

export interface StreamOwner {
  /** Requests may be sent. Whether the endpoint accepts the stream is known with the first answer. */
  opened(): void;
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
  #refreshes = 0;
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
    this.#refreshes = 0;
    if (this.#endpoint !== null) this.#link.endpoints.good(this.#endpoint);
  }

  /** Reopens the stream with a new token, after `owner.lost`. */
  restart(): void {
    this.#link.tokens.stale(this.#tokenGeneration);
    this.#reopen();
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

  #reopen(): void {
    this.#drop();
    this.#owner.lost();
    if (this.#started) this.#wait(0);
  }

  /** Whether an abandoned stream may still answer. */
  get mayReturn(): boolean {
    return this.#slow !== null;
  }

  /** Moves to another endpoint, because this one does not answer. */
  abandon(): void {
    if (this.#endpoint !== null) {
      this.#link.endpoints.suspect(this.#endpoint);
      this.#link.endpoints.reconnecting(this.#endpoint, 'the member did not answer');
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
    const stream: Stream = endpoints.use(endpoint, this).stream(
      this.#path,
      { timeoutMs: 0, metadata: callMetadata(tokens, this.#requireLeader) },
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
    this.#owner.opened();
  }

  #ended(status: Status): void {
    const endpoint = this.#endpoint;
    this.#forget();
    const verdict = judgeStream(status);
    if (endpoint !== null) {
      if (!status.sent) this.#link.endpoints.lost(endpoint);
      else if (cannotServe(status)) this.#link.endpoints.suspect(endpoint);
    }
    if (verdict === 'final') return this.#fail(status);
    if (verdict === 'authenticate') {
      if (!this.#link.tokens.used || this.#refreshes++ >= TOKEN_REFRESH_MAX) return this.#fail(status);
      this.#link.tokens.stale(this.#tokenGeneration);
    }
    if (endpoint !== null) this.#link.endpoints.reconnecting(endpoint, status.message || 'the member ended the stream');
    this.#owner.lost();
    if (this.#started) this.#wait(this.#backoff());
  }

  #fail(status: Status): void {
    this.#started = false;
    this.#dropSlow();
    this.#owner.failed(status);
  }

  /** 0 in the first round of endpoints, then growing. */
  #backoff(): number {
    const round = Math.floor(this.#failures++ / Math.max(1, this.#link.endpoints.size));
    if (round === 0) return 0;
    const base = Math.min(REOPEN_MAX_MS, REOPEN_MIN_MS * 2 ** Math.min(round, 10));
    return base + this.#link.env.rng.below(Math.ceil(base / 4));
  }
}
