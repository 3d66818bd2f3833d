import { once } from 'node:events';
import * as wire from '../../../base/wire/index.js';
import type { LockTarget } from '../../../client/concurrency/lock-target.js';
import { oneLock } from '../../../client/concurrency/lock-target.js';
import type { Place } from '../../../client/concurrency/queue-place.js';
import { withLock } from '../../../client/concurrency/with-lock.js';
import type { HeldLock } from '../../../client/index.js';
import { KeelError } from '../../../client/index.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import { bytesOf } from '../../../tools/terminal/raw-text.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import { interruption } from '../interruption.js';
import { RANGE } from '../kv/output.js';
import { call } from '../rpc.js';

/** etcd's default for locks and elections, in seconds. */
export const TTL_DEFAULT = 60;

/** A lock or a leadership that a command asks for. */
export interface Claim {
  readonly name: string;
  readonly value: string;
  /** Seconds. */
  readonly ttl: number;
  /** The command's error after a loss. */
  readonly lostText: string;
}

export interface Holding {
  readonly key: Buffer;
  /** The revision at which the key was seen to be first in its queue. */
  readonly revision: number;
  readonly ttl: number;
  /** Fires when the key is gone, or its lease may have expired. */
  readonly lost: AbortSignal;
  readonly interrupted: Promise<undefined>;
}

/** Waits for a lock or a leadership, and holds it while `work` runs. @throws Fail after a loss, whatever `work` has returned */
export async function hold<T>(context: Context, claim: Claim, work: (holding: Holding) => Promise<T>): Promise<T> {
  const { name, value, ttl, lostText } = claim;
  const interrupted = interruption(context.io);
  const queue = oneLock(bytesOf(name), bytesOf(value));
  let place: Place;
  const target: LockTarget = { ...queue, place: (session) => (place = queue.place(session)) };
  let isHeld = false;
  // An interruption ends only the wait, so that the lock's signal tells of nothing but a loss.
  const wait = new AbortController();
  interrupted.signal.addEventListener('abort', () => isHeld || wait.abort());
  const run = ({ signal: lost }: HeldLock): Promise<T> => {
    lost.throwIfAborted();
    isHeld = true;
    return work({ key: place.key, revision: place.header!.revision, ttl, lost, interrupted: interrupted.done });
  };
  const explain = (err: unknown): never => {
    if (!isHeld) return interrupted.rethrow(err);
    throw err instanceof KeelError && err.code === 'ERR_SESSION_EXPIRED' ? new Fail(Exit.ERROR, lostText) : err;
  };
  return orFail(withLock(context.client, target, run, { ttl, signal: wait.signal }).catch(explain));
}

/** Prints the key, and holds it until keelctl is interrupted. */
export function holdUntilInterrupted(context: Context, claim: Claim): Promise<void> {
  return hold(context, claim, async ({ key, lost, interrupted }) => {
    const ended = Promise.race([once(lost, 'abort'), interrupted]);
    const reply = await call(context, wire.KV.Range, { key: key.toString('latin1') }, 'read');
    if (reply.kvs.length > 0) context.printer.print(RANGE, reply);
    await ended;
  });
}
