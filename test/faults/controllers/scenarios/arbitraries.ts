/** Short names for the arbitraries of fast-check, which shrinks each choice towards its first value. */
import fc from 'fast-check';

export type Drawn<A> = A extends fc.Arbitrary<infer T> ? T : never;

export const among = <const T>(...values: T[]): fc.Arbitrary<T> => fc.constantFrom(...values);
export const between = (min: number, max: number) => fc.integer({ min, max });
export const weighted = <T>(weight: number, arbitrary: fc.Arbitrary<T>) => ({ weight, arbitrary });
