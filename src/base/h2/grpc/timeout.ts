import { quoteLatin1 } from '../../go/quote.js';

/** ms per unit of grpc-timeout. */
const UNITS: Readonly<Record<string, number>> = { n: 1e-6, u: 1e-3, m: 1, S: 1_000, M: 60_000, H: 3_600_000 };
/** Longest timeout. No server runs so long, and sums of it stay exact. */
const TIMEOUT_MS_MAX = 1e12;

/**
 * Reads grpc-timeout: at most eight digits and a unit.
 * @returns ms, or the error text of gRPC for Go
 */
export function decodeTimeout(text: string): number | string {
  if (text.length < 2) return `transport: timeout string is too short: ${quoteLatin1(text)}`;
  if (text.length > 9) return `transport: timeout string is too long: ${quoteLatin1(text)}`;
  const unit = UNITS[text.charAt(text.length - 1)];
  if (unit === undefined) return `transport: timeout unit is not recognized: ${quoteLatin1(text)}`;
  const digits = text.slice(0, -1);
  if (!/^\d+$/.test(digits)) return `strconv.ParseUint: parsing ${quoteLatin1(digits)}: invalid syntax`;
  return Math.min(Number(digits) * unit, TIMEOUT_MS_MAX);
}
