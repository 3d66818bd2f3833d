import type { DowngradeRequest } from '../../../base/wire/index.js';
import { DowngradeResponse, Maintenance } from '../../../base/wire/index.js';
import type { MemberApi } from '../../server/index.js';
import type { UnaryCall } from '../call.js';
import { headerOf } from '../header.js';
import { unary } from './route.js';

/** Maintenance.Downgrade (store/server/requests/downgrade.ts). */
export const downgradeRoute = unary(Maintenance.Downgrade, downgrade, { access: 'root' });

function downgrade(member: MemberApi, request: DowngradeRequest, call: UnaryCall): void {
  member.downgrade(request, call, call.respondWith(encodeDowngrade));
}

/** @param version the cluster's version, as major.minor */
function encodeDowngrade(member: MemberApi, version: string): Buffer {
  return DowngradeResponse.encode({ header: headerOf(member, member.revision), version });
}
