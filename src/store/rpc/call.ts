import type { ClientReader } from '../../base/memory/index.js';
import type { Timers } from '../../base/util/interfaces/env.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import type { CallContext, CallIdentity, Completion, MemberApi, ServerError } from '../server/index.js';
import { ANONYMOUS, Phases } from '../server/index.js';
import type { Status } from './errors.js';
import { SERVER_STATUS, statusOf } from './errors.js';
import type { CallCost, SpanObserver, StreamObserver } from './observers.js';

/**
 * Encodes a response. Each rpc has a static function, which saves a closure for each call.
 * @returns null if the function sends the response itself, later
 */
export type Encode<T> = (member: MemberApi, value: T, call: UnaryCall) => Buffer | null;

export interface ResponseEnv {
  readonly timers: Timers;
  readonly log: Logger;
  /** Reports an exception, and returns the status for the call. See `Router.failed`. */
  failed(err: Error, remote?: string): Status;
}

/** Large response without its rows. */
export interface ResponseOutline {
  /** Encoded parts before, between and after the rows of its ranges. */
  readonly frames: readonly Buffer[];
  /** Encodes the response with one empty row in each range, for a transport that converts it to another encoding. */
  sample(): Buffer;
}

/** The transport's side of a large response. It receives the frames of the outline, and between two frames the rows of one range. */
export interface PartSink<Chunk = Buffer> {
  /** Null for a transport that queues nothing. */
  readonly reader: ClientReader | null;
  frame(index: number): void;
  /**
   * Sends rows that are encoded as fields of the response. If the send queue was truncated, the same rows are passed again.
   * @param place position of the chunk in its range
   * @returns false if the next rows should wait for onDrain
   */
  rows(encoded: Chunk, place: { readonly isFirst: boolean; readonly isLast: boolean }): boolean;
  end(): void;
  /** Breaks the response off, so that the client sees an error. */
  abort(status: Status): void;
}

export interface PartListener {
  onDrain(): void;
  /** The response is sent, or the call has ended otherwise. */
  onClose(): void;
}

/**
 * Unary call, independent of the transport. A transport implements the abstract members, and must ignore a response that comes after the
 * client has cancelled or the deadline has passed.
 */
export abstract class UnaryCall implements CallContext {
  /** Bytes of the request. The transport must not reuse the buffer. */
  abstract readonly request: Buffer;
  /** The deadline in ms on the monotonic clock, or 0 if the client has set none. */
  abstract readonly deadline: number;
  /** Set by the router. */
  member!: MemberApi;
  env!: ResponseEnv;
  identity: CallIdentity = ANONYMOUS;
  meter: CallCost | undefined = undefined;
  /** Null unless the call is sampled for tracing. */
  span: SpanObserver | null = null;
  phases = new Phases();
  /** The decoded request and the member's response, for the audit log and the span. Each is null until it exists. */
  decoded: unknown = null;
  result: unknown = null;
  #encode: Encode<never> | null = null;

  get isOver(): boolean {
    return false;
  }

  /** Always streamed. If a transport joins the chunks into one message, it hands the message over, so the memory is the client's. */
  get delivery(): 'streamed' {
    return 'streamed';
  }

  /** Whether the transport compresses the response, or makes JSON of it. */
  get isRecoded(): boolean {
    return false;
  }

  /** First value of a metadata entry; `name` in lower case. */
  abstract metadata(name: string): string | undefined;

  get token(): string | undefined {
    return tokenOf(this);
  }

  /** Overridden by transports with TLS. */
  get certificateName(): string | undefined {
    return undefined;
  }

  get remote(): string | undefined {
    return undefined;
  }

  /** The address at which the client has reached this member, if the transport knows it. */
  get local(): string | undefined {
    return undefined;
  }

  /** Ends the call with OK. */
  abstract reply(response: Buffer): void;

  /** Begins a large response of `bytes` bytes, which ends the call with OK. The call must not be over. */
  replyInParts({ frames }: ResponseOutline, bytes: number, listener: PartListener): PartSink {
    const whole = Buffer.allocUnsafe(bytes);
    let at = 0;
    const add = (part: Buffer): boolean => {
      at += part.copy(whole, at);
      if (this.isOver) listener.onClose();
      return true;
    };
    return {
      reader: null,
      frame: (index) => add(frames[index] as Buffer),
      rows: add,
      end: () => this.reply(whole),
      abort: (status) => this.refuse(status),
    };
  }

  abstract refuse(status: Status): void;

  /** Returns this call as the receiver of the member's response, to be encoded by `encode`. */
  respondWith<T>(encode: Encode<T>): Completion<T> {
    this.#encode = encode as Encode<never>;
    return this as unknown as Completion<T>;
  }

  ok(value: unknown): void {
    this.result = value ?? null;
    // The verdict came while this call was pending. A write may have been applied, so the status must not invite a repeat.
    if (this.member.isDiverged) return this.#discard(value, SERVER_STATUS.ERR_STOPPED);
    // Encoding can fail, for example if the JSON exceeds V8's longest string. That must not throw into the apply that called this method.
    try {
      const response = (this.#encode as Encode<unknown>)(this.member, value, this);
      if (response !== null) this.reply(response);
    } catch (err) {
      this.#discard(value, this.env.failed(err as Error, this.remote));
    }
  }

  #discard(value: unknown, status: Status): void {
    (value as { large?: { close(): void } } | undefined)?.large?.close();
    this.refuse(status);
  }

  applied(value: unknown): void {
    this.result = value;
  }

  fail(err: ServerError): void {
    this.refuse(statusOf(err));
  }
}

/** Returns the metadata `token`, or else `authorization`. As in etcd, either may have the prefix `Bearer `. */
function tokenOf(call: { metadata(name: string): string | undefined }): string | undefined {
  const token = call.metadata('token') ?? call.metadata('authorization');
  return token?.startsWith('Bearer ') ? token.slice(7) : token;
}

/** Events of a stream call, for its service. Each message follows a call of `read`. */
export interface StreamHandlers {
  /** Whether the client could continue on a new stream without a loss. */
  readonly isResumable?: boolean;
  onMessage(message: Buffer): void;
  /** The client has closed its side of the stream. */
  onHalfClose(): void;
  /** The transport has room again, after a `send` that returned false. */
  onDrain(): void;
  /** Last event, exactly once: the call has ended, by `end`, by the client or with the connection. */
  onClose(): void;
}

/**
 * Streaming call. The service pulls messages: each `read` is followed by one `onMessage` or `onHalfClose`. So a client that sends too
 * fast is held back by the transport's flow control, and no queue grows here.
 */
export abstract class StreamCall implements CallContext {
  abstract readonly deadline: number;
  /** Set by the router. */
  member!: MemberApi;
  identity: CallIdentity = ANONYMOUS;
  /** Set by the router before the first message. */
  handlers!: StreamHandlers;
  /** Called when the call has ended; set by the router. */
  onOver: ((call: StreamCall) => void) | null = null;
  /** Set by the router. The transport reports each message and the end of the call to this observer. */
  trace: StreamObserver | null = null;
  /** Set by the router if the call is sampled for tracing. */
  span: SpanObserver | null = null;
  /** Set by the transport if no earlier call has used this call's connection. */
  isFirstOfConnection = false;
  #over = false;
  /** Buffer in which the parts of a message are collected, and the number of bytes filled so far. */
  #whole: Buffer | null = null;
  #filled = 0;

  abstract metadata(name: string): string | undefined;

  get token(): string | undefined {
    return tokenOf(this);
  }

  /** Overridden by transports with TLS. */
  get certificateName(): string | undefined {
    return undefined;
  }

  get remote(): string | undefined {
    return undefined;
  }

  /** The address at which the client has reached this member, if the transport knows it. */
  get local(): string | undefined {
    return undefined;
  }

  get meter(): StreamObserver | undefined {
    return this.trace ?? undefined;
  }

  /** See `UnaryCall.isRecoded`. */
  get isRecoded(): boolean {
    return false;
  }

  /** Requests the next message. At most one request may be open. */
  abstract read(): void;
  /** Sends a message. @returns false if the next ones should wait for onDrain */
  abstract send(message: Buffer): boolean;
  /** Ends the call, after all sent messages. Further calls are ignored. */
  abstract end(status: Status): void;

  /**
   * Begins a message whose last field is repeated. `sendPart` must complete it before any other message is sent. A transport
   * that can send it without a copy overrides this method and the next two.
   * @param head all other fields
   * @param restBytes bytes of the parts that follow
   * @param _measuredBytes sum of `measurePart` over these parts
   */
  beginMessage(head: Buffer, restBytes: number, _measuredBytes: number): void {
    this.#whole = Buffer.allocUnsafe(head.length + restBytes);
    this.#filled = head.copy(this.#whole);
  }

  /** Like `send`, for one or more elements of the repeated field, with their tags. Many calls may share the buffer. */
  sendPart(part: Buffer): boolean {
    const whole = this.#whole as Buffer;
    this.#filled += part.copy(whole, this.#filled);
    if (this.#filled < whole.length) return true;
    this.#whole = null;
    return this.send(whole);
  }

  /** Whether sending a message in parts has no drawback: the parts are not copied, and `send` would not compress the message. */
  get takesParts(): boolean {
    return false;
  }

  /** Returns the size of a part in the transport's own encoding. Only a transport that must announce that size has this method. */
  measurePart?(part: Buffer): number;

  /**
   * Declares that the stream carries unary calls, so that the transport counts its memory and holds it back as it would theirs.
   * @param run hands the calls to the router
   */
  carry(_calls: number, _requestBytes: number, run: () => void): void {
    run();
  }

  /** Declares that the messages are chunks of one response, so that the transport queues one at a time. */
  beginChunks(): void {}

  /** Tells whether the client is reading; null if the transport cannot tell. */
  get reader(): ClientReader | null {
    return null;
  }

  /** Ends the call at once, also in the middle of a message. */
  reset(status: Status): void {
    this.end(status);
  }

  /**
   * Ends the call and stops its handler at once. After a plain `end`, the handler keeps running until the client has read all
   * that was sent.
   */
  cutOff(status: Status): void {
    this.end(status);
    this.over();
  }

  get hasEnded(): boolean {
    return this.#over;
  }

  /** Called by the transport when the call has ended. */
  protected over(): void {
    if (this.#over) return;
    this.#over = true;
    this.onOver?.(this);
    this.handlers?.onClose();
  }
}
