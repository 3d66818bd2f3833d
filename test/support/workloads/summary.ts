/** Reduces an answer to a line of text, which is equal for two servers if the answers mean the same. */
import { crc32 } from 'node:zlib';
import type { Json } from '../clients/etcd-proto.js';
import { decodeJson, methodOf } from '../clients/etcd-proto.js';
import { masked } from '../differential/masks.js';
import { Fields } from './messages.js';

const HEADER = 1;
const HEADER_REVISION = 3;
const KEY_VALUE_LEASE = 6;
/** The field of a KeyValue for each sort target but the key. */
const SORTED_FIELDS = [undefined, 4, 2, 3, 5];

/** Takes the messages of one answer. */
export class Summary {
  readonly #rpc: string;
  readonly #request: Json;
  readonly #streamed: RangeSummary;
  #text = 'no message';

  constructor(rpc: string, request: Json) {
    this.#rpc = rpc;
    this.#request = request;
    this.#streamed = new RangeSummary(request);
  }

  add(message: Buffer): void {
    const fields = new Fields(message);
    if (this.#rpc === 'KV/RangeStream') {
      if (fields.find(1)) this.#streamed.add(fields.inner());
      this.#text = this.#streamed.toString();
    } else if (this.#rpc === 'KV/Range') this.#text = new RangeSummary(this.#request).add(fields).toString();
    else if (this.#rpc === 'KV/Txn') this.#text = txnSummary(fields, this.#request);
    else if (this.#rpc.startsWith('KV/')) this.#text = writeSummary(fields);
    else this.#text = leaseSummary(this.#rpc, message);
  }

  toString(): string {
    return this.#text;
  }
}

class RangeSummary {
  readonly #keysOnly: boolean;
  readonly #sortedField: number | undefined;
  #revision = 0;
  #rows = 0;
  #count = 0;
  #hasMore = false;
  /** A checksum of the rows in their order. If they are sorted by another field than the key, it has only that field. */
  #order = 0;
  /** A checksum of such sorted rows that ignores their order, since the order of equal rows is not defined. */
  #set = 0;

  constructor(request: Json) {
    this.#keysOnly = request.keys_only === true;
    this.#sortedField = SORTED_FIELDS[Number(request.sort_target ?? 0)];
  }

  add(response: Fields): this {
    while (response.next()) {
      if (response.id === HEADER) this.#revision = revisionIn(response);
      else if (response.id === 2) this.#addRow(response);
      else if (response.id === 3) this.#hasMore = response.number === 1;
      else if (response.id === 4) this.#count = response.number;
    }
    return this;
  }

  #addRow(row: Fields): void {
    this.#rows++;
    // With keys_only, Keel sends the lease and etcd 3.7 does not: see test/testdata/differences/differential.txt.
    const lease = row.inner();
    const bytes = row.content(this.#keysOnly && lease.find(KEY_VALUE_LEASE) ? lease.tagAt : row.end);
    if (this.#sortedField === undefined) {
      this.#order = crc32(bytes, this.#order);
      return;
    }
    const sorted = row.inner();
    if (sorted.find(this.#sortedField)) this.#order = crc32(sorted.content(), this.#order);
    this.#set = (this.#set + crc32(bytes)) >>> 0;
  }

  toString(): string {
    // A limit may keep any of the rows that are equal.
    const rest = this.#hasMore ? 'more' : `set ${this.#set}`;
    return `revision ${this.#revision}: ${this.#rows} of ${this.#count} keys, checksum ${this.#order}, ${rest}`;
  }
}

export function revisionOf(response: Buffer): number {
  const header = new Fields(response);
  return header.find(HEADER) ? revisionIn(header) : 0;
}

/** @param header a cursor that stands at a response's header */
function revisionIn(header: Fields): number {
  return header.inner().numberOf(HEADER_REVISION);
}

function writeSummary(response: Fields): string {
  let revision = 0;
  let fields = 0;
  let checksum = 0;
  while (response.next()) {
    if (response.id === HEADER) revision = revisionIn(response);
    else {
      fields++;
      checksum = crc32(response.content(), checksum);
    }
  }
  return `revision ${revision}: ${fields} fields, checksum ${checksum}`;
}

function txnSummary(response: Fields, request: Json): string {
  let revision = 0;
  let branch = 'failure';
  const results: string[] = [];
  while (response.next()) {
    if (response.id === HEADER) revision = revisionIn(response);
    else if (response.id === 2) branch = 'success';
    else results.push(operationSummary(response.inner(), (request[branch] as Json[] | undefined)?.[results.length]));
  }
  return `revision ${revision}: ${branch} [${results.join('; ')}]`;
}

function operationSummary(result: Fields, op: Json | undefined): string {
  if (!result.next() || op === undefined) return 'an unexpected result';
  if (op.request_range) return new RangeSummary(op.request_range as Json).add(result.inner()).toString();
  return op.request_txn ? txnSummary(result.inner(), op.request_txn as Json) : writeSummary(result.inner());
}

function leaseSummary(rpc: string, message: Buffer): string {
  const text = JSON.stringify(
    masked(rpc, { code: 0, text: '', body: decodeJson(methodOf(rpc).response, message) }).body,
  );
  return text.length < 200 ? text : `${text.slice(0, 200)}..., checksum ${crc32(text)}`;
}
