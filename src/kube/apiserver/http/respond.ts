/** Sends responses that are one document. */
import { ApiError, internalError } from '../../api/api-error.js';
import { encodeProtobuf } from '../../api/encoding/protobuf-writer.js';
import { jsonText, parseWhole } from '../../api/encoding/whole-json.js';
import { printYaml } from '../../api/encoding/yaml-print.js';
import type { JsonObject } from '../../api/object.js';
import type { Exchange } from './exchange.js';
import type { Negotiated } from './negotiation.js';
import { negotiateEncoding, PLAIN_JSON } from './negotiation.js';
import { INLINE_YAML_MAX, print } from './yaml-thread.js';

/** Longer lists are indented in the thread that prints YAML. */
const INLINE_JSON_MAX = 256 * 1024;

/** @param document any JSON value */
export function respond(
  exchange: Exchange,
  status: number,
  document: unknown,
  form: Negotiated = PLAIN_JSON,
  headers: Readonly<Record<string, string>> = {},
): void {
  const send = (text: string): void =>
    respondText(exchange, status, text, { 'Content-Type': form.contentType, ...headers });
  if (form.encoding === 'protobuf') {
    const headers = { 'Content-Type': form.contentType };
    return respondText(exchange, status, encodeProtobuf(document as JsonObject), headers);
  }
  if (form.encoding !== 'yaml') {
    send(exchange.pretty ? `${jsonText(document, 2)}\n` : `${jsonText(document)}\n`);
    return;
  }
  const json = jsonText(document);
  if (json.length <= INLINE_YAML_MAX) send(printYaml(parseWhole(json)));
  else print(json, 'yaml').then(send, (err) => respondError(exchange, err));
}

/** Sends a list for people, as YAML or indented. @param json the list; a long one is parsed and printed in a thread */
export function respondPrinted(exchange: Exchange, json: string, form: Negotiated): void {
  const isYaml = form.encoding === 'yaml';
  if (json.length <= (isYaml ? INLINE_YAML_MAX : INLINE_JSON_MAX))
    return respond(exchange, 200, parseWhole(json), form);
  print(json, isYaml ? 'yaml' : 'json').then(
    (text) => respondText(exchange, 200, text, { 'Content-Type': form.contentType }),
    (err) => respondError(exchange, err),
  );
}

export function respondText(
  exchange: Exchange,
  status: number,
  text: string | Buffer,
  headers: Readonly<Record<string, string>> = {},
): void {
  const body = typeof text === 'string' ? Buffer.from(text) : text;
  exchange.writeHead(status, {
    'Content-Type': 'text/plain; charset=utf-8',
    'Content-Length': String(body.length),
    ...headers,
  });
  exchange.response.end(exchange.isHead ? undefined : body);
}

/** Sends an error as a Status, unless the response has begun. Anything but an ApiError is an internal error. */
export function respondError(exchange: Exchange, error: unknown): ApiError {
  const known = error instanceof ApiError ? error : internalError((error as Error)?.message ?? String(error));
  const { response } = exchange;
  if (response.headersSent || response.destroyed) {
    if (!response.writableEnded) response.destroy();
    return known;
  }
  let form = PLAIN_JSON;
  try {
    form = negotiateEncoding(exchange.accept);
  } catch {
    // A client that accepts none of our media types gets the Status in JSON.
  }
  try {
    respondStatus(exchange, known, form);
    return known;
  } catch (err) {
    // Refusals of webhooks may have an invalid status code or Retry-After.
    const fault = internalError(`${known.message}: this cannot be answered: ${(err as Error).message}`);
    respondStatus(exchange, fault, form);
    return fault;
  }
}

function respondStatus(exchange: Exchange, error: ApiError, form: Negotiated): void {
  const retry = error.details?.retryAfterSeconds;
  respond(exchange, error.code, error.toStatus(), form, {
    ...(retry === undefined || retry === 0 ? {} : { 'Retry-After': String(retry) }),
    ...(error.code === 401 ? { 'WWW-Authenticate': 'Bearer realm="keel"' } : {}),
  });
}
