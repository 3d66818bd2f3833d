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

export interface AgreementParts extends DisputedState {
  readonly env: Env;
  readonly config: Pick<MemberConfig, 'dataDir' | 'maxLearners' | 'electionMs' | 'trial'>;
  readonly raft: Raft;
  readonly hub: PeerHub;
  readonly membership: Membership;
  readonly reads: { whenCurrent(refused: Refused, go: () => void): void };
  /** Makes this member compare its state with those of the other Keel members. */
  readonly compareSoon: () => void;
}

/** A disputed entry, and the peers that are not yet known to agree. */
interface DisputedEntry {
  readonly dispute: Dispute;
  readonly index: number;
  /** The entry is older than this member, so that a peer may have applied it as an older version. */
  readonly isOld: boolean;
  peers: readonly bigint[];
  /** The time before which a peer is not asked again; ms, monotonic. */
  readonly nextAsk: Map<bigint, number>;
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

/** The requests that can be disputed without an alarm. */
const SCREENED: ReadonlySet<number> = new Set([
  InternalKind.TXN,
  InternalKind.AUTH_ROLE_GRANT_PERMISSION,
  InternalKind.ALARM,
]);

const SECOND_LEARNER: Dispute = { what: 'a second learner, allowed by --max-learners', agreedSince: ['3.6.0'] };

/**
 * Stops a member whose state may differ from its peers' after the same entries (DESIGN.md, "The log alone"). The peers never
 * affect the outcome of an entry. They affect only whether this member keeps running.
 */
export class Agreement {
  /** The kinds of disputed entries that the member of `keel try` has met. That member serves no client, so it keeps running. */
  readonly met = new Set<Dispute>();
  readonly #parts: AgreementParts;
  readonly #doubts = new Map<Dispute, DisputedEntry>();
  #judged: LearnerVerdict[] = [];
  #nextAsk = 0;
  #hasEtcd = false;
  #tickedAt: number;
  /** When this member last woke from a pause; ms, monotonic. */
  #wokeAt = -1;

  constructor(parts: AgreementParts) {
    this.#parts = parts;
    this.#tickedAt = parts.env.clock.now();
  }

  /** Whether `refusalOf` may refuse a request of this kind now. Cheap. */
  screens(kind: number): boolean {
    const { alarms } = this.#parts;
    return SCREENED.has(kind) || alarms.noSpace || alarms.corrupt;
  }

  /**
   * Returns the error for a client's request that must stay out of the log, where an etcd would apply it. Beside an etcd that includes a
   * failing read in the branch not taken, since another write could change the branch, and this member would then stop.
   */
  refusalOf(request: InternalRequest): ServerError | null {
    return disputeOf(this.#parts, request, this.#hasEtcd)?.refusal ?? null;
  }

  /**
   * Judges an entry on the state before it: call this before the entry is applied, or after it was rejected.
   * @throws Error if an etcd among the peers may have applied it differently
   */
  check(request: InternalRequest, index: number): void {
    const dispute = disputeOf(this.#parts, request, true)?.dispute;
    if (dispute === undefined) return;
    if (this.#parts.config.trial) return void this.met.add(dispute);
    // A peer that is a Keel now may have applied the entry as an etcd.
    this.#parts.compareSoon();
    this.#doubt(dispute, index, request.id);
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
    const doubt = { dispute, index, isOld, peers, nextAsk: new Map() };
    this.#doubts.set(dispute, doubt);
    const err = this.#settle(doubt);
    if (err !== null) throw err;
  }

  /**
   * Checks a disputed entry against the peers' versions, and keeps it until each peer agrees, is a Keel, or has been removed. After a start,
   * entries are applied before any peer is connected.
   */
  #settle(doubt: DisputedEntry): Error | null {
    const { hub, membership } = this.#parts;
    doubt.peers = doubt.peers.filter((id) => {
      if (hub.versionOf(id) === null) return hub.runsEtcd(id) || (membership.get(id)?.name ?? '') !== '';
      return this.#disagrees(doubt, id);
    });
    if (doubt.peers.length === 0) this.#doubts.delete(doubt.dispute);
    for (const id of doubt.peers) {
      if (!this.#disagrees(doubt, id) || hub.activeSince(id) < 0) continue;
      if (hub.activeSince(id) > this.#lastWake()) return this.#differsFrom(doubt, id);
      this.#stopIfPresent(doubt, id);
    }
    return null;
  }

  /** Whether a peer, at its last connection, was an etcd that may apply the entry differently. */
  #disagrees({ dispute, isOld }: DisputedEntry, id: bigint): boolean {
    const { hub } = this.#parts;
    const version = hub.versionOf(id);
    return hub.runsEtcd(id) && version !== null && (isOld || !agrees(dispute, version));
  }

  /** Also counts a pause that has just ended, and that no tick has seen yet. */
  #lastWake(): number {
    const { env, config } = this.#parts;
    const now = env.clock.now();
    return now - this.#tickedAt > config.electionMs ? now : this.#wokeAt;
  }

  /**
   * Stops this member if an etcd responds now, with its link still open. A link from before a pause proves nothing: this member may apply
   * entries before it notices that the etcd has ended, and that a Keel has taken its place.
   */
  #stopIfPresent(doubt: DisputedEntry, id: bigint): void {
    const { env, hub, config } = this.#parts;
    const { nextAsk } = doubt;
    if (env.clock.now() < (nextAsk.get(id) ?? 0)) return;
    nextAsk.set(id, Number.POSITIVE_INFINITY);
    hub.request(id, 'members', {}, 5 * config.electionMs, (err) => {
      nextAsk.set(id, env.clock.now() + ASK_MS);
      if (err === null && hub.activeSince(id) >= 0 && this.#disagrees(doubt, id))
        env.fatal(this.#differsFrom(doubt, id));
    });
  }

  #differsFrom({ dispute, index }: DisputedEntry, id: bigint): Error {
    const version = this.#parts.hub.versionOf(id) as string;
    const which = dispute.agreedSince.length === 0 ? 'etcd' : `etcd before ${dispute.agreedSince.join(', ')}`;
    const peer = `member ${hex(id)} is etcd ${version}${agrees(dispute, version) ? ', and may have been older' : ''}`;
    return this.#differs(
      `entry ${index} is ${dispute.what}; ${which} applies it otherwise than Keel, and ${peer}`,
      dispute === SECOND_LEARNER
        ? 'add it again with --max-learners=1'
        : 'add it again once the leader has cut its log (--snapshot-count), so that it gets a snapshot',
    );
  }

  tick(now: number): void {
    const { env, hub, membership } = this.#parts;
    this.#wokeAt = this.#lastWake();
    this.#tickedAt = now;
    this.#hasEtcd = membership.all().some(({ id }) => hub.runsEtcd(id));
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
