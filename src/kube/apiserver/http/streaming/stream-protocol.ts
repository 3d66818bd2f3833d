import { badRequest } from '../../../api/api-error.js';
import type { Exchange } from '../exchange.js';

/** Header in which the client lists its protocols, best first. */
export type ProtocolHeader = 'sec-websocket-protocol' | 'x-stream-protocol-version';

/** The protocols that a client lists, best first. */
export function offeredProtocols({ request }: Exchange, header: ProtocolHeader): string[] {
  const list = String(request.headers[header] ?? '').split(',');
  return list.map((one) => one.trim()).filter((one) => one !== '');
}

/**
 * @param known with an empty one if a client may name none
 * @returns the first known protocol in the client's list
 * @throws ApiError 400
 */
export function streamProtocolOf(exchange: Exchange, header: ProtocolHeader, known: readonly string[]): string {
  const offered = offeredProtocols(exchange, header);
  const chosen = (offered.length === 0 ? [''] : offered).find((one) => known.includes(one));
  if (chosen !== undefined) return chosen;
  throw badRequest(
    `unable to negotiate protocol: client supports [${offered.join(' ')}], server accepts [${known.join(' ')}]`,
  );
}
