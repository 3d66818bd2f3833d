/** Attempts of writes that fail for their client, and are applied later, as when a slow follower forwards them to the leader. */
import { KV, Lease } from '../../../src/base/wire/index.js';
import type { CallOptions } from '../../../src/client/core/transport.js';
import type { Dialer } from '../../../src/client/index.js';
import { GrpcCode } from '../../../src/client/index.js';

/** The rpcs with which the recipes repeat their writes. */
const REPEATED_PATHS = [KV.Txn.path, Lease.LeaseGrant.path, Lease.LeaseRevoke.path];
const TIMED_OUT = { code: GrpcCode.UNAVAILABLE, message: 'etcdserver: request timed out', sent: true };

export interface Attempt {
  readonly path: string;
  readonly request: Buffer;
  readonly options: CallOptions;
}

/** @param holdsBack returns true if it has taken the attempt, which then fails without being sent */
export function withLateAttempts(
  dialer: Dialer,
  soon: (fn: () => void) => void,
  holdsBack: (attempt: Attempt) => boolean,
): Dialer {
  const dial: Dialer['dial'] = (endpoint) => {
    const connection = dialer.dial(endpoint);
    return {
      close: () => connection.close(),
      stream: (path, options, handlers) => connection.stream(path, options, handlers),
      unary(path, request, options, done) {
        const isHeld = REPEATED_PATHS.includes(path) && holdsBack({ path, request, options });
        if (!isHeld) return connection.unary(path, request, options, done);
        let isCanceled = false;
        soon(() => isCanceled || done(TIMED_OUT, null));
        return { cancel: () => (isCanceled = true) };
      },
    };
  };
  return { dial };
}
