import type { PeerAddress, PeerHub } from '../../peer/index.js';
import type { InitialMember } from '../config.js';
import type { Membership } from '../state/membership.js';

export interface PeerListParts {
  readonly memberId: bigint;
  readonly membership: Membership;
  readonly hub: PeerHub;
}

/**
 * Keeps the hub's peers: the applied members, and those found by PeerFinder until this member has published itself. While this member
 * replays the log from the start, the applied members may not include the leader.
 */
export class PeerList {
  readonly #parts: PeerListParts;
  /** The last valid content of --members-file, or null if there has been none. */
  listed: readonly InitialMember[] | null = null;
  #found: readonly PeerAddress[] = [];

  constructor(parts: PeerListParts) {
    this.#parts = parts;
  }

  /** Called after each change of the members. */
  update(): void {
    const { memberId, membership, hub } = this.#parts;
    const { removed } = membership;
    const others = membership.all().filter((member) => member.id !== memberId);
    const peers: PeerAddress[] = others.map(({ id, name, peerUrls }) => {
      // Dial the listed URLs too: if all members have moved, they must find each other before they can record their new URLs.
      const listedUrls = this.listed?.find((entry) => entry.name === name)?.peerUrls ?? [];
      return { id, urls: [...new Set([...listedUrls, ...peerUrls])] };
    });
    for (const found of this.#found) {
      if (!removed.includes(found.id) && !peers.some((peer) => peer.id === found.id)) peers.push(found);
    }
    hub.setPeers(peers, removed);
  }

  follow(listed: readonly InitialMember[]): void {
    this.listed = listed;
    this.update();
  }

  found(peers: readonly PeerAddress[]): void {
    this.#found = peers;
    this.update();
  }

  forgetFound(): void {
    if (this.#found.length > 0) this.found([]);
  }
}
