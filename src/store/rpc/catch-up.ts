import { makeRangeRequest } from '../../base/wire/index.js';
import type { Completion, MemberApi } from '../server/index.js';
import { INTERNAL_CALL } from '../server/index.js';

/** The cheapest linearizable read: it only counts one key. */
const ANY_READ = { ...makeRangeRequest(), key: '\0', countOnly: true };

/** Completes when this member has applied every entry that a client may have seen at another member. */
export function catchUp(member: MemberApi, done: Completion<unknown>): void {
  member.range(ANY_READ, INTERNAL_CALL, done);
}
