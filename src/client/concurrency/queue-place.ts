import { TextSet } from '../../base/util/collections/text-map.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { fromKey, toBuffer, toKey } from '../messages/bytes.js';
import { allOf } from '../messages/guard.js';
import type { TxnSpec } from '../messages/ops.js';
import { Compare, Op } from '../messages/ops.js';
import { markAbsolute } from '../messages/prefixed.js';
import type { Header, KeyValue, OpResult, TxnResult } from '../messages/results.js';
import type { RenewedLease } from '../recipe-parts/renewed-lease.js';
import { sessionExpired } from '../recipe-parts/renewed-lease.js';
import { following, hasCode, isTransient, nextChange, persist, unsettled } from '../recipe-parts/waits.js';
import { KvService } from '../services/kv.js';
import { warnOfCollisions } from './collisions.js';
import type { QueueKind } from './queue-keys.js';
import { FIRST, queueKey } from './queue-keys.js';

export function queuePrefix(name: Bytes): Buffer {
  return fromKey(`${toKey(name)}/`);
}

/** Condition that a queue has no keys. */
export function isEmpty(prefix: Buffer): Compare {
  return Compare.createRevision(prefix, '=', 0, { prefix: true });
}

export interface TakeOptions {
  /** Value of the key. Without one, a key that the session already has keeps its own. */
  readonly value?: Bytes | undefined;
  /** False: join only an empty queue. */
  readonly wait?: boolean;
  readonly signal?: AbortSignal | undefined;
  /** Called when the key is in the queue. */
  readonly onQueued?: () => void;
}

/** A place's key and the key just ahead of it, at one revision. */
export interface Position {
  readonly header: Header;
  readonly own: KeyValue | undefined;
  readonly older: KeyValue | undefined;
}

/** Keys that are being swept, of each session. */
const swept = new WeakMap<RenewedLease, TextSet>();

/**
 * A task's place in the queue of a lock or an election. A session creates the key `name/<lease in hex>`, and the oldest
 * key holds the lock, as in the `concurrency` package of etcd's Go client. All tasks of a session have the same key, so
 * they first take turns within the program.
 */
export class Place {
  readonly kind: QueueKind = 'lock';
  readonly key: Buffer;
  /** Creation revision of the key, which orders the queue; 0 until it is known. */
  revision = 0;
  /** Header of the response that showed the key to be the oldest; null before. */
  header: Header | null = null;
  readonly session: RenewedLease;
  readonly prefix: Buffer;
  /** The key in the whole keyspace. */
  readonly absolute: string;
  /** Ends the wait in the queue. */
  readonly #left = following();
  #hasTurn = false;

  constructor(session: RenewedLease, prefix: Buffer) {
    this.session = session;
    this.prefix = prefix;
    this.key = queueKey(prefix, session.lease);
    this.absolute = session.client.caller.prefix + toKey(this.key);
  }

  /** Condition that the key is still this place's. */
  isOurs(): Compare {
    return markAbsolute(Compare.createRevision(fromKey(this.absolute), '=', this.revision));
  }

  /** Condition that this place holds the lock: the key is still its own, and no key of the queue is older. */
  guard(): Compare {
    if (this.#wasAlwaysFirst) return this.isOurs();
    const queue = fromKey(this.session.client.caller.prefix + toKey(this.prefix));
    const noneIsOlder = Compare.createRevision(queue, '>', this.revision - 1, { prefix: true });
    return allOf([this.isOurs(), markAbsolute(noneIsOlder)]);
  }

  /** Whether the key was created in an empty queue. Otherwise a restore can bring back the keys that were ahead of it. */
  get #wasAlwaysFirst(): boolean {
    return this.header?.revision === this.revision;
  }

  /** Asks the store whether this place holds the lock, and at which revision. */
  async look(signal: AbortSignal): Promise<{ holds: boolean; revision: number }> {
    const { client } = this.session;
    const { kvs, header } = this.#wasAlwaysFirst
      ? await client.get(this.key, { keysOnly: true, signal })
      : await client.get(this.prefix, { ...FIRST, keysOnly: true, signal });
    const [first] = kvs;
    // A call that locks both `a` and `a/b` has two keys of the same age in the queue of `a`.
    const isOurs = first !== undefined && toKey(first.key).endsWith(`/${this.session.lease.toString(16)}`);
    return { holds: isOurs && first.createRevision === this.revision, revision: header.revision };
  }

  /**
   * Joins the queue and waits to be first. A failure leaves the queue.
   * @returns false if `wait` is false and somebody is ahead
   * @throws KeelError ERR_SESSION_EXPIRED, ERR_CANCELED
   */
  take(options: TakeOptions): Promise<boolean> {
    return this.session.client.caller.shutdown.awaits(() => this.#take(options));
  }

  async #take({ value, wait = true, signal, onQueued }: TakeOptions): Promise<boolean> {
    const session = this.session;
    const stop = following(signal, session.signal, this.#left.signal);
    try {
      if (!wait && session.alive && session.client.caller.turns.isTaken(this.absolute)) return false;
      await this.#takeTurn(stop.signal);
      stop.signal.throwIfAborted();
      const held = await this.join(value, wait);
      if (this.revision !== 0) onQueued?.();
      stop.signal.throwIfAborted();
      if (held !== null) this.header = held;
      else if (wait) this.header = await this.waitForOlder(stop.signal);
      else await this.leave();
      return this.header !== null;
    } catch (err) {
      const wasLeft = this.#left.signal.aborted;
      // The key of a session that has ended goes with its lease, but a client that closes leaves a Session's lease alone.
      if (session.alive) await this.leave().catch(() => {});
      else if (session.client.caller.closed.aborted) this.leave().catch(() => {});
      if (signal?.aborted) throw KeelError.canceled(signal.reason);
      if (!session.alive) throw session.signal.reason;
      throw wasLeft || hasCode(err, 'ERR_LEASE_NOT_FOUND') ? sessionExpired(err) : err;
    } finally {
      stop.abort(null);
    }
  }

  /** Deletes the key. If that fails it rejects, and goes on trying while the session lives: the key blocks all others. */
  async leave(): Promise<void> {
    const session = this.session;
    if (this.#left.signal.aborted) return;
    this.#left.abort(null);
    try {
      if (this.revision !== 0) await this.#delete(this.revision);
      this.#passTurn();
    } catch (err) {
      if (!session.alive) return;
      // The next task must not adopt a key whose deletion may still be applied.
      const deleted = persist(session.client.caller, session.signal, () => this.#delete(this.revision));
      deleted.then(this.#passTurn, this.#passTurn);
      throw err;
    }
  }

  /** Resolves when this place no longer holds the lock. @throws KeelError ERR_CANCELED */
  async gone(signal: AbortSignal): Promise<void> {
    let revision = this.header?.revision ?? this.revision;
    for (;;) {
      await this.#deletion(this.key, revision, signal);
      const seen = await persist(this.session.client.caller, signal, () => this.look(signal));
      if (!seen.holds) return;
      revision = seen.revision;
    }
  }

  async #takeTurn(signal: AbortSignal): Promise<void> {
    await this.session.client.caller.turns.take(this.absolute, signal);
    this.#hasTurn = true;
    // Another Session may go on with the same lease.
    if (this.session.alive) this.session.signal.addEventListener('abort', this.#passTurn);
    else this.#passTurn();
  }

  readonly #passTurn = (): void => {
    if (!this.#hasTurn) return;
    this.#hasTurn = false;
    this.session.signal.removeEventListener('abort', this.#passTurn);
    this.session.client.caller.turns.pass(this.absolute);
  };

  /**
   * Creates the key, or adopts the one that the session has. A task's abort waits for it, to know what to delete.
   * @param waits false creates no key behind others: until it is deleted, that key would refuse the next caller in turn
   * @returns the header of the response if the key holds the lock already
   */
  protected async join(value: Bytes | undefined, waits: boolean): Promise<Header | null> {
    const { lease } = this.session;
    const put = Op.put(this.key, value === undefined ? '' : toBuffer(value), { lease });
    const reads = [Op.get(this.key), Op.get(this.prefix, FIRST)];
    let condition = waits ? Compare.missing(this.key) : isEmpty(this.prefix);
    for (;;) {
      const result = await this.send({ compare: [condition], success: [put, ...reads], failure: reads });
      const [own, first] = result.responses.slice(-2).map(firstKeyOf);
      const hasLostPlace = own === undefined && waits;
      if (first === undefined || hasLostPlace) throw sessionExpired();
      this.revision = own?.createRevision ?? 0;
      const hasOtherValue = waits && value !== undefined && own !== undefined && !own.value.equals(toBuffer(value));
      if (!hasOtherValue) return first.createRevision === this.revision ? result.header : null;
      // An adopted key gets its value under a condition too, or a late attempt would overwrite a later `proclaim`.
      condition = Compare.modRevision(this.key, '=', own.modRevision);
    }
  }

  /** Sends the request to join. It ends with the session, but not when the client closes, which then has to delete the key. */
  protected send(txn: TxnSpec): Promise<TxnResult> {
    return this.session.client.caller.cleanUp((caller) => this.#send(new KvService(caller), txn));
  }

  async #send(kv: KvService, txn: TxnSpec): Promise<TxnResult> {
    const { client, signal: ended } = this.session;
    const stop = following();
    const giveUp = () => client.caller.closed.aborted || stop.abort(ended.reason);
    ended.addEventListener('abort', giveUp);
    const { signal } = stop;
    try {
      return await kv.txn(txn, { signal, timeoutMs: client.caller.timeoutMs / 3 });
    } catch (err) {
      if (isTransient(err) || (err as KeelError).mayHaveHappened) new Place(this.session, this.prefix).#sweep();
      if (!isTransient(err)) throw err;
      const again = kv.txn(txn, { signal, idempotent: true });
      return await again.catch((last) => Promise.reject(err.mayHaveHappened ? unsettled(last) : last));
    } finally {
      ended.removeEventListener('abort', giveUp);
    }
  }

  /** Waits until the key, which is in the queue, holds the lock. */
  waitForOlder(signal: AbortSignal): Promise<Header> {
    return warnOfCollisions(this.session.client, this, this.advance(signal));
  }

  /** Reads the keys that hold the lock. */
  async holders(signal: AbortSignal): Promise<KeyValue[]> {
    return (await this.session.client.get(this.prefix, { ...FIRST, signal })).kvs;
  }

  protected async position(signal: AbortSignal, keysOnly = true): Promise<Position> {
    const newest = { ...FIRST, sortOrder: 'descend', maxCreateRevision: this.revision - 1, keysOnly } as const;
    const reads = { success: [Op.get(this.key, { keysOnly }), Op.get(this.prefix, newest)] };
    const { header, responses } = await this.session.client.txn(reads, { signal });
    const [own, older] = responses.map(firstKeyOf);
    return { header, own, older };
  }

  /** Follows the keys ahead until none is in the way. */
  protected async advance(signal: AbortSignal): Promise<Header> {
    for (;;) {
      const { header, own, older } = await persist(this.session.client.caller, signal, () => this.position(signal));
      if (own?.createRevision !== this.revision) {
        // The key went with its lease, or a restore has brought back an earlier one, for which this task would wait for ever.
        this.revision = own?.createRevision ?? this.revision;
        throw sessionExpired();
      }
      if (older === undefined) return header;
      await this.#deletion(older.key, header.revision, signal);
    }
  }

  /**
   * Deletes the session's key whenever no task uses it, until the session ends. A join without an answer may be applied
   * at any later time, also after its task has left, and its key would then hold the lock for nobody.
   */
  #sweep(): void {
    const session = this.session;
    const { client, signal } = session;
    const keys = swept.get(session) ?? new TextSet();
    if (keys.has(this.absolute)) return;
    swept.set(session, keys.add(this.absolute));
    const loop = async () => {
      for (;;) {
        await this.#takeTurn(signal);
        const { kvs, header } = await this.#read(signal);
        for (const kv of kvs) await persist(client.caller, signal, () => this.#delete(kv.createRevision));
        this.#passTurn();
        await nextChange(client, this.key, header.revision, { filters: ['nodelete'], signal });
      }
    };
    // The loop ends with the session, or for want of permission, which the session's tasks are told themselves.
    loop().catch(this.#passTurn);
  }

  #read(signal: AbortSignal) {
    const { client } = this.session;
    return persist(client.caller, signal, () => client.get(this.key, { keysOnly: true, signal }));
  }

  #delete(createRevision: number): Promise<unknown> {
    const txn = { compare: [Compare.createRevision(this.key, '=', createRevision)], success: [Op.delete(this.key)] };
    return this.session.client.caller.cleanUp((caller) => new KvService(caller).txn(txn, { idempotent: true }));
  }

  /** Waits until the key may have been deleted after the revision. */
  async #deletion(key: Buffer, revision: number, signal: AbortSignal): Promise<void> {
    if (await nextChange(this.session.client, key, revision, { filters: ['noput'], signal })) return;
    throw KeelError.canceled(signal.reason);
  }
}

function firstKeyOf(result: OpResult): KeyValue | undefined {
  return keysOf(result)[0];
}

/** Returns the keys that an operation of a transaction has read. */
export function keysOf(result: OpResult | undefined): KeyValue[] {
  return result?.type === 'range' ? result.kvs : [];
}
