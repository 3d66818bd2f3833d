import { hex } from '../../../base/util/hex.js';
import type { Logger } from '../../../base/util/log.js';
import type { PeerAnswer } from '../../peer/index.js';
import type { Completion } from '../api.js';
import { requestTimeoutMs } from '../config.js';
import { readFounders } from '../data-dir/markers.js';
import { awaitsPromotion, rejoinIdOf } from '../ids.js';
import type { MemberParts } from '../replication/parts.js';
import type { MembersAnswer, RejoinState } from '../replication/peer-request-shapes.js';
import type { MemberRecord } from '../state/member-record.js';
import { urlsKey } from './peer-urls.js';
import type { ReadRequests } from './reads.js';
import type { Reconfiguration } from './reconfiguration.js';

export interface RejoinsParts extends MemberParts {
  readonly log: Logger;
  readonly reads: ReadRequests;
  readonly changes: Reconfiguration;
}

/** The place of a member in the cluster, which outlasts its id. */
interface Seat {
  readonly peerUrls: readonly string[];
  readonly isVoter: boolean;
}

/** Error code for a new id that the cluster has already removed. The member then draws another. */
export const ID_USED = 'ERR_REJOIN_ID_USED';

/**
 * --auto-rejoin, on the side of the cluster: the leader replaces a member that has lost its data by a learner with the same peer
 * URLs (DESIGN.md, "A lost data directory").
 *
 * Anybody who reaches the peer port can send the request, so it proves nothing. The leader dials the URLs that the cluster itself
 * knows, and acts only if the process there gives up its id.
 */
export class Rejoins {
  readonly #parts: RejoinsParts;
  /** Seats of --initial-cluster, and of all members that this process has seen, by urlsKey. */
  readonly #seats = new Map<string, Seat>();
  readonly #founders: readonly string[];
  #nextLook = 0;
  #isBusy = false;

  constructor(parts: RejoinsParts) {
    this.#parts = parts;
    this.#founders = readFounders(parts.env.disk, parts.config.dataDir);
    for (const { peerUrls } of parts.config.initialCluster) {
      this.#seats.set(urlsKey(peerUrls), { peerUrls, isVoter: true });
    }
  }

  /** Followers note the seats too, since the leader may change between the removal and the addition. */
  tick(now: number): void {
    if (now < this.#nextLook) return;
    this.#nextLook = now + 1000;
    this.#noteSeats();
  }

  #noteSeats(): void {
    for (const member of this.#parts.membership.all()) {
      const { peerUrls, isLearner } = member;
      this.#seats.set(urlsKey(peerUrls), { peerUrls, isVoter: !isLearner || awaitsPromotion(member) });
    }
  }

  state(): RejoinState {
    const { raft } = this.#parts;
    return { isFresh: false, founders: this.#founders, term: raft.term, isLeader: raft.isLeader };
  }

  /** Answers the request `rejoin`, once the learner is added or with the reason why it is not. */
  onRequest(peerUrls: readonly string[], reply: PeerAnswer): void {
    const { raft, reads } = this.#parts;
    if (!raft.isLeader) return reply(refused('the member that was asked is no longer the leader'), null);
    if (this.#isBusy) return reply(refused('the leader is busy with another rejoin'), null);
    this.#isBusy = true;
    const end: End = (err) => {
      this.#isBusy = false;
      reply(err, null);
    };
    // The read proves that there is a quorum, and that the members are current.
    reads.whenCurrent(step(end), () => this.#check(urlsKey(peerUrls), end));
  }

  #check(key: string, end: End): void {
    this.#noteSeats();
    const seat = this.#seats.get(key);
    if (seat === undefined) {
      return end(refused(`the cluster has no member with the peer URLs ${key}; add it (keelctl member add --learner)`));
    }
    const old = this.#parts.membership.all().find(({ peerUrls }) => urlsKey(peerUrls) === key);
    const obstacle = this.#obstacle(old);
    if (obstacle !== null) return end(refused(obstacle));
    this.#askVoters((objection) => {
      if (objection !== null) return end(refused(objection));
      // `old` was read before this question, so an answer that comes late cannot cost a newer member its id.
      this.#askSeat(seat, old, end);
    });
  }

  #obstacle(old: MemberRecord | undefined): string | null {
    const { membership, hub, memberId, changes } = this.#parts;
    if (old !== undefined && (old.id === memberId || hub.activeSince(old.id) >= 0)) {
      return `member ${hex(old.id)} has these peer URLs and is still connected to the leader`;
    }
    const learners = membership.all().filter((member) => member.isLearner && member.id !== old?.id);
    const ahead = learners.find(awaitsPromotion);
    if (ahead !== undefined) {
      return `learner ${hex(ahead.id)} (${ahead.peerUrls.join()}) rejoins first; if it is gone for good, remove it (keelctl member remove)`;
    }
    return learners.length >= changes.maxLearners()
      ? 'the cluster has as many learners as --max-learners allows; promote or remove one'
      : null;
  }

  /** Checks that every connected voter has the flag, since any of them may be the leader that has to finish the job. */
  #askVoters(cb: (objection: string | null) => void): void {
    const { raft, hub, config } = this.#parts;
    const others = raft.confState.voters.filter((id) => id !== raft.id && hub.activeSince(id) >= 0);
    const next = (): void => {
      const id = others.pop();
      if (id === undefined) return cb(null);
      hub.request(id, 'members', {}, requestTimeoutMs(config), (err, body) => {
        if (err !== null) cb(`member ${hex(id)} does not answer the leader`);
        else if ((body as MembersAnswer | null)?.rejoin === undefined)
          cb(`member ${hex(id)} runs without --auto-rejoin`);
        else next();
      });
    };
    next();
  }

  #askSeat(seat: Seat, old: MemberRecord | undefined, end: End): void {
    const { hub, config, clusterId, membership } = this.#parts;
    const question = { clusterId: hex(clusterId), id: hex(old?.id ?? 0n) };
    hub.requestAt([...seat.peerUrls], 'give-up-id', question, requestTimeoutMs(config), (err, nonce) => {
      if (err !== null || typeof nonce !== 'number' || nonce !== nonce >>> 0) {
        const why = err?.message ?? 'malformed answer';
        return end(refused(`the leader found no member without data at ${seat.peerUrls.join()}: ${why}`));
      }
      const id = rejoinIdOf(seat.peerUrls, nonce, seat.isVoter);
      if (membership.isRemoved(id)) end({ code: ID_USED, message: `member ${hex(id)} has been removed` });
      else this.#replace(seat, old, id, end);
    });
  }

  #replace({ peerUrls }: Seat, old: MemberRecord | undefined, id: bigint, end: End): void {
    const { changes, log } = this.#parts;
    const add = (): void => {
      log.info('adding a member that has lost its data as a learner', { member: hex(id), 'peer-urls': peerUrls });
      changes.addAs(id, peerUrls, true, step(end));
    };
    if (old === undefined) return add();
    log.warn('removing a member that has lost its data', { member: hex(old.id), name: old.name });
    changes.remove(old.id, { ...step(end), ok: add });
  }
}

type End = (err: { code: string; message: string } | null) => void;

function refused(message: string): { code: string; message: string } {
  return { code: 'ERR_REJOIN_REFUSED', message };
}

function step(end: End): Completion<unknown> {
  return {
    ok: () => end(null),
    fail: (err) => end(refused(`the leader could not change the members: ${err.message}`)),
  };
}
