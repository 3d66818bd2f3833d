import { parseDurationMs } from '../../base/go/duration.js';

/** Parsed value of --auth-token. */
export type TokenOptions =
  | { readonly kind: 'simple' }
  | {
      readonly kind: 'jwt';
      readonly method: string;
      /** Path; '' if not given. */
      readonly publicKey: string;
      readonly privateKey: string;
      /** null: five minutes */
      readonly ttlMs: number | null;
    };

export const SIGN_METHODS: readonly string[] = [
  'RS256',
  'RS384',
  'RS512',
  'PS256',
  'PS384',
  'PS512',
  'ES256',
  'ES384',
  'ES512',
  'HS256',
  'HS384',
  'HS512',
  'EdDSA',
];

/**
 * Parses `simple`, or `jwt,pub-key=<file>,priv-key=<file>,sign-method=<method>,ttl=<duration>`.
 * @returns the text of the error if invalid
 */
export function parseTokenOptions(text: string): TokenOptions | string {
  const [kind, ...rest] = text.split(',');
  if (kind === 'simple' || kind === '') return { kind: 'simple' };
  if (kind !== 'jwt') return `auth: invalid auth options: unknown token type "${kind}"`;
  const given = new Map<string, string>();
  for (const option of rest) {
    const eq = option.indexOf('=');
    const name = option.slice(0, eq);
    if (eq < 0 || given.has(name)) return `auth: invalid auth options: "${option}"`;
    given.set(name, option.slice(eq + 1));
  }
  const method = given.get('sign-method') ?? '';
  if (!SIGN_METHODS.includes(method)) return `auth: invalid auth options: sign-method "${method}"`;
  const publicKey = given.get('pub-key') ?? '';
  const privateKey = given.get('priv-key') ?? '';
  if (method.startsWith('HS') ? privateKey === '' : publicKey === '' && privateKey === '') {
    return `auth: invalid auth options: ${method} needs a key`;
  }
  const ttl = given.get('ttl') ?? '';
  const ttlMs = ttl === '' ? null : parseDurationMs(ttl);
  if (typeof ttlMs === 'string' || (ttlMs !== null && ttlMs <= 0)) return `auth: invalid auth options: ttl "${ttl}"`;
  return { kind: 'jwt', method, publicKey, privateKey, ttlMs };
}

/** Lists the names of the options that have no effect. As in etcd, they are no error. */
export function unknownTokenOptions(text: string): string[] {
  const [, ...names] = text.split(',').map((option) => option.replace(/=.*/s, ''));
  return names.filter((name) => !['pub-key', 'priv-key', 'sign-method', 'ttl'].includes(name));
}
