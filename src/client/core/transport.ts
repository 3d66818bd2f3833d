import type { Status } from './status.js';

export type Metadata = Readonly<Record<string, string>>;

/**
 * Makes connections: `grpc-transport.ts` real ones, tests and the simulator their own.
 * Callbacks are never called before the function that took them has returned, nor after `cancel`.
 */
export interface Dialer {
  /** @param endpoint `http://host:port`, `https://host:port`, `unix:path` or plain `host:port` */
  dial(endpoint: string): Connection;
}

/** Connects to one endpoint at the first call, and again after a loss. Never uses another endpoint. */
export interface Connection {
  unary(path: string, request: Buffer, options: CallOptions, done: UnaryDone): Call;
  stream(path: string, options: CallOptions, handlers: StreamHandlers): Stream;
  /** Refuses new calls. Calls and streams in flight run to their end. */
  close(): void;
}

export interface CallOptions {
  /** From now; 0 is none. Sent to the server as well. */
  readonly timeoutMs: number;
  readonly metadata: Metadata | null;
}

/** `reply` is null unless the status is OK. The callee owns the buffer. */
export type UnaryDone = (status: Status, reply: Buffer | null) => void;

export interface Call {
  cancel(): void;
  /** Whether the answer has begun, and more has arrived since this was last asked. */
  isReceiving?(): boolean;
}

export interface StreamHandlers {
  message(reply: Buffer): void;
  /** Called once and last. */
  end(status: Status): void;
}

export interface Stream {
  send(request: Buffer): void;
  /** Ends the requests (half-close). */
  finish(): void;
  cancel(): void;
  /** Stops messages until `resume`; a few may still arrive. */
  pause(): void;
  resume(): void;
}
