import type { StreamCall as H2StreamCall, UnaryCall as H2UnaryCall, StreamListener } from '../../../base/h2/index.js';
import type { ClientReader } from '../../../base/memory/index.js';
import type { PartListener, PartSink, ResponseOutline } from '../call.js';
import { StreamCall, UnaryCall } from '../call.js';
import type { Status } from '../errors.js';
import { CLIENT_LEFT, OK } from '../errors.js';
import type { CallMetrics } from '../interceptors/call-metrics.js';

export class H2Unary extends UnaryCall {
  readonly request: Buffer;
  readonly deadline: number;
  readonly #call: H2UnaryCall;
  readonly #callMetrics: CallMetrics;
  readonly #startedAt: number;

  constructor(call: H2UnaryCall, callMetrics: CallMetrics) {
    super();
    this.#callMetrics = callMetrics;
    this.#startedAt = callMetrics.start();
    this.request = call.request;
    this.deadline = call.deadline;
    this.#call = call;
  }

  override get isOver(): boolean {
    return this.#call.isOver;
  }

  metadata(name: string): string | undefined {
    return this.#call.metadata(name);
  }

  override get remote(): string {
    return this.#call.remote;
  }

  override get local(): string | undefined {
    return this.#call.local;
  }

  override get certificateName(): string {
    return certificateNameOf(this.#call);
  }

  override get isRecoded(): boolean {
    return this.#call.usesGzip;
  }

  reply(response: Buffer): void {
    this.#callMetrics.give(response.length);
    // A call whose client has left, or whose deadline has passed, has failed whatever the member answers.
    this.#callMetrics.endUnary(this.isOver ? CLIENT_LEFT : OK, this.#startedAt, this, response.length);
    this.#call.reply(response);
  }

  override replyInParts({ frames }: ResponseOutline, bytes: number, listener: PartListener): PartSink {
    this.#callMetrics.give(bytes);
    this.#callMetrics.endUnary(OK, this.#startedAt, this, bytes);
    const reply = this.#call.replyInParts(bytes, listener);
    return {
      reader: reply.reader,
      frame: (index) => reply.write(frames[index] as Buffer),
      rows: (encoded) => reply.write(encoded),
      end: () => reply.end(),
      abort: () => reply.abort(),
    };
  }

  refuse(status: Status): void {
    this.#callMetrics.endUnary(status, this.#startedAt, this, 0);
    this.#call.refuse(status);
  }
}

/** Streaming call. Once the service has ended the call, its handlers get no more events except `onClose`. */
export class H2Stream extends StreamCall implements StreamListener {
  readonly deadline: number;
  readonly #call: H2StreamCall;
  readonly #callMetrics: CallMetrics;
  readonly #startedAt: number;
  #ended = false;

  constructor(call: H2StreamCall, callMetrics: CallMetrics) {
    super();
    this.#callMetrics = callMetrics;
    this.#startedAt = callMetrics.start();
    this.deadline = call.deadline;
    this.#call = call;
  }

  metadata(name: string): string | undefined {
    return this.#call.metadata(name);
  }

  override get remote(): string {
    return this.#call.remote;
  }

  override get local(): string | undefined {
    return this.#call.local;
  }

  override get certificateName(): string {
    return certificateNameOf(this.#call);
  }

  override get isRecoded(): boolean {
    return this.#call.usesGzip;
  }

  read(): void {
    this.#call.read();
  }

  send(message: Buffer): boolean {
    // After a truncation of the queue, the same message is sent again. Do not count it twice.
    if (!this.#call.isTruncated) {
      this.#callMetrics.give(message.length);
      this.trace?.sent(message);
    }
    return this.#call.send(message);
  }

  override beginMessage(head: Buffer, restBytes: number): void {
    this.#callMetrics.give(head.length + restBytes);
    this.trace?.sentInParts(head.length + restBytes);
    this.#call.beginMessage(head.length + restBytes);
    this.#call.sendPart(head);
  }

  override sendPart(part: Buffer): boolean {
    return this.#call.sendPart(part);
  }

  override carry(calls: number, requestBytes: number, run: () => void): void {
    this.#call.carry(calls, requestBytes, run);
  }

  override beginChunks(): void {
    this.#call.isChunkedResponse = true;
  }

  override get takesParts(): boolean {
    return !this.#call.usesGzip;
  }

  override get reader(): ClientReader {
    return this.#call.reader;
  }

  override reset(status: Status): void {
    this.#count(status);
    this.#call.reset();
  }

  end(status: Status): void {
    this.#count(status);
    this.#call.end(status);
  }

  #count(status: Status): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#callMetrics.end(status.code, this.#startedAt);
    this.trace?.ended(status);
  }

  onMessage(message: Buffer): void {
    if (this.#ended) return;
    this.#callMetrics.take(message);
    this.trace?.received(message);
    this.handlers.onMessage(message);
  }

  onHalfClose(): void {
    if (!this.#ended) this.handlers.onHalfClose();
  }

  onDrain(): void {
    if (!this.#ended) this.handlers.onDrain();
  }

  onClose(): void {
    // If the service has not ended the call, the client or its deadline has.
    this.#count(CLIENT_LEFT);
    this.over();
  }
}

/** Ignores the certificate of calls forwarded by a gateway: it is the gateway's, not the caller's. */
function certificateNameOf(call: H2UnaryCall | H2StreamCall): string {
  const name = call.certificateName;
  return name === '' || call.metadata('grpcgateway-accept') === undefined ? name : '';
}
