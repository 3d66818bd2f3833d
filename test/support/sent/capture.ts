import { gunzipSync } from 'node:zlib';
import type { Decoded, Method } from '../clients/etcd-proto.js';
import { decode } from '../clients/etcd-proto.js';

const MESSAGE_HEAD_BYTES = 5;
/** Some clients expect a message of up to this size in one DATA frame, as they do the response "created". */
const SMALL_BYTES = 1000;

/** What a server has sent for one call, and the rules of framing that it has broken. */
export class Capture {
  /** Names in lower case and their values, in the order in which they came. */
  headers: [string, string][] = [];
  trailers: [string, string][] = [];
  readonly messages: Decoded[] = [];
  readonly faults = new Set<string>();
  isEnded = false;
  readonly #method: Method;
  /** The pieces of an incomplete message. */
  #pieces: Buffer[] = [];
  #bytes = 0;

  constructor(method: Method) {
    this.#method = method;
  }

  get events(): number {
    return this.messages.reduce((sum, message) => sum + (message?.events?.length ?? 0), 0);
  }

  /** Takes the payload of a DATA frame of gRPC. */
  grpcFrame(payload: Buffer): void {
    this.#pieces.push(payload);
    this.#bytes += payload.length;
    while (this.#bytes >= MESSAGE_HEAD_BYTES) {
      const end = MESSAGE_HEAD_BYTES + Buffer.concat(this.#pieces, MESSAGE_HEAD_BYTES).readUInt32BE(1);
      if (this.#bytes < end) return;
      if (this.#bytes > end) this.faults.add('a DATA frame has parts of two messages');
      if (end <= SMALL_BYTES && this.#pieces.length > 1) this.faults.add('a small message is in two DATA frames');
      const all = Buffer.concat(this.#pieces);
      const message = all.subarray(MESSAGE_HEAD_BYTES, end);
      this.messages.push(decode(this.#method.response, all[0] === 1 ? gunzipSync(message) : message));
      this.#bytes -= end;
      this.#pieces = this.#bytes > 0 ? [all.subarray(end)] : [];
    }
  }

  /** Takes a piece of the gateway's lines. A line may span DATA frames, but only its newline may be in another chunk. */
  jsonPiece(payload: Buffer, unit: 'DATA frame' | 'chunk' | 'WebSocket frame'): void {
    if (!this.#method.serverStreaming) return;
    let rest = payload;
    for (let end = rest.indexOf('\n'); end >= 0; end = rest.indexOf('\n')) {
      if (end > 0) this.#pieces.push(rest.subarray(0, end));
      if (unit !== 'DATA frame' && this.#pieces.length > 1) this.faults.add(`a message is in several ${unit}s`);
      this.messages.push(JSON.parse(Buffer.concat(this.#pieces.splice(0)).toString()).result);
      rest = rest.subarray(end + 1);
      if (rest.length > 0) this.faults.add(`a ${unit} has parts of two messages`);
    }
    if (rest.length > 0) this.#pieces.push(rest);
  }
}
