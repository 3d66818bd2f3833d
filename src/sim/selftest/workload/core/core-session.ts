import type { Rng } from '../../../../base/util/rng.js';
import {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  Lease as LeaseRpc,
} from '../../../../base/wire/index.js';
import type { Status } from '../../../../client/core/status.js';
import type { Op, OpRecord, Response, SimpleOp } from '../../../history/index.js';
import { decodeReply, encodeOp } from '../requests.js';
import type { Workload } from '../workload.js';
import type { CoreHost } from './core-host.js';

const WRITE = { repeat: 'write' as const, timeoutMs: 5000, requireLeader: false };

/** Lease and calls of a client that competes for locks and elections. */
export class CoreSession {
  lease = 0n;
  /** Key with this lease, which shows in the log how long the lease lives. */
  guard = '';
  /** Number of calls in flight. */
  calls = 0;
  readonly id: number;
  readonly #work: Workload;
  readonly #host: CoreHost;
  readonly #rng: Rng;
  #count = 0;

  constructor(work: Workload, host: CoreHost, rng: Rng) {
    this.#work = work;
    this.#host = host;
    this.id = work.history.newClient();
    this.#rng = rng;
  }

  /**
   * Grants a lease and writes its guard key.
   * @param failed called if that fails
   */
  open(opened: () => void, failed: () => void): void {
    const id = BigInt(this.id) * 1_000_000n + BigInt(++this.#count);
    const op = { kind: 'grant' as const, lease: id.toString(), ttl: 0 };
    const ttl = this.#rng.pick([2, 3, 5]);
    op.ttl = this.#microseconds(ttl);
    const record = this.begin(op);
    this.call(LeaseRpc.LeaseGrant.path, LeaseGrantRequest.encode({ id, ttl }), (status, reply) => {
      if (reply === null) {
        this.#work.history.lost(record, status.message);
        return failed();
      }
      const granted = LeaseGrantResponse.decode(reply);
      op.ttl = this.#microseconds(granted.ttl);
      this.ok(record, { kind: 'lease', revision: granted.header?.revision ?? 0, ttl: op.ttl });
      this.lease = id;
      this.guard = `guard/${id.toString(16)}`;
      // In a third of the cases there are no renewals, and the lease expires while its holder waits or holds.
      if (this.#rng.chance(2, 3)) this.#host.core.leases.keep(id, granted.ttl, this);
      this.#putGuard(opened, failed);
    });
  }

  #putGuard(opened: () => void, failed: () => void): void {
    const op: SimpleOp = { kind: 'put', key: this.guard, value: '', lease: this.lease.toString(), prev: false };
    const record = this.begin(op);
    const { path, request } = encodeOp(op);
    this.call(path, request, (status, reply) => {
      if (reply === null) {
        this.#work.history.lost(record, status.message);
        return failed();
      }
      this.ok(record, decodeReply(op, reply).response);
      opened();
    });
  }

  /** Converts a TTL in seconds to µs on the fastest clock: its minimum duration. */
  #microseconds(ttl: number): number {
    return Math.floor((ttl * 1_000_000 * 1_000_000) / (1_000_000 + this.#work.options.driftPpm));
  }

  begin(op: Op): OpRecord {
    return this.#work.history.begin(this.id, this.#host.name, op);
  }

  ok(record: OpRecord, response: Response): void {
    this.#work.history.ok(record, response);
    this.#work.seenRevision = Math.max(this.#work.seenRevision, response.revision);
  }

  call(path: string, request: Buffer, done: (status: Status, reply: Buffer | null) => void, isRead = false): void {
    this.calls++;
    this.#host.core.unary(path, request, isRead ? { ...WRITE, repeat: 'read' } : WRITE, (status, reply) => {
      this.calls--;
      done(status, reply);
    });
  }

  /** Revokes the lease, which releases all that it holds. */
  revoke(done: () => void): void {
    const id = this.lease;
    const record = this.begin({ kind: 'revoke', lease: id.toString() });
    this.drop();
    this.call(LeaseRpc.LeaseRevoke.path, LeaseRevokeRequest.encode({ id }), (status, reply) => {
      if (reply === null) this.#work.history.lost(record, status.message);
      else {
        const revision = LeaseRevokeResponse.decode(reply).header?.revision ?? 0;
        this.ok(record, { kind: 'lease', revision, ttl: 0 });
      }
      done();
    });
  }

  /** Stops renewing the lease. */
  drop(): void {
    this.#host.core.leases.drop(this.lease, this);
    this.lease = 0n;
  }

  renewed(): void {}

  lost(): void {}
}
