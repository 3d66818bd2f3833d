import type { Format } from './names.js';

/** A key of a file. */
export interface Entry {
  /** The key's bytes as Latin-1. */
  readonly key: string;
  readonly value: Buffer;
  readonly line: number;
  /** Whether the key had a lease where it came from. */
  readonly isLeased: boolean;
}

/** A fault of the file. The command adds the file's name. */
export class InputError extends Error {
  /** A format that the file may have instead. The reader advises it only if the file can be read that way. */
  readonly otherFormat: Format | undefined;

  constructor(line: number, cause: string, otherFormat?: Format) {
    super(`line ${line}: ${cause}`);
    this.otherFormat = otherFormat;
  }
}

const LONE_SURROGATE = /\p{Surrogate}/u;

/** Encodes text as UTF-8. Node would silently turn a lone surrogate into U+FFFD. */
export function utf8Bytes(text: string, line: number): Buffer {
  if (LONE_SURROGATE.test(text)) throw new InputError(line, 'a text has a lone surrogate, which UTF-8 cannot store');
  return Buffer.from(text);
}
