import { hex } from '../../../base/util/bytes/hex.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { InternalRequest } from '../../../base/wire/index.js';
import { InternalKind } from '../../../base/wire/index.js';
import type { MembersResponse, PeerHub } from '../../peer/index.js';
import type { Raft } from '../../raft/index.js';
import type { Refused } from '../api.js';
import type { MemberConfig } from '../config.js';
import { noteDiffering } from '../data-dir/damage.js';
import type { ServerError } from '../errors.js';
import type { Dispute, DisputedState } from '../state/disputed-entries.js';
import { agrees, disputeOf } from '../state/disputed-entries.js';
import type { Membership } from '../state/membership.js';
import { EtcdMembers } from './etcd-members.js';

export interface AgreementParts extends DisputedState {
  readonly env: Env;
  readonly config: Pick<MemberConfig, 'dataDir' | 'maxLearners' | 'electionMs' | 'trial'>;
  readonly raft: Raft;
  readonly hub: PeerHub;
  readonly membership: Membership;
  readonly reads: { whenCurrent(refused: Refused, go: () => void): void };
}

/** A disputed entry, and the peers that are not yet known to agree. */
interface DisputedEntry {
  readonly dispute: Dispute;
  readonly index: number;
  /** The entry is older than this member, so that a peer may have applied it as an older version. */
  readonly isOld: boolean;
  peers: readonly bigint[];
}

/** A further learner, which this member has accepted or refused by its own --max-learners. */
interface LearnerVerdict {
  readonly id: bigint;
  readonly index: number;
  readonly isAccepted: boolean;
  /** Number of the leader's member lists that have lacked this learner. */
  misses: number;
}

/** Interval at which a peer is asked for its members, ms. */
const ASK_MS = 500;
/** Once this many of a peer's member lists have lacked a learner, the peer is taken to have refused the learner, not to be lagging. */
const MISSES_MAX = 10;

const SECOND_LEARNER: Dispute = { what: 'a second learner, allowed by --max-learners', agreedSince: ['3.6.0'] };

/**
 * Stops a member whose state may differ from its peers' after the same entries (DESIGN.md, "The log alone"). The peers never
 * affect the outcome of an entry. They affect only whether this member keeps running.
 */
export class Agreement {
  /** The kinds of disputed entries that the member of `keel try` has met. That member serves no client, so it keeps running. */
  readonly met = new Set<Dispute>();
  readonly #parts: AgreementParts;
  readonly #etcdMembers: EtcdMembers;
  readonly #doubts = new Map<Dispute, DisputedEntry>();
  #judged: LearnerVerdict[] = [];
  #nextAsk = 0;
  #hasEtcd = false;

  constructor(parts: AgreementParts) {
    this.#parts = parts;
    this.#etcdMembers = new EtcdMembers(parts);
  }

  /** Whether `refusalOf` may refuse a request of this kind now. Cheap. */
  screens(kind: number): boolean {
    const { auth, alarms } = this.#parts;
    if (alarms.noSpace || alarms.corrupt) return true;
    if (kind === InternalKind.TXN) return auth.enabled || this.#hasEtcd;
    return kind === InternalKind.AUTH_ROLE_GRANT_PERMISSION || kind === InternalKind.ALARM;
  }

  /** Returns the error for a client's request that must stay out of the log, where an etcd would apply it. */
  refusalOf(request: InternalRequest): ServerError | null {
    const disputed = disputeOf(this.#parts, request, this.#hasEtcd);
    if (disputed === null || (disputed.isApplied === true && !this.#etcdMembers.exist)) return null;
    return disputed.refusal;
  }

  /**
   * Judges an entry on the state before it: call this before the entry is applied, or after it was rejected.
   * @throws Error if an etcd among the peers may have applied it differently
   */
  check(request: InternalRequest, index: number): void {
    const dispute = disputeOf(this.#parts, request, true)?.dispute;
    if (dispute === undefined) return;
    if (this.#parts.config.trial) this.met.add(dispute);
    else this.#doubt(dispute, index, request.id);
  }

  /**
   * Called for a learner whose entry names no limit: the leader has judged it by a flag that this member cannot see.
   * @throws Error if an etcd among the peers has refused it
   */
  judgedLearner(id: bigint, index: number, isAccepted: boolean): void {
    if (isAccepted) this.#doubt(SECOND_LEARNER, index, 0n);
    this.#judged.push({ id, index, isAccepted, misses: 0 });
  }

  #doubt(dispute: Dispute, index: number, requestId: bigint): void {
    const { hub, membership, raft } = this.#parts;
    const isProposer = (id: bigint): boolean => (id & 0xffffn) === requestId >> 48n;
    const peers = hub
      .metrics()
      .map(({ id }) => id)
      .filter((id) => !(dispute.proposerAgrees === true && isProposer(id)));
    // A second learner never counts as old, since the list of members shows whether the peers accepted it.
    const isOld = membership.get(raft.id) === undefined && dispute !== SECOND_LEARNER;
    const doubt = { dispute, index, isOld, peers };
    this.#doubts.set(dispute, doubt);
    const err = this.#settle(doubt);
    if (err !== null) throw err;
  }

  /**
   * Checks a disputed entry against the peers' versions, and keeps it until all of them are known. After a start, entries are applied
   * before any peer is connected.
   */
  #settle(doubt: DisputedEntry): Error | null {
    const { hub, membership } = this.#parts;
    const { dispute, index, isOld } = doubt;
    for (const id of doubt.peers) {
      const version = hub.versionOf(id);
      if (!hub.runsEtcd(id) || version === null || (!isOld && agrees(dispute, version))) continue;
      const which = dispute.agreedSince.length === 0 ? 'etcd' : `etcd before ${dispute.agreedSince.join(', ')}`;
      const peer = `member ${hex(id)} is etcd ${version}${agrees(dispute, version) ? ', and may have been older' : ''}`;
      return this.#differs(
        `entry ${index} is ${dispute.what}; ${which} applies it otherwise than Keel, and ${peer}`,
        dispute === SECOND_LEARNER
          ? 'add it again with --max-learners=1'
          : 'add it again once the leader has cut its log (--snapshot-count), so that it gets a snapshot',
      );
    }
    const mayHaveApplied = (id: bigint): boolean => hub.runsEtcd(id) || (membership.get(id)?.name ?? '') !== '';
    doubt.peers = doubt.peers.filter((id) => hub.versionOf(id) === null && mayHaveApplied(id));
    if (doubt.peers.length === 0) this.#doubts.delete(dispute);
    return null;
  }

  tick(now: number): void {
    const { env, hub, membership } = this.#parts;
    this.#hasEtcd = membership.all().some(({ id }) => hub.runsEtcd(id));
    this.#etcdMembers.tick();
    for (const doubt of this.#doubts.values()) {
      const err = this.#settle(doubt);
      if (err !== null) return env.fatal(err);
    }
    if (this.#judged.length > 0 && now >= this.#nextAsk) this.#ask();
  }

  /** Asks the leader for its members. The leader itself asks nobody, or both members would stop when they differ. */
  #ask(): void {
    const { env, hub, raft, reads, config } = this.#parts;
    const peer = raft.leader;
    if (peer === 0n || raft.isLeader) return;
    this.#nextAsk = Number.POSITIVE_INFINITY;
    const later = (): void => {
      this.#nextAsk = env.clock.now() + ASK_MS;
    };
    hub.request(peer, 'members', {}, 5 * config.electionMs, (err, body) => {
      if (err !== null) return later();
      // Catch up first, so that this member has applied every change that the response shows.
      reads.whenCurrent({ fail: later }, () => {
        later();
        this.#compare(peer, body as MembersResponse);
      });
    });
  }

  #compare(peer: bigint, { members }: MembersResponse): void {
    const { env, membership, config } = this.#parts;
    const open: LearnerVerdict[] = [];
    for (const judged of this.#judged) {
      const { id, index, isAccepted } = judged;
      const isHere = membership.get(id) !== undefined;
      const isThere = members.some((member) => member.id === hex(id));
      if (membership.isRemoved(id) || (isHere && isThere)) continue;
      if (!isThere && ++judged.misses < MISSES_MAX) open.push(judged);
      else if (isHere !== isThere) {
        const here = `${isAccepted ? 'accepted' : 'rejected'} with --max-learners=${config.maxLearners}`;
        const reason = `entry ${index} adds learner ${hex(id)}, which this member has ${here}, unlike member ${hex(peer)}`;
        return env.fatal(this.#differs(reason, 'add it again with the --max-learners of the others'));
      }
    }
    this.#judged = open;
  }

  #differs(reason: string, then: string): Error {
    const { env, config } = this.#parts;
    const text = `${reason}. This member would serve other data: remove it (keelctl member remove), empty its data directory, and ${then}. If the cluster has no quorum without it, keep its data, and see "When a Keel stops beside an etcd" in docs/store/migrating.md`;
    noteDiffering(env.disk, config.dataDir, text);
    return new Error(text);
  }
}
