import type { IncomingMessage } from 'node:http';
import { offeredProtocols } from '../authn/index.js';

/** Prefixes of headers that identify the user. */
const PREFIXES = ['x-remote-', 'impersonate-'];

/** Removes credentials from a request, before pods, aggregated servers or streaming handlers see it. */
export function dropCredentials({ headers, headersDistinct }: IncomingMessage): void {
  delete headers.authorization;
  for (const name of Object.keys(headers)) {
    if (PREFIXES.some((prefix) => name.startsWith(prefix))) delete headers[name];
  }
  // Browsers can send a token only in this header.
  if (headers['sec-websocket-protocol'] === undefined) return;
  const rest = offeredProtocols(headersDistinct);
  if (rest.length === 0) delete headers['sec-websocket-protocol'];
  else headers['sec-websocket-protocol'] = rest.join(', ');
}
