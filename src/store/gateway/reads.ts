import { makeRangeRequest } from '../../base/wire/index.js';
import { statusOf } from '../rpc/index.js';
import type { MemberApi, ServerError } from '../server/index.js';
import { INTERNAL_CALL } from '../server/index.js';

/** Whether the member can read, tested with one key without its value and without a user. */
export function tryRead(member: MemberApi, serializable: boolean, cb: (failure: string | null) => void): void {
  const request = { ...makeRangeRequest(), key: '\0', rangeEnd: '\0', limit: 1, keysOnly: true, serializable };
  member.range(request, INTERNAL_CALL, { ok: () => cb(null), fail: (err: ServerError) => cb(statusOf(err).message) });
}
