import fc from 'fast-check';

/**
 * Inputs of formats with lengths or checksums are lists of parts, with this between them. The target adds lengths and
 * checksums, so that a mutation inside a part reaches the parser behind them.
 */
export const SEPARATOR = '\n~~\n';

/** First byte of a part that the target passes on without length or checksum. */
export const RAW = 0xff;

export function joinParts(parts: readonly Buffer[]): Buffer {
  return Buffer.concat(parts.flatMap((part, i) => (i === 0 ? [part] : [Buffer.from(SEPARATOR), part])));
}

/** @param max further parts are dropped, where each costs the target much more than its bytes */
export function splitParts(input: Buffer, max = 10_000): Buffer[] {
  const parts: Buffer[] = [];
  for (let at = 0; at <= input.length && parts.length < max; ) {
    const found = input.indexOf(SEPARATOR, at);
    const end = found < 0 ? input.length : found;
    parts.push(input.subarray(at, end));
    at = end + SEPARATOR.length;
  }
  return parts;
}

/** Makes a part from bytes and what follows them. */
export function part(head: number | readonly number[], ...rest: readonly (Buffer | string)[]): Buffer {
  return Buffer.concat([Buffer.from([head].flat()), ...rest.map((bytes) => Buffer.from(bytes))]);
}

/** Cuts bytes into the chunks of a socket, whose size follows from their length: from one byte to all at once. */
export function chunksOf(bytes: Buffer): Buffer[] {
  const size = Math.max([1, 3, 17, 1000, 65_536][bytes.length % 5]!, bytes.length >> 14);
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) => bytes.subarray(i * size, (i + 1) * size));
}

export function bytes(maxLength = 40): fc.Arbitrary<Buffer> {
  return fc.uint8Array({ maxLength, size: 'max' }).map((array) => Buffer.from(array));
}

/** Picks from the first arbitrary, and one time in `n` from the second. */
export function mostly<A, B>(usual: fc.Arbitrary<A>, rare: fc.Arbitrary<B>, n = 10): fc.Arbitrary<A | B> {
  return fc.oneof({ weight: n - 1, arbitrary: usual }, { weight: 1, arbitrary: rare });
}

/** Picks evenly, where fast-check would prefer the first and the last. */
export function anyOf<T>(values: readonly T[]): fc.Arbitrary<T> {
  return fc.noBias(fc.constantFrom(...values));
}

/** Runs a parser. @returns false if it throws its declared error */
export function accepts(declared: abstract new (...args: never[]) => Error, parse: () => void): boolean {
  try {
    parse();
    return true;
  } catch (err) {
    if (err instanceof declared) return false;
    throw err;
  }
}
