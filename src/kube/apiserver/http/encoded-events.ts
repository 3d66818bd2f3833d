import type { StoreEvent } from '../registry/object-store.js';

/** Rows contain ages, so a line is reused for this long only. */
const FRESH_MS = 1000;

interface Encoded {
  readonly at: number;
  readonly line: Buffer;
}

/** @param object in JSON */
export function jsonEvent(type: string, object: string | Buffer): Buffer {
  const [head, tail] = [`{"type":"${type}","object":`, '}\n'];
  if (typeof object === 'string') return Buffer.from(head + object + tail);
  return Buffer.concat([Buffer.from(head), object, Buffer.from(tail)]);
}

/**
 * Cache of encoded watch events: one encoding serves all watches of the same form. Two generations bound it: entries
 * unused during a whole generation are dropped. A generation ends at a number of objects or of bytes, or when it is stale.
 */
export class EncodedEvents {
  readonly #max: number;
  readonly #maxBytes: number;
  #bytes = 0;
  #since = 0;
  #young = new Map<object, Map<string, Encoded>>();
  #old = new Map<object, Map<string, Encoded>>();

  constructor(max = 512, maxBytes = 8 * 1024 * 1024) {
    this.#max = max;
    this.#maxBytes = maxBytes;
  }

  /**
   * @param form distinguishes views that are encoded differently
   * @param encode returns the object as `frame` takes it, by default in JSON
   */
  line<T extends string | Buffer>(
    event: StoreEvent,
    form: string,
    now: number,
    encode: () => T,
    frame: (type: string, object: T) => Buffer = jsonEvent,
  ): Buffer {
    const key = event.type + form;
    const lines = this.#linesOf(event.encoded ?? event.object, now);
    const known = lines.get(key);
    if (known !== undefined && now - known.at < FRESH_MS) return known.line;
    const line = frame(event.type, encode());
    lines.set(key, { at: now, line });
    this.#bytes += line.length;
    return line;
  }

  #linesOf(object: object, now: number): Map<string, Encoded> {
    const young = this.#young.get(object);
    if (young !== undefined) return young;
    const lines = this.#old.get(object) ?? new Map<string, Encoded>();
    const isStale = now - this.#since >= FRESH_MS;
    if (isStale || this.#young.size >= this.#max || this.#bytes >= this.#maxBytes) {
      this.#old = this.#young;
      this.#young = new Map();
      this.#bytes = 0;
      this.#since = now;
    }
    this.#young.set(object, lines);
    return lines;
  }
}
