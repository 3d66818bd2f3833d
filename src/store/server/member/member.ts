import type { MemoryBudget } from '../../../base/memory/index.js';
import { ETCD_VERSION, KEEL_VERSION, storageVersionOf } from '../../../base/release/versions.js';
import { failpoint } from '../../../base/store/failpoints.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type {
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  UsageRequest,
} from '../../../base/wire/index.js';
import {
  AlarmRequest,
  encodeTxnRequest,
  InternalKind,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  OpKind,
} from '../../../base/wire/index.js';
import type { DeleteRangeResult, HashKvResult, PutResult, RangeResult, TxnResult, WatchHub } from '../../mvcc/index.js';
import { isTxnReadonly, isTxnSerializable } from '../../mvcc/index.js';
import type {
  AlarmRequest as AlarmArgs,
  AlarmMember,
  AuthApi,
  AuthGuard,
  BackupSnapshot,
  CallContext,
  Completion,
  LeaseTimeToLive,
  MemberApi,
  MemberInfo,
  MemberLimits,
  PrefixQuotasApi,
  RulesApi,
  SnapshotFile,
  StatusInfo,
  TrafficApi,
  UsageResult,
  VersionInfo,
} from '../api.js';
import type { MemberConfig } from '../config.js';
import { requestTimeoutMs } from '../config.js';
import { refusal, ServerError } from '../errors.js';
import type { RequestIds } from '../ids.js';
import type { Agreement } from '../maintenance/agreement.js';
import { openClientSnapshot } from '../maintenance/client-snapshot.js';
import { serveHash, serveHashKv } from '../maintenance/hashes.js';
import type { Quarantine } from '../maintenance/quarantine.js';
import { memberStatus } from '../maintenance/status.js';
import type { VersionMonitor } from '../maintenance/version-monitor.js';
import type { MemberMetrics } from '../metrics.js';
import type { PrefixQuotaGate } from '../prefix-quotas/gate.js';
import type { PrefixQuotas } from '../prefix-quotas/prefix-quotas.js';
import type { Leadership } from '../replication/leadership.js';
import type { MemberEvents, MemberParts } from '../replication/parts.js';
import type { Transfers } from '../replication/placement/transfers.js';
import type { Proposals } from '../replication/proposals.js';
import type { SnapshotInstaller } from '../replication/snapshots/snapshot-install.js';
import type { AuthGate } from '../requests/auth-gate.js';
import type { Deadlines } from '../requests/deadlines.js';
import { downgrade } from '../requests/downgrade.js';
import type { LeaderCalls } from '../requests/leader-calls.js';
import type { LeaseExpiry } from '../requests/lease-expiry.js';
import { moveLeader } from '../requests/move-leader.js';
import { checkPeerUrls } from '../requests/peer-urls.js';
import type { Proposer } from '../requests/proposer.js';
import { RangeRead, TxnRead } from '../requests/range-read.js';
import { TimedRead } from '../requests/read-times.js';
import type { ReadRequests } from '../requests/reads.js';
import type { Reconfiguration } from '../requests/reconfiguration.js';
import type { UsageReads } from '../requests/usage-reads.js';
import {
  alwaysFittingBytes,
  deleteBytes,
  leaseEndBytes,
  txnBytes,
  txnItemsMax,
  txnLeaseEndBytes,
} from '../requests/write-size.js';
import type { ClusterRules } from '../rules/cluster-rules.js';
import {
  Contact,
  contactOfDelete,
  contactOfKey,
  contactOfTxn,
  joiningDelete,
  joiningTxn,
  splitDeletes,
} from '../rules/reserved-keys.js';
import { AlarmAction } from '../state/alarms.js';
import type { Applier } from '../state/applier.js';
import { memberFromWire } from '../state/member-record.js';
import type { Quota } from '../state/quota.js';
import { GRANT_COST, putCost, txnCost } from '../state/quota.js';
import { withoutReversedRanges } from '../state/reversed-ranges.js';
import type { SlowApplies } from '../state/slow-applies.js';
import type { Lifecycle } from './lifecycle.js';
import type { CounterSources } from './read-metrics.js';
import { readMemberMetrics } from './read-metrics.js';

/** Kubernetes' DNS caches an address for 30 s, and needs a moment to learn a new one. */
const DNS_CACHE_MS = 35_000;

/** Objects that the calls of a member use, made in assemble.ts. */
export interface MemberServices {
  readonly log: Logger;
  readonly leaseIds: RequestIds;
  readonly gate: AuthGate;
  readonly authCalls: AuthApi;
  readonly traffic: TrafficApi;
  readonly rules: ClusterRules;
  readonly quotas: PrefixQuotas;
  readonly quotaGate: PrefixQuotaGate;
  readonly proposer: Proposer;
  readonly reads: ReadRequests;
  readonly usageReads: UsageReads;
  readonly deadlines: Deadlines;
  readonly calls: LeaderCalls;
  readonly leases: LeaseExpiry;
  readonly changes: Reconfiguration;
  readonly versions: VersionMonitor;
  readonly quota: Quota;
  readonly transfers: Transfers;
  readonly quarantine: Quarantine;
  readonly lifecycle: Lifecycle;
  readonly counting: CounterSources;
}

/** Parts that the simulator and `keel try` watch. Read only. */
export interface MemberInside extends MemberParts {
  readonly proposals: Proposals;
  readonly applier: Applier;
  readonly slowApplies: SlowApplies;
  readonly installer: SnapshotInstaller;
  readonly leadership: Leadership;
  readonly agreement: Agreement;
}

/** Running member: the API for rpc, gateway and the embedding program (api.ts). Runs on one thread, driven by the pump. */
export class Member implements MemberApi, MemberEvents {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly config: MemberConfig;
  readonly limits: MemberLimits;
  onReady: (() => void) | null = null;
  onAnswering: (() => void) | null = null;
  onAnswered: (() => void) | null = null;
  onEnded: (() => void) | null = null;
  onLeaseEnded: MemberApi['onLeaseEnded'] = null;
  onDiverged: (() => void) | null = null;
  onPathLost: (() => void) | null = null;
  readonly inside: MemberInside;
  readonly #services: MemberServices;
  readonly #gate: AuthGate;
  readonly #proposer: Proposer;
  readonly #reads: ReadRequests;
  readonly #openedAt: number;

  constructor(parts: MemberInside, services: MemberServices) {
    const { config } = parts;
    this.inside = parts;
    this.#openedAt = parts.env.clock.now();
    this.#services = services;
    this.#gate = services.gate;
    this.#proposer = services.proposer;
    this.#reads = services.reads;
    this.clusterId = parts.clusterId;
    this.memberId = parts.memberId;
    this.config = config;
    this.limits = {
      maxRequestBytes: config.maxRequestBytes,
      maxTxnOps: config.maxTxnOps,
      get maxTxnItems() {
        return txnItemsMax(config.maxTxnOps, services.counting.memory.pools);
      },
      requestTimeoutMs: requestTimeoutMs(config),
      electionTimeoutMs: config.electionMs,
    };
  }

  get memory(): MemoryBudget {
    return this.#services.counting.memory;
  }

  /** Starts to accept peers at host:port; port 0 picks a free one. */
  listen(address: string, cb: (err: Error | null, address: string) => void): void {
    this.inside.hub.listen(address, cb);
  }

  /** Starts the timers and publishes this member. Call listen() first. */
  start(): void {
    this.#services.lifecycle.start(() => this.onPathLost?.());
  }

  /** Refuses new and pending requests, transfers leadership, and closes the member. Every caller's `cb` runs once it is closed. */
  stop(cb: () => void): void {
    this.#services.lifecycle.stop(cb);
  }

  get clientVersion(): VersionInfo {
    return {
      etcd: ETCD_VERSION,
      keel: KEEL_VERSION,
      cluster: this.inside.clusterVersion.decided ?? 'not_decided',
      storage: storageVersionOf(this.inside.clusterVersion.decided),
    };
  }

  get revision(): number {
    return this.inside.mvcc.currentRev;
  }

  get raftTerm(): number {
    return this.inside.raft.term;
  }

  get leaderlessMs(): number {
    return this.inside.leadership.leaderlessMs;
  }

  get hasLeader(): boolean {
    return !this.hasLostPath && (this.inside.raft.leader !== 0n || this.#services.transfers.isAnnounced);
  }

  get isLearner(): boolean {
    return this.inside.raft.isLearner;
  }

  get isDiverged(): boolean {
    return this.#services.quarantine.isActive;
  }

  get hasLostPath(): boolean {
    return this.inside.env.disk.guard?.mayHaveLost ?? false;
  }

  get withholdsVote(): boolean {
    return this.inside.raft.lostEntries.withholdsVote;
  }

  get awaitsDnsCaches(): boolean | undefined {
    if (!this.config.statefulSet) return undefined;
    const { env, hub, membership } = this.inside;
    return env.clock.now() < this.#openedAt + DNS_CACHE_MS && membership.all().some(({ id }) => hub.runsEtcd(id));
  }

  get watch(): WatchHub {
    return this.inside.mvcc.watch;
  }

  admits(cost: number, done: Completion<never>): boolean {
    return this.#services.quota.admits(cost, done);
  }

  get guard(): AuthGuard {
    return this.#gate;
  }

  get traffic(): TrafficApi {
    return this.#services.traffic;
  }

  get rules(): RulesApi {
    return this.#services.rules;
  }

  get quotas(): PrefixQuotasApi {
    return this.#services.quotas;
  }

  get auth(): AuthApi {
    return this.#services.authCalls;
  }

  range(req: RangeRequest, ctx: CallContext, done: Completion<RangeResult>): void {
    const timed = new TimedRead(this.#services.counting.readTimes, req, ctx, done);
    this.#reads.read(new RangeRead(this.inside.mvcc, req, timed, ctx, this.#gate), req);
  }

  put(req: PutRequest, raw: Buffer, ctx: CallContext, done: Completion<PutResult>): void {
    if (contactOfKey(req.key) === Contact.NONE) this.#put(req, raw, ctx, done);
    else this.#gate.asRoot(ctx, done, () => this.#put(req, raw, ctx, done));
  }

  deleteRange(req: DeleteRangeRequest, raw: Buffer, ctx: CallContext, done: Completion<DeleteRangeResult>): void {
    const contact = contactOfDelete(req);
    if (contact === Contact.WRITES) this.#gate.asRoot(ctx, done, () => this.#deleteRange(req, raw, ctx, done));
    else if (contact === Contact.NONE || !this.#services.rules.hasKeys) this.#deleteRange(req, raw, ctx, done);
    else {
      const txn = { compare: [], success: [{ kind: OpKind.DELETE_RANGE, request: req }], failure: [] };
      this.#splitTxn(txn, ctx, joiningDelete(txn, done));
    }
  }

  txn(req: TxnRequest, raw: Buffer, ctx: CallContext, done: Completion<TxnResult>): void {
    const contact = contactOfTxn(req);
    if (contact === Contact.NONE) return this.#txn(req, raw, ctx, done);
    const go = (): void => {
      if (contact & Contact.COVERS && this.#services.rules.hasKeys) this.#splitTxn(req, ctx, joiningTxn(req, done));
      else this.#txn(req, raw, ctx, done);
    };
    if (contact & Contact.WRITES) this.#gate.asRoot(ctx, done, go);
    else go();
  }

  #splitTxn(req: TxnRequest, ctx: CallContext, done: Completion<TxnResult>): void {
    const split = splitDeletes(req);
    this.#txn(split, encodeTxnRequest(split), ctx, done);
  }

  #put(req: PutRequest, raw: Buffer, ctx: CallContext, done: Completion<PutResult>): void {
    if (!this.#fitsLater(leaseEndBytes(req, this.inside.lessor))) return done.fail(refusal('ERR_LEASE_TOO_LARGE'));
    const cost = this.config.compactNearQuota ? putCost(req) : 0;
    if (!this.#services.quotas.hasRules) return this.#proposer.propose(InternalKind.PUT, raw, done, ctx, cost);
    const txn = { compare: [], success: [{ kind: OpKind.PUT, request: req }], failure: [] };
    this.#services.quotaGate.propose({ kind: InternalKind.PUT, body: raw, txn, ctx, cost }, done);
  }

  #deleteRange(req: DeleteRangeRequest, raw: Buffer, ctx: CallContext, done: Completion<DeleteRangeResult>): void {
    if (!this.#fits(deleteBytes(req, this.inside.mvcc))) return done.fail(refusal('ERR_WRITE_TOO_LARGE'));
    this.#proposer.propose(InternalKind.DELETE_RANGE, raw, done, ctx);
  }

  #txn(req: TxnRequest, raw: Buffer, ctx: CallContext, done: Completion<TxnResult>): void {
    if (!this.#fits(txnBytes(req, this.inside.mvcc))) return done.fail(refusal('ERR_WRITE_TOO_LARGE'));
    if (!this.#fitsLater(txnLeaseEndBytes(req, this.inside.lessor))) return done.fail(refusal('ERR_LEASE_TOO_LARGE'));
    if (!isTxnReadonly(req)) {
      if (this.inside.mvcc.skips.isReadBy(req)) return done.fail(refusal('ERR_COMPACTED'));
      const body = withoutReversedRanges(req, raw);
      const cost = this.config.compactNearQuota ? txnCost(req) : 0;
      if (!this.#services.quotas.hasRules) return this.#proposer.propose(InternalKind.TXN, body, done, ctx, cost);
      return this.#services.quotaGate.propose({ kind: InternalKind.TXN, body, txn: req, ctx, cost }, done);
    }
    const timed = new TimedRead(this.#services.counting.readTimes, req, ctx, done);
    this.#reads.read(new TxnRead(this.inside.mvcc, req, timed, ctx, this.#gate), {
      serializable: isTxnSerializable(req),
    });
  }

  /** Whether a write fits in memory. Checked before the proposal: every member must apply a logged entry, even after a restart. */
  #fits(writtenBytes: number): boolean {
    return writtenBytes <= Math.max(this.memory.writeBytesMax, alwaysFittingBytes(this.config.maxRequestBytes));
  }

  #fitsLater(writtenBytes: number): boolean {
    return writtenBytes <= Math.max(this.memory.leaseEndBytesMax, alwaysFittingBytes(this.config.maxRequestBytes));
  }

  compact(_req: CompactionRequest, raw: Buffer, ctx: CallContext, done: Completion<{ revision: number }>): void {
    this.#gate.asRoot(ctx, done, () => this.#proposer.propose(InternalKind.COMPACTION, raw, done, ctx));
  }

  usage(req: UsageRequest, ctx: CallContext, done: Completion<UsageResult>): void {
    this.#services.usageReads.read(req, ctx, done);
  }

  leaseGrant(req: { id: bigint; ttl: number }, ctx: CallContext, done: Completion<{ id: bigint; ttl: number }>): void {
    const { leaseIds } = this.#services;
    let { id } = req;
    // Choose the id before the proposal, so that every member applies the same id. It is positive, as in etcd.
    while (id === 0n) id = leaseIds.full(leaseIds.next()) & MAX_INT64;
    const body = LeaseGrantRequest.encode({ id, ttl: this.inside.lessor.raised(req.ttl) });
    this.#gate.asUser(ctx, done, () => this.#proposer.propose(InternalKind.LEASE_GRANT, body, done, ctx, GRANT_COST));
  }

  leaseRevoke(id: bigint, ctx: CallContext, done: Completion<void>): void {
    const body = LeaseRevokeRequest.encode({ id });
    // The public signature promises no result, but the audit log reads it.
    const ended = done as Completion<unknown>;
    this.#gate.asUser(ctx, done, () => this.#proposer.propose(InternalKind.LEASE_REVOKE, body, ended, ctx));
  }

  leaseRenew(id: bigint, ctx: CallContext, done: Completion<{ ttl: number }>): void {
    this.#gate.toRenew(id, ctx, done, () => this.#renew(id, ctx, done));
  }

  #renew(id: bigint, ctx: CallContext, done: Completion<{ ttl: number }>): void {
    this.#services.calls.call(
      'lease-renew',
      { id: id.toString() },
      this.#services.deadlines.of(ctx),
      (cb) => this.#services.leases.renew(id, cb),
      (err, ttl) => (err === null ? done.ok({ ttl: ttl as number }) : done.fail(err)),
    );
  }

  leaseTimeToLive(id: bigint, keys: boolean, ctx: CallContext, done: Completion<LeaseTimeToLive>): void {
    this.#gate.toSeeLeases([id], keys, ctx, done, () => this.#timeToLive(id, keys, ctx, done));
  }

  #timeToLive(id: bigint, keys: boolean, ctx: CallContext, done: Completion<LeaseTimeToLive>): void {
    this.#services.calls.call(
      'lease-ttl',
      { id: id.toString(), keys },
      this.#services.deadlines.of(ctx),
      (cb) => {
        failpoint('beforeLookupWhenLeaseTimeToLive');
        this.#services.leases.timeToLive(id, keys, cb);
      },
      (err, times) => (err === null ? done.ok(times as LeaseTimeToLive) : done.fail(err)),
    );
  }

  get lessor(): MemberApi['lessor'] {
    return this.inside.lessor;
  }

  leases(): bigint[] {
    return this.inside.lessor.list();
  }

  memberList(linearizable: boolean, ctx: CallContext, done: Completion<MemberInfo[]>): void {
    const respond = (): void => this.#gate.asUser(ctx, done, () => done.ok(this.inside.membership.list()));
    if (!linearizable) return respond();
    this.#reads.whenCurrent(done, respond);
  }

  /** The members, as of the entries that this member has applied. */
  members(): MemberInfo[] {
    return this.inside.membership.list();
  }

  /** Raft's configuration. */
  get configuration(): { readonly voters: readonly bigint[]; readonly learners: readonly bigint[] } {
    return this.inside.raft.confState;
  }

  memberAdd(
    { peerUrls, isLearner }: { readonly peerUrls: readonly string[]; readonly isLearner: boolean },
    ctx: CallContext,
    done: Completion<{ member: MemberInfo; members: MemberInfo[] }>,
  ): void {
    const checked = checkPeerUrls(peerUrls);
    if (checked === null) done.fail(refusal('ERR_MEMBER_BAD_URLS'));
    else this.#gate.toReconfigure(ctx, done, () => this.#services.changes.add(checked, isLearner, done));
  }

  memberRemove(id: bigint, ctx: CallContext, done: Completion<MemberInfo[]>): void {
    this.#gate.toReconfigure(ctx, done, () => this.#services.changes.remove(id, done));
  }

  memberUpdate(id: bigint, peerUrls: readonly string[], ctx: CallContext, done: Completion<MemberInfo[]>): void {
    this.#gate.toReconfigure(ctx, done, () => this.#services.changes.update(id, peerUrls, done));
  }

  memberPromote(id: bigint, ctx: CallContext, done: Completion<MemberInfo[]>): void {
    this.#gate.toReconfigure(ctx, done, () => this.#promote(id, ctx, done));
  }

  #promote(id: bigint, ctx: CallContext, done: Completion<MemberInfo[]>): void {
    // A member that lags may not know the learner yet.
    const wasVoter = this.inside.membership.get(id)?.isLearner === false;
    let mayBeDone = false;
    const { calls, changes, deadlines } = this.#services;
    const until = deadlines.of(ctx);
    const fail = (err: ServerError): void => {
      // An earlier attempt promoted the learner, but the response was lost.
      if (mayBeDone && err.code === 'ERR_MEMBER_NOT_LEARNER')
        this.#reads.whenCurrent(done, () => done.ok(this.members()));
      // Report an unknown outcome: the old leader may have accepted an earlier attempt, although the new leader refuses.
      else if (mayBeDone && err.code === 'ERR_LEARNER_NOT_READY') done.fail(refusal('ERR_TIMEOUT_LEADER_FAIL'));
      else done.fail(err);
    };
    calls.call(
      'member-promote',
      // Pass the token on, because an etcd leader checks the caller again.
      { id: id.toString(), token: this.#gate.enabled ? (ctx.token ?? '') : '' },
      until,
      (cb) => changes.promote(id, { ok: (members) => cb(null, members), fail: (err) => cb(err, null) }),
      (err, members) => {
        if (err === null) return done.ok((members as unknown[]).map(memberFromWire));
        if (err.code !== 'ERR_INTERNAL' || !this.inside.hub.runsEtcd(this.inside.raft.leader)) return fail(err);
        this.#reads.whenCurrent(done, () =>
          changes.promoteAsFollower(id, this.revision, until, { ok: (promoted) => done.ok(promoted), fail }),
        );
      },
      () => {
        mayBeDone = !wasVoter;
      },
    );
  }

  moveLeader(target: bigint, ctx: CallContext, done: Completion<void>): void {
    this.#gate.asRoot(ctx, done, () => {
      const until = this.#services.deadlines.of(ctx);
      const { transfers, leases } = this.#services;
      const move = (): void => moveLeader({ ...this.inside, transfers, leases }, target, until, done);
      // Catch up first if the transferee is not a known voter: its promotion may not be applied here yet. Otherwise do not wait, since a
      // hanging disk may be the reason for the transfer.
      if (this.inside.raft.isLeader && !this.configuration.voters.includes(target)) this.#reads.whenCurrent(done, move);
      else move();
    });
  }

  backupNow(ctx: CallContext, done: Completion<BackupSnapshot>): void {
    const { backup } = this.#services.counting;
    this.#gate.asRoot(ctx, done, () => (backup === null ? done.fail(refusal('ERR_NO_BACKUP')) : backup.snapshot(done)));
  }

  status(): StatusInfo {
    const status = memberStatus(this.inside, this.#services.quota.limit);
    return this.hasLostPath ? { ...status, leader: 0n } : status;
  }

  metrics(): MemberMetrics {
    return readMemberMetrics(this.inside, this.#services.counting);
  }

  alarm(req: AlarmArgs, ctx: CallContext, done: Completion<AlarmMember[]>): void {
    const propose = (): void =>
      this.#proposer.propose(InternalKind.ALARM, AlarmRequest.encode(req as never), done, ctx);
    if (req.action === AlarmAction.GET) this.#gate.asUser(ctx, done, propose);
    else this.#gate.asRoot(ctx, done, propose);
  }

  downgrade(
    req: { readonly action: number; readonly version: string },
    ctx: CallContext,
    done: Completion<string>,
  ): void {
    const { clusterVersion } = this.inside;
    this.#gate.toReconfigure(ctx, done, () => downgrade({ ...this.#services, clusterVersion }, req, done));
  }

  alarms(): AlarmMember[] {
    return this.inside.alarms.list();
  }

  hashKv(revision: number, done: Completion<HashKvResult>): void {
    serveHashKv(this.inside.mvcc, revision, done);
  }

  hash(done: Completion<number>): void {
    if (this.inside.mvcc.closed) return done.fail(refusal('ERR_STOPPED'));
    serveHash(this.inside.backend, done);
  }

  defragment(done: Completion<void>): void {
    const { backend } = this.inside;
    const now = (): void => {
      failpoint('defragBeforeCopy');
      backend.defragment((err) => {
        if (err !== null)
          return done.fail(new ServerError(err.code === 'ERR_CLOSED' ? 'ERR_STOPPED' : 'ERR_INTERNAL', err.message));
        failpoint('defragBeforeRename');
        this.#services.log.info('finished defragmenting', { 'current-db-size-bytes': backend.size });
        done.ok();
      });
    };
    // Wait for the install of a snapshot: it is about to replace the store.
    this.#reads.read({ ready: now, fail: (err) => done.fail(err) }, { serializable: true });
  }

  snapshot(done: Completion<SnapshotFile>): void {
    if (this.inside.mvcc.closed) return done.fail(refusal('ERR_STOPPED'));
    openClientSnapshot(this.inside.backend, this.inside.env.timers, done);
  }
}

const MAX_INT64 = (1n << 63n) - 1n;
