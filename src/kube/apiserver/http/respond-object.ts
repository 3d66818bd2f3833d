/** Responses that contain objects of a kind. */
import type { Writable } from 'node:stream';
import { ApiError } from '../../api/api-error.js';
import { encodeItem, encodeProtobufList, hasProtobuf } from '../../api/encoding/protobuf-writer.js';
import type { JsonObject, KubeObject } from '../../api/object.js';
import { parseIncludeObject } from '../../api/table.js';
import { yieldIfBusy } from '../../util/turn.js';
import type { Kind } from '../kinds/kind.js';
import { jsonOf } from '../registry/encoded-object.js';
import type { ObjectList } from '../registry/object-store.js';
import type { Exchange } from './exchange.js';
import { JsonBuffer } from './json-buffer.js';
import { openLongBody, respondBody } from './long-body.js';
import type { Negotiated } from './negotiation.js';
import { negotiate } from './negotiation.js';
import { respond, respondPrinted } from './respond.js';
import type { ViewOptions } from './views.js';
import { listView, objectView } from './views.js';

/** Longer lists are sent in pieces of about this size. */
const PIECE_BYTES = 256 * 1024;
/** Room for the last object of a piece. */
const PIECE_SPARE = 16 * 1024;
const NEW_LINE = Buffer.from('\n');

/** @throws ApiError 400, 406 */
export function viewOptions(exchange: Exchange, now: number, kind: Kind, form?: Negotiated): ViewOptions {
  return {
    form: form ?? negotiate(exchange.accept, true, exchange.upgrade === null && hasProtobuf(kind)),
    includeObject: parseIncludeObject(exchange.info.query.get('includeObject')),
    now,
  };
}

export async function respondObject(
  exchange: Exchange,
  status: number,
  kind: Kind,
  object: KubeObject,
  options: ViewOptions,
): Promise<void> {
  await yieldIfBusy();
  const { view, encoding, contentType } = options.form;
  if (view === 'object' && encoding === 'json' && !exchange.pretty) {
    const json = jsonOf(object);
    const line = typeof json === 'string' ? `${json}\n` : Buffer.concat([json, NEW_LINE]);
    return respondBody(exchange, status, typeof line === 'string' ? Buffer.from(line) : line, contentType);
  }
  respond(exchange, status, objectView(kind, object, options), options.form);
}

/**
 * Sends a list in pieces, so that thousands of objects neither fill the buffer of a slow client nor block other
 * requests.
 */
export async function respondList(
  exchange: Exchange,
  kind: Kind,
  list: ObjectList,
  options: ViewOptions,
): Promise<void> {
  const view = listView(kind, list.place, options);
  const json = new JsonBuffer();
  json.text(view.head);
  if (options.form.encoding === 'yaml' || exchange.pretty) {
    for (const [i, object] of list.encoded.entries()) {
      if (i > 0) json.text(',');
      view.add(object, json);
      await yieldIfBusy();
    }
    json.text(view.tail);
    return respondPrinted(exchange, json.take().toString(), options.form);
  }
  if (options.form.encoding === 'protobuf') {
    const items: Buffer[] = [];
    for (const { object } of list.encoded) {
      items.push(encodeItem(kind.schema.ref!, object as unknown as JsonObject));
      await yieldIfBusy();
    }
    const body = encodeProtobufList(JSON.parse(`${view.head}${view.tail}`), items);
    return respondBody(exchange, 200, body, options.form.contentType);
  }
  let output: Writable | undefined;
  for (const [i, object] of list.encoded.entries()) {
    if (i > 0) json.text(',');
    view.add(object, json);
    if (json.length < PIECE_BYTES - PIECE_SPARE) continue;
    output ??= openLongBody(exchange, 200, options.form.contentType);
    if (exchange.isHead) break;
    await written(exchange.response, output, json.take());
    if (exchange.response.destroyed) throw new ApiError(499, 'ClientClosed', 'the client is gone');
  }
  json.text(`${view.tail}\n`);
  if (output === undefined) return respondBody(exchange, 200, json.take(), options.form.contentType);
  output.end(exchange.isHead ? undefined : json.take());
}

/** Resolves when the piece may be written over, or the client has gone. */
function written(response: Writable, output: Writable, piece: Buffer): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      // A closed response calls nobody back.
      response.off('close', done);
      resolve();
    };
    response.on('close', done);
    output.write(piece, done);
    if (response.destroyed) done();
  });
}
