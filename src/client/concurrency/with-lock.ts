import type { BasicClient } from '../basic-client.js';
import type { Bytes } from '../bytes.js';
import { wrongType } from '../encode.js';
import type { Compare } from '../ops.js';
import { optionsOf } from '../option-names.js';
import { grant, RenewedLease, sessionExpired } from '../renewed-lease.js';
import { following } from '../waits.js';
import { Place, queuePrefix } from './queue-place.js';

/** Long enough for an election and a change of member, short enough to wait out after a crash. */
const TTL_DEFAULT = 15;

/** A lock or leadership, as its function gets it. */
export interface HeldLock {
  /** Fires when the lock is lost, and with the signal in the options. */
  readonly signal: AbortSignal;
  /** Fencing token: greater than that of every earlier holder of the lock. */
  readonly token: number;
  /** Condition for a transaction that must only run while the lock is held. */
  isHeld(): Compare;
}

/** Options of withLock and withLeadership. */
export interface LockOptions {
  /** Seconds until the lock is released if this process dies. Default 15. */
  readonly ttl?: number;
  /** Ends the wait for the lock with ERR_CANCELED; once it is held, the function's signal fires. */
  readonly signal?: AbortSignal;
}

const TIMEOUT = 'signal: AbortSignal.timeout(ms)';
const checkOptions = optionsOf<LockOptions>(
  'withLock',
  { ttl: true, signal: true },
  { ttlMs: 'ttl (in seconds)', ttlSeconds: 'ttl', abortSignal: 'signal', timeout: TIMEOUT, timeoutMs: TIMEOUT },
);

/** Each call has a lease of its own, so that tasks queue like programs, and one revoke undoes all that the call did. */
export async function withLock<R>(
  client: BasicClient,
  name: Bytes,
  value: Bytes,
  work: (lock: HeldLock) => R | Promise<R>,
  options: LockOptions = {},
): Promise<R> {
  if (typeof work !== 'function') throw wrongType('the work under a lock', 'a function', work);
  checkOptions(options);
  const { ttl = TTL_DEFAULT, signal } = options;
  const prefix = queuePrefix(name);
  const session = new RenewedLease(client, await grant(client, ttl, signal), ttl);
  const place = new Place(session, prefix);
  const lost = following(session.signal);
  const stop = following(lost.signal, signal);
  try {
    await place.take({ value, signal });
    await session.confirmed;
    lost.signal.throwIfAborted();
    // A lock that cannot be watched counts as lost too.
    const onGone = (cause: unknown) => lost.signal.aborted || lost.abort(sessionExpired(cause));
    place.gone(lost.signal).then(onGone, onGone);
    const result = await work({ signal: stop.signal, token: place.revision, isHeld: () => place.isOurs() });
    lost.signal.throwIfAborted();
    return result;
  } catch (err) {
    throw lost.signal.aborted && (err as Error | null)?.name === 'AbortError' ? lost.signal.reason : err;
  } finally {
    // A session that was lost may have no member to talk to, and its caller should not wait for one.
    const wasAlive = session.alive;
    const closed = session.close();
    if (wasAlive) await closed;
  }
}
