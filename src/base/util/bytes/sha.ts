import { createHash, createHmac } from 'node:crypto';

/** SHA-1 of the concatenated parts: 20 bytes. etcd derives member and cluster ids with it. */
export function sha1(...parts: (Buffer | string)[]): Buffer {
  const hash = createHash('sha1');
  for (const part of parts) hash.update(part);
  return hash.digest();
}

export function hmacSha256(key: Buffer, text: string): Buffer {
  return createHmac('sha256', key).update(text).digest();
}

/** Incremental SHA-256. */
export class Sha256 {
  readonly #hash = createHash('sha256');

  update(chunk: Buffer): void {
    this.#hash.update(chunk);
  }

  /** @returns 32 bytes. No call may follow. */
  digest(): Buffer {
    return this.#hash.digest();
  }
}

/** SHA-256 of the concatenated parts: 32 bytes. */
export function sha256(...parts: (Buffer | string)[]): Buffer {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest();
}
