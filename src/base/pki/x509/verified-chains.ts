import type { Certificate } from './parse.js';

/** Total size of the presented chains in one cache, in bytes. That is a few hundred ordinary chains. */
export const CHAIN_BYTES_MAX = 512 * 1024;

/** Unix time in ms at which certificates must be valid; null if their validity periods do not count. */
export type Now = number | null;

/** The result of a successful verification. Both lists begin with the leaf. */
export interface Verified {
  readonly presented: readonly Certificate[];
  /** The path from the leaf to a trusted certificate. */
  readonly chain: readonly Certificate[];
}

/** @returns a key that has every byte of the certificates. DER states its own length, so they need no separator. */
export function keyOf(usage: string, presented: readonly Buffer[]): string {
  return usage + Buffer.concat(presented).toString('latin1');
}

/** Caches the successful verifications of one set of CAs. When it is full, it evicts the least recently used. */
export class VerifiedChains {
  readonly #entries = new Map<string, Verified>();
  #bytes = 0;

  /** @returns the cached result, if every certificate of its chain, the CA included, is valid at `now` */
  get(key: string, now: Now): Verified | undefined {
    const entry = this.#entries.get(key);
    if (!entry?.chain.every(({ notBefore, notAfter }) => now === null || (notBefore <= now && now <= notAfter)))
      return undefined;
    this.set(key, entry);
    return entry;
  }

  set(key: string, entry: Verified): void {
    this.#delete(key);
    this.#entries.set(key, entry);
    this.#bytes += key.length;
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= CHAIN_BYTES_MAX) break;
      this.#delete(oldest);
    }
  }

  #delete(key: string): void {
    if (this.#entries.delete(key)) this.#bytes -= key.length;
  }
}
