/** What the typed views make of stored keys. */
import { KeelError } from '../errors.js';
import type { KeyValue } from '../messages/results.js';
import type { Format } from './formats.js';

/** The option of listings, watches and histories that lets them go on after a value that does not fit. */
export interface InvalidOptions {
  /** Gets the ERR_INVALID_VALUE of each value that does not fit, which is then left out. Without it, the call fails. */
  readonly onInvalid?: ((error: KeelError) => void) | undefined;
}

/** One write or deletion of a key. */
export interface Change<T> {
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: T | undefined;
  readonly revision: number;
}

/** @throws KeelError ERR_INVALID_VALUE, with the key and its revision */
export async function decodeStored<T>(format: Format<T, never>, { key, value, modRevision }: KeyValue): Promise<T> {
  try {
    return await format.decode(key, value);
  } catch (err) {
    if (!(err instanceof KeelError)) throw err;
    throw err.with({ key: `${key}`, modRevision });
  }
}

/** Stands for a value that `onInvalid` has got. */
export const LEFT_OUT = Symbol('left out');

export async function decodeListed<T>(
  format: Format<T, never>,
  kv: KeyValue,
  onInvalid: InvalidOptions['onInvalid'],
): Promise<T | typeof LEFT_OUT> {
  try {
    return await decodeStored(format, kv);
  } catch (err) {
    if (onInvalid === undefined || !(err instanceof KeelError)) throw err;
    await onInvalid(err);
    return LEFT_OUT;
  }
}
