import type { AlarmRequest, HashKVRequest, MoveLeaderRequest } from '../../../base/wire/index.js';
import {
  AlarmResponse,
  DefragmentResponse,
  HashKVResponse,
  HashResponse,
  Maintenance,
  MoveLeaderResponse,
  StatusResponse,
} from '../../../base/wire/index.js';
import type { AlarmMember, MemberApi } from '../../server/index.js';
import type { UnaryCall } from '../call.js';
import { headerOf } from '../header.js';
import { SnapshotCall } from '../streaming/snapshot.js';
import { downgradeRoute } from './downgrade.js';
import type { Route } from './route.js';
import { stream, unary } from './route.js';

/** etcdserverpb.Maintenance. */
export const maintenanceRoutes: Route[] = [
  unary(Maintenance.Alarm, alarm, { access: 'by-request' }),
  unary(Maintenance.Status, status, { access: 'user', onLearner: true }),
  unary(Maintenance.Defragment, defragment, { access: 'root' }),
  unary(Maintenance.Hash, hash, { access: 'root' }),
  unary(Maintenance.HashKV, hashKv, { access: 'root', onLearner: true }),
  downgradeRoute,
  unary(Maintenance.MoveLeader, moveLeader, { access: 'root' }),
  stream(Maintenance.Snapshot, (member, call, context) => new SnapshotCall(member, call, context), {
    access: 'root',
    onLearner: true,
  }),
];

function alarm(member: MemberApi, request: AlarmRequest, call: UnaryCall): void {
  member.alarm(request, call, call.respondWith(encodeAlarms));
}

function encodeAlarms(member: MemberApi, alarms: AlarmMember[]): Buffer {
  return AlarmResponse.encode({ header: headerOf(member, member.revision), alarms });
}

function status(member: MemberApi, _request: unknown, call: UnaryCall): void {
  call.reply(
    StatusResponse.encode({
      header: headerOf(member, member.revision),
      ...member.status(),
    }),
  );
}

function defragment(member: MemberApi, _request: unknown, call: UnaryCall): void {
  member.defragment(call.respondWith<void>(encodeDefragment));
}

/** The response has no header, as in etcd. */
function encodeDefragment(): Buffer {
  return DefragmentResponse.encode({});
}

/** Counts a call that reads all rows, for `keelctl top`. */
function countWholeStore(member: MemberApi, call: UnaryCall): void {
  call.meter?.add('byte-loaded', member.status().dbSizeInUse);
}

function hash(member: MemberApi, _request: unknown, call: UnaryCall): void {
  countWholeStore(member, call);
  member.hash(call.respondWith(encodeHash));
}

function encodeHash(member: MemberApi, value: number): Buffer {
  return HashResponse.encode({ header: headerOf(member, member.revision), hash: value });
}

function hashKv(member: MemberApi, request: HashKVRequest, call: UnaryCall): void {
  countWholeStore(member, call);
  member.hashKv(request.revision, call.respondWith(encodeHashKv));
}

function encodeHashKv(
  member: MemberApi,
  value: { hash: number; compactRevision: number; hashRevision: number },
): Buffer {
  const { hash: sum, compactRevision, hashRevision } = value;
  return HashKVResponse.encode({ header: headerOf(member, member.revision), hash: sum, compactRevision, hashRevision });
}

function moveLeader(member: MemberApi, request: MoveLeaderRequest, call: UnaryCall): void {
  member.moveLeader(request.targetId, call, call.respondWith<void>(encodeMoveLeader));
}

/** The response has no header, as in etcd. */
function encodeMoveLeader(): Buffer {
  return MoveLeaderResponse.encode({});
}
