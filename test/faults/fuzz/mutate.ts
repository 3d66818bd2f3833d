import { Rng } from '../../../src/base/util/rng.js';

/** Mutations do not grow an input beyond this. */
export const INPUT_BYTES_MAX = 1 << 20;

const BOUNDARIES = [0n, 7n, 8n, 14n, 15n, 16n, 24n, 28n, 30n, 31n, 32n, 53n, 63n, 64n].flatMap((bits) =>
  [-1n, 0n, 1n].map((step) => BigInt.asUintN(64, (1n << bits) + step)),
);
const NUMBER_TEXTS = [...BOUNDARIES.map(String), '-1', '-0', '-9223372036854775809', '1e400', '1e-400', '0x7f', '0.5'];

/** Changes inputs without knowing their format. */
export class Mutator {
  readonly #rng: Rng;
  readonly #words: readonly Buffer[];

  constructor(seed: number, words: readonly string[] = []) {
    this.#rng = new Rng(seed);
    this.#words = words.map((word) => Buffer.from(word));
  }

  /** Returns an integer in [0, n), or 0 if there is none. */
  below(n: number): number {
    return n <= 1 ? 0 : this.#rng.below(n);
  }

  pick<T>(list: readonly T[]): T {
    return list[this.below(list.length)]!;
  }

  /** Returns a copy of the input with one to four changes. @param other gives the slices to splice in */
  mutate(input: Buffer, other: Buffer): Buffer {
    let bytes: Buffer = Buffer.from(input);
    for (let n = this.pick([1, 1, 1, 2, 2, 4]); n > 0; n--) bytes = this.#change(bytes, other);
    return bytes.subarray(0, Math.max(INPUT_BYTES_MAX, input.length));
  }

  #change(bytes: Buffer, other: Buffer): Buffer {
    const at = this.below(bytes.length);
    const span = this.#size(bytes.length - at);
    const replace = (count: number, ...parts: Buffer[]): Buffer =>
      Buffer.concat([bytes.subarray(0, at), ...parts, bytes.subarray(at + count)]);
    switch (this.below(12)) {
      case 0:
      case 1:
        return replace(1, Buffer.of((bytes[at] ?? 0) ^ (1 << this.below(8))));
      case 2:
        return replace(1, Buffer.of(this.pick([this.below(256), (bytes[at] ?? 0) + 1, (bytes[at] ?? 0) - 1])));
      case 3: {
        const integer = this.#integer();
        return replace(integer.length, integer);
      }
      case 4:
        return replace(1, varint(this.pick(BOUNDARIES)));
      case 5: {
        const digits = /\d+/.exec(bytes.toString('latin1', at, at + 256));
        const number = Buffer.from(this.pick(NUMBER_TEXTS));
        if (digits === null) return replace(0, number);
        return replace(digits.index + digits[0].length, bytes.subarray(at, at + digits.index), number);
      }
      case 6:
        return replace(this.pick([span, span, bytes.length]));
      case 7: {
        const from = this.below(other.length);
        const slice = other.subarray(from, from + this.#size(other.length - from));
        return replace(this.pick([0, slice.length, span]), slice);
      }
      case 8:
        return replace(0, this.#repeat(bytes.subarray(at, at + span)));
      case 9:
        return replace(0, this.#repeat(this.#word()));
      default:
        return replace(this.pick([0, span]), this.#word());
    }
  }

  /** Returns a size in [1, max], in which each power of two is as likely as any other. */
  #size(max: number): number {
    return Math.max(1, Math.floor((max + 1) ** (this.below(4096) / 4096)));
  }

  /** Repeats a slice for length and depth, mostly a few times, so that long inputs do not take all the time. */
  #repeat(slice: Buffer): Buffer {
    if (slice.length === 0) return slice;
    const room = this.below(8) === 0 ? INPUT_BYTES_MAX : 1024;
    return Buffer.alloc(slice.length * this.#size(room / slice.length), slice);
  }

  #word(): Buffer {
    return this.#words.length > 0 ? this.pick(this.#words) : Buffer.of(this.below(256));
  }

  #integer(): Buffer {
    const all = Buffer.alloc(8);
    all.writeBigUInt64LE(this.pick(BOUNDARIES));
    const bytes = all.subarray(0, this.pick([1, 2, 3, 4, 4, 8]));
    return this.below(2) === 0 ? bytes : bytes.reverse();
  }
}

export function varint(value: bigint | number): Buffer {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, BigInt(value));
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Buffer.from([...bytes, Number(rest)]);
}
