import {
  LIMITS_MAX,
  LimitSyntaxError,
  parseClient,
  parseLimit,
  unknownUsersOf,
} from '../../../base/store/client-limits.js';
import { Keel, LimitRequest, LimitResponse, TopMember, WireError } from '../../../base/wire/index.js';
import type { MemberApi, MemberTraffic } from '../../server/index.js';
import type { UnaryCall } from '../call.js';
import { Code } from '../errors.js';
import { headerOf } from '../header.js';
import type { LimitChange, LimitTable } from '../interceptors/limits/limit-table.js';
import type { Route } from './route.js';
import { unary } from './route.js';

const SECONDS_DEFAULT = 3600;

export const limitRoutes: Route[] = [unary(Keel.Limit, limit, { access: 'root', onLearner: true })];

function limit(member: MemberApi, request: LimitRequest, call: UnaryCall): void {
  const change = changeOf(request);
  if (typeof change === 'string') return call.refuse({ code: Code.INVALID_ARGUMENT, message: `keel: ${change}` });
  const unknownUsers = unknownUsersOf(change.set, member.guard);
  const done = call.respondWith((_, responses: MemberTraffic[]) => encodeMembers(member, responses, unknownUsers));
  member.traffic.limitAll(LimitRequest.encode(request), done);
}

function encodeMembers(member: MemberApi, responses: MemberTraffic[], unknownUsers: string[]): Buffer {
  const members = responses.map(({ id, name, report, error }): TopMember => {
    try {
      return { ...(report === null ? TopMember.make({ error }) : TopMember.decode(report)), id, name };
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      return TopMember.make({ id, name, error: `its response cannot be read: ${err.message}` });
    }
  });
  return LimitResponse.encode({ header: headerOf(member, member.revision), members, unknownUsers });
}

/** Applies a LimitRequest at this member, whichever member the client has asked. @returns an encoded TopMember */
export function changeLimits(table: LimitTable, request: Buffer): Buffer {
  let error = '';
  try {
    const change = changeOf(LimitRequest.decode(request));
    if (typeof change === 'string') error = change;
    else if (!table.maybeChange(change)) error = `it would have more than ${LIMITS_MAX} limits; remove some first`;
  } catch (err) {
    if (!(err instanceof WireError)) throw err;
    error = `it cannot read the request: ${err.message}`;
  }
  return TopMember.encode({ error, limits: table.list() });
}

/** @returns what is wrong with the request, if it is invalid */
function changeOf({ set, remove, seconds }: LimitRequest): LimitChange | string {
  if (seconds < 0) return 'seconds must not be negative';
  if (Math.max(set.length, remove.length) > LIMITS_MAX) return `a member takes at most ${LIMITS_MAX} limits`;
  try {
    return { set: set.map(parseLimit), remove: remove.map(parseClient), seconds: seconds || SECONDS_DEFAULT };
  } catch (err) {
    if (!(err instanceof LimitSyntaxError)) throw err;
    return err.message;
  }
}
