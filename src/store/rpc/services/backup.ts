import { BackupNowResponse, Keel } from '../../../base/wire/index.js';
import type { BackupSnapshot } from '../../server/api.js';
import type { MemberApi } from '../../server/index.js';
import { headerOf } from '../header.js';
import type { Route } from './route.js';
import { unary } from './route.js';

export const backupRoutes: Route[] = [
  unary(Keel.BackupNow, (member, _request, call) => member.backupNow(call, call.respondWith(encodeSnapshot)), {
    access: 'root',
  }),
];

function encodeSnapshot(member: MemberApi, { revision, file, size }: BackupSnapshot): Buffer {
  return BackupNowResponse.encode({ header: headerOf(member, revision), file, size });
}
