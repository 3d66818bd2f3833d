import type { Status } from './status.js';

/** The gRPC metadata of a call: header values by their names. */
export type Metadata = Readonly<Record<string, string>>;

/**
 * Makes connections: `grpc-transport.ts` real ones, tests and the simulator their own.
 * Callbacks are never called before the function that took them has returned, nor after `cancel`.
 */
export interface Dialer {
  /**
   * Returns a connection to one endpoint.
   * @param endpoint `http://host:port`, `https://host:port`, `unix:path` or plain `host:port`
   */
  dial(endpoint: string): Connection;
}

/** Connects to one endpoint at the first call, and again after a loss. Never uses another endpoint. */
export interface Connection {
  /** Sends one encoded request to the rpc at `path`, and calls `done` with the reply. */
  unary(path: string, request: Buffer, options: CallOptions, done: UnaryDone): Call;
  /** Opens a stream to the rpc at `path`. */
  stream(path: string, options: CallOptions, handlers: StreamHandlers): Stream;
  /** Refuses new calls. Calls and streams in flight run to their end. */
  close(): void;
  /** Grows while anything arrives. */
  readonly bytesRead?: number;
}

/** Timeout and metadata of one call on a Connection. */
export interface CallOptions {
  /** From now; 0 is none. Sent to the server as well. */
  readonly timeoutMs: number;
  readonly metadata: Metadata | null;
}

/** `reply` is null unless the status is OK. The callee owns the buffer. */
export type UnaryDone = (status: Status, reply: Buffer | null) => void;

/** A call in flight on a Connection, with one request and one reply. */
export interface Call {
  /** Aborts the call. No callback follows. */
  cancel(): void;
  /** Whether the answer has begun, and more has arrived since this was last asked. */
  isReceiving?(): boolean;
}

/** Callbacks with which a Connection delivers the replies of a stream, and then its status. */
export interface StreamHandlers {
  /** Called for each encoded reply. */
  message(reply: Buffer): void;
  /** Called once and last. */
  end(status: Status): void;
}

/** A stream on a Connection, which carries encoded requests and replies. */
export interface Stream {
  /** Sends one encoded request. */
  send(request: Buffer): void;
  /** Ends the requests (half-close). */
  finish(): void;
  /** Aborts the call. No callback follows. */
  cancel(): void;
  /** Stops messages until `resume`; a few may still arrive. */
  pause(): void;
  /** Delivers messages again after `pause`. */
  resume(): void;
}
