/** Checks amounts against a LimitRange and words the refusals. Source: Kubernetes limit ranges. */
import type { Quantity } from '../../api/quantity.js';
import { compareQuantities, formatQuantity, quantityMillis } from '../../api/quantity.js';
import type { Amounts } from '../../api/resource-amounts.js';

/** Limit for one resource. Its type is `Container`, `Pod` or `PersistentVolumeClaim`. */
interface Bound {
  readonly type: string;
  readonly resource: string;
  readonly enforced: Quantity;
}

const VERDICTS = { minimum: -1, maximum: 1 } as const;

/**
 * Checks that amounts are not below the minimum or above the maximum.
 * @param amounts by their names in the refusal: `request`, `limit`. The first one must be specified
 */
export function outOfRange(
  { type, resource, enforced }: Bound,
  which: keyof typeof VERDICTS,
  amounts: Readonly<Record<string, Amounts>>,
): string | null {
  const text = `${which} ${resource} usage per ${type} is ${formatQuantity(enforced)}`;
  const found = Object.entries(amounts).map(([name, list]) => [name, list.get(resource)] as const);
  if (found[0]?.[1] === undefined) return `${text}.  No ${found[0]?.[0]} is specified`;
  for (const [name, amount] of found) {
    if (amount === undefined || Math.sign(compareQuantities(amount, enforced)) !== VERDICTS[which]) continue;
    return `${text}, but ${name} is ${formatQuantity(amount)}`;
  }
  return null;
}

export function aboveRatio(bound: Bound, requests: Amounts, limits: Amounts): string | null {
  const request = requests.get(bound.resource);
  const limit = limits.get(bound.resource);
  const text = `${bound.resource} max limit to request ratio per ${bound.type} is ${formatQuantity(bound.enforced)}`;
  if (request === undefined || request.nanos === 0n) return `${text}, but no request is specified or request is 0`;
  if (limit === undefined || limit.nanos === 0n) return `${text}, but no limit is specified or limit is 0`;
  const ratio = Number(limit.nanos) / Number(request.nanos);
  return ratio * 1000 > Number(quantityMillis(bound.enforced))
    ? `${text}, but provided ratio is ${ratio.toFixed(6)}`
    : null;
}
