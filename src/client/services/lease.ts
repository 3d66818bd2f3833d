import { AsyncResource } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import * as wire from '../../base/wire/index.js';
import { addAbortListener, removeAbortListener } from '../calls/abort-listeners.js';
import type { Caller, CallOptions } from '../calls/caller.js';
import { tell } from '../calls/listeners.js';
import type { LeaseKeeper, LeaseLoss, LeaseSink } from '../core/lease-keeper.js';
import { GrpcCode } from '../core/status.js';
import { KeelError, timedOut } from '../errors.js';
import { fromKey } from '../messages/bytes.js';
import { checked } from '../messages/encode.js';
import type { LeaseId } from '../messages/ops.js';
import { callOptions, callPart, optionsOf } from '../messages/option-names.js';
import type { Header } from '../messages/results.js';
import { toHeader, withJson } from '../messages/results.js';
import { KeyLeases } from './key-leases.js';

const { Lease } = wire;

const readGrantOptions = callOptions(
  'lease.grant',
  { id: true },
  { leaseId: 'id', autoKeepAlive: 'lease.keepAlive(id)', keepAlive: 'lease.keepAlive(id)' },
);
const readTimeToLiveOptions = callOptions(
  'lease.timeToLive',
  { keys: true },
  { withAttachedKeys: 'keys', attachedKeys: 'keys' },
);
const readKeepAliveOptions = optionsOf<object>(
  'lease.keepAlive',
  { ttl: true, signal: true },
  { abortSignal: 'signal' },
);

/** Result of `lease.grant`: the new lease. */
export interface LeaseGrantResult {
  readonly header: Header;
  readonly id: LeaseId;
  /** Seconds. May be more than requested. */
  readonly ttl: number;
}

/** Result of one renewal. The lease now lives for `ttl` more seconds. */
export interface LeaseKeepAliveResult {
  readonly header: Header;
  readonly id: LeaseId;
  readonly ttl: number;
}

/** Result of `lease.timeToLive`. */
export interface LeaseTimeToLiveResult {
  readonly header: Header;
  readonly id: LeaseId;
  /** Seconds left; -1 if there is no such lease. */
  readonly ttl: number;
  readonly grantedTtl: number;
  /** Attached keys of the namespace, if requested. */
  readonly keys: Buffer[];
}

/** Leases. Keys attached to one are deleted with it. */
export class LeaseService {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /**
   * Creates a lease that expires after `ttl` seconds unless it is renewed.
   * @param options.id 0n (default): the server chooses
   */
  async grant(
    ttl: number,
    options: CallOptions & { readonly id?: LeaseId | undefined } = {},
  ): Promise<LeaseGrantResult> {
    options = readGrantOptions(options);
    const reply = await this.#caller.ask(Lease.LeaseGrant, { ttl, id: options.id ?? 0n }, 'write', callPart(options));
    return withJson({ header: toHeader(reply.header), id: reply.id, ttl: reply.ttl });
  }

  /** Ends a lease and deletes its keys. @throws KeelError ERR_LEASE_NOT_FOUND */
  async revoke(id: LeaseId, options: CallOptions = {}): Promise<{ header: Header }> {
    const reply = await this.#caller.ask(Lease.LeaseRevoke, { id }, 'write', options);
    return { header: toHeader(reply.header) };
  }

  /** Returns the seconds that a lease has left. With `keys`, it also returns the attached keys. */
  async timeToLive(
    id: LeaseId,
    options: CallOptions & { readonly keys?: boolean | undefined } = {},
  ): Promise<LeaseTimeToLiveResult> {
    options = readTimeToLiveOptions(options);
    const { prefix } = this.#caller;
    const reply = await this.#caller.ask(
      Lease.LeaseTimeToLive,
      { id, keys: options.keys ?? false },
      'read',
      callPart(options),
    );
    return withJson({
      header: toHeader(reply.header),
      id: reply.id,
      ttl: reply.ttl,
      grantedTtl: reply.grantedTtl,
      keys: reply.keys.filter((key) => key.startsWith(prefix)).map((key) => fromKey(key.slice(prefix.length))),
    });
  }

  /** All leases; etcd orders them by remaining time. */
  async leases(options: CallOptions = {}): Promise<{ header: Header; leases: LeaseId[] }> {
    const reply = await this.#caller.ask(Lease.LeaseLeases, {}, 'read', options);
    return withJson({ header: toHeader(reply.header), leases: reply.leases.map((l) => l.id) });
  }

  /** Renews a lease once. @throws KeelError ERR_LEASE_NOT_FOUND */
  async keepAliveOnce(id: LeaseId, options: CallOptions = {}): Promise<LeaseKeepAliveResult> {
    new KeyLeases(this.#caller).noteRenewal(id);
    // A stream of one request is a unary call on the wire. Renewals are idempotent.
    const reply = await this.#caller.ask(Lease.LeaseKeepAlive, { id }, 'read', {
      ...options,
      requireLeader: options?.requireLeader ?? true,
    });
    if (reply.ttl <= 0) throw leaseNotFound();
    return withJson({ header: toHeader(reply.header), id: reply.id, ttl: reply.ttl });
  }

  /**
   * Renews a lease every third of its TTL until `stop`, on any member that responds.
   * @param options.ttl granted seconds, if known: the lease counts as lost if it is not renewed for so long
   * @throws KeelError if the id is not a bigint
   */
  keepAlive(
    id: LeaseId,
    options: { readonly ttl?: number | undefined; readonly signal?: AbortSignal | undefined } = {},
  ): KeepAlive {
    options = readKeepAliveOptions(options);
    checked(wire.LeaseKeepAliveRequest, { id });
    return new KeepAlive(this.#caller.core.leases, id, options.ttl ?? 0, options.signal);
  }
}

function leaseNotFound(): KeelError {
  return new KeelError('ERR_LEASE_NOT_FOUND', 'etcdserver: requested lease not found', {
    grpcCode: GrpcCode.NOT_FOUND,
  });
}

export interface KeepAliveEvents {
  /** The lease was renewed. */
  renewed: [result: LeaseKeepAliveResult];
  /** The lease expired, or was not renewed for its whole TTL: stop any work that depends on it. Emitted once and last. */
  lost: [error: KeelError];
}

/** Renews a lease until `stop`. */
export class KeepAlive extends EventEmitter<KeepAliveEvents> {
  readonly id: LeaseId;
  /** Resolves with the reason when the lease is lost; never after `stop`. */
  readonly lost: Promise<KeelError>;
  readonly #keeper: LeaseKeeper;
  readonly #sink: LeaseSink;
  readonly #forgetSignal: () => void;
  #over = false;

  /** @internal use LeaseService.keepAlive */
  constructor(keeper: LeaseKeeper, id: LeaseId, ttl: number, signal: AbortSignal | undefined) {
    super();
    this.id = id;
    this.#keeper = keeper;
    let settle: (error: KeelError) => void;
    this.lost = new Promise((resolve) => {
      settle = resolve;
    });
    // Listeners run in the async context of this call, not in that of the stream, which all leases share.
    const context = new AsyncResource('KeelKeepAlive');
    const lose = (error: KeelError) => {
      this.#over = true;
      this.#forgetSignal();
      settle(error);
      context.runInAsyncScope(() => tell<KeepAliveEvents, 'lost'>(this, 'lost', error));
    };
    this.#sink = {
      renewed: ({ header, id, ttl }) => {
        const result = withJson({ header: toHeader(header), id, ttl });
        context.runInAsyncScope(() => tell<KeepAliveEvents, 'renewed'>(this, 'renewed', result));
      },
      lost: (loss) => lose(lossError(loss)),
    };
    keeper.keep(id, ttl, this.#sink);
    const onAbort = () => {
      if (this.#over) return;
      this.stop();
      const error = timedOut(signal, 'the renewals of a lease');
      // The signal may have fired before the caller could add its listeners.
      if (error !== null) queueMicrotask(() => lose(error));
    };
    this.#forgetSignal = () => removeAbortListener(signal, onAbort);
    if (signal?.aborted) onAbort();
    else addAbortListener(signal, onAbort);
  }

  /** Ends the renewals. The lease expires after at most its TTL. */
  stop(): void {
    if (this.#over) return;
    this.#over = true;
    this.#forgetSignal();
    this.#keeper.drop(this.id, this.#sink);
  }

  /** The same as `stop`, under the name that all other helpers have. */
  async close(): Promise<void> {
    this.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.stop();
  }
}

function lossError(loss: LeaseLoss): KeelError {
  switch (loss.kind) {
    case 'expired':
      return leaseNotFound();
    case 'unreachable':
      return new KeelError('ERR_LEASE_LOST', 'lease was not renewed for its whole TTL: no member responded', {
        grpcCode: GrpcCode.UNAVAILABLE,
      });
    case 'failed':
      return KeelError.fromStatus(loss.status);
  }
}
