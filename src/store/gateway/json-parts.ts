import { RingBuffer } from '../../base/util/ring-buffer.js';
import { KeyValue, Reader, readKeyValueField } from '../../base/wire/index.js';
import type { PartListener, PartSink } from '../rpc/index.js';
import type { HttpExchange } from './http.js';
import { WRITE_BYTES } from './http.js';
import { toJson } from './json/encode.js';

/** The empty row of a sample, with the start of its field. */
const EMPTY_ROW = /(,"(?:kvs|prev_kvs|prev_kv)":\[?)\{\}\]?(?=[,}])/;

/**
 * Large answer, converted to JSON piece by piece as the client reads it. Its HTTP head was sent before.
 *
 *   {"header":{...}   ,"kvs":[{...},{...}   ,{...},{...}   ],"count":"2"}
 */
export class JsonParts implements PartSink {
  sentBytes = 0;
  readonly #exchange: HttpExchange;
  readonly #listener: PartListener;
  /** The text around the rows, with the start of each field of rows between two frames. */
  readonly #texts: readonly string[];
  #rowsStart = '';
  readonly #unsent = new RingBuffer<Buffer>(4);
  #hasRows = false;
  #full = false;
  #ending = false;

  /** @param sample the response as JSON, with one empty row in each range */
  constructor(exchange: HttpExchange, sample: string, listener: PartListener) {
    this.#exchange = exchange;
    this.#listener = listener;
    this.#texts = sample.split(EMPTY_ROW);
  }

  get hasUnsent(): boolean {
    return this.#full || this.#ending;
  }

  frame(index: number): void {
    this.#add(`${this.#hasRows && this.#rowsStart.endsWith('[') ? ']' : ''}${this.#texts[2 * index]}`);
    this.#rowsStart = this.#texts[2 * index + 1] ?? '';
    this.#hasRows = false;
  }

  rows(encoded: Buffer): boolean {
    const rows: string[] = [];
    for (const reader = new Reader(encoded); reader.pos < reader.end; ) {
      reader.tag();
      rows.push(toJson(KeyValue, readKeyValueField(reader)));
    }
    this.#add(`${this.#hasRows ? ',' : this.#rowsStart}${rows.join(',')}`);
    this.#hasRows = true;
    return !this.#full;
  }

  end(): void {
    this.#ending = true;
    this.#write();
  }

  abort(): void {
    this.#exchange.abort();
  }

  onDrain(): void {
    this.#full = false;
    this.#write();
    if (!this.#full) this.#listener.onDrain();
  }

  onClose(): void {
    this.#listener.onClose();
  }

  #add(text: string): void {
    const bytes = Buffer.from(text, 'latin1');
    for (let at = 0; at < bytes.length; at += WRITE_BYTES) this.#unsent.push(bytes.subarray(at, at + WRITE_BYTES));
    this.#write();
  }

  #write(): void {
    while (!this.#full && this.#unsent.length > 0) {
      const bytes = this.#unsent.shift() as Buffer;
      this.sentBytes += bytes.length;
      this.#full = !this.#exchange.write(bytes);
    }
    if (this.#ending && this.#unsent.length === 0) this.#exchange.end();
  }
}
