import { types } from 'node:util';
import { RealDate } from '../../base/util/real-timers.js';
import { GrpcCode } from '../core/status.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { fromKey, quoted, toKey } from '../messages/bytes.js';
import { wrongType } from '../messages/encode.js';
import { GUARD_ALIAS, optionsOf, TIMEOUT_AS_SIGNAL } from '../messages/option-names.js';
import { following } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import { oneLock } from './lock-target.js';
import { TickClaim } from './tick-claim.js';
import type { HeldLock } from './with-lock.js';
import { withLock } from './with-lock.js';

/** Options of once. */
export interface OnceOptions {
  /**
   * Lets another replica run the tick again if this one dies before the function has ended. The calls of the job then take
   * turns under a lock, and a tick may run more than once. Default false.
   */
  readonly rerunAfterCrash?: boolean;
  /** With `rerunAfterCrash`: seconds until another replica takes over from one that has died. Default 15. */
  readonly ttl?: number;
  /** Ends the call with ERR_CANCELED; once the function runs, its own signal fires. */
  readonly signal?: AbortSignal;
}

/** The run of a tick, as its function gets it. */
export interface TickRun {
  /** Fires when the client closes, and with the signal in the options. With `rerunAfterCrash` it also fires when the lock is lost. */
  readonly signal: AbortSignal;
}

/** What node-cron takes as its `runCoordinator`. */
export interface CronCoordinator {
  /** Claims a tick. @param key the task's name, a colon, and the scheduled time in ISO format */
  shouldRun(key: string, ttlMs?: number): Promise<boolean>;
}

const readOptions = optionsOf<OnceOptions>(
  'once',
  { rerunAfterCrash: true, ttl: true, signal: true },
  {
    ...GUARD_ALIAS,
    ...TIMEOUT_AS_SIGNAL,
    retry: 'rerunAfterCrash',
    rerun: 'rerunAfterCrash',
    atLeastOnce: 'rerunAfterCrash',
    ttlMs: 'ttl (in seconds)',
  },
);

export async function once(
  client: BasicClient,
  name: Bytes,
  when: Date | number,
  work: (run: TickRun) => unknown,
  options?: OnceOptions,
): Promise<boolean> {
  const key = fromKey(toKey(name));
  const tick = types.isDate(when) ? when.getTime() : when;
  if (!Number.isSafeInteger(tick)) throw wrongType('a tick', 'a valid Date or a whole number', tick);
  if (typeof work !== 'function') throw wrongType('the work of a tick', 'a function', work);
  const { rerunAfterCrash, ...lockOptions } = readOptions(options);
  if (rerunAfterCrash) {
    return await withLock(client, oneLock(key), (lock) => runAsHolder(client, key, tick, work, lock), lockOptions);
  }

  const stop = following(lockOptions.signal, client.caller.closed);
  /** The function's signal, which must not fire at a normal end, as `stop` does. */
  const told = following();
  const tell = () => told.abort(stop.signal.reason);
  stop.signal.addEventListener('abort', tell);
  try {
    if (!(await claimInTurn(client, key, tick, stop.signal))) return false;
    await work({ signal: told.signal });
    return true;
  } finally {
    stop.signal.removeEventListener('abort', tell);
    stop.abort(null);
  }
}

/** Ticks pile up during an election. A client claims them one by one, since a tick that is overtaken is skipped. */
async function claimInTurn(client: BasicClient, key: Buffer, tick: number, signal: AbortSignal): Promise<boolean> {
  const { turns, prefix, timeoutMs, core } = client.caller;
  const { clock, timers } = core.env;
  const job = prefix + toKey(key);
  const deadline = clock.now() + timeoutMs;
  const wait = following(signal);
  const timer = timeoutMs > 0 ? timers.set(timeoutMs, () => wait.abort()) : null;
  try {
    await turns.take(job, wait.signal);
  } catch (err) {
    if (signal.aborted) throw err;
    const message = `the job ${quoted(key)} timed out after ${timeoutMs} ms: the store has not answered for an earlier tick`;
    throw new KeelError('ERR_DEADLINE_EXCEEDED', message, { grpcCode: GrpcCode.DEADLINE_EXCEEDED });
  } finally {
    if (timer !== null) timers.clear(timer);
    wait.abort(null);
  }
  try {
    const leftMs = timeoutMs && Math.max(1, deadline - clock.now());
    return await new TickClaim(client, key, tick, signal).take(leftMs);
  } finally {
    turns.pass(job);
  }
}

/** The other replicas wait in the queue of the lock. If this one dies, the next holder finds the tick unfinished. */
async function runAsHolder(
  client: BasicClient,
  key: Buffer,
  tick: number,
  work: (run: TickRun) => unknown,
  { signal, guard }: HeldLock,
): Promise<boolean> {
  const claim = new TickClaim(client, key, tick, signal, guard());
  // The loss of the lock limits the wait for the store.
  if (!(await claim.take(0))) return false;
  try {
    await work({ signal });
    return true;
  } finally {
    // A function that was told to stop may not have done its work.
    if (!signal.aborted) await claim.finish();
  }
}

export function cronCoordinator(client: BasicClient): CronCoordinator {
  return {
    async shouldRun(key) {
      const [, name, time] = /^(.+):(\d{4}-\d\d-\d\dT[\d:.]{8,12}Z)$/s.exec(key) ?? [];
      if (name === undefined || time === undefined) {
        const message = `cronCoordinator: the key ${JSON.stringify(key)} is not a name, a colon and a time in ISO format`;
        throw new KeelError('ERR_INVALID_ARGUMENT', message);
      }
      return await once(client, name, new RealDate(time), () => {});
    },
  };
}
