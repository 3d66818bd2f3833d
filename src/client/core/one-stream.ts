import type { TimerHandle } from '../../base/util/interfaces/env.js';
import { AuthRetries } from './auth-retries.js';
import type { Endpoint } from './endpoints.js';
import type { ConnectionUser } from './redialer.js';
import type { Status } from './status.js';
import { CLOSED, isLoginDelayed } from './status.js';
import type { Link } from './token.js';
import { LOGIN_WAIT_MS } from './token.js';
import type { Call, Stream, StreamHandlers } from './transport.js';

/** Refused connections until the stream fails. */
const ATTEMPTS_MAX = 10;
/** An attempt that took this long was not refused: its connection is still being made, for up to CONNECT_MS in all. */
const SLOW_MS = 200;
const CONNECT_MS = 20_000;

/** A server stream with one request. It is retried until a member accepts it, and never resumed after its first reply. */
export class OneStream implements Call, ConnectionUser {
  readonly #link: Link;
  readonly #path: string;
  readonly #request: Buffer;
  readonly #endpoint: string | null;
  readonly #handlers: StreamHandlers;
  #stream: Stream | null = null;
  #inUse: Endpoint | null = null;
  #attempts = 0;
  #connectingMs = 0;
  readonly #authRetries: AuthRetries;
  #timer: TimerHandle | null = null;
  #hasReplied = false;
  #over = false;
  #staysOpen = false;

  constructor(link: Link, path: string, request: Buffer, endpoint: string | null, handlers: StreamHandlers) {
    this.#link = link;
    this.#path = path;
    this.#request = request;
    this.#endpoint = endpoint;
    this.#handlers = handlers;
    this.#authRetries = new AuthRetries(link);
  }

  start(): this {
    this.#link.env.timers.defer(() => this.#open());
    return this;
  }

  /** Allows `send` after the first request, and lets a member without a leader end the stream. Call it in the turn of `start`. */
  keepOpen(): this {
    this.#staysOpen = true;
    return this;
  }

  /** Drops the request while there is no connection. */
  send(request: Buffer): void {
    if (!this.#over) this.#stream?.send(request);
  }

  cancel(): void {
    this.#over = true;
    if (this.#timer !== null) this.#link.env.timers.clear(this.#timer);
    this.#timer = null;
    this.#stream?.cancel();
    this.#release();
  }

  /** The stream cannot be resumed, so it stays on the old connection. */
  moved(): void {}

  pause(): void {
    this.#stream?.pause();
  }

  resume(): void {
    this.#stream?.resume();
  }

  /** Ends the stream because the client closes. */
  abort(status: Status): void {
    if (this.#over) return;
    this.cancel();
    this.#handlers.end(status);
  }

  #release(): void {
    if (this.#inUse !== null) this.#link.endpoints.release(this.#inUse, this);
    this.#inUse = null;
  }

  #wait(ms: number): void {
    this.#timer = this.#link.env.timers.set(ms, () => {
      this.#timer = null;
      this.#open();
    });
  }

  #open(): void {
    if (this.#over) return;
    const { endpoints, tokens, env } = this.#link;
    if (this.#link.closed) return this.abort(CLOSED);
    if (!tokens.ready) {
      tokens.fetch((status) => {
        if (this.#over) return;
        if (status === null) this.#open();
        else if (this.#authRetries.hasRetried && isLoginDelayed(status)) this.#wait(LOGIN_WAIT_MS);
        else this.#handlers.end(status);
      });
      return;
    }
    const endpoint = this.#endpoint === null ? endpoints.pick(null) : endpoints.named(this.#endpoint);
    if (endpoint === null) {
      this.#wait(endpoints.readyInMs());
      return;
    }
    const startedAt = env.clock.now();
    const { generation } = tokens;
    this.#inUse = endpoint;
    const stream = endpoints.use(endpoint, this).stream(
      this.#path,
      { timeoutMs: 0, metadata: tokens.metadata(this.#staysOpen) },
      {
        message: (reply) => {
          this.#hasReplied = true;
          this.#handlers.message(reply);
        },
        end: (status) => {
          if (this.#over) return;
          this.#release();
          const waitMs = this.#hasReplied ? null : this.#authRetries.refused(status.message, generation);
          if (waitMs !== null) {
            this.#stream = null;
            return this.#wait(waitMs);
          }
          if (!status.sent) {
            this.#stream = null;
            endpoints.lost(endpoint);
            const tookMs = env.clock.now() - startedAt;
            if (tookMs < SLOW_MS) this.#attempts++;
            else this.#connectingMs += tookMs;
            if (this.#connectingMs < CONNECT_MS && this.#attempts < ATTEMPTS_MAX) {
              this.#wait(endpoints.readyInMs());
              return;
            }
          }
          this.#over = true;
          this.#handlers.end(status);
        },
      },
    );
    this.#stream = stream;
    stream.send(this.#request);
    if (!this.#staysOpen) stream.finish();
  }
}
