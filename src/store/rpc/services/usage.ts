import { USAGE_LIMIT_DEFAULT, USAGE_LIMIT_MAX } from '../../../base/store/usage.js';
import type { UsageRequest } from '../../../base/wire/index.js';
import { Keel, UsageResponse } from '../../../base/wire/index.js';
import type { UsageResult } from '../../server/api.js';
import type { MemberApi } from '../../server/index.js';
import type { UnaryCall } from '../call.js';
import { Code } from '../errors.js';
import { headerOf } from '../header.js';
import type { Route } from './route.js';
import { unary } from './route.js';

export const usageRoutes: Route[] = [unary(Keel.Usage, usage, { access: 'by-request' })];

function usage(member: MemberApi, { prefix, depth, limit }: UsageRequest, call: UnaryCall): void {
  if (depth < 0) return call.refuse({ code: Code.INVALID_ARGUMENT, message: 'keel: depth must not be negative' });
  if (limit < 0 || limit > USAGE_LIMIT_MAX)
    return call.refuse({ code: Code.INVALID_ARGUMENT, message: `keel: limit must be at most ${USAGE_LIMIT_MAX}` });
  member.usage({ prefix, depth: depth || 1, limit: limit || USAGE_LIMIT_DEFAULT }, call, call.respondWith(encodeUsage));
}

function encodeUsage(member: MemberApi, { revision, ranking, isPartial }: UsageResult): Buffer {
  const { largest, others, total } = ranking;
  return UsageResponse.encode({
    header: headerOf(member, revision),
    prefixes: largest.map((group) => ({ ...group, prefix: group.name })),
    otherPrefixes: others.groups,
    others: { ...others, prefix: '' },
    total: { ...total, prefix: '' },
    partial: isPartial,
  });
}
