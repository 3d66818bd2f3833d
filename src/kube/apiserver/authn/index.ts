/** Public entry of authentication. */

import { unauthorized } from '../../api/api-error.js';
import type { UserInfo } from '../../api/request.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { VirtualHandlers } from '../rest/virtual.js';
import type { Credentials } from './authenticator.js';
import type { TokenAuthenticator } from './bearer.js';
import { bearer } from './bearer.js';
import { bootstrapTokens } from './bootstrap-tokens.js';
import { clientCertificate, frontProxy } from './certificates.js';
import { anonymousUser, firstAccepted, withAuthenticated } from './chain.js';
import { selfSubjectReview, tokenReviewHandler } from './reviews.js';
import { ServiceAccountTokens } from './service-account-tokens.js';
import { tokenFile } from './token-file.js';
import { DEFAULT_ISSUER, TokenIssuer } from './token-issuer.js';
import type { TokenKeys } from './token-keys.js';
import { tokenRequestHandler } from './token-request.js';

export type { Authenticator, Credentials, PeerCertificate } from './authenticator.js';
export { bearerToken, offeredProtocols } from './bearer.js';
export { CertificateAuthorities } from './certificates.js';
export { ANONYMOUS, AUTHENTICATED, UNAUTHENTICATED } from './chain.js';
export { impersonate } from './impersonation.js';
export { nodeOf } from './node.js';
export { userInfoJson } from './reviews.js';
export { serviceAccountOf } from './service-account.js';
export { DEFAULT_ISSUER, TokenIssuer } from './token-issuer.js';
export { newTokenKey, TokenKeys } from './token-keys.js';

export interface AuthenticationOptions {
  readonly keys: TokenKeys;
  /** Issuer of service-account tokens. Default DEFAULT_ISSUER. */
  readonly issuer?: string;
  /** Audiences of this server. Default: the issuer. */
  readonly audiences?: readonly string[];
  /** Reads the current accounts, pods, secrets and nodes. */
  readonly objects: ObjectReader;
  /** Contents of --token-auth-file. */
  readonly tokenFile?: string;
  /** Accept bootstrap tokens. Default true. */
  readonly bootstrapTokens?: boolean;
  /** Accepted common names of front proxies. Default: any whose certificate the front-proxy authority signed. */
  readonly proxyNames?: readonly string[];
  /** Default true. */
  readonly anonymous?: boolean;
  /** Returns the time in ms since the epoch. */
  readonly now?: () => number;
}

export interface Authentication {
  /** @throws ApiError 401 */
  authenticate(credentials: Credentials): Promise<UserInfo>;
  readonly issuer: TokenIssuer;
  /** Audiences of this server, the default for new tokens. */
  readonly audiences: readonly string[];
  /** Handlers of tokenreviews, selfsubjectreviews and serviceaccounts/token. */
  readonly handlers: VirtualHandlers;
}

export function makeAuthentication(options: AuthenticationOptions): Authentication {
  const { keys, objects, issuer = DEFAULT_ISSUER, now = Date.now } = options;
  const audiences = options.audiences ?? [issuer];
  const accounts = new ServiceAccountTokens({ keys, issuer, objects, now });
  const authorities: readonly TokenAuthenticator[] = [
    ...(options.tokenFile === undefined ? [] : [tokenFile(options.tokenFile, undefined, audiences)]),
    ...(options.bootstrapTokens === false ? [] : [bootstrapTokens(objects, audiences, now)]),
    (token, wanted) => accounts.token(token, wanted),
  ];
  const tokens: TokenAuthenticator = (token, wanted) => firstAccepted(authorities, (ask) => ask(token, wanted));
  const authenticators = [frontProxy(options.proxyNames ?? [], now), clientCertificate(now), bearer(tokens, audiences)];
  const tokenIssuer = new TokenIssuer(keys, issuer, now);
  return {
    async authenticate(credentials) {
      const user = await firstAccepted(authenticators, (ask) => ask(credentials));
      if (user === null && options.anonymous === false) throw unauthorized();
      return user === null ? anonymousUser : withAuthenticated(user);
    },
    issuer: tokenIssuer,
    audiences,
    handlers: new Map([
      ['authentication.k8s.io/tokenreviews', tokenReviewHandler(tokens, audiences)],
      ['authentication.k8s.io/selfsubjectreviews', selfSubjectReview],
      ['/serviceaccounts/token', tokenRequestHandler({ issuer: tokenIssuer, objects, audiences, now })],
    ]),
  };
}
