import { EventEmitter } from 'node:events';
import type { BasicClient } from './basic-client.js';
import type { Bytes } from './bytes.js';
import { toBuffer } from './bytes.js';
import type { KeelError } from './errors.js';
import { tell } from './listeners.js';
import { Op } from './ops.js';
import { optionsOf } from './option-names.js';
import { grant, RenewedLease } from './renewed-lease.js';
import { following, hasCode, isTransient, nextChange, pause, persist } from './waits.js';

const TTL_DEFAULT = 15;
/** Pause after a failed attempt to register again. */
const RETRY_MS = 500;

/** Options of register. */
export interface RegisterOptions {
  /** Seconds that the key outlives a program that dies. Default 15. */
  readonly ttl?: number;
}

/** Events of a Registration. */
export interface RegistrationEvents {
  /** The key was deleted, or its lease is lost. */
  lost: [];
  /** The key is there again. */
  restored: [];
  /** The key cannot be written again, as when a permission is revoked; the registration has ended. */
  error: [error: KeelError];
}

const checkOptions = optionsOf<RegisterOptions>(
  'register',
  { ttl: true },
  { ttlMs: 'ttl (in seconds)', ttlSeconds: 'ttl', lease: 'ttl' },
);

/**
 * A key that is there while this program lives: it is written again after a lost lease or a deletion. If another program
 * overwrites it, the other's value stays until it is deleted.
 */
export class Registration extends EventEmitter<RegistrationEvents> {
  readonly #client: BasicClient;
  readonly #key: Buffer;
  readonly #value: Buffer;
  readonly #ttl: number;
  readonly #stop: AbortController;
  #session: RenewedLease | null = null;

  /** @internal use Namespace.register */
  static async open(client: BasicClient, key: Bytes, value: Bytes, options: RegisterOptions = {}) {
    checkOptions(options);
    const registration = new Registration(client, key, value, options.ttl ?? TTL_DEFAULT);
    try {
      void registration.#keep(await registration.#write());
    } catch (err) {
      void registration.close();
      throw err;
    }
    return registration;
  }

  private constructor(client: BasicClient, key: Bytes, value: Bytes, ttl: number) {
    super();
    this.#client = client;
    this.#key = Buffer.from(toBuffer(key));
    this.#value = Buffer.from(toBuffer(value));
    this.#ttl = ttl;
    this.#stop = following(client.caller.closed);
  }

  /** Deletes the key by revoking its lease. Never fails: a lease that is not revoked expires. */
  async close(): Promise<void> {
    this.#stop.abort();
    await this.#session?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @returns the revision of the write */
  async #write(): Promise<number> {
    const { signal } = this.#stop;
    if (!this.#session?.alive) {
      const lease = await grant(this.#client, this.#ttl, signal);
      signal.throwIfAborted();
      this.#session = new RenewedLease(this.#client, lease, this.#ttl);
    }
    const put = Op.put(this.#key, this.#value, { lease: this.#session.lease });
    return (await this.#client.txn({ success: [put] }, { idempotent: true, signal })).header.revision;
  }

  async #keep(written: number): Promise<void> {
    const { signal } = this.#stop;
    try {
      for (let revision = written; ; ) {
        await this.#loss(revision);
        signal.throwIfAborted();
        tell<RegistrationEvents, 'lost'>(this, 'lost');
        revision = await this.#writeAgain();
        tell<RegistrationEvents, 'restored'>(this, 'restored');
      }
    } catch (err) {
      if (signal.aborted) return;
      void this.close();
      tell<RegistrationEvents, 'error'>(this, 'error', err as KeelError);
    }
  }

  /** Waits until the key is missing or the lease has ended. */
  async #loss(written: number): Promise<void> {
    const { signal } = this.#session as RenewedLease;
    for (let revision = written; !signal.aborted; ) {
      await nextChange(this.#client, this.#key, revision, { filters: ['noput'], signal });
      const count = () => this.#client.get(this.#key, { countOnly: true, signal });
      const found = await persist(this.#client.caller, signal, count).catch(() => null);
      if (found === null || found.count === 0) return;
      revision = found.header.revision;
    }
  }

  async #writeAgain(): Promise<number> {
    for (;;) {
      try {
        return await this.#write();
      } catch (err) {
        if (hasCode(err, 'ERR_LEASE_NOT_FOUND')) {
          this.#session?.orphan();
          continue;
        }
        if (!isTransient(err) && !hasCode(err, 'ERR_NO_SPACE')) throw err;
      }
      await pause(this.#client.caller, RETRY_MS, this.#stop.signal);
    }
  }
}
