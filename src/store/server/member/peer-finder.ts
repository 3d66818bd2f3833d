import { hex, parseHex } from '../../../base/util/bytes/hex.js';
import { majority } from '../../../base/util/majority.js';
import type { MembersResponse, OwnView } from '../../peer/index.js';
import { isMembersResponse, recordCounts } from '../../peer/index.js';
import { joinTimeoutMs } from '../config.js';
import type { MemberParts } from '../replication/parts.js';
import type { PeerList, RecordedPeer } from '../replication/peer-list.js';

export interface PeerFinderParts extends MemberParts {
  readonly publisher: { readonly isDone: boolean };
  readonly peers: PeerList;
}

/**
 * Finds the current peers for a member that does not know them, because it joins, was repaired, or was down while others were added or
 * moved. Without their addresses it refuses the leader that would catch it up. So a member without a known leader asks the others for their
 * records, once in each election timeout.
 */
export class PeerFinder {
  readonly #parts: PeerFinderParts;
  /** The URLs whose response is outstanding. */
  readonly #asked = new Set<string>();
  #dueAt: number;
  #timeoutMs: number;

  constructor(parts: PeerFinderParts) {
    this.#parts = parts;
    const { env, config, raft } = parts;
    this.#timeoutMs = config.electionMs;
    // A member with a log usually knows its leader's address, and hears from it within an election timeout.
    this.#dueAt = env.clock.now() + (raft.lastIndex === 0 ? 0 : config.electionMs);
  }

  tick(now: number): void {
    const { config, peers, hub } = this.#parts;
    const isLost = this.#isLost();
    if (isLost && now < this.#dueAt) return;
    this.#dueAt = now + config.electionMs;
    if (!isLost) return peers.forgetFound();
    const urls = [...peers.givenUrls(), ...peers.listedUrls(), ...hub.announcedUrls()];
    for (const url of urls) if (!this.#asked.has(url)) this.#ask(url);
  }

  #isLost(): boolean {
    const { publisher, raft, membership } = this.#parts;
    return !publisher.isDone || membership.get(raft.leader) === undefined;
  }

  #ask(url: string): void {
    const { config, hub, peers } = this.#parts;
    this.#asked.add(url);
    hub.requestAt([url], 'members', {}, this.#timeoutMs, (err, record) => {
      this.#asked.delete(url);
      // Double the timeout, because a request needs a DNS lookup and several round trips, which may be slow.
      if (err?.code === 'ERR_PEER_TIMEOUT') this.#timeoutMs = Math.min(2 * this.#timeoutMs, joinTimeoutMs(config));
      if (err !== null || !isMembersResponse(record) || !this.#isLost()) return;
      if (recordCounts(record, url, this.#ownView())) peers.found(peersIn(record));
    });
  }

  #ownView(): OwnView {
    const { clusterId, memberId, config, backend, membership, peers, raft, hub } = this.#parts;
    const { voters } = raft.confState;
    const connected = voters.filter((id) => id === memberId || hub.activeSince(id) >= 0);
    const named = membership.all().filter(({ name }) => name !== '');
    return {
      clusterId: hex(clusterId),
      memberId: hex(memberId),
      knownIds: named.map(({ id }) => hex(id)),
      peerUrls: [...config.advertisePeerUrls, ...(membership.get(memberId)?.peerUrls ?? [])],
      appliedIndex: backend.appliedIndex,
      listed: peers.listed ?? [],
      givenUrls: peers.givenUrls(),
      // A repaired founder may have replayed its log only to the time when it was the only voter.
      isQuorumConnected: connected.length >= majority(voters.length) && connected.some((id) => id !== memberId),
    };
  }
}

function peersIn({ members }: MembersResponse): RecordedPeer[] {
  return members.flatMap((member) => {
    const id = parseHex(member.id);
    return id === undefined ? [] : [{ ...member, id }];
  });
}
