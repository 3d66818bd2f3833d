import type {
  MemberAddRequest,
  MemberListRequest,
  MemberPromoteRequest,
  MemberRemoveRequest,
  MemberUpdateRequest,
} from '../../../base/wire/index.js';
import { Cluster, MemberAddResponse, MemberListResponse } from '../../../base/wire/index.js';
import type { MemberApi, MemberInfo } from '../../server/index.js';
import { checkPeerUrls, refusal } from '../../server/index.js';
import type { UnaryCall } from '../call.js';
import { headerOf } from '../header.js';
import type { Route, UnaryRoute } from './route.js';
import { unary } from './route.js';

/** etcdserverpb.Cluster. */
export const clusterRoutes: Route[] = [
  checkingUrls(unary(Cluster.MemberAdd, memberAdd, { access: 'root' })),
  unary(Cluster.MemberRemove, memberRemove, { access: 'root' }),
  unary(Cluster.MemberUpdate, memberUpdate, { access: 'root' }),
  unary(Cluster.MemberList, memberList, { access: 'user' }),
  unary(Cluster.MemberPromote, memberPromote, { access: 'root' }),
];

/** Refuses invalid URLs before the permission is checked, as etcd does. */
function checkingUrls(route: UnaryRoute): UnaryRoute {
  const run = (member: MemberApi, request: MemberAddRequest, call: UnaryCall): void => {
    if (checkPeerUrls(request.peerUrls) === null) call.fail(refusal('ERR_MEMBER_BAD_URLS'));
    else route.run(member, request as never, call);
  };
  return { ...route, run };
}

function memberAdd(member: MemberApi, request: MemberAddRequest, call: UnaryCall): void {
  member.memberAdd(request, call, call.respondWith(encodeMemberAdd));
}

function encodeMemberAdd(member: MemberApi, added: { member: MemberInfo; members: MemberInfo[] }): Buffer {
  return MemberAddResponse.encode({
    header: headerOf(member, 0),
    member: toWire(added.member),
    members: added.members.map(toWire),
  });
}

function memberRemove(member: MemberApi, request: MemberRemoveRequest, call: UnaryCall): void {
  member.memberRemove(request.id, call, call.respondWith(encodeMembers));
}

function memberUpdate(member: MemberApi, request: MemberUpdateRequest, call: UnaryCall): void {
  member.memberUpdate(request.id, request.peerUrls, call, call.respondWith(encodeMembers));
}

function memberPromote(member: MemberApi, request: MemberPromoteRequest, call: UnaryCall): void {
  member.memberPromote(request.id, call, call.respondWith(encodeMembers));
}

function memberList(member: MemberApi, request: MemberListRequest, call: UnaryCall): void {
  member.memberList(request.linearizable, call, call.respondWith(encodeMembers));
}

/** Encodes the response of every rpc here except MemberAdd. These responses all have the same fields. */
function encodeMembers(member: MemberApi, members: MemberInfo[]): Buffer {
  return MemberListResponse.encode({ header: headerOf(member, 0), members: members.map(toWire) });
}

function toWire({ id, name, peerUrls, clientUrls, isLearner }: MemberInfo) {
  return { id, name, peerUrls: [...peerUrls], clientUrls: [...clientUrls], isLearner };
}
