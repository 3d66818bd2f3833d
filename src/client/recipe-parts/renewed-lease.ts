import * as wire from '../../base/wire/index.js';
import { publishSessionLost } from '../calls/diagnostics.js';
import { GrpcCode } from '../core/status.js';
import { KeelError } from '../errors.js';
import type { LeaseId } from '../messages/ops.js';
import type { BasicClient } from '../services/basic-client.js';
import type { KeepAlive } from '../services/lease.js';
import { following } from './waits.js';

/** A lease that is renewed until it is closed or lost. */
export class RenewedLease<C extends BasicClient = BasicClient> {
  /** The client or namespace that it was opened on. */
  readonly client: C;
  /** The lease's id. */
  readonly lease: LeaseId;
  /** @internal resolves at the first renewal, from which on a loss is noticed in time, or at the end */
  readonly confirmed: Promise<void>;
  readonly #keepAlive: KeepAlive;
  readonly #end = following();
  readonly #ttl: number;
  #isLossReported = false;

  /** @internal use Session.open. `origin` has the stack of the program's call, for the error of a loss. */
  constructor(client: C, lease: LeaseId, ttl: number, origin?: Error) {
    this.#ttl = ttl;
    this.client = client;
    this.lease = lease;
    this.#keepAlive = client.lease.keepAlive(lease, { ttl });
    this.#keepAlive.once('lost', (reason) => {
      reason.calledAt(origin);
      if (reason.code === 'ERR_CANCELED') this.#end.abort(reason);
      else this.lose(sessionExpired(reason).calledAt(origin));
    });
    this.confirmed = new Promise((resolve) => {
      this.#keepAlive.once('renewed', () => resolve());
      this.signal.addEventListener('abort', () => resolve());
    });
  }

  /** Resolves when the lease is lost; never after `close` or `orphan`. */
  get lost(): Promise<KeelError> {
    return this.#keepAlive.lost;
  }

  /** Fires when the session is lost, closed or orphaned. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /** False after the session was lost, closed or orphaned. */
  get alive(): boolean {
    return !this.signal.aborted;
  }

  /** @internal ends the session now if its TTL has passed without a renewal, as the next timer would */
  endIfOverdue(): void {
    this.client.caller.core.leases.endIfOverdue(this.lease);
  }

  /** @internal ends the session because its lease is gone, which its user may learn before a renewal does */
  lose(error: KeelError): void {
    if (!this.alive) return;
    this.#keepAlive.stop();
    this.reportLoss(error);
    this.#end.abort(error);
  }

  /** @internal publishes the first loss on diagnostics_channel */
  reportLoss(error: KeelError): void {
    if (!this.#isLossReported) publishSessionLost({ lease: this.lease, error });
    this.#isLossReported = true;
  }

  /** Stops renewing and ends the waits for locks. Locks stay held until the TTL runs out. */
  orphan(): void {
    this.#keepAlive.stop();
    if (this.alive) this.#end.abort(sessionExpired());
  }

  /** Revokes the lease, which releases its locks and leaderships. Never fails: a lease that is not revoked expires. */
  async close(): Promise<void> {
    this.orphan();
    const { caller } = this.client;
    // A client without a timeout would otherwise wait for a revoke that the expiry has long replaced.
    const timeoutMs = caller.timeoutMs || Math.max(this.#ttl, 1) * 1000;
    await caller
      .cleanUp((last) => last.ask(wire.Lease.LeaseRevoke, { id: this.lease }, 'read', { timeoutMs }))
      .catch(() => {});
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Grants a lease, and tries again as for a read: a second lease that nobody uses expires. */
export async function grant(client: BasicClient, ttl: number, signal?: AbortSignal): Promise<LeaseId> {
  return (await client.caller.ask(wire.Lease.LeaseGrant, { ttl, id: 0n }, 'read', signal ? { signal } : {})).id;
}

export function sessionExpired(cause?: unknown): KeelError {
  const detail = { grpcCode: GrpcCode.FAILED_PRECONDITION, cause };
  return new KeelError('ERR_SESSION_EXPIRED', 'mutex: session is expired', detail);
}
