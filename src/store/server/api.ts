import type { LimitedClient, LimitRule } from '../../base/store/client-limits.js';
import type { CostMeter } from '../../base/store/cost-meter.js';
import type { QuotaResource, QuotaRule, QuotaUse } from '../../base/store/quota-rules.js';
import type { Ranking } from '../../base/store/usage.js';
import type { TxnLimits } from '../../base/wire/index.js';
import type { Login } from '../auth/index.js';
import type { WatchHub } from '../mvcc/index.js';
import type { ServerError } from './errors.js';
import type { MemberMetrics } from './metrics.js';
import type { Phases } from './phases.js';

/**
 * API of a running member for the rpc handlers and the gateway. Requests are decoded; `raw` has the client's bytes if they
 * are copied into the log. Every Completion is called exactly once, before or after the call returns.
 *
 * Callers validate whatever needs no state: empty keys, operation counts, sort options.
 */
export interface MemberApi {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly clientVersion: VersionInfo;
  readonly limits: MemberLimits;
  /** Current revision of the store, for response headers. */
  readonly revision: number;
  readonly raftTerm: number;
  /** Stays true during the election of an announced hand-over. */
  readonly hasLeader: boolean;
  /** Time for which this member has known no leader; 0 while it knows one. */
  readonly leaderlessMs: number;
  readonly isLearner: boolean;
  /** Whether the member's state has differed from the majority's, and has not agreed since. It must serve no client then. */
  readonly isDiverged?: boolean;
  /** Whether the member has stopped working, because its data directory or a part of it was deleted, moved or replaced. */
  readonly hasLostPath?: boolean;
  /** Whether the member gives no vote, because its log has lost entries and no leader has caught it up yet. */
  readonly withholdsVote?: boolean;
  /** Whether an etcd is a member, and DNS caches may still have this pod's former address. Undefined without --stateful-set. */
  readonly awaitsDnsCaches?: boolean | undefined;

  /**
   * Checks the quota before a write is validated. If the write does not fit, `done` fails once NOSPACE is raised.
   * With --adaptive-compaction and no alarm, every write is admitted here, and waits for room before it is proposed.
   * @param cost bytes that the write may add: putCost, txnCost, GRANT_COST
   * @returns whether to continue
   */
  admits(cost: number, done: Completion<never>): boolean;
  range(req: RangeRequest, ctx: CallContext, done: Completion<RangeResult>): void;
  put(req: PutRequest, raw: Buffer, ctx: CallContext, done: Completion<PutResult>): void;
  deleteRange(req: DeleteRangeRequest, raw: Buffer, ctx: CallContext, done: Completion<DeleteRangeResult>): void;
  /** Read-only transactions are served without a log entry. */
  txn(req: TxnRequest, raw: Buffer, ctx: CallContext, done: Completion<TxnResult>): void;
  compact(req: CompactionRequest, raw: Buffer, ctx: CallContext, done: Completion<{ revision: number }>): void;
  /** Counts the keys below a prefix that the caller may read, and their history, from the index. */
  usage(req: UsageRequest, ctx: CallContext, done: Completion<UsageResult>): void;

  readonly watch: WatchHub;

  leaseGrant(req: { id: bigint; ttl: number }, ctx: CallContext, done: Completion<{ id: bigint; ttl: number }>): void;
  leaseRevoke(id: bigint, ctx: CallContext, done: Completion<void>): void;
  /** Forwarded to the leader. Answers ttl 0 if the lease does not exist. */
  leaseRenew(id: bigint, ctx: CallContext, done: Completion<{ ttl: number }>): void;
  /** Answers ttl -1 if the lease does not exist. */
  leaseTimeToLive(id: bigint, keys: boolean, ctx: CallContext, done: Completion<LeaseTimeToLive>): void;
  leases(): bigint[];
  /** The leases as this member has applied them. `leaseOf` returns 0n for a key that has none. */
  readonly lessor: { exists(id: bigint): boolean; leaseOf(key: string): bigint };

  memberList(linearizable: boolean, ctx: CallContext, done: Completion<MemberInfo[]>): void;
  /** The members, as of the entries that this member has applied. */
  members(): MemberInfo[];
  /** Answers with the members after the change, as do memberRemove, memberUpdate and memberPromote. */
  memberAdd(
    req: { readonly peerUrls: readonly string[]; readonly isLearner: boolean },
    ctx: CallContext,
    done: Completion<{ member: MemberInfo; members: MemberInfo[] }>,
  ): void;
  memberRemove(id: bigint, ctx: CallContext, done: Completion<MemberInfo[]>): void;
  memberUpdate(id: bigint, peerUrls: readonly string[], ctx: CallContext, done: Completion<MemberInfo[]>): void;
  /** Forwarded to the leader. */
  memberPromote(id: bigint, ctx: CallContext, done: Completion<MemberInfo[]>): void;
  /** Transfers leadership to a voter, and answers once it leads. Fails on followers. */
  moveLeader(target: bigint, ctx: CallContext, done: Completion<void>): void;
  /** Writes a snapshot to --backup-url, and answers once the snapshot is checked. The call has no time limit. */
  backupNow(ctx: CallContext, done: Completion<BackupSnapshot>): void;

  status(): StatusInfo;
  /** Counters and gauges, for metrics. */
  metrics(): MemberMetrics;
  alarm(req: AlarmRequest, ctx: CallContext, done: Completion<AlarmMember[]>): void;
  /** Validates, enables or cancels a downgrade. Answers with the cluster's version before the call, as major.minor. */
  downgrade(
    req: { readonly action: number; readonly version: string },
    ctx: CallContext,
    done: Completion<string>,
  ): void;
  /** Active alarms, as applied by this member. */
  alarms(): AlarmMember[];
  hashKv(revision: number, done: Completion<{ hash: number; compactRevision: number; hashRevision: number }>): void;
  /** Answers with the CRC-32C of the whole database. */
  hash(done: Completion<number>): void;
  defragment(done: Completion<void>): void;
  /** Answers with the database as an etcd database file. The receiver must close it. */
  snapshot(done: Completion<SnapshotFile>): void;

  readonly guard: AuthGuard;
  readonly auth: AuthApi;
  readonly rules: RulesApi;
  readonly traffic: TrafficApi;
  readonly quotas: PrefixQuotasApi;
  /** Called when a lease has ended, unless a call to this member has revoked it. Set by the owner of the audit log. */
  onLeaseEnded: ((id: bigint, result: LeaseEnd) => void) | null;
  /** Called when the member learns that its state differs. Set by the owner of the clients' streams. */
  onDiverged?: (() => void) | null;
  /** Called when `hasLostPath` has become true. Set by the owner of the clients' streams. */
  onPathLost?: (() => void) | null;
}

export interface UsageResult {
  readonly revision: number;
  readonly ranking: Ranking;
  /** Whether the caller may read only a part of the prefix. */
  readonly isPartial: boolean;
}

/** The effect of a lease's end on the store. */
export interface LeaseEnd {
  readonly revision: number;
  readonly deleted: number;
}

/** The limits of `keelctl limit` and the quotas of `keelctl quota`, which hold in the whole cluster (rules/DESIGN.md). */
export interface RulesApi {
  /** The quotas in force at this member. */
  readonly quotas: readonly QuotaRule[];
  /** Calls back with the limits in force, at once and after each change. The receiver ends each limit in time. */
  watchLimits(cb: (limits: readonly TimedLimit[]) => void): void;
  /** Says why there is no room for some valid edits. Returns null if there is. */
  refusalOf(edits: RuleEdits): string | null;
  /** Puts valid edits in force here at once, and then spreads and stores them. Calls back within four seconds. */
  edit(edits: RuleEdits, done: (outcome: RuleOutcome) => void): void;
}

export type RuleEdits =
  | {
      readonly kind: 'limits';
      readonly set: readonly LimitRule[];
      readonly remove: readonly LimitedClient[];
      readonly seconds: number;
    }
  | { readonly kind: 'quotas'; readonly set: readonly QuotaRule[]; readonly remove: readonly Buffer[] };

export interface TimedLimit {
  /** It stays the same object until the limit is set again. */
  readonly rule: LimitRule;
  /** ms on the monotonic clock */
  readonly endsAt: number;
}

/** How a member has answered a change of rules. `proxied` is a Keel behind an HTTP proxy, and `older` is Keel 0.12.0 or before. */
export type MemberAnswer = 'confirmed' | 'silent' | 'etcd' | 'proxied' | 'older';

export interface RuleOutcome {
  /** By the ID of each other member. It is empty if there was nothing to change. */
  readonly answers: ReadonlyMap<bigint, MemberAnswer>;
  /** Why the change is not stored; empty if it is. Without a change, this is about all rules of the kind. */
  readonly notStored: string;
}

/** The members' reports for `keelctl top`, `limit` and `quota`. */
export interface TrafficApi {
  /** Makes this member's report, an encoded TopResponse. Set by the router, which does the counting. */
  report: (sort: string) => Buffer;
  askAll(sort: string, done: Completion<MemberTraffic[]>): void;
  /** Executes an encoded LimitRequest, if there is one, and returns this member's limits as an encoded TopMember. Set by the router. */
  limit: (request: Buffer | null) => Buffer;
  /** @param request is executed by members with Keel 0.12.0, which the change has not reached */
  limitAll(request: Buffer, after: RuleOutcome, done: Completion<MemberTraffic[]>): void;
  /** Lists this member's `max` fullest prefixes, as an encoded QuotaResponse. Set by the router. */
  quota: (max: number, cb: (report: Buffer) => void) => void;
  quotaAll(max: number, after: RuleOutcome, done: Completion<MemberTraffic[]>): void;
}

/** The quotas of prefixes that this member enforces. They are not replicated state, so no apply depends on them. */
export interface PrefixQuotasApi {
  /** Replaces all rules. Their patterns must be valid and distinct. */
  setRules(rules: readonly QuotaRule[]): void;
  /** Lists each prefix that a rule matches, in one turn. Tenants choose how many these are, so a call of a client uses `fullest`. */
  uses(): QuotaUse[];
  /** Finds the `max` prefixes that are nearest to their quotas, over several turns. `count` is the number of all prefixes. */
  fullest(max: number, cb: (uses: QuotaUse[], count: number) => void): void;
  /** For metrics: the result of the last count. The call begins a new count, which is complete at once unless there are many prefixes. */
  figures(): RuleFigures[];
}

export interface RuleFigures {
  readonly rule: QuotaRule;
  /** The highest use among the rule's prefixes. */
  readonly bytes: number;
  readonly keys: number;
  /** Writes that this member has rejected for them. */
  readonly rejected: Readonly<Record<QuotaResource, number>>;
}

export interface MemberTraffic {
  readonly id: bigint;
  readonly name: string;
  readonly report: Buffer | null;
  /** Why there is no report. */
  readonly error: string;
}

/** Receiver of a refusal. */
export interface Refused {
  fail(err: ServerError): void;
}

/**
 * Permission checks (requests/auth-gate.ts). Each check calls `go` if the caller is permitted, and does so at once while auth is disabled.
 */
export interface AuthGuard {
  readonly enabled: boolean;
  asUser(ctx: CallContext, refused: Refused, go: () => void): void;
  asRoot(ctx: CallContext, refused: Refused, go: () => void): void;
  /** Requires READ on a range. */
  toRead(key: string, rangeEnd: string, ctx: CallContext, refused: Refused, go: () => void): void;
  /** @param keys whether the leases' keys are listed too, which requires READ on each */
  toSeeLeases(ids: readonly bigint[], keys: boolean, ctx: CallContext, refused: Refused, go: () => void): void;
  /** Returns why the caller of an open call may not read a range now, or null if it may. */
  refusalToRead(ctx: CallContext, key: string, rangeEnd: string): ServerError | null;
  /** The same for the role root. */
  refusalToAdminister(ctx: CallContext): ServerError | null;
  hasUser(username: string): boolean;
  /** Whether a user has the role root. */
  isRoot(username: string): boolean;
  /** Finds out who makes a call. The router asks once, and keeps the result in the call's `identity`. */
  identityOf(ctx: CallContext): CallIdentity;
  /** User name of the caller; '' if anonymous, or while auth is disabled. */
  nameOf(ctx: CallContext): string;
  /** Calls back after each change of users and roles, until `end` is called. */
  onRulesChanged(cb: () => void): { end(): void };
}

/** Who makes a call. Permissions, limits, the audit log and `keelctl top` all use this identity. */
export interface CallIdentity {
  /**
   * The user of the token, or else the name in the certificate; '' if anonymous. The name stays when the token expires or the
   * user is deleted. While auth is disabled, the name in a certificate still tells programs apart.
   */
  readonly user: string;
  /** The token is from a login that this member has not applied yet, so `user` is still empty. */
  readonly isPending: boolean;
  /** The login of the token, if it stood when the call began. Permission checks use it instead of the token, which may expire meanwhile. */
  readonly login: Login | null;
}

export interface AuthApi {
  /** Answers with a token. */
  authenticate(name: string, password: string, ctx: CallContext, done: Completion<string>): void;
  userAdd(req: AuthUserAddRequest, ctx: CallContext, done: Completion<void>): void;
  userChangePassword(req: AuthUserChangePasswordRequest, ctx: CallContext, done: Completion<void>): void;
  /** Proposes any other auth request, and answers with its result (state/results.ts). @param kind an InternalKind @param request the encoded request */
  ask<T>(kind: number, request: Buffer, ctx: CallContext, done: Completion<T>): void;
}

/** Database file whose pages are generated as they are read. */
export interface SnapshotFile {
  /** Bytes of the whole file. */
  readonly size: number;
  /** The schema's version, such as 3.7.0. It is empty for the schema of etcd 3.5. */
  readonly version: string;
  /** Applied index of the exported state. */
  readonly index: number;
  /** Reads the next pages, in a later turn; null at the end. One call at a time. */
  next(cb: (err: Error | null, pages: Buffer[] | null) => void): void;
  /** Closes the file and ends a read in progress. Idempotent. */
  close(): void;
}

/** Facts about a call besides its request. The caller's identity is used only while auth is enabled (requests/auth-gate.ts). */
export interface CallContext {
  /** The deadline in ms on the monotonic clock. If it is 0, only the member's own request timeout applies. */
  readonly deadline: number;
  /** The client has cancelled, or was told that its deadline has passed. */
  readonly isOver?: boolean | undefined;
  /** Set by a caller that accepts a large response in chunks (mvcc/types.ts). */
  readonly delivery?: 'streamed' | undefined;
  /** Set by a caller that reads a range page by page (mvcc/types.ts). */
  readonly pageSize?: number | undefined;
  /** Auth token: the metadata `token`, or else `authorization`, without the prefix `Bearer `. */
  readonly token?: string | undefined;
  /** Common name of the client's verified certificate, if client certificates are required. */
  readonly certificateName?: string | undefined;
  /** host:port of the client, for logs and limits. */
  readonly remote?: string | undefined;
  /** Absent in calls that did not come through the router. */
  readonly identity?: CallIdentity | undefined;
  /** Counts the work for this call, for `keelctl top`. */
  readonly meter?: CostMeter | undefined;
  /** Receives the times at which the phases of this call begin. */
  readonly phases?: Phases | undefined;
}

/**
 * Receiver of one response. Implemented by call objects, which saves a closure for each call. `ok` and `applied` are properties,
 * because TypeScript checks the parameters of methods only bivariantly.
 */
export interface Completion<T> {
  ok: (value: T) => void;
  fail(err: ServerError): void;
  /** Called once a write has taken effect. Its response may still be an error, if its rows cannot be read. */
  applied?: (value: T) => void;
}

export interface VersionInfo {
  /** Version of etcd that this build is compatible with, e.g. 3.6.14. */
  readonly etcd: string;
  readonly keel: string;
  /** major.minor.0 decided by the cluster, or 'not_decided'. */
  readonly cluster: string;
  readonly storage: string;
}

export interface MemberLimits extends TxnLimits {
  readonly maxRequestBytes: number;
  /** ms */
  readonly requestTimeoutMs: number;
  /** ms */
  readonly electionTimeoutMs: number;
}

export interface LeaseTimeToLive {
  readonly ttl: number;
  readonly grantedTtl: number;
  /** latin1 */
  readonly keys: string[];
}

export interface MemberInfo {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: string[];
  readonly clientUrls: string[];
  readonly isLearner: boolean;
}

export interface AlarmRequest {
  /** GET 0, ACTIVATE 1, DEACTIVATE 2 */
  readonly action: number;
  readonly memberId: bigint;
  /** NONE 0, NOSPACE 1, CORRUPT 2 */
  readonly alarm: number;
}

export interface AlarmMember {
  readonly memberId: bigint;
  readonly alarm: number;
}

export interface StatusInfo {
  readonly version: string;
  readonly storageVersion: string;
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  readonly dbSizeQuota: number;
  readonly leader: bigint;
  readonly raftIndex: number;
  readonly raftTerm: number;
  readonly raftAppliedIndex: number;
  readonly isLearner: boolean;
  readonly errors: string[];
  readonly downgradeInfo?: { readonly enabled: boolean; readonly targetVersion: string };
}

import type {
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  UsageRequest,
} from '../../base/wire/index.js';
import type { DeleteRangeResult, PutResult, RangeResult, TxnResult } from '../mvcc/index.js';

/** A snapshot in the backup. */
export interface BackupSnapshot {
  readonly revision: number;
  /** Name of the snapshot's file, relative to --backup-url. */
  readonly file: string;
  readonly size: number;
}
