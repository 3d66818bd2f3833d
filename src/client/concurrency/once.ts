import { types } from 'node:util';
import { RealDate } from '../../base/util/time/real-timers.js';
import { GrpcCode } from '../core/status.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { fromKey, quoted, toKey } from '../messages/bytes.js';
import { wrongType } from '../messages/encode.js';
import { GUARD_ALIAS, optionsOf } from '../messages/option-names.js';
import { following } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import { RerunCall } from './rerun.js';
import { TickClaim } from './tick-claim.js';

/** Options of once. */
export interface OnceOptions {
  /**
   * Runs the tick again if this replica dies, or an outage aborts the function. The calls of the job then take
   * turns under a lock, and a tick may run more than once. Default false.
   */
  readonly rerunAfterCrash?: boolean | undefined;
  /** With `rerunAfterCrash`: seconds until another replica takes over from one that has died. Default 15. */
  readonly ttl?: number | undefined;
  /** How long to wait for a store that cannot be reached at the time of the call; 0 is no limit. Default: the client's requestTimeoutMs. */
  readonly timeoutMs?: number | undefined;
  /** Ends the call with ERR_CANCELED; once the function runs, its own signal fires. */
  readonly signal?: AbortSignal | undefined;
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
  { rerunAfterCrash: true, ttl: true, timeoutMs: true, signal: true },
  {
    ...GUARD_ALIAS,
    abortSignal: 'signal',
    timeout: 'timeoutMs',
    retry: 'rerunAfterCrash',
    rerun: 'rerunAfterCrash',
    atLeastOnce: 'rerunAfterCrash',
    ttlMs: 'ttl (in seconds)',
  },
);

const readCronOptions = optionsOf<Pick<OnceOptions, 'timeoutMs'>>('cronCoordinator', { timeoutMs: true });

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
  const { rerunAfterCrash, timeoutMs = client.caller.timeoutMs, ...lockOptions } = readOptions(options);
  const stop = following(lockOptions.signal, client.caller.closed);
  /** The function's signal, which must not fire at a normal end, as `stop` does. */
  const told = following();
  const tell = () => told.abort(stop.signal.reason);
  stop.signal.addEventListener('abort', tell);
  try {
    const { signal } = stop;
    if (rerunAfterCrash) {
      // Only a call that has reached the store outlasts outages. Otherwise calls would pile up without a limit.
      await inTurn(client, key, timeoutMs, signal, (leftMs) => client.get(key, { timeoutMs: leftMs, signal }));
      return await new RerunCall(client, key, tick, work).perform(lockOptions);
    }
    const claim = (leftMs: number) => new TickClaim(client, key, tick, signal).take(leftMs);
    if (!(await inTurn(client, key, timeoutMs, signal, claim))) return false;
    await work({ signal: told.signal });
    return true;
  } finally {
    stop.signal.removeEventListener('abort', tell);
    stop.abort(null);
  }
}

/** Ticks pile up during an election. A client claims them one by one, since a tick that is overtaken is skipped. */
async function inTurn<T>(
  client: BasicClient,
  key: Buffer,
  timeoutMs: number,
  signal: AbortSignal,
  ask: (leftMs: number) => Promise<T>,
): Promise<T> {
  const { turns, prefix, core } = client.caller;
  const { clock, timers } = core.env;
  const job = prefix + toKey(key);
  const deadline = clock.now() + timeoutMs;
  const wait = following(signal);
  const timer = timeoutMs > 0 ? timers.set(timeoutMs, () => wait.abort()) : null;
  try {
    await turns.take(job, wait.signal);
  } catch (err) {
    if (signal.aborted) throw err;
    const message = `the job ${quoted(key)} timed out after ${timeoutMs} ms: the store has not responded for an earlier tick`;
    throw new KeelError('ERR_DEADLINE_EXCEEDED', message, { grpcCode: GrpcCode.DEADLINE_EXCEEDED });
  } finally {
    if (timer !== null) timers.clear(timer);
    wait.abort(null);
  }
  try {
    const leftMs = timeoutMs && Math.max(1, deadline - clock.now());
    return await ask(leftMs);
  } finally {
    turns.pass(job);
  }
}

export function cronCoordinator(client: BasicClient, options?: Pick<OnceOptions, 'timeoutMs'>): CronCoordinator {
  const { timeoutMs = client.caller.timeoutMs } = readCronOptions(options);
  return {
    async shouldRun(key) {
      const [, name, time] = /^(.+):(\d{4}-\d\d-\d\dT[\d:.]{8,12}Z)$/s.exec(key) ?? [];
      if (name === undefined || time === undefined) {
        const message = `cronCoordinator: the key ${JSON.stringify(key)} is not a name, a colon and a time in ISO format`;
        throw new KeelError('ERR_INVALID_ARGUMENT', message);
      }
      return await once(client, name, new RealDate(time), () => {}, { timeoutMs });
    },
  };
}
