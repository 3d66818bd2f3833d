import type { Status } from '../handlers.js';
import type { HpackEncoder } from '../hpack/encoder.js';
import { Indexing } from '../hpack/encoder.js';
import { percentEncode } from './percent.js';

const GRPC = 'application/grpc';

/**
 * Header blocks of gRPC responses on one connection. Those of nearly every response (200 with the plain content type, and
 * grpc-status 0) enter the client's table the first time. From then on they are cached blocks of two bytes.
 */
export class ResponseBlocks {
  readonly #encoder: HpackEncoder;
  #head: Buffer | null = null;
  #headGeneration = -1;
  #ok: Buffer | null = null;
  #okGeneration = -1;

  constructor(encoder: HpackEncoder) {
    this.#encoder = encoder;
  }

  /** Block before the messages. */
  head(subtype: string, gzip: boolean): Buffer {
    const encoder = this.#encoder;
    if (subtype !== '' || gzip) {
      encoder.begin();
      this.#putHead(200, subtype);
      if (gzip) encoder.add('grpc-encoding', 'gzip', Indexing.ADD);
      return encoder.finish();
    }
    if (this.#head !== null && this.#headGeneration === encoder.generation) return this.#head;
    const { generation } = encoder;
    encoder.begin();
    this.#putHead(200, '');
    const block = encoder.finish();
    this.#head = encoder.generation === generation ? block : null;
    this.#headGeneration = generation;
    return block;
  }

  /** Block after the messages. */
  trailers(status: Status): Buffer {
    const encoder = this.#encoder;
    if (status.code !== 0) {
      encoder.begin();
      this.#putStatus(status);
      return encoder.finish();
    }
    if (this.#ok !== null && this.#okGeneration === encoder.generation) return this.#ok;
    const { generation } = encoder;
    encoder.begin();
    this.#putStatus({ code: 0, message: '' });
    const block = encoder.finish();
    this.#ok = encoder.generation === generation ? block : null;
    this.#okGeneration = generation;
    return block;
  }

  /** Block of a response without messages. */
  only(httpStatus: number, subtype: string, status: Status): Buffer {
    this.#encoder.begin();
    this.#putHead(httpStatus, subtype);
    this.#putStatus(status);
    if (status.exceeded !== undefined) this.#encoder.add('keel-limit', String(status.exceeded), Indexing.NONE);
    return this.#encoder.finish();
  }

  #putHead(httpStatus: number, subtype: string): void {
    this.#encoder.add(':status', String(httpStatus), Indexing.NONE);
    if (subtype === '') this.#encoder.add('content-type', GRPC, Indexing.ADD);
    else this.#encoder.add('content-type', `${GRPC}+${subtype}`, Indexing.NONE);
  }

  #putStatus({ code, message }: Status): void {
    this.#encoder.add('grpc-status', String(code), code === 0 ? Indexing.ADD : Indexing.NONE);
    // gRPC for Go also sends an empty message, and Erlang's eetcd waits for exactly these two fields.
    this.#encoder.add('grpc-message', percentEncode(message), message === '' ? Indexing.ADD : Indexing.NONE);
  }
}
