/** Quantities. As in a cluster, being an integer depends on how one was written: `1000m` and `1.0` are none. */
import { isInt64 } from '../../encoding/whole-json.js';
import { parseQuantity, QuantityError } from '../../quantity.js';
import { Failure, Opaque } from '../values.js';
import { ordered } from './kubernetes.js';
import type { Overload } from './overload.js';
import { fn } from './overload.js';

const GIGA = 1_000_000_000n;
/** Longer numbers are capped, as all quantities in objects are. */
const DIGITS_MAX = 300;

class Amount extends Opaque {
  override readonly kind = 'kubernetes.Quantity';
  readonly nanos: bigint;
  /** Power of ten of its last digit; undefined if its digits do not fit an int64. */
  readonly scale: number | undefined;

  constructor(nanos: bigint, scale: number | undefined) {
    super();
    this.nanos = nanos;
    this.scale = scale !== undefined && isInt64(digitsOf(nanos, scale)) ? scale : undefined;
  }
  override equals(other: Opaque): boolean {
    return other instanceof Amount && other.nanos === this.nanos;
  }
}

const digitsOf = (nanos: bigint, scale: number): bigint => nanos / 10n ** BigInt(scale + 9);

function parseAmount(text: string): Amount | Failure {
  const [, sign, given, fraction = '', suffix = ''] = /^([+-]?)0*(\d*)(?:\.(\d*))?(.*)$/s.exec(text)!;
  const whole = given || '0';
  try {
    const { nanos, format } = parseQuantity(text && `${sign}${whole}.${fraction}${suffix}`);
    if (format === 'binary') {
      const isShort = fraction === '' && whole.length + 3 * (1 + 'KMGTPE'.indexOf(suffix[0]!)) <= 14;
      return new Amount(nanos, isShort ? 0 : undefined);
    }
    const power = format === 'exponent' ? Number(suffix.slice(1)) : 3 * 'num kMGTPE'.indexOf(suffix || ' ') - 9;
    const [digits, scale] = [whole + fraction, power - fraction.length];
    if (scale < -9 || digits.length + scale > DIGITS_MAX) return new Amount(nanos, undefined);
    return new Amount(BigInt(sign + digits) * 10n ** BigInt(scale + 9), digits.length <= 18 ? scale : undefined);
  } catch (error) {
    if (error instanceof QuantityError) return new Failure(error.message);
    throw error;
  }
}

function adding(sign: bigint) {
  return (a: Amount, other: Amount | bigint): Amount => {
    const b = typeof other === 'bigint' ? new Amount(other * GIGA, 0) : other;
    const nanos = a.nanos + sign * b.nanos;
    if (a.scale === undefined || b.scale === undefined) return new Amount(nanos, undefined);
    return new Amount(nanos, b.nanos === 0n ? a.scale : a.nanos === 0n ? b.scale : Math.min(a.scale, b.scale));
  };
}

const isWhole = ({ nanos, scale = -9 }: Amount): boolean => scale >= 0 && isInt64(nanos / GIGA);
const signOf = (value: bigint): number => Math.sign(Number(value));

export const quantities: readonly Overload[][] = [
  fn('quantity(string) kubernetes.Quantity', parseAmount),
  fn('isQuantity(string) bool', (text: string) => parseAmount(text) instanceof Amount),
  fn('sign(kubernetes.Quantity) int', ({ nanos }: Amount) => BigInt(signOf(nanos))),
  fn('(kubernetes.Quantity).isInteger() bool', isWhole),
  fn('(kubernetes.Quantity).asInteger() int', (amount: Amount) =>
    isWhole(amount) ? amount.nanos / GIGA : new Failure('cannot convert value to integer'),
  ),
  fn(
    '(kubernetes.Quantity).asApproximateFloat() double',
    ({ nanos, scale = -9 }: Amount) => Number(digitsOf(nanos, scale)) * Number(`1e${scale}`),
  ),
  ...['kubernetes.Quantity', 'int'].flatMap((other) => [
    fn(`(kubernetes.Quantity).add(${other}) kubernetes.Quantity`, adding(1n)),
    fn(`(kubernetes.Quantity).sub(${other}) kubernetes.Quantity`, adding(-1n)),
  ]),
  ...ordered('kubernetes.Quantity', (a: Amount, b: Amount) => signOf(a.nanos - b.nanos)),
];
