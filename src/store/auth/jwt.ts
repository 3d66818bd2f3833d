import { TextMap } from '../../base/util/collections/text-map.js';
import type { Clock, TokenSigner } from '../../base/util/interfaces/env.js';
import type { Login, TokenProvider } from './types.js';

interface Verified extends Login {
  /** The token is valid from this Unix second on. */
  readonly nbf: number;
  /** The token is valid before this Unix second. */
  readonly exp: number;
}

/** Maximum number of cached tokens, whose signature is not verified again. */
const REMEMBERED_MAX = 1000;

/**
 * JSON Web Tokens (RFC 7519) with etcd's claims: `username`, `revision` (the auth revision at login) and `exp`. Keel adds
 * `keel_login`, the login's digest, which etcd ignores. Every member with the key can verify them, so they need no replicated state.
 * Another program may sign them too. As in etcd, `exp` and `nbf` are optional, and the other registered claims are ignored.
 */
export class JwtTokens implements TokenProvider {
  readonly #signer: TokenSigner;
  readonly #ttlS: number;
  readonly #clock: Pick<Clock, 'wall'>;
  readonly #verified = new TextMap<Verified>();

  constructor(signer: TokenSigner, ttlMs: number, clock: Pick<Clock, 'wall'>) {
    this.#signer = signer;
    this.#ttlS = ttlMs / 1000;
    this.#clock = clock;
  }

  /** Returns 0, since a token is valid on every member at once. */
  indexOf(): number {
    return 0;
  }

  prefix(): string {
    return '';
  }

  assign({ username, revision, digest }: Login, _prefix: string, _index: number, wanted: boolean): string | null {
    if (!wanted) return '';
    const exp = Math.floor(this.#clock.wall() / 1000 + this.#ttlS);
    const claims = { exp, revision, username, keel_login: digest ?? undefined };
    const head = `${encode({ alg: this.#signer.method, typ: 'JWT' })}.${encode(claims)}`;
    const signature = this.#signer.sign(Buffer.from(head));
    return signature === null ? null : `${head}.${signature.toString('base64url')}`;
  }

  verify(token: string): Verified | string {
    let verified: Verified | string | undefined = this.#verified.get(token);
    if (verified === undefined) {
      verified = this.#read(token);
      if (typeof verified === 'string') return verified;
      if (this.#verified.size >= REMEMBERED_MAX) this.#verified.clear();
      this.#verified.set(token, verified);
    }
    const now = this.#clock.wall() / 1000;
    if (verified.nbf <= now && now < verified.exp) return verified;
    this.#verified.delete(token);
    return now < verified.nbf ? 'the token is not valid yet; compare the clocks' : 'the token has expired';
  }

  authDisabled(): void {}

  tick(): void {}

  #read(token: string): Verified | string {
    const parts = token.split('.');
    if (parts.length !== 3 || !parts.every((part) => BASE64URL.test(part)))
      return 'the token is malformed: it is not a JWT';
    const [head, body, signature] = parts as [string, string, string];
    // Never use the method named by the header: attackers send `none`, or HMAC with the public key as its secret.
    if (decode(head)?.alg !== this.#signer.method) return `the token's signing method is not ${this.#signer.method}`;
    if (!this.#signer.verify(Buffer.from(`${head}.${body}`), Buffer.from(signature, 'base64url'))) {
      return "the token's signature is invalid; all members need the same key in --auth-token";
    }
    const claims = decode(body) ?? {};
    const { username, revision } = claims;
    if (typeof username !== 'string' || username === '') return 'the token has no valid claim username';
    if (typeof revision !== 'number' || !(revision >= 0)) return 'the token has no valid claim revision';
    const nbf = secondOf(claims.nbf, -Infinity);
    const exp = secondOf(claims.exp, Infinity);
    if (nbf === null || exp === null) return "the token's claim nbf or exp is not a number";
    const digest = typeof claims.keel_login === 'string' ? claims.keel_login : null;
    return { username, revision: Math.floor(revision), digest, nbf, exp };
  }
}

/**
 * Reads a time claim as etcd does: 0 is the same as no claim, and a fraction of a second is dropped.
 * @returns null if the claim is not a number
 */
function secondOf(claim: unknown, ifAbsent: number): number | null {
  if (claim === undefined || claim === 0) return ifAbsent;
  return typeof claim === 'number' ? Math.floor(claim) : null;
}

const BASE64URL = /^[A-Za-z0-9_-]+$/;

function encode(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url');
}

function decode(text: string): Record<string, unknown> | null {
  try {
    const value: unknown = JSON.parse(Buffer.from(text, 'base64url').toString());
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : null;
  } catch {
    return null;
  }
}
