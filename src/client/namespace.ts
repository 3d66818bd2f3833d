import type { CallOptions } from './calls/caller.js';
import { abortable } from './calls/iterators.js';
import { leaderOf, leadersOf } from './concurrency/leaders.js';
import { locks, oneLock, semaphore } from './concurrency/lock-target.js';
import type { CronCoordinator, OnceOptions, TickRun } from './concurrency/once.js';
import { cronCoordinator, once } from './concurrency/once.js';
import { queuePrefix } from './concurrency/queue-place.js';
import type { HeldLock, LockOptions } from './concurrency/with-lock.js';
import { withLock } from './concurrency/with-lock.js';
import type { Bytes } from './messages/bytes.js';
import { toBuffer, toKey } from './messages/bytes.js';
import { callOptions, signalOnly } from './messages/option-names.js';
import type { KeyValue } from './messages/results.js';
import type { ScanOptions } from './recipe-parts/scan.js';
import { scan } from './recipe-parts/scan.js';
import { BasicClient } from './services/basic-client.js';
import type { StandardSchema } from './values/formats.js';
import { BYTES, json, TEXT } from './values/formats.js';
import type { RegisterOptions } from './values/registration.js';
import { Registration } from './values/registration.js';
import type { StmOptions, Transaction } from './values/stm.js';
import { stm } from './values/stm.js';
import type { DELETE, Updated, UpdateOptions } from './values/update.js';
import { update } from './values/update.js';
import { Values } from './values/values.js';

const readLeaderOptions = callOptions('leader', {});
const readObserveOptions = signalOnly('observeLeader');

/**
 * The keys with a prefix, which is added to every key that goes in and taken from every key that comes out. A KeelClient
 * is the namespace with the empty prefix.
 */
export class Namespace extends BasicClient {
  /** Returns the part of this keyspace below a prefix. It shares the client's connections, and needs no closing. */
  namespace(prefix: Bytes): Namespace {
    return new Namespace(this.caller.within(toKey(prefix)));
  }

  /** Returns the same keys with values as UTF-8 text. */
  text(): Values<string> {
    return new Values(this, TEXT);
  }

  /** Returns the same keys with values as JSON. A schema checks each value that is read or written. */
  json<Out = unknown, In = Out>(schema?: StandardSchema<In, Out>): Values<Out, In> {
    return new Values(this, json(schema));
  }

  /** Yields the keys with a prefix in order, read in pages at one revision. @throws KeelError ERR_COMPACTED */
  scan(prefix: Bytes = '', options?: ScanOptions): AsyncGenerator<KeyValue> {
    return scan(this, prefix, options, (kv) => kv);
  }

  /**
   * Reads a value, changes it and writes it back, and does so again if another writer came between. The key keeps its
   * lease, unless you give a `ttl`. If `change` returns undefined, nothing is written. If it returns `DELETE`, the key is deleted.
   * @returns the value afterwards
   */
  update<R extends Bytes | undefined | typeof DELETE>(
    key: Bytes,
    change: (old: Buffer | undefined) => R | Promise<R>,
    options?: UpdateOptions,
  ): Promise<Updated<Buffer, R>> {
    return update(this, BYTES, key, change, options);
  }

  /** Runs a function that reads and writes several keys as one transaction, and runs it again after a conflict. */
  stm<R>(work: (tx: Transaction<Buffer, Bytes>) => R | Promise<R>, options?: StmOptions): Promise<R> {
    return stm(this, BYTES, work, options);
  }

  /**
   * Waits for a lock, runs a function, and releases the lock. With a list of names it holds all those locks, and two such
   * calls cannot deadlock.
   * @throws KeelError ERR_SESSION_EXPIRED if the lock was lost before the function ended; ERR_LOCKED after `waitMs`
   */
  async withLock<R>(
    name: Bytes | readonly Bytes[],
    work: (lock: HeldLock) => R | Promise<R>,
    options?: LockOptions,
  ): Promise<R> {
    return await withLock(this, locks(name), work, options);
  }

  /**
   * As withLock, for up to `count` holders at a time.
   * @throws KeelError ERR_COUNT_MISMATCH if the semaphore is in use with another count
   */
  async withSemaphore<R>(
    name: Bytes,
    count: number,
    work: (lock: HeldLock) => R | Promise<R>,
    options?: LockOptions,
  ): Promise<R> {
    return await withLock(this, semaphore(name, count), work, options);
  }

  /**
   * Runs a function, unless any replica has claimed this tick of the job, or a later one. The key `name` holds the newest claim.
   * @param tick the same on all replicas: the time for which the run was scheduled, and not the current time
   * @returns whether the function ran here
   */
  once(name: Bytes, tick: Date | number, work: (run: TickRun) => unknown, options?: OnceOptions): Promise<boolean> {
    return once(this, name, tick, work, options);
  }

  /** Returns a coordinator for node-cron's distributed mode. It claims ticks as `once` does, in the key `prefix` + the task's name. */
  cronCoordinator(prefix: Bytes = 'cron/', options?: Pick<OnceOptions, 'timeoutMs'>): CronCoordinator {
    return cronCoordinator(this.namespace(prefix), options);
  }

  /** As withLock, for an election: others can read `value`, such as the leader's address. */
  async withLeadership<R>(
    name: Bytes,
    value: Bytes,
    work: (lock: HeldLock) => R | Promise<R>,
    options?: LockOptions,
  ): Promise<R> {
    return await withLock(this, oneLock(name, toBuffer(value)), work, options);
  }

  /** Reads the key and value of an election's leader, without a session; undefined if nobody leads. */
  async leader(name: Bytes, options?: CallOptions): Promise<KeyValue | undefined> {
    options = readLeaderOptions(options);
    return await leaderOf(this, queuePrefix(name), options);
  }

  /** Yields an election's leader now and after each change, or undefined while nobody leads, until the signal. */
  observeLeader(
    name: Bytes,
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<KeyValue | undefined> {
    return abortable(
      'endless',
      () => readObserveOptions(options),
      (signal) => leadersOf(this, queuePrefix(name), signal),
    );
  }

  /** Writes a key that is there while this program lives, or until the registration or the client is closed. */
  register(key: Bytes, value: Bytes, options?: RegisterOptions): Promise<Registration<Bytes>> {
    return Registration.open(this, BYTES, key, value, options);
  }
}
