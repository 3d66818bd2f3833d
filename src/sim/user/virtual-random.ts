/** Node's random functions on the seed of a process. */
import type { Rng } from '../../base/util/rng.js';

export function uuidOf(rng: Rng): string {
  const digit = (place: string): string => (place === 'y' ? rng.between(8, 11) : rng.below(16)).toString(16);
  return 'xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx'.replace(/[xy]/g, digit);
}

/** Returns a number from 0 to less than 1, as `Math.random` does. */
export function fractionOf(rng: Rng): number {
  return (rng.u32() * 2 ** 21 + (rng.u32() >>> 11)) / 2 ** 53;
}

/** `crypto.randomFillSync`, whose offset and size count elements. */
export function fill(rng: Rng, target: ArrayBufferView | ArrayBuffer, offset = 0, size?: number): unknown {
  const bytes = ArrayBuffer.isView(target)
    ? new Uint8Array(target.buffer, target.byteOffset, target.byteLength)
    : new Uint8Array(target);
  const width: number = Reflect.get(target, 'BYTES_PER_ELEMENT') ?? 1;
  rng.fill(bytes.subarray(offset * width, size === undefined ? undefined : (offset + size) * width));
  return target;
}

/** `crypto.randomInt`, with or without its minimum. */
export function intOf(rng: Rng, first: number, second?: number): number {
  const [min, max] = second === undefined ? [0, first] : [first, second];
  return min + Math.floor(fractionOf(rng) * (max - min));
}
