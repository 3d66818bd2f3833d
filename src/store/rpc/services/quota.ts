import type { QuotaRule } from '../../../base/store/quota-rules.js';
import { patternProblem, QUOTA_RULES_MAX } from '../../../base/store/quota-rules.js';
import type { PrefixQuota, PrefixUse, QuotaBound, QuotaRequest } from '../../../base/wire/index.js';
import {
  Keel,
  QUOTA_USES_DEFAULT,
  QUOTA_USES_MAX,
  QuotaResponse,
  TopMember,
  WireError,
} from '../../../base/wire/index.js';
import type { MemberApi, MemberTraffic, RuleEdits } from '../../server/index.js';
import type { UnaryCall } from '../call.js';
import { Code } from '../errors.js';
import { headerOf } from '../header.js';
import type { Route } from './route.js';
import { unary } from './route.js';

/** Bytes of prefixes and patterns in one list of uses. A client chooses the length of a prefix that a `*` matches. */
const USES_BYTES_MAX = 2 << 20;

export const quotaRoutes: Route[] = [unary(Keel.Quota, quota, { access: 'root', onLearner: true })];

function quota(member: MemberApi, request: QuotaRequest, call: UnaryCall): void {
  const { rules, traffic } = member;
  const invalid = (text: string): void => call.refuse({ code: Code.INVALID_ARGUMENT, message: `keel: ${text}` });
  const problem = problemOf(request);
  if (problem !== null) return invalid(problem);
  const edits: RuleEdits = { kind: 'quotas', set: request.set.map(ruleOf), remove: request.remove.map(bytesOf) };
  const refusal = rules.refusalOf(edits);
  if (refusal !== null) return invalid(refusal);
  const known = new Set(rules.quotas.map(({ pattern }) => textOf(pattern)));
  const unknownPatterns = request.remove.filter((pattern) => !known.has(pattern));
  rules.edit(edits, (outcome) => {
    const encode = (_: MemberApi, responses: MemberTraffic[]): Buffer =>
      QuotaResponse.encode({
        header: headerOf(member, member.revision),
        ...addReports(member.memberId, responses),
        quotas: rules.quotas.map(quotaOf).sort((a, b) => (a.pattern < b.pattern ? -1 : 1)),
        stored: outcome.notStored === '',
        whyNotStored: outcome.notStored,
        unknownPatterns,
      });
    traffic.quotaAll(request.limit || QUOTA_USES_DEFAULT, outcome, call.respondWith(encode));
  });
}

/** Lists the prefixes that are nearest to their quotas at this member, as an encoded QuotaResponse. */
export function reportUses(member: MemberApi, max: number, cb: (report: Buffer) => void): void {
  member.quotas.fullest(Math.max(1, Math.min(max, QUOTA_USES_MAX)), (fullest, prefixes) => {
    const uses: PrefixUse[] = [];
    let size = 0;
    for (const { rule, prefix, bytes, keys, rejected } of fullest) {
      size += prefix.length + rule.pattern.length;
      if (size > USES_BYTES_MAX) break;
      uses.push({ prefix: textOf(prefix), pattern: textOf(rule.pattern), bytes, keys, rejected });
    }
    cb(QuotaResponse.encode({ uses, prefixes }));
  });
}

/** Takes the uses from this member's report, and adds up the rejections of all members. */
function addReports(ownId: bigint, responses: MemberTraffic[]): Pick<QuotaResponse, 'members' | 'uses' | 'prefixes'> {
  const rejections = new Map<string, number>();
  let own = QuotaResponse.make();
  const members = responses.map(({ id, name, report, error }) => {
    try {
      const decoded = report === null ? QuotaResponse.make() : QuotaResponse.decode(report);
      for (const { prefix, rejected } of decoded.uses) rejections.set(prefix, (rejections.get(prefix) ?? 0) + rejected);
      if (id === ownId) own = decoded;
      return TopMember.make({ id, name, error });
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      return TopMember.make({ id, name, error: `its response cannot be read: ${err.message}` });
    }
  });
  const uses = own.uses.map((use) => ({ ...use, rejected: rejections.get(use.prefix) ?? 0 }));
  return { members, uses, prefixes: own.prefixes };
}

/** Says what is wrong with a request. Returns null for a valid one. */
function problemOf({ set, remove, limit }: QuotaRequest): string | null {
  if (limit < 0 || limit > QUOTA_USES_MAX) return `limit must be between 1 and ${QUOTA_USES_MAX}`;
  if (Math.max(set.length, remove.length) > QUOTA_RULES_MAX) return `a cluster has at most ${QUOTA_RULES_MAX} quotas`;
  const invalid = (pattern: string, why: string): string =>
    `invalid quota ${JSON.stringify(bytesOf(pattern.slice(0, 100)).toString())}: ${why}`;
  for (const pattern of [...set.map((one) => one.pattern), ...remove]) {
    const problem = patternProblem(bytesOf(pattern));
    if (problem !== null) return invalid(pattern, problem);
  }
  for (const { pattern, bytes, keys, bytesPerSecond } of set) {
    const bounds = [bytes, keys, bytesPerSecond].filter((bound) => bound !== null);
    if (bounds.length === 0) return invalid(pattern, 'give a bound of bytes, keys or bytes per second');
    if (bounds.some(({ max }) => max < 0)) return invalid(pattern, 'a bound must not be negative');
  }
  return null;
}

function ruleOf({ pattern, bytes, keys, bytesPerSecond }: PrefixQuota): QuotaRule {
  const maxOf = (bound: QuotaBound | null): number | null => bound?.max ?? null;
  return { pattern: bytesOf(pattern), bytes: maxOf(bytes), keys: maxOf(keys), bytesPerSecond: maxOf(bytesPerSecond) };
}

function quotaOf({ pattern, bytes, keys, bytesPerSecond }: QuotaRule): PrefixQuota {
  const bound = (max: number | null): QuotaBound | null => (max === null ? null : { max });
  return { pattern: textOf(pattern), bytes: bound(bytes), keys: bound(keys), bytesPerSecond: bound(bytesPerSecond) };
}

function bytesOf(key: string): Buffer {
  return Buffer.from(key, 'latin1');
}

function textOf(key: Buffer): string {
  return key.toString('latin1');
}
