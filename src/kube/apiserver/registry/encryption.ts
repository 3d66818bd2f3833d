/**
 * Encryption of stored values, in kube-apiserver's format: `k8s:enc:<provider>:v1:<key name>:`, then
 *   aesgcm: nonce (12 bytes), ciphertext, tag (16 bytes); the value's key in the store is authenticated with it
 *   aescbc: initialisation vector (16 bytes), ciphertext with PKCS #7 padding
 */
import type { CipherGCMTypes } from 'node:crypto';
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';

const ENCRYPTED = Buffer.from('k8s:enc:');
const [NONCE_BYTES, TAG_BYTES, BLOCK_BYTES] = [12, 16, 16];

/** A provider with one of its keys. */
export interface Provider {
  /** Whether a stored value claims to come from this provider. */
  wrote(stored: Buffer): boolean;
  encrypt(plain: Buffer, key: string): Buffer;
  /** @throws Error if the value is damaged, or the secret is another */
  decrypt(stored: Buffer, key: string): Buffer;
}

const startsWith = (bytes: Buffer, start: Buffer): boolean =>
  bytes.length >= start.length && start.compare(bytes, 0, start.length) === 0;

export const IDENTITY: Provider = {
  wrote: (stored) => !startsWith(stored, ENCRYPTED),
  encrypt: (plain) => plain,
  decrypt: (stored) => stored,
};

/** @param secret 16, 24 or 32 bytes */
export function aesProvider(provider: 'aesgcm' | 'aescbc', name: string, secret: Buffer): Provider {
  const prefix = Buffer.from(`${ENCRYPTED}${provider}:v1:${name}:`);
  const isGcm = provider === 'aesgcm';
  const algorithm = `aes-${secret.length * 8}-${provider.slice(3)}` as CipherGCMTypes;
  const start = prefix.length + (isGcm ? NONCE_BYTES : BLOCK_BYTES);
  return {
    wrote: (stored) => startsWith(stored, prefix),
    encrypt(plain, key) {
      const iv = randomBytes(start - prefix.length);
      const cipher = createCipheriv(algorithm, secret, iv);
      if (isGcm) cipher.setAAD(Buffer.from(key));
      return Buffer.concat([prefix, iv, cipher.update(plain), cipher.final(), ...(isGcm ? [cipher.getAuthTag()] : [])]);
    },
    decrypt(stored, key) {
      const end = stored.length - (isGcm ? TAG_BYTES : 0);
      if (end < start) throw new Error('the value is too short');
      const decipher = createDecipheriv(algorithm, secret, stored.subarray(prefix.length, start));
      if (isGcm) decipher.setAAD(Buffer.from(key)).setAuthTag(stored.subarray(end));
      return Buffer.concat([decipher.update(stored.subarray(start, end)), decipher.final()]);
    },
  };
}

const NOT_ENCRYPTED =
  'it is not encrypted, and the list of providers lacks identity; ' +
  'add "- identity: {}" to the file of --encryption-provider-config, or else to pki/encryption.yaml in the data directory';

/** Providers of one resource: the first writes, and all read. */
export class Encryption {
  static readonly NONE = new Encryption([IDENTITY]);
  readonly #providers: readonly Provider[];

  constructor(providers: readonly Provider[]) {
    this.#providers = providers;
  }

  encrypt(plain: Buffer, key: string): Buffer {
    return this.#providers[0]!.encrypt(plain, key);
  }

  /** @throws Error that names the way out */
  decrypt(stored: Buffer, key: string): Buffer {
    return this.#open(stored, key).plain;
  }

  /** Whether another provider or key than the first wrote the value, so that an update must write it again. */
  isStale(stored: Buffer, key: string): boolean {
    return this.#providers.length > 1 && this.#open(stored, key).provider !== this.#providers[0];
  }

  #open(stored: Buffer, key: string): { plain: Buffer; provider: Provider } {
    let hasKey = false;
    for (const provider of this.#providers) {
      if (!provider.wrote(stored)) continue;
      hasKey = true;
      try {
        return { plain: provider.decrypt(stored, key), provider };
      } catch {
        // A later key may have the same name.
      }
    }
    if (IDENTITY.wrote(stored)) throw new Error(NOT_ENCRYPTED);
    const [, provider, name] = /^k8s:enc:(\w+):\w+:([ -9;-~]*):/.exec(stored.toString('latin1', 0, 256)) ?? [];
    const problem = hasKey ? 'has another secret for it, or the value is damaged' : 'lacks it';
    throw new Error(`it is encrypted with the ${provider} key "${name}", and --encryption-provider-config ${problem}`);
  }
}

/** Finds the providers of a resource. @param group empty for core */
export type EncryptionOf = (group: string, plural: string) => Encryption;
