import type { Env } from '../../base/util/interfaces/env.js';
import { JwtTokens } from './jwt.js';
import { SimpleTokens } from './simple-tokens.js';
import { parseTokenOptions, unknownTokenOptions } from './token-options.js';
import type { TokenProvider } from './types.js';

const JWT_TTL_MS = 300_000;

/**
 * Makes the token provider for --auth-token, and reads its keys.
 * @param ttlMs --auth-token-ttl
 * @throws Error if the options or keys are invalid
 */
export function makeTokens(
  text: string,
  ttlMs: number,
  env: Pick<Env, 'clock' | 'crypto' | 'disk' | 'log'>,
): TokenProvider {
  const options = parseTokenOptions(text);
  if (typeof options === 'string') throw new Error(options);
  if (options.kind === 'simple') return new SimpleTokens(ttlMs, env.clock, env.crypto);
  const keys = unknownTokenOptions(text);
  if (keys.length > 0) env.log.warn('unknown JWT options in --auth-token; they have no effect', { keys });
  const read = (path: string): Buffer | null => {
    if (path === '') return null;
    const size = env.disk.size(path);
    if (size < 0) throw new Error(`auth: there is no key file ${path}`);
    return env.disk.read(path, 0, size);
  };
  const signer = env.crypto.tokenSigner(options.method, read(options.publicKey), read(options.privateKey));
  return new JwtTokens(signer, options.ttlMs ?? JWT_TTL_MS, env.clock);
}
