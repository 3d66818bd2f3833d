/**
 * Finds the bearer token of a request. Sources: RFC 6750 section 2.1; Kubernetes authentication (tokens in WebSocket
 * subprotocols).
 */
import { unauthorized } from '../../api/api-error.js';
import type { UserInfo } from '../../api/request.js';
import type { Authenticator } from './authenticator.js';
import type { Headers } from './headers.js';
import { firstOf, valuesOf } from './headers.js';

const PROTOCOL_PREFIX = 'base64url.bearer.authorization.k8s.io.';

/**
 * Finds the user of a token. Null and a 401 mean the same as for an Authenticator.
 * @param audiences the token must be meant for at least one of these
 */
export type TokenAuthenticator = (token: string, audiences: readonly string[]) => Promise<TokenUser | null>;

export interface TokenUser {
  readonly user: UserInfo;
  /** Requested audiences that the token is valid for. */
  readonly audiences: readonly string[];
}

/** Returns the token of `Authorization: Bearer`, else that of the WebSocket subprotocols, else ''. */
export function bearerToken(headers: Headers): string {
  const [scheme, token = ''] = firstOf(headers, 'authorization').trim().split(' ');
  if (scheme?.toLowerCase() === 'bearer') return token;
  if (firstOf(headers, 'upgrade').toLowerCase() !== 'websocket') return '';
  const protocols = subprotocols(headers);
  const carrier = protocols.find((protocol) => protocol.startsWith(PROTOCOL_PREFIX));
  // A token as the only subprotocol is refused: the server would have to select it, and so repeat the token.
  if (carrier === undefined || protocols.length < 2) return '';
  const encoded = carrier.slice(PROTOCOL_PREFIX.length);
  return /^[A-Za-z0-9_-]+$/.test(encoded) ? Buffer.from(encoded, 'base64url').toString('utf8') : '';
}

/** Subprotocols that the server may select: all that the client offers, except those that carry a token. */
export function offeredProtocols(headers: Headers): string[] {
  return subprotocols(headers).filter((protocol) => !protocol.startsWith(PROTOCOL_PREFIX));
}

function subprotocols(headers: Headers): string[] {
  return valuesOf(headers, 'sec-websocket-protocol')
    .flatMap((value) => value.split(','))
    .map((protocol) => protocol.trim())
    .filter((protocol) => protocol !== '');
}

/** @param audiences audiences of this server */
export function bearer(tokens: TokenAuthenticator, audiences: readonly string[]): Authenticator {
  return async ({ headers }) => {
    const token = bearerToken(headers);
    if (token === '') return null;
    const accepted = await tokens(token, audiences);
    // An unknown token is an error, not an anonymous request.
    if (accepted === null) throw unauthorized();
    return accepted.user;
  };
}
