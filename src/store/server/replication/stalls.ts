import { hex } from '../../../base/util/bytes/hex.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { PeerHub } from '../../peer/index.js';
import type { PeerStatus, Raft } from '../../raft/index.js';
import { ProgressState } from '../../raft/index.js';
import type { Membership } from '../state/membership.js';

export interface StallsParts {
  readonly log: Logger;
  readonly raft: Raft;
  readonly hub: PeerHub;
  readonly membership: Membership;
  readonly publisher: { readonly isDone: boolean };
}

/** Interval of the checks, ms. */
const CHECK_MS = 5000;
/** A stall whose cause has not changed is logged again after this many checks. */
const REPEAT_CHECKS = 12;

/** Logs why this member does not serve yet or has no leader, and on a leader, why another member makes no progress. */
export class Stalls {
  readonly #parts: StallsParts;
  #nextCheck: number | null = null;
  /** Match index of each member that lagged at the last check. */
  #lagging = new Map<bigint, number>();
  /** Cause of each member's stall at the last check, and for how many checks it has held. */
  #causes = new Map<bigint, { readonly cause: string; readonly checks: number }>();

  constructor(parts: StallsParts) {
    this.#parts = parts;
  }

  tick(now: number): void {
    this.#nextCheck ??= now + CHECK_MS;
    if (now < this.#nextCheck) return;
    this.#nextCheck = now + CHECK_MS;
    const { log, raft, hub, membership, publisher } = this.#parts;
    const [lagged, before] = [this.#lagging, this.#causes];
    this.#lagging = new Map();
    this.#causes = new Map();
    const isNews = (id: bigint, cause: string): boolean => {
      const last = before.get(id);
      const checks = last?.cause === cause ? last.checks + 1 : 0;
      this.#causes.set(id, { cause, checks });
      return checks % REPEAT_CHECKS === 0;
    };
    const hasNoLeader = raft.leader === 0n || raft.lostEntries.leaderLacksCommitted;
    if ((!publisher.isDone || hasNoLeader) && isNews(raft.id, this.#awaited())) {
      const peers = hub.metrics();
      log.warn(`${publisher.isDone ? 'no leader' : 'not serving clients yet'}; waiting for ${this.#awaited()}`, {
        leader: hex(raft.leader),
        'connected-peers': peers.filter(({ active }) => active).map(({ id }) => hex(id)),
        'unreachable-peers': peers.filter(({ active }) => !active).map(({ id }) => hex(id)),
        'applied-index': raft.appliedIndex,
        'commit-index': raft.commitIndex,
        term: raft.term,
        'last-term': raft.log.term(raft.lastIndex),
        'last-index': raft.lastIndex,
      });
    }
    for (const peer of raft.status().progress) {
      if (peer.id === raft.id || peer.match >= raft.lastIndex) continue;
      this.#lagging.set(peer.id, peer.match);
      if (lagged.get(peer.id) !== peer.match || !isNews(peer.id, this.#causeAt(peer))) continue;
      log.warn(`member is not catching up; ${this.#causeAt(peer)}`, {
        'remote-peer-id': hex(peer.id),
        urls: membership.get(peer.id)?.peerUrls,
        'match-index': peer.match,
        'last-index': raft.lastIndex,
      });
    }
  }

  #awaited(): string {
    const { raft, hub } = this.#parts;
    if (raft.leader === 0n) {
      if (!hub.metrics().some(({ active }) => active)) return 'a connection to another member';
      if (raft.confState.voters.includes(raft.id)) return 'a quorum to elect a leader';
      return 'the leader, which must list this member and reach its peer URLs';
    }
    if (!raft.isLeader && hub.activeSince(raft.leader) < 0) return 'a connection to the leader';
    if (raft.lostEntries.leaderLacksCommitted) {
      return 'a leader that has the committed entries of this member; keep its data directory, and see "A leader lacks entries of a follower" in the runbook';
    }
    if (raft.lastIndex === 0) return "the leader's log or snapshot";
    return 'the log, up to the entry that publishes this member';
  }

  #causeAt({ id, state }: PeerStatus): string {
    if (this.#parts.hub.activeSince(id) < 0) return 'it is not running, or cannot be reached at its peer URLs';
    if (state === ProgressState.Snapshot) return 'a snapshot is on its way to it';
    return 'it is connected, but acknowledges no entries: see its log';
  }
}
