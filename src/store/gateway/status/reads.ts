import { makeRangeRequest } from '../../../base/wire/index.js';
import { statusOf } from '../../rpc/index.js';
import type { MemberApi, ServerError } from '../../server/index.js';
import { INTERNAL_CALL } from '../../server/index.js';

/** Tests whether the member can read. Reads one key without its value, as an internal call that needs no user. */
export function tryRead(member: MemberApi, serializable: boolean, cb: (failure: string | null) => void): void {
  const request = { ...makeRangeRequest(), key: '\0', rangeEnd: '\0', limit: 1, keysOnly: true, serializable };
  member.range(request, INTERNAL_CALL, { ok: () => cb(null), fail: (err: ServerError) => cb(statusOf(err).message) });
}
