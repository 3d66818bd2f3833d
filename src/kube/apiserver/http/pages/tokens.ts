/** OpenID Connect discovery, with which others verify our service-account tokens. */
import type { Exchange } from '../exchange.js';
import { respond } from '../respond.js';

export interface TokenKeysSource {
  jwks(): Promise<object>;
  readonly algorithm: string;
}

export class TokenPages {
  readonly #keys: TokenKeysSource;
  readonly #issuer: string;

  constructor(keys: TokenKeysSource, issuer: string) {
    this.#keys = keys;
    this.#issuer = issuer;
  }

  async handle(exchange: Exchange, path: string): Promise<boolean> {
    switch (path) {
      case '/.well-known/openid-configuration':
        respond(exchange, 200, {
          issuer: this.#issuer,
          // Pods and others know the server by different names: each gets its own.
          jwks_uri: `https://${exchange.request.headers.host}/openid/v1/jwks`,
          response_types_supported: ['id_token'],
          subject_types_supported: ['public'],
          id_token_signing_alg_values_supported: [this.#keys.algorithm],
        });
        return true;
      case '/openid/v1/jwks':
        respond(exchange, 200, await this.#keys.jwks(), undefined, { 'Content-Type': 'application/jwk-set+json' });
        return true;
      default:
        return false;
    }
  }
}
