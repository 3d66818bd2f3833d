import { GrpcCode } from '../core/status.js';
import { isTimeout, KeelError } from '../errors.js';
import { toKey } from '../messages/bytes.js';
import { grant, RenewedLease } from '../recipe-parts/renewed-lease.js';
import { following, pause, persist, unless } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import type { LockTarget } from './lock-target.js';
import type { Place } from './queue-place.js';

/** How long a call that gives up waits for its key to leave the queue. The client goes on trying after that. */
const LEAVE_MS = 1000;
/** Reason of the abort when `waitMs` has passed. */
const TOO_LONG = Symbol('waitMs');

export interface LockRequest {
  readonly target: LockTarget;
  readonly ttl: number;
  /** Infinity is no limit. */
  readonly waitMs: number;
  readonly signal: AbortSignal | undefined;
  /** Has the stack of the program's call. */
  readonly origin: Error;
}

/**
 * Waits for a lock under a lease of its own, so that tasks queue like programs, and one revoke undoes all that the call
 * did. A failure revokes the lease.
 */
export async function acquire(client: BasicClient, request: LockRequest): Promise<[RenewedLease, Place]> {
  const { target, ttl, waitMs, signal, origin } = request;
  const { caller } = client;
  const { timers } = caller.core.env;
  const wait = following(signal, caller.closed);
  const timer = waitMs > 0 && Number.isFinite(waitMs) ? timers.set(waitMs, () => wait.abort(TOO_LONG)) : null;

  // Requests that go to different members overtake each other, so the calls of a client join the queue one by one.
  const queues = target.prefixes.map((prefix) => caller.prefix + toKey(prefix));
  const ownTurns: string[] = [];
  const turns = queues.map((queue) => caller.turns.take(queue, wait.signal).then(() => ownTurns.push(queue)));
  const passTurns = () => {
    for (const queue of ownTurns.splice(0)) caller.turns.pass(queue);
  };
  const ask = () => grant(client, ttl, wait.signal);
  // A call with a limit of its own waits that long for the store too.
  const granted = timer === null ? ask() : persist(caller, wait.signal, ask);
  const opened = granted.then((lease) => new RenewedLease(client, lease, ttl, origin));
  let place: Place | null = null;
  try {
    const [session] = await Promise.all([opened, ...turns]);
    place = target.place(session);
    const taken = place.take({ value: target.value, wait: waitMs > 0, signal: wait.signal, onQueued: passTurns });
    if (!(await unless(wait.signal, taken))) throw locked(request, 'is taken');
    await unless(wait.signal, session.confirmed);
    return [session, place];
  } catch (err) {
    const failure = wait.signal.aborted ? whyEnded(request, wait.signal.reason, place) : err;
    wait.abort(null);
    await Promise.allSettled(turns);
    passTurns();
    const session = await opened.catch(() => null);
    // A session that was lost may have no member to talk to, and its caller should not wait for one.
    const waits = session?.alive;
    const closed = following();
    void session?.close().then(() => closed.abort());
    if (waits) await pause(caller, LEAVE_MS, closed.signal).catch(() => {});
    throw failure instanceof KeelError ? failure.calledAt(origin) : failure;
  } finally {
    if (timer !== null) timers.clear(timer);
    wait.abort(null);
  }
}

function whyEnded(request: LockRequest, reason: unknown, place: Place | null): KeelError {
  if (isTimeout(reason)) {
    const detail = { grpcCode: GrpcCode.CANCELLED, cause: reason };
    return new KeelError('ERR_CANCELED', `the wait for ${request.target.subject} timed out`, detail);
  }
  if (reason !== TOO_LONG) return KeelError.canceled(reason);
  const isBehindOthers = place !== null && place.revision !== 0 && place.header === null;
  if (isBehindOthers) return locked(request, `is still taken: the wait timed out after ${request.waitMs} ms`);
  const message = `the wait for ${request.target.subject} timed out after ${request.waitMs} ms, before the store had responded`;
  return new KeelError('ERR_DEADLINE_EXCEEDED', message, { grpcCode: GrpcCode.DEADLINE_EXCEEDED });
}

function locked(request: LockRequest, state: string): KeelError {
  return new KeelError('ERR_LOCKED', `${request.target.subject} ${state}`, { grpcCode: GrpcCode.FAILED_PRECONDITION });
}
