import type { Status } from './status.js';

/** The gRPC metadata of a request: header values by their names. */
export type Metadata = Readonly<Record<string, string>>;

/**
 * Makes connections. GrpcDialer makes real ones; tests and the simulator have their own dialers.
 * Callbacks are never called before the function that took them has returned, nor after `cancel`.
 */
export interface Dialer {
  /**
   * Returns a connection to one endpoint.
   * @param endpoint `http://host:port`, `https://host:port`, `unix:path` or plain `host:port`
   */
  dial(endpoint: string): Connection;
}

/** Connects to one endpoint at the first request, and again after a loss. Never uses another endpoint. */
export interface Connection {
  /** Sends one encoded request to the rpc at `path`, and calls `done` with the response. */
  unary(path: string, request: Buffer, options: CallOptions, done: UnaryDone): Call;
  /** Opens a stream to the rpc at `path`. */
  stream(path: string, options: CallOptions, handlers: StreamHandlers): Stream;
  /** Rejects new requests. Requests and streams in flight run to their end. */
  close(): void;
  /** Grows while anything arrives. */
  readonly bytesRead?: number;
}

/** Timeout and metadata of one request on a Connection. */
export interface CallOptions {
  /** From now; 0 is none. Sent to the server as well. */
  readonly timeoutMs: number;
  readonly metadata: Metadata | null;
}

/** `reply` is null unless the status is OK. The callee owns the buffer. */
export type UnaryDone = (status: Status, reply: Buffer | null) => void;

/** A unary request in flight on a Connection. */
export interface Call {
  /** Aborts the request. No callback follows. */
  cancel(): void;
  /** Whether the response has begun, and more has arrived since this was last asked. */
  isReceiving?(): boolean;
  /** True while the request is certainly still in this process, so that `cancel` keeps it from being sent. */
  readonly isUnsent?: boolean;
}

/** Callbacks with which a Connection delivers the responses of a stream, and then its status. */
export interface StreamHandlers {
  /** Called for each encoded response. */
  message(reply: Buffer): void;
  /** Called once and last. */
  end(status: Status): void;
}

/** A stream on a Connection, which carries encoded requests and responses. */
export interface Stream {
  /** Sends one encoded request. */
  send(request: Buffer): void;
  /** Ends the requests (half-close). */
  finish(): void;
  /** Aborts the request. No callback follows. */
  cancel(): void;
  /** Stops messages until `resume`; a few may still arrive. */
  pause(): void;
  /** Delivers messages again after `pause`. */
  resume(): void;
}
