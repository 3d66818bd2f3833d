import type { ClientReader } from '../memory/index.js';
import type { Socket } from './socket.js';

/** Result of a call: gRPC's code, and the text for grpc-message. */
export interface Status {
  readonly code: number;
  readonly message: string;
  /** The limit that a refused request has exceeded. It is sent as `keel-limit`, since etcd's texts do not name it. */
  readonly exceeded?: number;
}

/** Call with one request and one response. Responses after the end of the call are ignored. */
export interface UnaryCall {
  /** The request message. Its memory is not written to again. */
  readonly request: Buffer;
  /** ms on the server's clock; 0: none. The server itself refuses the call when it has passed. */
  readonly deadline: number;
  /** The call was answered or cancelled. */
  readonly isOver: boolean;
  /** The response is compressed. */
  readonly usesGzip: boolean;
  /** Number of its stream. A connection's first is 1. */
  readonly id: number;
  /** Address and certificate name of the client (Socket). */
  readonly remote: string;
  readonly certificateName: string;
  /** Address at which the client has reached this server (Socket). */
  readonly local: string;
  /** First value of a metadata entry, one character per byte. `name` is in lower case; a `-bin` entry is decoded. */
  metadata(name: string): string | undefined;
  reply(response: Buffer): void;
  /** Begins to reply with a message of `bytes` bytes. The call must not be over. */
  replyInParts(bytes: number, listener: Pick<StreamListener, 'onDrain' | 'onClose'>): PartedReply;
  refuse(status: Status): void;
}

/** Reply that is written as the client reads it. Its handler bounds the memory. */
export interface PartedReply {
  readonly reader: ClientReader;
  /** Always takes the part. Returns false when full: then wait for `onDrain`. */
  write(part: Buffer): boolean;
  end(): void;
  /** Resets the stream. */
  abort(): void;
}

/** Call in which client, server or both send streams of messages. */
export interface StreamCall {
  /** Number of its stream. A connection's first is 1. */
  readonly id: number;
  readonly deadline: number;
  /** Address and certificate name of the client (Socket). */
  readonly remote: string;
  readonly certificateName: string;
  /** Address at which the client has reached this server (Socket). */
  readonly local: string;
  /** Whether `send` compresses its messages. */
  readonly usesGzip: boolean;
  metadata(name: string): string | undefined;
  /**
   * Set before the first message if the messages are chunks of one response. The stream is then full after each large chunk, and
   * its chunks count in `ClientMonitor.responseBytes` as the responses to unary calls do.
   */
  isChunkedResponse: boolean;
  readonly isTruncated: boolean;
  /** Makes the stream count as so many unary calls, before its first response. `run` is called when their handlers would be. */
  carry(calls: number, requestBytes: number, run: () => void): void;
  /** Requests one message: one `onMessage` or `onHalfClose` follows, never within this call. */
  read(): void;
  /** Always takes the message. Returns false when full: then wait for `onDrain`. */
  send(message: Buffer): boolean;
  /** Begins a message of so many bytes, which `sendPart` must complete before any other. It is never compressed. */
  beginMessage(bytes: number): void;
  /** Like `send`, for the next bytes of that message. They are not copied, so many calls may share them. */
  sendPart(part: Buffer): boolean;
  readonly reader: ClientReader;
  /** Ends the call at once and drops what is unsent, with the code after which etcd's clients call again. */
  reset(): void;
  /** Ends the call after everything sent. A second call is ignored. */
  end(status: Status): void;
}

export interface StreamListener {
  onMessage(message: Buffer): void;
  /** The client has ended its side. */
  onHalfClose(): void;
  onDrain(): void;
  /** Called once, as the last one, however the call ended. */
  onClose(): void;
}

export type GrpcHandler =
  | { readonly kind: 'unary'; onCall(call: UnaryCall): void }
  | { readonly kind: 'stream'; onOpen(call: StreamCall): StreamListener }
  | { readonly kind: 'refused'; readonly status: Status };

/** Plain HTTP request. */
export interface HttpRequest {
  readonly method: string;
  /** Path and query; empty for CONNECT. */
  readonly target: string;
  readonly scheme: string;
  /** From :authority or Host; may be empty. */
  readonly authority: string;
  /** Address and certificate name of the client (Socket). */
  readonly remote: string;
  readonly certificateName: string;
  /** Connection's socket, as H2Server.accept got it. */
  readonly socket: Socket;
  readonly reader: ClientReader;
  /** The client sends no body. */
  readonly isEmpty: boolean;
  /** All values, joined with `, ` (for cookies with `; `). `name` is in lower case. */
  header(name: string): string | undefined;
  /** Names (lower case) and values, in order. */
  headers(): Iterable<readonly [string, string]>;
  /** Requests a chunk of the body: one `onData` or `onEnd` follows, never within this call. */
  read(): void;
  /** Starts the response. Names are in lower case. Fields of a connection, like `transfer-encoding`, are left out. */
  respond(status: number, headers: Iterable<readonly [string, string]>): void;
  /**
   * Always takes the bytes. Returns false when full: then wait for `onDrain`.
   * @param beginsFrame keeps these bytes out of the DATA frame of earlier ones
   */
  write(body: Buffer, beginsFrame?: boolean): boolean;
  end(): void;
  /** Ends the stream at once. The client sees an error, not a short response. */
  cancel(): void;
}

export interface HttpListener {
  onData(chunk: Buffer): void;
  onEnd(): void;
  onDrain(): void;
  /** Called once, as the last one. */
  onClose(): void;
}

export interface Handlers {
  /** @param path the request's :path. Looked up once for many requests of a client */
  lookup(path: string): GrpcHandler;
  /** Takes plain HTTP requests. Without it they are answered with 415, like gRPC for Go does. */
  http?(request: HttpRequest): HttpListener;
}
