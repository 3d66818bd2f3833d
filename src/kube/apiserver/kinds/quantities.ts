/** Arithmetic on resource quantities for validation and tables. */
import { parseQuantity, QuantityError } from '../../api/quantity.js';
import type { Field } from './field.js';
import { NOT_NEGATIVE } from './field.js';

const NANO = 1_000_000_000n;

/** Value in units of 10^-9. 0 for an invalid quantity, which decoding has refused already. */
export function nanosOf(quantity: string | undefined): bigint {
  try {
    return parseQuantity(String(quantity ?? '0')).nanos;
  } catch (error) {
    if (error instanceof QuantityError) return 0n;
    throw error;
  }
}

/** Compares two quantities. @returns a number < 0, 0 or > 0 */
export function compareQuantities(a: string, b: string): number {
  const difference = nanosOf(a) - nanosOf(b);
  return difference < 0n ? -1 : difference > 0n ? 1 : 0;
}

export function isWhole(quantity: string | undefined): boolean {
  return nanosOf(quantity) % NANO === 0n;
}

/** `100m` of memory was probably meant as 100Mi. */
export function warnOfFraction(bytes: Field<string | undefined>): void {
  if (bytes.value === undefined || isWhole(bytes.value)) return;
  bytes.warn(`fractional byte value "${bytes.value}" is invalid, must be an integer`);
}

export function validateNotNegative(quantity: Field<string | undefined>): void {
  if (nanosOf(quantity.value) < 0n) quantity.invalid(NOT_NEGATIVE);
}
