import { RangeRequest } from '../../base/wire/index.js';
import { cannotServe, GrpcCode } from './status.js';
import type { Call, Connection } from './transport.js';

const TIMEOUT_MS = 3000;

/** A healthy member has reached its leader, and has applied all that was committed before the check began. */
export type Health = 'healthy' | 'cannot serve' | 'silent' | 'unreachable';

/**
 * Makes the linearizable read that `etcdctl endpoint health` makes. A member refuses it for want of a user only after it has
 * reached its leader, so the check needs no token.
 */
export function checkHealth(connection: Connection, done: (health: Health) => void): Call {
  const request = RangeRequest.encode({ key: 'health', countOnly: true });
  const options = { timeoutMs: TIMEOUT_MS, metadata: { hasleader: 'true' } };
  return connection.unary('/etcdserverpb.KV/Range', request, options, (status) => {
    if (!status.sent) done('unreachable');
    else if (status.code === GrpcCode.DEADLINE_EXCEEDED) done('silent');
    else done(cannotServe(status) ? 'cannot serve' : 'healthy');
  });
}
