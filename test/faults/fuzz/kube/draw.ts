/** Building blocks of the generators: choices, and the names, texts and numbers that parsers get wrong. */
import fc from 'fast-check';
import { ApiError } from '../../../../src/kube/api/api-error.js';
import type { Loose } from '../../../../src/kube/api/object.js';

const NAMES = 'a b c name app cpu constructor toString valueOf prototype length toJSON then $patch a.b a/b 0'.split(
  ' ',
);
const ODD_TEXTS = ['', ' ', '\0', '\n', '\ud800', '\u{1f600}', 'İ\u202e', '%', '%s', '..', '*', '"', '\\', '__proto__'];
const NUMBERS = [0, 1, 2, 3, -1, 80, 65536, 2 ** 31 - 1];
const WIDE_NUMBERS = [2 ** 31, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)];
const ODD_NUMBERS = [0.5, 1e21, 1e308, 5e-324, 2n ** 63n, 2n ** 64n];

/** Choices from a stream of numbers. Recursive formats are shorter to write, and quicker, so than with combinators. */
export class Draw {
  readonly #numbers: Iterator<number>;
  /** Whether the one long or deep part of this input is still to come. */
  #mayGrow: boolean;

  constructor(numbers: Iterator<number>) {
    this.#numbers = numbers;
    this.#mayGrow = this.oneIn(10);
  }

  below(bound: number): number {
    return this.#numbers.next().value % bound;
  }

  oneIn(times: number): boolean {
    return this.below(times) === 0;
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)]!;
  }

  /** Calls one of the functions. */
  either<T>(...choices: (() => T)[]): T {
    return this.pick(choices)();
  }

  some<T>(most: number, make: (i: number) => T): T[] {
    return Array.from({ length: this.below(most + 1) }, (_, i) => make(i));
  }

  /** Mostly 1; for at most one part of an input, up to `most`. */
  times(most: number): number {
    if (!this.#mayGrow || !this.oneIn(4)) return 1;
    this.#mayGrow = false;
    return Math.ceil(most / this.pick([1, 1, 3, 30]));
  }

  /** The text, at times repeated up to about `bytes`. */
  long(text: string, bytes = 500_000): string {
    return text.repeat(this.times(bytes / (text.length + 1)));
  }

  name(): string {
    return this.oneIn(12) ? this.text() : this.pick(NAMES);
  }

  text(): string {
    return this.long(this.pick(this.oneIn(2) ? NAMES : ODD_TEXTS));
  }

  integer(bits: 32 | 64): number | bigint {
    return this.pick(bits === 64 && this.oneIn(2) ? WIDE_NUMBERS : NUMBERS);
  }

  /** Any JSON value. */
  json(depth = 3): Loose {
    const field = () => [this.name(), this.json(depth - 1)];
    switch (this.below(depth > 0 ? 9 : 5)) {
      case 0:
        return this.pick([null, true, false]);
      case 1:
        return this.integer(64);
      case 2:
        return this.pick(ODD_NUMBERS);
      case 3:
      case 4:
        return this.text();
      case 5:
        return new Array(this.times(150_000)).fill(this.pick([0, '', {}, [], null]));
      case 6:
        return this.some(3, () => this.json(depth - 1));
      case 7:
        return Object.fromEntries(this.some(3, field));
      default: {
        let value = this.json(0);
        for (let left = this.times(490); left > 0; left--) value = { a: value };
        return value;
      }
    }
  }
}

export function drawn(make: (draw: Draw) => string | Buffer): fc.Arbitrary<Buffer> {
  return fc.noBias(fc.infiniteStream(fc.nat())).map((numbers) => Buffer.from(make(new Draw(numbers))));
}

type ErrorClass = abstract new (...args: never[]) => Error;

/** Throws the error again unless it is an ApiError below 500, or exactly of one of these classes. */
export function declared(error: unknown, ...classes: ErrorClass[]): false {
  if (error instanceof ApiError ? error.code < 500 : classes.includes((error as Error).constructor as ErrorClass)) {
    return false;
  }
  throw error;
}
