import type { TakeOptions } from '../concurrency/queue-place.js';
import { Place, queuePrefix } from '../concurrency/queue-place.js';
import { GrpcCode } from '../core/status.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import type { Compare } from '../messages/ops.js';
import { signalOnly } from '../messages/option-names.js';
import type { Header } from '../messages/results.js';
import type { BasicClient } from '../services/basic-client.js';
import type { Session } from './session.js';

const readLockOptions = signalOnly('lock');

/**
 * A lock for the whole cluster, held as long as its session lives. Tasks that share the session, or the Mutex, exclude
 * each other too. Only transactions with `guard()` are protected: other code may run on after the session was lost.
 */
export class Mutex {
  readonly #session: Session<BasicClient>;
  readonly #prefix: Buffer;
  #place: Place | null = null;
  #header: Header | null = null;

  constructor(session: Session<BasicClient>, name: Bytes) {
    this.#session = session;
    this.#prefix = queuePrefix(name);
  }

  /** Key of this session in the queue; null if it is not queued. */
  get key(): Buffer | null {
    return this.#place?.key ?? null;
  }

  /** Header of the response that confirmed the lock; null before. */
  get header(): Header | null {
    return this.#header;
  }

  /** Waits for the lock. An abort leaves the queue. @throws KeelError ERR_SESSION_EXPIRED, ERR_CANCELED */
  async lock(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    options = readLockOptions(options);
    await this.#take({ signal: options.signal });
  }

  /** Takes the lock if it is free. @throws KeelError ERR_LOCKED, ERR_SESSION_EXPIRED */
  async tryLock(): Promise<void> {
    if (await this.#take({ wait: false })) return;
    throw new KeelError('ERR_LOCKED', 'mutex: Locked by another session', { grpcCode: GrpcCode.FAILED_PRECONDITION });
  }

  /** Releases the lock, if it is held. If that fails, the client goes on trying while the session lives. */
  async unlock(): Promise<void> {
    const place = this.#place;
    this.#place = null;
    await place?.leave();
  }

  /**
   * Condition for transactions that must only run while this lock is held. The transaction needs an operation: etcd
   * serves a transaction without operations from the local state of a member, which may lag.
   * @throws KeelError ERR_NOT_LOCKED
   */
  guard(): Compare {
    if (!this.#place?.header) throw new KeelError('ERR_NOT_LOCKED', 'mutex: not locked');
    return this.#place.guard();
  }

  async #take(options: TakeOptions): Promise<boolean> {
    const place = new Place(this.#session, this.#prefix);
    try {
      return await place.take({ ...options, onQueued: () => (this.#place = place) });
    } finally {
      if (place.header !== null) this.#header = place.header;
      else if (this.#place === place) this.#place = null;
    }
  }
}
