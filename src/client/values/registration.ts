import { EventEmitter } from 'node:events';
import type { TimerHandle } from '../../base/util/interfaces/env.js';
import { tell, tellStopped } from '../calls/listeners.js';
import { GrpcCode } from '../core/status.js';
import { KeelError, timedOut } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { toBuffer } from '../messages/bytes.js';
import type { LeaseId } from '../messages/ops.js';
import { Compare, Op } from '../messages/ops.js';
import { GUARD_ALIAS, optionsOf } from '../messages/option-names.js';
import { grant, RenewedLease, sessionExpired } from '../recipe-parts/renewed-lease.js';
import { following, hasCode, isTransient, nextChange, pause, persist, unsettled } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import type { Format } from './formats.js';

const TTL_DEFAULT = 15;
/** Pause after a failed attempt to register again. */
const RETRY_MS = 500;

/** Options of register. */
export interface RegisterOptions {
  /** Seconds that the key outlives a program that dies. Default 15. */
  readonly ttl?: number | undefined;
  /** Ends the call with ERR_CANCELED. Later it ends the registration, which deletes the key. */
  readonly signal?: AbortSignal | undefined;
}

/** Events of a Registration. */
export interface RegistrationEvents {
  /** The key was deleted, or its lease is lost. */
  lost: [];
  /** The key is there again. */
  restored: [];
  /** The registration has ended, as after a changed password. Without a listener, the process gets a warning. */
  error: [error: KeelError];
}

/** A call of `update` that waits. */
interface Update {
  readonly value: Buffer;
  resolve(): void;
  reject(error: unknown): void;
}

const readOptions = optionsOf<RegisterOptions>(
  'register',
  { ttl: true, signal: true },
  { ttlMs: 'ttl (in seconds)', ttlSeconds: 'ttl', lease: 'ttl', abortSignal: 'signal', ...GUARD_ALIAS },
);

/**
 * A key that is there while this program lives: it is written again after a lost lease or a deletion. If another program
 * overwrites it, the other's value stays until it is deleted.
 */
export class Registration<In = unknown> extends EventEmitter<RegistrationEvents> {
  readonly #client: BasicClient;
  readonly #format: Format<unknown, never>;
  readonly #key: Buffer;
  readonly #ttl: number;
  readonly #stop: AbortController;
  #value: Buffer = Buffer.alloc(0);
  /** The sessions under which the key may be stored. The last one is in use. */
  #sessions: RenewedLease[] = [];
  /** Every lease that the registration has had. A late attempt can create the key under a lease that the client has given up. */
  readonly #leases = new Set<LeaseId>();
  /** The key's revision as last seen. Each write depends on it, so that a request that arrives late undoes no update. */
  #modRevision = 0;
  /** Ends when the last of the reads and writes has ended, which run one after the other. */
  #queue: Promise<unknown> = Promise.resolve();
  /** Ends when the value of the last update has been checked. */
  #checked: Promise<void> = Promise.resolve();
  /** The updates whose write has not begun, the oldest first. */
  #updates: Update[] = [];
  #isUpdating = false;
  /** Whether `#value` must be written again, because a failed write may have left another value in the store. */
  #isBehind = false;
  #revoked: Promise<unknown> = Promise.resolve();

  /** @internal use Namespace.register */
  static async open<In>(
    client: BasicClient,
    format: Format<unknown, In>,
    key: Bytes,
    value: In,
    options: RegisterOptions = {},
  ): Promise<Registration<In>> {
    options = readOptions(options);
    const registration = new Registration<In>(client, format, key, options);
    try {
      registration.#value = await registration.#encode(value);
      void registration.#keep(await registration.#write(), options.signal);
    } catch (err) {
      registration.#stop.abort();
      throw err;
    }
    return registration;
  }

  private constructor(client: BasicClient, format: Format<unknown, In>, key: Bytes, options: RegisterOptions) {
    super();
    this.#client = client;
    this.#format = format;
    this.#key = Buffer.from(toBuffer(key));
    this.#ttl = options.ttl ?? TTL_DEFAULT;
    this.#stop = following(options.signal, client.caller.closed);
    this.#stop.signal.addEventListener('abort', () => {
      this.#revoked = Promise.all(this.#sessions.map((session) => session.close()));
    });
  }

  /**
   * Changes the value, and keeps the lease. Of several updates that wait, only the newest is written. If the store cannot be
   * reached, the call fails, and the registration writes its newest value as soon as it can. After any other error, it keeps
   * the old value.
   * @throws KeelError ERR_CANCELED if the registration has ended
   */
  async update(value: In): Promise<void> {
    // A schema may be async, so each update waits until those before it have been checked.
    const encoded = this.#encode(value);
    const checked = Promise.allSettled([this.#checked, encoded]).then(() => {});
    this.#checked = checked;
    await checked;
    const bytes = await encoded;
    const { timeoutMs, core } = this.#client.caller;
    const { timers } = core.env;
    let timer = null as TimerHandle | null;
    try {
      await new Promise<void>((resolve, reject) => {
        if (timeoutMs > 0) timer = timers.set(timeoutMs, () => reject(notWritten(timeoutMs)));
        this.#updates.push({ value: bytes, resolve, reject });
        void this.#writeUpdates();
      });
    } finally {
      if (timer !== null) timers.clear(timer);
    }
  }

  /** Deletes the key by revoking its lease. Never fails: a lease that is not revoked expires. */
  async close(): Promise<void> {
    this.#stop.abort();
    await this.#revoked;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #encode(value: In): Promise<Buffer> {
    const bytes = Buffer.from(this.#format.encode(this.#key, value as never));
    await this.#format.decode(this.#key, bytes);
    return bytes;
  }

  #inTurn<T>(step: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(step);
    this.#queue = done.catch(() => {});
    return done;
  }

  /** Writes until the store has the newest value. A second call leaves that to the one that runs. */
  async #writeUpdates(): Promise<void> {
    if (this.#isUpdating) return;
    this.#isUpdating = true;
    while (this.#updates.length > 0 || this.#isBehind) {
      await this.#inTurn(() => this.#writeNewest());
      // After the registration has ended, the pause fails at once, and so does the next write.
      if (this.#isBehind) await pause(this.#client.caller, RETRY_MS, this.#stop.signal).catch(() => {});
    }
    this.#isUpdating = false;
  }

  /** Makes one attempt to write the newest value, and gives its outcome to the updates that it stands for. */
  async #writeNewest(): Promise<void> {
    const updates = this.#updates.splice(0);
    const newest = updates.at(-1);
    const old = this.#value;
    this.#value = newest?.value ?? old;
    try {
      await this.#write();
      this.#isBehind = false;
      for (const update of updates) update.resolve();
    } catch (err) {
      if (isTransient(err)) {
        this.#isBehind = true;
        for (const update of updates) update.reject(unsettled(err));
      } else if (newest === undefined) {
        // The renewals or the watch of the key meet any other lasting error too, and report it.
        this.#isBehind = lacksRoom(err);
      } else {
        // The store may refuse this value alone, so the one before it gets its own attempt.
        this.#value = old;
        // An earlier attempt with the rejected value may still be applied. Writing the old value again undoes or prevents that.
        this.#isBehind ||= (err as KeelError).mayHaveHappened;
        newest.reject(err);
        this.#updates = [...updates.slice(0, -1), ...this.#updates];
      }
    }
  }

  /** @returns the revision of the write */
  async #write(): Promise<number> {
    const { signal } = this.#stop;
    for (;;) {
      const session = await this.#session();
      const txn = {
        compare: [Compare.modRevision(this.#key, '=', this.#modRevision)],
        success: [Op.put(this.#key, this.#value, { lease: session.lease })],
        failure: [Op.get(this.#key, { keysOnly: true })],
      };
      try {
        const { header, responses } = await this.#client.txn(txn, { idempotent: true, signal });
        const [found] = responses;
        this.#modRevision = found?.type === 'range' ? (found.kvs[0]?.modRevision ?? 0) : header.revision;
        if (found?.type === 'range') continue;
        this.#sessions = [session];
        return header.revision;
      } catch (err) {
        if (!hasCode(err, 'ERR_LEASE_NOT_FOUND')) throw err;
        session.lose(sessionExpired(err));
      }
    }
  }

  async #session(): Promise<RenewedLease> {
    const last = this.#sessions.at(-1);
    if (last?.alive) return last;
    const { signal } = this.#stop;
    const lease = await grant(this.#client, this.#ttl, signal);
    if (signal.aborted) throw KeelError.canceled(signal.reason, { sent: false });
    const session = new RenewedLease(this.#client, lease, this.#ttl);
    this.#sessions.push(session);
    this.#leases.add(lease);
    return session;
  }

  /** @param given the program's signal */
  async #keep(written: number, given: AbortSignal | undefined): Promise<void> {
    const { signal } = this.#stop;
    let isLost = false;
    try {
      for (let revision = written; ; ) {
        await this.#loss(revision);
        signal.throwIfAborted();
        isLost = true;
        tell<RegistrationEvents, 'lost'>(this, 'lost');
        revision = await this.#writeAgain();
        isLost = false;
        tell<RegistrationEvents, 'restored'>(this, 'restored');
      }
    } catch (err) {
      const isSignalled = given?.aborted && signal.reason === given.reason;
      // A program that has closed the registration or the client knows that the key is gone.
      if (signal.aborted && !isSignalled) return;
      this.#stop.abort();
      if (!isLost) tell<RegistrationEvents, 'lost'>(this, 'lost');
      const failure = isSignalled ? timedOut(given, 'a registration') : (err as KeelError);
      if (failure !== null)
        tellStopped<RegistrationEvents>(this, 'a registration', 'WARN_REGISTRATION_STOPPED', failure);
    }
  }

  /** Waits until the key is missing or the lease has ended. */
  async #loss(written: number): Promise<void> {
    const { signal } = this.#sessions.at(-1) as RenewedLease;
    const look = async (): Promise<number | null> => {
      const { kvs, header } = await this.#client.get(this.#key, { signal });
      const [kv] = kvs;
      this.#modRevision = kv?.modRevision ?? 0;
      // A restore, or a request that arrived late, has brought an earlier value back.
      if (kv !== undefined && this.#leases.has(kv.lease) && !kv.value.equals(this.#value)) return await this.#write();
      return kv === undefined ? null : header.revision;
    };
    for (let revision: number | null = written; revision !== null && !signal.aborted; ) {
      await nextChange(this.#client, this.#key, revision, { filters: ['noput'], signal });
      revision = await persist(this.#client.caller, signal, () => this.#inTurn(look)).catch(() => null);
    }
  }

  async #writeAgain(): Promise<number> {
    for (;;) {
      try {
        return await this.#inTurn(() => this.#write());
      } catch (err) {
        if (!isTransient(err) && !lacksRoom(err)) throw err;
      }
      await pause(this.#client.caller, RETRY_MS, this.#stop.signal);
    }
  }
}

function notWritten(timeoutMs: number): KeelError {
  const message = `the registration's new value was not written within ${timeoutMs} ms; it follows when the store can be reached`;
  return new KeelError('ERR_DEADLINE_EXCEEDED', message, {
    grpcCode: GrpcCode.DEADLINE_EXCEEDED,
    mayHaveHappened: true,
  });
}

function lacksRoom(err: unknown): boolean {
  return hasCode(err, 'ERR_NO_SPACE') || hasCode(err, 'ERR_QUOTA_EXCEEDED');
}
