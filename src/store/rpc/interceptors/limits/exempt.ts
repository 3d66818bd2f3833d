import type { AlarmRequest, AuthenticateRequest, RangeRequest, Rpc } from '../../../../base/wire/index.js';
import { AlarmAction, Auth, Health, Keel, KV, Lease, Maintenance } from '../../../../base/wire/index.js';
import type { AuthGuard } from '../../../server/index.js';

/** Keys that `etcdctl endpoint health` and kube-apiserver read as their probes. */
const PROBED_KEYS: readonly string[] = ['health', '/registry/health'];

const EXEMPT_RPCS = new Set<unknown>([Lease.LeaseKeepAlive, ...Object.values(Health), Keel.Limit, Keel.Top]);

/**
 * Whether a call passes every limit. Without renewals a client would lose its keys, and without probes it would be restarted.
 * The operator must be able to log in, and to see and change the limits.
 * @param request null for a stream
 */
export function isExempt(rpc: Rpc, request: unknown, guard: AuthGuard): boolean {
  switch (rpc) {
    case KV.Range: {
      const { key, rangeEnd } = request as RangeRequest;
      return rangeEnd === '' && PROBED_KEYS.includes(key);
    }
    // This is the second call of `etcdctl endpoint health`.
    case Maintenance.Alarm:
      return (request as AlarmRequest).action === AlarmAction.GET;
    case Auth.Authenticate:
      return guard.isRoot((request as AuthenticateRequest).name);
    default:
      return EXEMPT_RPCS.has(rpc);
  }
}
