import { MESSAGE_HEAD_BYTES } from '../../../base/h2/stream.js';
import type { RangeResponse } from '../../../base/wire/index.js';
import { decodeRangeResponse } from '../../../base/wire/index.js';
import type { Call, CallError } from '../connection.js';

/** The store has reported success, with an answer that is not what was written. No fault excuses that. */
export class WrongAnswer implements CallError {
  readonly code = null;
  readonly message: string;

  constructor(what: string) {
    this.message = `a read returned ${what}`;
  }
}

/** A linearizable read of one key, in flight. */
export class Read implements Call {
  at: number;
  tag: number;
  gotData = false;
  failed = false;
  readonly #versionMin: number;
  readonly #chunks: Buffer[] = [];

  /** @param versionMin the puts of the key that had been acknowledged when the read was sent */
  constructor(dueAt: number, key: number, versionMin: number) {
    this.at = dueAt;
    this.tag = key;
    this.#versionMin = versionMin;
  }

  onData(buf: Buffer, from: number, to: number): void {
    this.#chunks.push(Buffer.from(buf.subarray(from, to)));
  }

  /** @returns null if the answer is right */
  check(key: string, value: Buffer): WrongAnswer | null {
    const response = this.#response();
    if (response === null) return new WrongAnswer('a malformed response');
    const [found] = response.kvs;
    if (found === undefined) return new WrongAnswer('no key');
    if (response.kvs.length > 1) return new WrongAnswer('more than one key');
    if (found.key !== key) return new WrongAnswer('another key');
    if (!value.equals(found.value)) return new WrongAnswer('another value');
    return found.version < this.#versionMin ? new WrongAnswer('an old version') : null;
  }

  #response(): RangeResponse | null {
    const data = this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks);
    try {
      const message = data.subarray(MESSAGE_HEAD_BYTES);
      return data.readUInt32BE(1) === message.length ? decodeRangeResponse(message) : null;
    } catch {
      // The caller counts it as a wrong answer, and the load goes on.
      return null;
    }
  }
}
