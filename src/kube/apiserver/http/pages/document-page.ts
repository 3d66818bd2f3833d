/** Sends a document with an ETag, or 304 if the client has it already. */
import type { KubeDocument } from '../../../api/discovery/document.js';
import { parseWhole } from '../../../api/encoding/whole-json.js';
import type { Exchange } from '../exchange.js';
import type { Negotiated } from '../negotiation.js';
import { PLAIN_JSON } from '../negotiation.js';
import { respond, respondText } from '../respond.js';

/**
 * @param document undefined if it does not exist
 * @returns whether it exists
 */
export function respondDocument(
  exchange: Exchange,
  document: KubeDocument | undefined,
  contentType: string,
  form: Negotiated = PLAIN_JSON,
): boolean {
  if (document === undefined) return false;
  const etag = `"${document.hash}"`;
  const headers = { ETag: etag, Vary: 'Accept' };
  const known = exchange.request.headers['if-none-match']?.split(',').map((tag) => tag.trim());
  if (known?.includes(etag) === true) {
    exchange.writeHead(304, headers);
    exchange.response.end();
  } else if (form.encoding === 'yaml' || (exchange.pretty && !contentType.endsWith('protobuf'))) {
    respond(exchange, 200, parseWhole(document.body.toString()), form, { Vary: 'Accept' });
  } else respondText(exchange, 200, document.body, { 'Content-Type': contentType, ...headers });
  return true;
}
