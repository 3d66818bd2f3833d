import type { ClientReader } from '../../../base/memory/index.js';
import { KeyValue, Reader, readKeyValueField } from '../../../base/wire/index.js';
import type { PartSink } from '../../rpc/index.js';
import type { HttpExchange } from '../http.js';
import { toJson } from './codec/encode.js';

/** Matches the empty placeholder row in a sample response, and captures the start of its field. */
const EMPTY_ROW = /(,"(?:kvs|prev_kvs|prev_kv)":\[?)\{\}\]?(?=[,}])/;

/**
 * Large response, converted to JSON chunk by chunk as the client reads it. Its HTTP head was sent before.
 *
 *   {"header":{...}   ,"kvs":[{...},{...}   ,{...},{...}   ],"count":"2"}
 */
export class JsonParts implements PartSink {
  readonly reader: ClientReader;
  readonly #exchange: HttpExchange;
  /** The sample, split at its empty rows. Even indexes hold the frames, and odd indexes the start of each field of rows. */
  readonly #texts: readonly string[];
  #rowsStart = '';
  #hasRows = false;

  /** @param sample the response as JSON, with one empty row in each range */
  constructor(exchange: HttpExchange, sample: string) {
    this.#exchange = exchange;
    this.reader = exchange.reader;
    this.#texts = sample.split(EMPTY_ROW);
  }

  frame(index: number): void {
    this.#exchange.write(`${this.#hasRows && this.#rowsStart.endsWith('[') ? ']' : ''}${this.#texts[2 * index]}`);
    this.#rowsStart = this.#texts[2 * index + 1] ?? '';
    this.#hasRows = false;
  }

  rows(encoded: Buffer, { isFirst }: { isFirst: boolean }): boolean {
    const rows: string[] = [];
    for (const reader = new Reader(encoded); reader.pos < reader.end; ) {
      reader.tag();
      rows.push(toJson(KeyValue, readKeyValueField(reader)));
    }
    this.#hasRows = true;
    return this.#exchange.write(`${isFirst ? this.#rowsStart : ','}${rows.join(',')}`);
  }

  end(): void {
    this.#exchange.end();
  }

  abort(): void {
    this.#exchange.abort();
  }
}
