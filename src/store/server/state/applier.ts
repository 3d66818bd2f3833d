import { compareVersions } from '../../../base/release/versions.js';
import type { CostMeter } from '../../../base/store/cost-meter.js';
import { failpoint } from '../../../base/store/failpoints.js';
import { assert } from '../../../base/util/assert.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { InternalRequest } from '../../../base/wire/index.js';
import {
  AlarmRequest,
  ClusterMemberAttrSetRequest,
  ClusterVersionSetRequest,
  CompactionRequest,
  DowngradeInfoSetRequest,
  decodeDeleteRangeRequest,
  decodeInternalRequest,
  decodePutRequest,
  decodeTxnRequest,
  InternalKind,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
} from '../../../base/wire/index.js';
import type { AuthStore, TokenProvider } from '../../auth/index.js';
import type { Lessor } from '../../lease/index.js';
import type { MvccStore, ReadRefusal, WriteRefusal, WriteResult } from '../../mvcc/index.js';
import type { Entry } from '../../raft/index.js';
import { EntryType } from '../../raft/index.js';
import type { Backend } from '../../storage/backend/index.js';
import type { AlarmMember, LeaseEnd } from '../api.js';
import { refusal, ServerError } from '../errors.js';
import type { RequestIds } from '../ids.js';
import type { Alarms } from './alarms.js';
import { AlarmAction } from './alarms.js';
import { authApplyTable } from './auth-apply.js';
import { checkEntry } from './auth-checks.js';
import { authRefusal } from './auth-errors.js';
import type { ClusterVersion } from './cluster-version.js';
import { storeClusterVersion, storeDowngrade } from './cluster-version.js';
import type { Membership } from './membership.js';
import type { OwnProposals, PendingProposal } from './own-proposals.js';
import type { Quota } from './quota.js';
import { GRANT_COST, putCost, txnCost } from './quota.js';
import type { Apply, ApplyTable, Outcome } from './results.js';
import { LATER, UNFINISHED } from './results.js';
import { reversedRangesOf } from './reversed-ranges.js';
import type { SlowApplies } from './slow-applies.js';
import { decodeV2 } from './v2-requests.js';
import { alarmRefusal } from './write-guard.js';
import { respondWithRows } from './write-response.js';

export interface ReplicatedState {
  readonly backend: Backend;
  readonly mvcc: MvccStore;
  readonly lessor: Lessor;
  readonly membership: Membership;
  readonly alarms: Alarms;
  readonly auth: AuthStore;
  readonly tokens: TokenProvider;
  readonly clusterVersion: ClusterVersion;
}

export interface ApplierParts {
  readonly log: Logger;
  readonly ids: RequestIds;
  readonly proposals: OwnProposals;
  readonly quota: Quota;
  /** Applies a configuration change to raft and the members, and completes its proposal. */
  readonly confChanges: { apply(entry: Entry): void };
  /** `applied` is called after each entry, before the whole batch is applied. */
  readonly divergence: { applied(index: number): void; beginContentHash(index: number): void };
  /** Notified after each batch of entries is applied. It is absent without --backup-url. */
  readonly backup?: { applied(entries: readonly Entry[]): void } | null;
  readonly slowApplies: SlowApplies;
  /** Called when a lease ends and no call on this member is waiting for that. */
  readonly leaseEnded?: (id: bigint, result: LeaseEnd) => void;
  /** Throws if a peer may apply the entry differently. It needs the state before the entry. */
  readonly agreement: { check(request: InternalRequest, index: number): void };
}

/** Requests that can be disputed although Keel applies them, as can a reversed range. All others are judged only if they are rejected. */
const DISPUTABLE: ReadonlySet<number> = new Set([InternalKind.ALARM, InternalKind.AUTH_ROLE_GRANT_PERMISSION]);

/**
 * Applies committed entries to the replicated state, in order, and completes this member's proposals among them.
 * Deterministic: results depend only on the entries and the replicated state, never on time or on this member.
 */
export class Applier {
  readonly #state: ReplicatedState;
  readonly #parts: ApplierParts;
  readonly #quota: Quota;
  readonly #table: Partial<Record<number, Apply<unknown>>>;
  /** Batch being applied. */
  #entries: readonly Entry[] = [];
  /** Position of the next entry in the batch. */
  #next = 0;
  /** Kind and outcome of the request in the current entry, for metrics. */
  #kind: number = InternalKind.NONE;
  #isSuccess = true;
  /** Entry that continues in another turn, with its proposal. */
  #unfinished: { readonly pending: PendingProposal | undefined } | null = null;
  /** Makes the response from the result of the unfinished entry. */
  #outcome: (result: never) => unknown = (result) => result;

  constructor(state: ReplicatedState, parts: ApplierParts) {
    this.#state = state;
    this.#parts = parts;
    this.#quota = parts.quota;
    this.#table = this.#makeTable();
  }

  /** @returns false if an entry needs more than this turn: call `resume` until it returns true */
  apply(entries: readonly Entry[]): boolean {
    assert(this.#next === this.#entries.length, 'apply: the previous entries are not finished');
    this.#entries = entries;
    this.#next = 0;
    this.#parts.slowApplies.begin();
    return this.#run();
  }

  /** Continues an entry that was applied in part. @returns false if it needs another turn */
  resume(): boolean {
    return this.#run();
  }

  #run(): boolean {
    const { backend } = this.#state;
    const { divergence, slowApplies } = this.#parts;
    const entries = this.#entries;
    for (; this.#next < entries.length; this.#next++) {
      const entry = entries[this.#next] as Entry;
      if (this.#unfinished === null) this.#begin(entry);
      else this.#finish(this.#whenDone(this.#state.mvcc.continueTxn<never>(), this.#outcome), this.#unfinished.pending);
      if (this.#unfinished !== null) return false;
      divergence.applied(entry.index);
      slowApplies.applied(entry, this.#kind, this.#isSuccess);
    }
    const last = entries[entries.length - 1];
    if (last === undefined) return true;
    backend.setApplied(last.index, last.term);
    this.#parts.backup?.applied(entries);
    return true;
  }

  #begin(entry: Entry): void {
    const expected = this.#state.backend.appliedIndex + 1 + this.#next;
    assert(entry.index === expected, () => `apply: entry ${entry.index} where ${expected} is next`);
    this.#kind = InternalKind.NONE;
    if (entry.type === EntryType.NORMAL) {
      failpoint('beforeApplyOneEntryNormal');
      this.#normal(entry);
    } else if (entry.type === EntryType.CONF_CHANGE) {
      failpoint('beforeApplyOneConfChange');
      this.#parts.confChanges.apply(entry);
    } else {
      throw new Error(`apply: this version knows no entry of type ${entry.type}`);
    }
  }

  #normal(entry: Entry): void {
    // The first entry of a leader's term is empty.
    if (entry.dataBytes === 0) return;
    const request = decodeInternalRequest(entry.data);
    const pending = this.#pendingOf(request.id, entry.index);
    this.#kind = request.kind;
    const meter = pending?.ctx?.meter;
    meter?.add('entry-logged', 1);
    meter?.add('byte-logged', entry.dataBytes);
    this.#state.mvcc.applyMeter = meter;
    this.#finish(this.#dispatch(request, pending, entry.index), pending);
  }

  #finish(outcome: unknown, pending: PendingProposal | undefined): void {
    this.#unfinished = outcome === UNFINISHED ? { pending } : null;
    // Drop the cost meter: it references the call, which could then not be collected.
    if (outcome !== UNFINISHED) this.#state.mvcc.applyMeter = undefined;
    this.#isSuccess = true;
    if (outcome instanceof ServerError) {
      this.#isSuccess = false;
      const { data, index } = this.#entries[this.#next] as Entry;
      this.#parts.agreement.check(decodeInternalRequest(data), index);
      pending?.done.fail(outcome);
    } else if (pending !== undefined && outcome !== UNFINISHED && outcome !== LATER) {
      if ((outcome as WriteResult | undefined)?.unread === undefined) pending.done.ok(outcome);
      else respondWithRows(this.#state.mvcc, outcome as WriteResult, pending);
    }
  }

  /** @param result null if the entry needs more turns */
  #whenDone<T, O>(result: T | null, outcome: (result: T) => O): O | typeof UNFINISHED {
    if (result !== null) return outcome(result);
    this.#outcome = outcome;
    return UNFINISHED;
  }

  /** Finds the pending proposal of this process with this id. */
  #pendingOf(id: bigint, index: number): PendingProposal | undefined {
    const { ids, proposals } = this.#parts;
    return ids.isOwn(id) ? proposals.applied(ids.low48(id), index) : undefined;
  }

  #dispatch(request: InternalRequest, pending: PendingProposal | undefined, index: number): unknown {
    if (this.#state.auth.enabled) {
      const forbidden = checkEntry(this.#state, request);
      if (forbidden !== null) return authRefusal(forbidden);
    }
    const apply = this.#table[request.kind];
    // Stop rather than skip the entry, or this member would diverge from members of a newer version.
    if (apply === undefined) throw new Error(`apply: this version knows no request of kind ${request.kind}`);
    if (DISPUTABLE.has(request.kind)) this.#parts.agreement.check(request, index);
    return apply(request, pending, index);
  }

  #makeTable(): ApplyTable {
    const { backend, mvcc, lessor, membership, clusterVersion, auth, tokens } = this.#state;
    return {
      ...authApplyTable(auth, tokens),
      [InternalKind.PUT]: ({ kind, body }, pending) => {
        const put = decodePutRequest(body);
        const cost = putCost(put);
        const refused = this.#refused(kind, cost);
        if (refused !== null) return refused;
        const fits = this.#quota.has(cost);
        return this.#noteExcess(fits, outcomeOf(mvcc.applyPut(put, pending !== undefined)));
      },
      [InternalKind.DELETE_RANGE]: ({ kind, body }, pending) =>
        this.#refused(kind, 0) ??
        this.#whenDone(
          mvcc.beginDeleteRange(decodeDeleteRangeRequest(body), pending !== undefined),
          (result) => result,
        ),
      [InternalKind.TXN]: (request, pending, index) => {
        const { kind, body } = request;
        const txn = decodeTxnRequest(body);
        if (auth.enabled && reversedRangesOf(txn).length > 0) this.#parts.agreement.check(request, index);
        const cost = txnCost(txn);
        const refused = this.#refused(kind, cost);
        if (refused !== null) return refused;
        const fits = this.#quota.has(cost);
        return this.#whenDone(mvcc.beginTxn(txn, pending !== undefined), (result) =>
          this.#noteExcess(fits, outcomeOf(result)),
        );
      },
      [InternalKind.COMPACTION]: ({ kind, body }, pending) => this.#refused(kind, 0) ?? this.#compact(body, pending),
      [InternalKind.LEASE_GRANT]: ({ kind, body }, _pending, index) => {
        const refused = this.#refused(kind, GRANT_COST);
        if (refused !== null) return refused;
        const fits = this.#quota.has(GRANT_COST);
        const { id, ttl } = LeaseGrantRequest.decode(body);
        const granted = lessor.grant(id, ttl, index);
        return this.#noteExcess(fits, typeof granted === 'string' ? leaseRefusal(granted) : granted);
      },
      [InternalKind.LEASE_REVOKE]: ({ kind, body }, pending) => {
        const refused = this.#refused(kind, 0);
        if (refused !== null) return refused;
        const { id } = LeaseRevokeRequest.decode(body);
        if (!lessor.exists(id)) return refusal('ERR_LEASE_NOT_FOUND');
        const deleted = mvcc.beginDeleteKeys(lessor.keysOf(id), () => lessor.revoke(id));
        return this.#whenDone(deleted, (result) => {
          if (pending === undefined) this.#parts.leaseEnded?.(id, result);
          return result;
        });
      },
      [InternalKind.ALARM]: ({ body }) => this.#alarm(body),
      [InternalKind.CLUSTER_VERSION_SET]: ({ body }) =>
        this.#setClusterVersion(ClusterVersionSetRequest.decode(body).ver),
      [InternalKind.CLUSTER_MEMBER_ATTR_SET]: ({ body }) => {
        const { memberId, memberAttributes } = ClusterMemberAttrSetRequest.decode(body);
        membership.setAttributes(memberId, memberAttributes?.name ?? '', memberAttributes?.clientUrls ?? []);
        return undefined;
      },
      [InternalKind.LEASE_CHECKPOINT]: ({ body }, _pending, index) => this.#checkpoint(body, index),
      [InternalKind.DOWNGRADE_INFO_SET]: ({ body }) =>
        storeDowngrade(backend, clusterVersion, DowngradeInfoSetRequest.decode(body)),
      // Neither changes the state. Only an etcd writes them, and answers them itself.
      [InternalKind.RANGE]: () => undefined,
      [InternalKind.DOWNGRADE_VERSION_TEST]: () => undefined,
      [InternalKind.V2]: ({ body }) => {
        const fact = decodeV2(body);
        if (fact === null) return undefined;
        if ('clusterVersion' in fact) return this.#setClusterVersion(fact.clusterVersion);
        membership.setAttributes(fact.memberId, fact.name, fact.clientUrls);
        return undefined;
      },
    };
  }

  #setClusterVersion(version: string): undefined {
    storeClusterVersion(this.#state.backend, this.#state.clusterVersion, version);
    this.#parts.log.info('updated cluster version', { 'cluster-version': version });
  }

  #refused(kind: number, cost: number): ServerError | null {
    return alarmRefusal(this.#state.alarms, kind, cost);
  }

  /** Tells the quota of a write that has taken effect although it did not fit. Its client gets success, since an error invites a retry. */
  #noteExcess<T>(fits: boolean, outcome: T | ServerError): T | ServerError {
    if (!fits && !(outcome instanceof ServerError)) this.#quota.appliedAbove();
    return outcome;
  }

  #compact(body: Buffer, pending: PendingProposal<{ revision: number }> | undefined): Outcome<{ revision: number }> {
    const { mvcc } = this.#state;
    const { revision, physical } = CompactionRequest.decode(body);
    const result = mvcc.applyCompact(revision);
    if (typeof result === 'string') return refusal(result === 'compacted' ? 'ERR_COMPACTED' : 'ERR_FUTURE_REV');
    this.#parts.log.debug('applied compaction', { revision });
    mvcc.onCompacted(this.#parts.slowApplies.compacting());
    if (mvcc.applyMeter !== undefined) this.#countCompaction(mvcc.applyMeter);
    if (!physical || pending === undefined) return result;
    mvcc.onCompacted(() => pending.done.ok(result));
    return LATER;
  }

  /** Adds a compaction's cost to the caller's meter. Most of that cost is known only when the compaction ends. */
  #countCompaction(meter: CostMeter): void {
    const { mvcc, backend } = this.#state;
    const rowsBefore = mvcc.compactedRows;
    const bytesBefore = backend.sizeInUse;
    meter.add('compaction', 1);
    meter.add('key-compacted', mvcc.keyCount);
    mvcc.onCompacted(() => {
      meter.add('row-compacted', Math.max(0, mvcc.compactedRows - rowsBefore));
      meter.add('byte-compacted', Math.max(0, bytesBefore - backend.sizeInUse));
    });
  }

  /** Applies lease checkpoints. Leases that are gone are skipped. An entry without any checkpoint begins a content hash. */
  #checkpoint(body: Buffer, index: number): undefined {
    if (body.length === 0) this.#parts.divergence.beginContentHash(index);
    const { decided } = this.#state.clusterVersion;
    const persist = decided !== null && compareVersions(decided, '3.6') >= 0;
    for (const { id, remainingTtl } of LeaseCheckpointRequest.decode(body).checkpoints) {
      this.#state.lessor.checkpoint(id, remainingTtl, persist);
    }
    return undefined;
  }

  #alarm(body: Buffer): AlarmMember[] {
    const { alarms } = this.#state;
    const { action, memberId, alarm } = AlarmRequest.decode(body);
    if (action === AlarmAction.GET) return alarms.list(alarm);
    const changed =
      action === AlarmAction.ACTIVATE ? alarms.activate(memberId, alarm) : alarms.deactivate(memberId, alarm);
    if (changed !== null) this.#parts.log.warn('alarm changed', { action, memberId, alarm });
    return changed === null ? [] : [changed];
  }
}

function outcomeOf<T extends object>(result: T | WriteRefusal | ReadRefusal): T | ServerError {
  if (typeof result !== 'string') return result;
  switch (result) {
    case 'compacted':
      return refusal('ERR_COMPACTED');
    case 'future':
      return refusal('ERR_FUTURE_REV');
    case 'lease-not-found':
      return refusal('ERR_LEASE_NOT_FOUND');
    case 'key-not-found':
      return refusal('ERR_KEY_NOT_FOUND');
  }
}

function leaseRefusal(why: string): ServerError {
  if (why === 'lease-exists') return refusal('ERR_LEASE_EXIST');
  return refusal(why === 'ttl-too-large' ? 'ERR_LEASE_TTL_TOO_LARGE' : 'ERR_LEASE_NOT_FOUND');
}
