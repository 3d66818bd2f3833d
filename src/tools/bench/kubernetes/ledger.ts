import { Rng } from '../../../base/util/rng.js';
import type { KeyValue } from '../../../base/wire/index.js';

/** A value begins with the serial number of its write. */
const SERIAL_BYTES = 4;
/** Values are cut from a text of this size. It is far larger than the blocks that a store compresses. */
const TEXT_BYTES = 4 << 20;
/** Distance in that text between the values of two consecutive writes. It is a prime, so that offsets rarely repeat. */
const STRIDE_BYTES = 1_048_583;

/** One write of the benchmark, from the moment when it is sent. */
export interface Write {
  readonly serial: number;
  readonly key: string;
  readonly valueBytes: number;
  /** The write that this one replaces; null if this one creates the key. */
  readonly previous: Write | null;
  /** Latencies count from here. At full speed, a write is due when it is sent. */
  readonly dueAt: number;
  /** 0 until the answer or an event tells it. Either of them may arrive first. */
  revision: number;
}

/** Remembers every write, so that events and lists can be compared with what was written. It stores no values. */
export class Ledger {
  readonly #writes: Write[] = [];
  readonly #text: Buffer;

  constructor(valueBytesMax: number) {
    this.#text = jsonLike(TEXT_BYTES + valueBytesMax);
  }

  add(key: string, valueBytes: number, previous: Write | null, dueAt = performance.now()): Write {
    const write = { serial: this.#writes.length, key, valueBytes, previous, dueAt, revision: 0 };
    this.#writes.push(write);
    return write;
  }

  valueOf({ serial, valueBytes }: Write): Buffer {
    const value = Buffer.allocUnsafe(valueBytes);
    value.writeUInt32BE(serial);
    this.#text.copy(value, SERIAL_BYTES, offsetOf(serial));
    return value;
  }

  /** @returns the write that has exactly this key and this value */
  find({ key, value }: KeyValue): Write | undefined {
    const write = value.length < SERIAL_BYTES ? undefined : this.#writes[value.readUInt32BE()];
    if (write?.key !== key) return undefined;
    const from = offsetOf(write.serial);
    const to = from + write.valueBytes - SERIAL_BYTES;
    return value.compare(this.#text, from, to, SERIAL_BYTES) === 0 ? write : undefined;
  }
}

/** Notes the revision that an answer or an event gives a write. @throws if the write has been given another one before */
export function noteRevision(write: Write, revision: number): void {
  if (write.revision !== 0 && write.revision !== revision)
    throw new Error(`one write of ${write.key} was reported at the revisions ${write.revision} and ${revision}`);
  write.revision = revision;
}

const offsetOf = (serial: number): number => (serial * STRIDE_BYTES) % TEXT_BYTES;

/** Makes a text that compresses about as well as the objects of Kubernetes: field names repeat, and identifiers do not. */
function jsonLike(bytes: number): Buffer {
  const rng = new Rng(1);
  const text = Buffer.allocUnsafe(bytes);
  for (let at = 0; at < bytes; )
    at += text.write(`{"name":"${rng.u32().toString(16)}","ready":true,"restartCount":0},`, at, 'latin1');
  return text;
}
