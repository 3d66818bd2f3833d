import { compareVersions } from '../../../base/release/versions.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { PeerHub, PeerResponder, RequestOf } from '../../peer/index.js';
import type { ConfChange, Raft } from '../../raft/index.js';
import { ConfChangeType } from '../../raft/index.js';
import type { Completion, MemberInfo } from '../api.js';
import type { MemberConfig } from '../config.js';
import { refusal, ServerError } from '../errors.js';
import type { RequestIds } from '../ids.js';
import { memberIdOf } from '../ids.js';
import type { Proposals } from '../replication/proposals.js';
import { isApplicable } from '../state/conf-changes.js';
import { MemberRecord, withMaxLearners } from '../state/member-record.js';
import type { Membership } from '../state/membership.js';
import { isRespelled, TCP_ONLY } from './peer-urls.js';
import type { ReadRequests } from './reads.js';
import type { ClusterHealth, StrictRule } from './strict-reconfig.js';
import { HEALTH_MS, strictRefusal } from './strict-reconfig.js';

/** Fraction of the leader's log that a learner needs for its promotion (etcd: readyPercentThreshold). */
const READY_FRACTION = 0.9;
/** Delay before a change is offered to the leader again, ms. */
const RETRY_MS = 50;
/** Timeout of the request to the leader, ms. The leader answers without waiting for the commit. */
const REQUEST_MS = 10_000;

export interface ReconfigurationParts {
  readonly env: Env;
  readonly config: MemberConfig;
  readonly memberId: bigint;
  readonly raft: Raft;
  readonly hub: PeerHub;
  readonly membership: Membership;
  readonly clusterVersion: { readonly decided: string | null };
  readonly ids: RequestIds;
  readonly proposals: Proposals;
  readonly reads: ReadRequests;
  /** Changes are refused once the proposer is closed. */
  readonly proposer: { readonly open: boolean };
  readonly wake: () => void;
}

/**
 * Adds, removes, updates and promotes members. Checks a change against the cluster as this member sees it, sends it to the
 * leader, and answers when it is applied here. The leader accepts one change at a time, and further changes wait. The leader checks each
 * change again, since it knows all earlier changes: two changes that are harmless alone may together cost the quorum. A change that a
 * leader may have accepted is never sent again.
 */
export class Reconfiguration implements ClusterHealth {
  readonly memberId: bigint;
  readonly membership: Membership;
  /** Learners promoted by this member, for metrics. */
  promoted = 0;
  readonly #parts: ReconfigurationParts;
  readonly #ids: RequestIds;
  readonly #proposals: Proposals;
  /** Proposals of this member's own removal. */
  #leaving: number[] = [];

  constructor(parts: ReconfigurationParts) {
    this.#parts = parts;
    this.#ids = parts.ids;
    this.#proposals = parts.proposals;
    this.memberId = parts.memberId;
    this.membership = parts.membership;
  }

  activeSince(id: bigint): number {
    return this.#parts.hub.activeSince(id);
  }

  /** @param peerUrls checked and sorted */
  add(
    peerUrls: readonly string[],
    isLearner: boolean,
    done: Completion<{ member: MemberInfo; members: MemberInfo[] }>,
  ): void {
    const { env } = this.#parts;
    if (this.membership.get(this.memberId)?.peerUrls.every((url) => url.startsWith('unix'))) {
      const wayOut = 'first give this member an http URL with "member update", and restart it with that URL';
      return done.fail(new ServerError('ERR_INTERNAL', `keel: ${TCP_ONLY}; ${wayOut}`));
    }
    this.addAs(memberIdOf(peerUrls, '', Math.floor(env.clock.wall() / 1000)), peerUrls, isLearner, done);
  }

  addAs(
    id: bigint,
    peerUrls: readonly string[],
    isLearner: boolean,
    done: Completion<{ member: MemberInfo; members: MemberInfo[] }>,
  ): void {
    if (isRespelled(peerUrls, id, this.membership.all())) return done.fail(refusal('ERR_PEER_URL_EXIST'));
    const member = new MemberRecord(id, peerUrls, isLearner);
    const type = isLearner ? ConfChangeType.ADD_LEARNER_NODE : ConfChangeType.ADD_NODE;
    this.#configure(isLearner ? 'add-learner' : 'add', type, id, member.json(), {
      ok: (members) => done.ok({ member, members }),
      fail: (err) => done.fail(err),
    });
  }

  remove(id: bigint, done: Completion<MemberInfo[]>): void {
    this.#configure('remove', ConfChangeType.REMOVE_NODE, id, '', done);
  }

  update(id: bigint, peerUrls: readonly string[], done: Completion<MemberInfo[]>): void {
    this.#parts.reads.whenCurrent(done, () => {
      if (isRespelled(peerUrls, id, this.membership.all())) return done.fail(refusal('ERR_PEER_URL_EXIST'));
      // Include the member's current role: an etcd before 3.5.31 overwrites the role with the one in the change.
      const member = new MemberRecord(id, peerUrls, this.membership.get(id)?.isLearner);
      this.#configure('any', ConfChangeType.UPDATE_NODE, id, member.json(), done);
    });
  }

  /** Responds to the clients that asked this member to remove itself. The leader may drop this member before it learns of the commit. */
  removed(): void {
    const others = this.membership.list().filter(({ id }) => id !== this.memberId);
    for (const low48 of this.#leaving) this.#proposals.applied(low48)?.done.ok(others as never);
  }

  /** Leader: promotes a learner. Fails with ERR_NOT_LEADER on followers. */
  promote(id: bigint, done: Completion<MemberInfo[]>): void {
    if (!this.#parts.raft.isLeader) return done.fail(refusal('ERR_NOT_LEADER'));
    // Catch up first: a follower with a faster disk may have applied the learner's addition, and answered its client, before us.
    this.#parts.reads.whenCurrent(done, () => {
      const refused = this.readiness(id);
      if (refused !== null) return done.fail(refused);
      this.#promote(id, done);
    });
  }

  /**
   * Promotes a learner when an etcd leader rejects the forwarded request: etcd 3.5.16 reads no token from a peer, and no etcd accepts a
   * client's certificate from a peer. Only the leader knows the learner's progress, so this member asks the learner for a hash. That is the
   * only peer request of etcd that shows how far the learner has caught up.
   * @param revision this member's revision, read after a round of ReadIndex
   * @param until ms on the monotonic clock
   */
  promoteAsFollower(id: bigint, revision: number, until: number, done: Completion<MemberInfo[]>): void {
    const { hub, env } = this.#parts;
    const learner = this.membership.get(id);
    if (learner === undefined) return done.fail(refusal('ERR_MEMBER_NOT_FOUND'));
    if (!learner.isLearner) return done.fail(refusal('ERR_MEMBER_NOT_LEARNER'));
    if (learner.name === '') return done.fail(refusal('ERR_LEARNER_NOT_READY'));
    const question = { revision: Math.ceil(READY_FRACTION * revision) };
    hub.request(id, 'hash-kv', question, Math.max(1, until - env.clock.now()), (err) => {
      if (err === null || err.code === 'ERR_COMPACTED') this.#promote(id, done);
      else done.fail(refusal(err.code === 'ERR_PEER_TIMEOUT' ? 'ERR_TIMEOUT' : 'ERR_LEARNER_NOT_READY'));
    });
  }

  #promote(id: bigint, done: Completion<MemberInfo[]>): void {
    this.#configure('promote', ConfChangeType.ADD_NODE, id, new MemberRecord(id, []).json(true), {
      ok: (members) => {
        this.promoted++;
        done.ok(members);
      },
      fail: (err) => done.fail(err),
    });
  }

  /** Leader: returns the reason why a learner cannot be promoted now, or null. Only a leader knows its progress. */
  readiness(id: bigint): ServerError | null {
    const { progress, id: own } = this.#parts.raft.status();
    const leader = progress.find((peer) => peer.id === own);
    if (leader === undefined) return refusal('ERR_NOT_LEADER');
    const learner = progress.find((peer) => peer.id === id);
    if (learner === undefined) return refusal('ERR_MEMBER_NOT_FOUND');
    // Let a voter through, even if it lags: the apply refuses its promotion with the right error.
    if (this.membership.get(id)?.isLearner === false) return null;
    return learner.match < READY_FRACTION * leader.match ? refusal('ERR_LEARNER_NOT_READY') : null;
  }

  #refusal(rule: StrictRule, id: bigint, connectedMs = HEALTH_MS): ServerError | null {
    const { env } = this.#parts;
    const refused = strictRefusal(rule, this, id, env.clock.now() - connectedMs);
    if (refused !== null) {
      env.log.warn(`rejecting member ${rule} request; the cluster might lose its quorum`, {
        caller: 'store/server/requests/reconfiguration.ts',
        error: refused.code,
      });
    }
    return refused;
  }

  #configure(check: StrictRule, type: number, nodeId: bigint, context: string, done: Completion<MemberInfo[]>): void {
    if (!this.#parts.proposer.open) return done.fail(refusal('ERR_STOPPED'));
    const rule = this.#parts.config.strictReconfigCheck ? check : 'any';
    const refused = this.#refusal(rule, nodeId);
    if (refused !== null) return done.fail(refused);
    const low48 = this.#ids.next();
    this.#proposals.track(low48, done, this.#parts.env.clock.now());
    if (type === ConfChangeType.REMOVE_NODE && nodeId === this.memberId) {
      this.#leaving = [...this.#leaving.filter((id) => this.#proposals.has(id)), low48];
    }
    const change = { id: this.#ids.full(low48), type, nodeId, context: Buffer.from(context) } as ConfChange;
    this.#submit(low48, change, rule);
  }

  /** Retries until a leader has, or may have, appended the change, or the proposal has timed out. */
  #submit(low48: number, change: ConfChange, rule: StrictRule): void {
    const { raft, hub, env } = this.#parts;
    if (!this.#proposals.has(low48)) return;
    const retry = (): void => {
      this.#proposals.submitted(low48, false);
      env.timers.set(RETRY_MS, () => this.#submit(low48, change, rule));
    };
    const settle = (err: { readonly code: string } | null): void => {
      if (err?.code === NOT_TAKEN.code) retry();
      else if (err?.code === 'ERR_NOT_ENOUGH_STARTED' || err?.code === 'ERR_UNHEALTHY') {
        this.#proposals.refuse(low48, refusal(err.code));
      }
      // After any other error the leader may have appended the change.
    };
    const { leader } = raft;
    if (leader === this.memberId) {
      this.#proposals.submitted(low48, true);
      settle(this.#append(change, rule));
    } else if (leader === 0n || hub.activeSince(leader) < 0) {
      retry();
    } else {
      this.#proposals.submitted(low48, true);
      const { id, type, nodeId, context } = change;
      const wire = { id: id.toString(), type, nodeId: nodeId.toString(), context, rule };
      hub.request(leader, 'conf-change', wire, REQUEST_MS, settle);
    }
  }

  /** Leader: appends a change to the log. @returns null if appended; NOT_TAKEN to try again later */
  #append(change: ConfChange, rule: StrictRule): { readonly code: string; readonly message: string } | null {
    const { raft } = this.#parts;
    if (raft.confChangeRejection() !== null) return NOT_TAKEN;
    // Ignore the age of the connections: the member that the client asked has checked it, and a newly started leader has no old ones.
    const refused = this.#refusal(rule, change.nodeId, 0);
    if (refused !== null) return refused;
    const isLearner = change.type === ConfChangeType.ADD_LEARNER_NODE;
    raft.proposeConfChange(
      isLearner ? { ...change, context: withMaxLearners(change.context, this.maxLearners()) } : change,
    );
    this.#parts.wake();
    return null;
  }

  /** Leader: the limit of learners for the whole cluster. An etcd 3.5 accepts only one learner, whatever the entry says. */
  maxLearners(): number {
    const { hub, config, clusterVersion } = this.#parts;
    const versions = this.membership
      .all()
      .flatMap(({ id, name }) =>
        id === this.memberId || name === '' ? [] : [hub.versionOf(id) ?? clusterVersion.decided],
      );
    return versions.some((version) => version !== null && compareVersions(version, '3.6') < 0)
      ? Math.min(config.maxLearners, 1)
      : config.maxLearners;
  }

  /** Leader: handles another member's request to append a change. */
  onRequest(request: RequestOf<'conf-change'>, reply: PeerResponder<'taken'>): void {
    const { id, type, nodeId, context, rule = 'any' } = request;
    const change = { id: BigInt(id), type, nodeId: BigInt(nodeId), context: Buffer.from(context) } as ConfChange;
    if (!isApplicable(change))
      return reply({ code: 'ERR_BAD_REQUEST', message: 'malformed configuration change' }, null);
    const error = this.#parts.proposer.open ? this.#append(change, rule as StrictRule) : NOT_TAKEN;
    if (error === null) reply(null, 'taken');
    else reply({ code: error.code, message: error.message }, null);
  }
}

const NOT_TAKEN = { code: 'ERR_NOT_TAKEN', message: 'not the leader, or another change is in progress' } as const;
