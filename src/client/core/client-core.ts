import type { Balance } from './endpoints.js';
import { Endpoints } from './endpoints.js';
import type { ClientEnv } from './env.js';
import { LeaseKeeper } from './lease-keeper.js';
import type { Credentials } from './login.js';
import { Login } from './login.js';
import { OneStream } from './one-stream.js';
import type { RedialOptions } from './redialer.js';
import type { Repeat } from './status.js';
import { CLOSED, GrpcCode, makeStatus } from './status.js';
import type { Link } from './token.js';
import { TokenSource } from './token.js';
import type { Call, Dialer, StreamHandlers, UnaryDone } from './transport.js';
import type { UnaryOptions } from './unary.js';
import { UnaryCall } from './unary.js';
import { WatchMux } from './watch-mux.js';

const AUTHENTICATE_PATH = '/etcdserverpb.Auth/Authenticate';

export interface CoreOptions extends RedialOptions {
  readonly endpoints: readonly string[];
  readonly balance: Balance;
  readonly credentials: Credentials | null;
  /** Sent with every call, if there are no credentials. */
  readonly token?: string;
  /** Timeout of the Authenticate call. */
  readonly authTimeoutMs: number;
  /** See WatchMuxOptions. */
  readonly progressRequestMs: number | 'background';
}

export interface CallSettings {
  readonly repeat: Repeat;
  /** 0 is none. */
  readonly timeoutMs: number;
  readonly requireLeader: boolean;
  /** The only endpoint to ask. */
  readonly endpoint?: string | undefined;
  /** See UnaryOptions. */
  readonly isCleanup?: boolean;
  readonly onRetry?: UnaryOptions['onRetry'];
}

/**
 * The client without sockets, promises and clocks of its own: unary calls with retry, watches that survive their
 * stream, leases that are kept alive. Only calls, the dialer's callbacks and the environment's timers drive it, so the same
 * code runs under the simulator.
 */
export class ClientCore {
  readonly env: ClientEnv;
  readonly endpoints: Endpoints;
  readonly leases: LeaseKeeper;
  /** The name with which the client logs in. */
  readonly user: string | undefined;
  readonly #link: Link;
  readonly #options: CoreOptions;
  readonly #login: Login | null;
  readonly #open = new Set<UnaryCall>();
  readonly #streams = new Set<OneStream>();
  #watches: WatchMux | null = null;
  /** Watches that may stay on a member without a leader. */
  #looseWatches: WatchMux | null = null;

  constructor(env: ClientEnv, dialer: Dialer, options: CoreOptions) {
    this.env = env;
    this.#options = options;
    this.endpoints = new Endpoints(env, dialer, options.endpoints, options.balance, options);
    const { credentials, authTimeoutMs } = options;
    this.user = credentials?.name;
    const send = (request: Buffer, done: UnaryDone): void => {
      // A cleanup may need a new token.
      const settings = { repeat: 'read', timeoutMs: authTimeoutMs, requireLeader: false, isCleanup: true } as const;
      const onRetry = (_: string, reason: string) =>
        (tokens.delayedBy = makeStatus(GrpcCode.UNAVAILABLE, reason, { sent: false }));
      this.#start(AUTHENTICATE_PATH, request, { ...settings, endpoint: null, anonymous: true, onRetry }, done);
    };
    const login = credentials && new Login(env, credentials, authTimeoutMs, send);
    this.#login = login;
    const tokens: TokenSource = new TokenSource(env.clock, login && ((done) => login.run(done)), options.token);
    this.#link = { env, endpoints: this.endpoints, tokens, user: this.user, closed: false, isCleaningUp: false };
    this.leases = new LeaseKeeper(this.#link);
  }

  get openCalls(): number {
    return this.#open.size;
  }

  unary(path: string, request: Buffer, settings: CallSettings, done: UnaryDone): Call {
    return this.#start(
      path,
      request,
      {
        repeat: settings.repeat,
        timeoutMs: settings.timeoutMs,
        requireLeader: settings.requireLeader,
        endpoint: settings.endpoint === undefined ? null : this.endpoints.named(settings.endpoint),
        anonymous: false,
        isCleanup: settings.isCleanup ?? false,
        onRetry: settings.onRetry,
      },
      done,
    );
  }

  /**
   * Opens a server stream that is not resumed after a failure.
   * @param endpoint null for the next available one
   */
  stream(path: string, request: Buffer, endpoint: string | null, handlers: StreamHandlers): OneStream {
    const stream = new OneStream(this.#link, path, request, endpoint, {
      message: (reply) => handlers.message(reply),
      end: (status) => {
        this.#streams.delete(stream);
        handlers.end(status);
      },
    });
    this.#streams.add(stream);
    return stream.start();
  }

  watches(requireLeader: boolean): WatchMux {
    const { progressRequestMs } = this.#options;
    if (requireLeader) return (this.#watches ??= new WatchMux(this.#link, { requireLeader, progressRequestMs }));
    return (this.#looseWatches ??= new WatchMux(this.#link, { requireLeader, progressRequestMs }));
  }

  /** Ends watches, renewals and calls with Canceled. Only cleanups go on, and may begin, until `close`. */
  beginClose(): void {
    if (this.#link.closed) return;
    this.#link.closed = true;
    this.#link.isCleaningUp = true;
    for (const call of [...this.#open]) call.closing();
    for (const stream of [...this.#streams]) stream.abort(CLOSED);
    this.#watches?.close();
    this.#looseWatches?.close();
    this.leases.close();
  }

  /** Ends everything with Canceled, and closes the connections. */
  close(): void {
    this.beginClose();
    this.#link.isCleaningUp = false;
    for (const call of [...this.#open]) call.abort(CLOSED);
    this.#login?.stop();
    this.endpoints.close();
  }

  #start(path: string, request: Buffer, options: UnaryOptions, done: UnaryDone): UnaryCall {
    const call = new UnaryCall(this.#link, path, request, options, (status, reply) => {
      this.#open.delete(call);
      const { tokens, closed } = this.#link;
      const isUnanswered = status.code === GrpcCode.DEADLINE_EXCEEDED || status.code === GrpcCode.CANCELLED;
      if (status.code === GrpcCode.OK) tokens.answered();
      else if (isUnanswered && status.sent && !closed) tokens.doubt();
      done(status, reply);
    });
    this.#open.add(call);
    return call.start();
  }
}
