/** Hands out the next bytes of a stream, or null at its end. It takes one call at a time. */
export type ByteSource = (done: (err: Error | null, bytes: Buffer | null) => void) => void;

/**
 * Compresses and encrypts the files of a backup as streams. The source of `pack` may reuse its buffer from its next call on, but
 * that of `unpack` may not. A source's errors come out unchanged. A stream that nobody reads any more needs no closing.
 */
export interface Packer {
  /** @param recipients public keys in the age format; without any, the bytes are only compressed */
  pack(source: ByteSource, recipients: readonly string[]): ByteSource;
  /**
   * Fails with the code ERR_NO_IDENTITY if no key fits, and with ERR_UNPACK if the bytes are damaged.
   * @param identities secret keys in the age format; none if the bytes are only compressed
   */
  unpack(source: ByteSource, identities: readonly string[]): ByteSource;
}

/** Returns the lines of a file of age-keygen that should be secret keys. */
export function identitiesIn(text: string): string[] {
  const lines = text.split('\n').map((line) => line.trim());
  return lines.filter((line) => line !== '' && !line.startsWith('#'));
}
