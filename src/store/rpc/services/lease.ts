import type { LeaseGrantRequest, LeaseRevokeRequest, LeaseTimeToLiveRequest } from '../../../base/wire/index.js';
import {
  Lease,
  LeaseGrantResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
} from '../../../base/wire/index.js';
import type { LeaseTimeToLive, MemberApi } from '../../server/index.js';
import { GRANT_COST } from '../../server/index.js';
import type { UnaryCall } from '../call.js';
import { headerOf } from '../header.js';
import { KeepAliveCall } from './keep-alive.js';
import type { Route } from './route.js';
import { stream, unary } from './route.js';

/** etcdserverpb.Lease. */
export const leaseRoutes: Route[] = [
  unary(Lease.LeaseGrant, grant, { access: 'user' }),
  unary(Lease.LeaseRevoke, revoke, { access: 'by-request' }),
  stream(Lease.LeaseKeepAlive, (member, call) => new KeepAliveCall(member, call), { access: 'by-request' }),
  unary(Lease.LeaseTimeToLive, timeToLive, { access: 'by-request' }),
  unary(Lease.LeaseLeases, leases, { access: 'by-request' }),
];

function grant(member: MemberApi, request: LeaseGrantRequest, call: UnaryCall): void {
  if (!member.admits(GRANT_COST, call)) return;
  member.leaseGrant(request, call, call.respondWith(encodeGrant));
}

function encodeGrant(member: MemberApi, { id, ttl }: { id: bigint; ttl: number }): Buffer {
  return LeaseGrantResponse.encode({ header: headerOf(member, member.revision), id, ttl });
}

function revoke(member: MemberApi, request: LeaseRevokeRequest, call: UnaryCall): void {
  member.leaseRevoke(request.id, call, call.respondWith<void>(encodeRevoke));
}

function encodeRevoke(member: MemberApi): Buffer {
  return LeaseRevokeResponse.encode({ header: headerOf(member, member.revision) });
}

function timeToLive(member: MemberApi, { id, keys }: LeaseTimeToLiveRequest, call: UnaryCall): void {
  const encode = (_: MemberApi, { ttl, grantedTtl, keys: attached }: LeaseTimeToLive): Buffer => {
    call.meter?.add('key-read', attached.length);
    return LeaseTimeToLiveResponse.encode({
      header: headerOf(member, member.revision),
      id,
      ttl,
      grantedTtl,
      keys: keys ? attached : [],
    });
  };
  member.leaseTimeToLive(id, keys, call, call.respondWith(encode));
}

function leases(member: MemberApi, _request: unknown, call: UnaryCall): void {
  const ids = member.leases();
  call.meter?.add('key-sorted', ids.length);
  member.guard.toSeeLeases(ids, true, call, call, () => {
    const header = headerOf(member, member.revision);
    call.reply(LeaseLeasesResponse.encode({ header, leases: ids.map((id) => ({ id })) }));
  });
}
