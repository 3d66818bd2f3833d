import type { KeelError } from '../errors.js';
import { wrongType } from '../messages/encode.js';
import type { Compare } from '../messages/ops.js';
import { optionsOf } from '../messages/option-names.js';
import type { RenewedLease } from '../recipe-parts/renewed-lease.js';
import { sessionExpired } from '../recipe-parts/renewed-lease.js';
import { following, hasCode } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import { acquire } from './acquire.js';
import type { LockTarget } from './lock-target.js';
import type { Place } from './queue-place.js';

/** Long enough for an election and a change of member, short enough to wait out after a crash. */
const TTL_DEFAULT = 15;

/** A lock, a leadership or a slot of a semaphore, as its function gets it. */
export interface HeldLock {
  /** Fires when the lock is lost, when the client closes, and with the signal in the options. It does not fire when the lock is released. */
  readonly signal: AbortSignal;
  /** Fencing token: greater than that of every earlier holder of the lock. For a semaphore, it gives the order of arrival. */
  readonly token: number;
  /** Condition for a transaction, or `guard` of a write, that must only run while the lock is held. */
  guard(): Compare;
}

/** Options of withLock, withLeadership and withSemaphore. */
export interface LockOptions {
  /** Seconds until the lock is released if this process dies. Default 15. */
  readonly ttl?: number | undefined;
  /** Longest wait for the lock, after which the call fails with ERR_LOCKED; 0 takes only a free lock. Default: no limit. */
  readonly waitMs?: number | undefined;
  /** Ends the wait for the lock with ERR_CANCELED; once it is held, the function's signal fires. */
  readonly signal?: AbortSignal | undefined;
}

const readOptions = optionsOf<LockOptions>(
  'withLock',
  { ttl: true, waitMs: true, signal: true },
  {
    ttlMs: 'ttl (in seconds)',
    ttlSeconds: 'ttl',
    abortSignal: 'signal',
    timeout: 'waitMs',
    timeoutMs: 'waitMs',
    wait: 'waitMs',
    ifAvailable: 'waitMs: 0',
  },
);

/** A closing client waits for the whole call, since the lock is released only after the function has ended. */
export function withLock<R>(...args: Parameters<typeof runUnderLock<R>>): Promise<R> {
  return args[0].caller.shutdown.awaits(() => runUnderLock(...args));
}

async function runUnderLock<R>(
  client: BasicClient,
  target: LockTarget,
  work: (lock: HeldLock) => R | Promise<R>,
  options: LockOptions = {},
): Promise<R> {
  if (typeof work !== 'function') throw wrongType('the work under a lock', 'a function', work);
  options = readOptions(options);
  const { ttl = TTL_DEFAULT, waitMs = Number.POSITIVE_INFINITY, signal } = options;
  const origin = new Error();
  const [session, place] = await acquire(client, { target, ttl, waitMs, signal, origin });

  const lost = following(session.signal);
  const stop = following(lost.signal, signal);
  /** The function's signal. It follows `stop` only while the function runs, since the release ends the session too. */
  const told = following();
  const tell = () => told.abort(stop.signal.reason);
  const lose = (cause?: unknown) => {
    if (lost.signal.aborted) return;
    lost.abort(sessionExpired(cause).calledAt(origin));
    session.reportLoss(lost.signal.reason);
  };
  let isInTouch = true;
  try {
    session.endIfOverdue();
    lost.signal.throwIfAborted();
    if (stop.signal.aborted) tell();
    stop.signal.addEventListener('abort', tell);
    // A lock that cannot be watched counts as lost too.
    place.gone(lost.signal).then(lose, lose);
    const guard = () => place.guard();
    const held: HeldLock = { signal: told.signal, token: place.revision, guard };
    const [outcome] = await Promise.allSettled([(async () => work(held))()]);

    // A function that kept the process busy, or a pause, has held back the timers and answers that tell of a loss.
    session.endIfOverdue();
    stop.signal.removeEventListener('abort', tell);
    const verdict = lost.signal.aborted ? 'lost' : await askStore(session, place);
    isInTouch = verdict !== 'no answer';
    if (verdict === 'lost') {
      lose();
      tell();
      throw lossError(lost.signal.reason, outcome, origin);
    }
    if (outcome.status === 'rejected') throw outcome.reason;
    return outcome.value;
  } finally {
    // The caller should not wait for a release that may have no member to talk to.
    const waits = session.alive && isInTouch;
    const closed = session.close();
    if (waits) await closed;
  }
}

/** Asks whether the lock is still held. Without an answer the clock decides, by which the lease outlived the function. */
async function askStore(session: RenewedLease, place: Place): Promise<'held' | 'lost' | 'no answer'> {
  const { signal } = session;
  try {
    return (await place.look(signal)).holds ? 'held' : 'lost';
  } catch {
    return hasCode(signal.reason?.cause, 'ERR_LEASE_NOT_FOUND') ? 'lost' : 'no answer';
  }
}

/** Reports the loss whatever the function made of it. An error of the function's own becomes the cause. */
function lossError(reason: KeelError, outcome: PromiseSettledResult<unknown>, origin: Error): unknown {
  if (outcome.status === 'fulfilled') return reason;
  const err = outcome.reason as Error | null | undefined;
  if (err === reason || err?.cause === reason || err?.name === 'AbortError') return reason;
  return reason.code === 'ERR_SESSION_EXPIRED' ? sessionExpired(err).calledAt(origin) : err;
}
