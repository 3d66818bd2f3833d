import type { AlarmRequest, AuthenticateRequest, RangeRequest, Rpc } from '../../../../base/wire/index.js';
import { AlarmAction, Auth, Health, Keel, KV, Lease, Maintenance } from '../../../../base/wire/index.js';
import type { AuthGuard } from '../../../server/index.js';

/** `etcdctl endpoint health` reads the key `health`, and kube-apiserver reads it below its --etcd-prefix. */
const isProbed = (key: string): boolean => key === 'health' || (key.startsWith('/') && key.endsWith('/health'));

const EXEMPT_RPCS = new Set<unknown>([
  Lease.LeaseKeepAlive,
  ...Object.values(Health),
  Keel.Limit,
  Keel.Quota,
  Keel.Top,
]);

/**
 * Whether a call is exempt from all limits. Lease renewals are, or the client would lose its keys. Health probes are, or a supervisor
 * would restart the process that fails them. The operator must also be able to log in, and to see and change limits and quotas.
 * @param request null for a stream
 */
export function isExempt(rpc: Rpc, request: unknown, guard: AuthGuard): boolean {
  switch (rpc) {
    case KV.Range: {
      const { key, rangeEnd } = request as RangeRequest;
      return rangeEnd === '' && isProbed(key);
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
