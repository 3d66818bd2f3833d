import type {
  LeaseGrantRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  ResponseHeader,
} from '../../base/wire/index.js';
import {
  Lease,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  WireError,
} from '../../base/wire/index.js';
import type { CallContext, LeaseTimeToLive, MemberApi, ServerError } from '../server/index.js';
import { GRANT_COST } from '../server/index.js';
import type { StreamCall, StreamHandlers, UnaryCall } from './call.js';
import { OK, statusOf, undecodableInStream } from './errors.js';
import { headerOf } from './header.js';
import type { Route } from './route.js';
import { stream, unary } from './route.js';

/** etcdserverpb.Lease. */
export const leaseRoutes: Route[] = [
  unary(Lease.LeaseGrant, 'user', grant),
  unary(Lease.LeaseRevoke, 'by-request', revoke),
  stream(Lease.LeaseKeepAlive, 'by-request', (member, call) => new KeepAliveCall(member, call)),
  unary(Lease.LeaseTimeToLive, 'by-request', timeToLive),
  unary(Lease.LeaseLeases, 'by-request', leases),
];

function grant(member: MemberApi, request: LeaseGrantRequest, call: UnaryCall): void {
  if (!member.admits(GRANT_COST, call)) return;
  member.leaseGrant(request, call, call.answer(encodeGrant));
}

function encodeGrant(member: MemberApi, { id, ttl }: { id: bigint; ttl: number }): Buffer {
  return LeaseGrantResponse.encode({ header: headerOf(member, member.revision), id, ttl });
}

function revoke(member: MemberApi, request: LeaseRevokeRequest, call: UnaryCall): void {
  member.leaseRevoke(request.id, call, call.answer<void>(encodeRevoke));
}

function encodeRevoke(member: MemberApi): Buffer {
  return LeaseRevokeResponse.encode({ header: headerOf(member, member.revision) });
}

function timeToLive(member: MemberApi, { id, keys }: LeaseTimeToLiveRequest, call: UnaryCall): void {
  const encode = (_: MemberApi, { ttl, grantedTtl, keys: attached }: LeaseTimeToLive): Buffer =>
    LeaseTimeToLiveResponse.encode({
      header: headerOf(member, member.revision),
      id,
      ttl,
      grantedTtl,
      keys: keys ? attached : [],
    });
  member.leaseTimeToLive(id, keys, call, call.answer(encode));
}

function leases(member: MemberApi, _request: unknown, call: UnaryCall): void {
  const ids = member.leases();
  member.guard.toSeeLeases(ids, true, call, call, () => {
    const header = headerOf(member, member.revision);
    call.reply(LeaseLeasesResponse.encode({ header, leases: ids.map((id) => ({ id })) }));
  });
}

/**
 * Stream of renewals, with one response for each request, in order: the next request is read after the answer to the last. An
 * unknown or expired lease is answered with TTL 0, and the stream stays open.
 */
class KeepAliveCall implements StreamHandlers {
  readonly #member: MemberApi;
  readonly #call: StreamCall;
  #id = 0n;
  /** Made before the renewal, as in etcd. */
  #header: ResponseHeader | null = null;
  /** The next request is read once the transport has drained. */
  #readHeld = false;

  constructor(member: MemberApi, call: StreamCall) {
    this.#member = member;
    this.#call = call;
  }

  onMessage(message: Buffer): void {
    try {
      this.#id = LeaseKeepAliveRequest.decode(message).id;
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      this.#call.end(undecodableInStream(err.message));
      return;
    }
    this.#header = headerOf(this.#member, this.#member.revision);
    this.#member.leaseRenew(this.#id, this.#member.guard.enabled ? withoutDeadline(this.#call) : NO_DEADLINE, this);
  }

  ok({ ttl }: { ttl: number }): void {
    const response = LeaseKeepAliveResponse.encode({ header: this.#header, id: this.#id, ttl });
    if (this.#call.send(response)) this.#call.read();
    else this.#readHeld = true;
  }

  fail(err: ServerError): void {
    if (err.code !== 'ERR_LEASE_NOT_FOUND') return this.#call.end(statusOf(err));
    this.ok({ ttl: 0 });
  }

  onHalfClose(): void {
    this.#call.end(OK);
  }

  onDrain(): void {
    if (!this.#readHeld) return;
    this.#readHeld = false;
    this.#call.read();
  }

  onClose(): void {}
}

/** Context without the stream's deadline: each renewal has the member's own timeout. */
const NO_DEADLINE: CallContext = { deadline: 0 };

function withoutDeadline({ token, certificateName, remote }: CallContext): CallContext {
  return { deadline: 0, token, certificateName, remote };
}
