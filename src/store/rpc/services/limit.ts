import {
  LIMITS_MAX,
  LimitSyntaxError,
  parseClient,
  parseLimit,
  unknownUsersOf,
} from '../../../base/store/client-limits.js';
import { Keel, LimitRequest, LimitResponse, TopMember, WireError } from '../../../base/wire/index.js';
import type { MemberApi, MemberTraffic, RuleEdits, RuleOutcome } from '../../server/index.js';
import type { UnaryCall } from '../call.js';
import { Code } from '../errors.js';
import { headerOf } from '../header.js';
import type { LimitTable } from '../interceptors/limits/limit-table.js';
import type { Route } from './route.js';
import { unary } from './route.js';

const SECONDS_DEFAULT = 3600;

export const limitRoutes: Route[] = [unary(Keel.Limit, limit, { access: 'root', onLearner: true })];

function limit(member: MemberApi, request: LimitRequest, call: UnaryCall): void {
  const edits = editsOf(member, request);
  if (typeof edits === 'string') return call.refuse({ code: Code.INVALID_ARGUMENT, message: `keel: ${edits}` });
  const unknownUsers = unknownUsersOf(edits.set, member.guard);
  member.rules.edit(edits, (outcome) => {
    const encode = (_: MemberApi, responses: MemberTraffic[]) =>
      encodeMembers(member, responses, outcome, unknownUsers);
    member.traffic.limitAll(LimitRequest.encode(request), outcome, call.respondWith(encode));
  });
}

function encodeMembers(
  member: MemberApi,
  responses: MemberTraffic[],
  { answers, notStored }: RuleOutcome,
  unknownUsers: string[],
): Buffer {
  const members = responses.map(({ id, name, report, error }): TopMember => {
    try {
      return { ...(report === null ? TopMember.make({ error }) : TopMember.decode(report)), id, name };
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      return TopMember.make({ id, name, error: `its response cannot be read: ${err.message}` });
    }
  });
  return LimitResponse.encode({
    header: headerOf(member, member.revision),
    members,
    unknownUsers,
    stored: notStored === '',
    whyNotStored: notStored,
    forgetfulMembers: members
      .filter(({ id, error }) => error === '' && answers.get(id) === 'older')
      .map(({ name }) => name),
  });
}

/**
 * Lists this member's limits, as an encoded TopMember.
 * @param request an encoded LimitRequest to execute first. It comes from a member with Keel 0.12.0, which does not spread rules.
 */
export function reportLimits(member: MemberApi, table: LimitTable, request: Buffer | null): Buffer {
  let error = '';
  try {
    const edits = request === null ? null : editsOf(member, LimitRequest.decode(request));
    if (typeof edits === 'string') error = edits;
    else if (edits !== null) member.rules.edit(edits, () => {});
  } catch (err) {
    if (!(err instanceof WireError)) throw err;
    error = `it cannot read the request: ${err.message}`;
  }
  return TopMember.encode({ error, limits: table.list() });
}

/** @returns what is wrong with the request, if it is invalid */
function editsOf(
  { rules }: MemberApi,
  { set, remove, seconds }: LimitRequest,
): Extract<RuleEdits, { kind: 'limits' }> | string {
  if (seconds < 0) return 'seconds must not be negative';
  if (Math.max(set.length, remove.length) > LIMITS_MAX) return `a member takes at most ${LIMITS_MAX} limits`;
  try {
    const edits = {
      kind: 'limits',
      set: set.map(parseLimit),
      remove: remove.map(parseClient),
      seconds: seconds || SECONDS_DEFAULT,
    } as const;
    return rules.refusalOf(edits) ?? edits;
  } catch (err) {
    if (!(err instanceof LimitSyntaxError)) throw err;
    return err.message;
  }
}
