import { InternalKind } from '../../../base/wire/index.js';
import type { ServerError } from '../errors.js';
import { refusal } from '../errors.js';
import type { Alarms } from './alarms.js';

const REFUSED_WHEN_CORRUPT: ReadonlySet<number> = new Set([
  InternalKind.PUT,
  InternalKind.DELETE_RANGE,
  InternalKind.TXN,
  InternalKind.COMPACTION,
  InternalKind.LEASE_GRANT,
  InternalKind.LEASE_REVOKE,
]);

/**
 * Returns the error if an active alarm forbids the request that is about to be applied. Depends on replicated state
 * alone, so that every member refuses the same requests.
 * @param cost bytes that the request may add to the database (state/quota.ts); 0 if it puts nothing
 */
export function alarmRefusal(alarms: Alarms, kind: number, cost: number): ServerError | null {
  if (alarms.corrupt && REFUSED_WHEN_CORRUPT.has(kind)) return refusal('ERR_CORRUPT');
  if (alarms.noSpace && cost > 0) return refusal('ERR_NO_SPACE');
  return null;
}
