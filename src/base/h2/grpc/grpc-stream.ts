import type { Clock } from '../../util/interfaces/env.js';
import type { DeadlineWheel } from '../deadline-wheel.js';
import type { Status } from '../handlers.js';
import type { HpackEncoder } from '../hpack/encoder.js';
import type { RequestHead } from '../request-head.js';
import type { StreamOwner } from '../stream.js';
import { Stream } from '../stream.js';
import { decodeBinary, isBinary } from './binary-metadata.js';
import type { ResponseBlocks } from './response-blocks.js';
import { Texts, tooLarge, unknownFormat } from './texts.js';

const OK: Status = { code: 0, message: '' };

/** Connection as gRPC calls see it. */
export interface GrpcStreamOwner extends StreamOwner {
  readonly clock: Clock;
  readonly wheel: DeadlineWheel;
  readonly blocks: ResponseBlocks;
  /** Runs a call whose request is complete. It waits first if too many responses are queued. */
  dispatch(call: Runnable): void;
}

export interface Runnable {
  /** Does nothing if the call has ended meanwhile. */
  run(): void;
}

/** gRPC call: messages with heads in both directions, and a status after the response. */
export abstract class GrpcStream extends Stream {
  declare readonly connection: GrpcStreamOwner;
  status: Status = OK;
  httpStatus = 200;

  /** Whether responses are compressed. They are if the request is, since its client can then decompress. */
  get usesGzip(): boolean {
    return this.head.encoding === 'gzip';
  }

  get certificateName(): string {
    return this.connection.certificateName;
  }

  metadata(name: string): string | undefined {
    const value = this.head.value(name);
    return value !== undefined && isBinary(name) ? decodeBinary(value) : value;
  }

  /** Starts the deadline that the client requested. */
  startDeadline(): void {
    const { timeoutMs } = this.head;
    if (timeoutMs < 0) return;
    const now = this.connection.clock.now();
    this.deadline = now + timeoutMs;
    this.connection.wheel.add(this, now);
  }

  /** Ends the call after everything queued. */
  protected finishWith(status: Status): void {
    if (this.finished) return;
    this.status = status;
    this.finish();
  }

  /** Checks the head of a message. @returns the reason to refuse it, or null */
  protected refusalOf(flag: number, length: number): Status | null {
    if (flag !== 0) {
      if (flag !== 1) return unknownFormat(flag);
      if (!this.usesGzip) return Texts.flagWithoutEncoding;
    }
    const { messageBytesMax } = this.connection.limits;
    return length > messageBytesMax ? tooLarge(length, messageBytesMax) : null;
  }

  override responseBlock(_encoder: HpackEncoder, only: boolean): Buffer {
    const { blocks } = this.connection;
    const { contentSubtype } = this.head;
    if (only) return blocks.only(this.httpStatus, contentSubtype, this.status);
    return blocks.head(contentSubtype, this.usesGzip);
  }

  override trailerBlock(_encoder: HpackEncoder): Buffer | null {
    return this.connection.blocks.trailers(this.status);
  }
}

/** Request that no handler sees. Its body is dropped. */
export class RefusedCall extends GrpcStream {
  constructor(connection: GrpcStreamOwner, id: number, head: RequestHead, status: Status, httpStatus = 200) {
    super(connection, id, head);
    this.status = status;
    this.httpStatus = httpStatus;
  }

  respond(): void {
    this.finish();
  }

  override onBytes(): number {
    return 0;
  }

  override onRemoteEnd(): void {}
  override onClosed(): void {}
  override onDeadline(): void {}
}
