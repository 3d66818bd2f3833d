import type { KeelClient } from '../keel-client.js';
import type { LeaseId } from '../messages/ops.js';
import { optionsOf } from '../messages/option-names.js';
import { grant, RenewedLease } from '../recipe-parts/renewed-lease.js';
import type { BasicClient } from '../services/basic-client.js';

/** etcd's default for locks and elections. */
const TTL_DEFAULT = 60;

/** Options of Session.open. */
export interface SessionOptions {
  /** Seconds until locks are released if this process dies. Default 60. */
  readonly ttl?: number | undefined;
  /** An existing lease, in place of a new one. */
  readonly lease?: LeaseId | undefined;
}

const readOptions = optionsOf<SessionOptions>(
  'Session.open',
  { ttl: true, lease: true },
  { ttlMs: 'ttl (in seconds)', ttlSeconds: 'ttl', timeout: 'ttl (in seconds)', leaseId: 'lease' },
);

/**
 * A lease for locks and leaderships, renewed while this process lives. When `lost` resolves, other sessions may already
 * hold them.
 */
export class Session<C extends BasicClient = KeelClient> extends RenewedLease<C> {
  /** Grants a lease and keeps it alive. On a namespace, the session's locks and elections lie in that namespace. */
  static async open<C extends BasicClient>(client: C, options: SessionOptions = {}): Promise<Session<C>> {
    options = readOptions(options);
    const ttl = options.ttl ?? TTL_DEFAULT;
    const origin = new Error();
    return new Session(client, options.lease ?? (await grant(client, ttl)), ttl, origin);
  }
}
