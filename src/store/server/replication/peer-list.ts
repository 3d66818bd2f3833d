import type { PeerAddress, PeerHub } from '../../peer/index.js';
import type { InitialMember, MemberConfig } from '../config.js';
import type { Membership } from '../state/membership.js';

export interface PeerListParts {
  readonly memberId: bigint;
  readonly config: Pick<MemberConfig, 'name' | 'initialCluster'>;
  readonly membership: Membership;
  readonly hub: PeerHub;
}

/** A member in some record of the cluster. */
export interface RecordedPeer extends InitialMember {
  readonly id: bigint;
}

/**
 * Tells the hub which URLs the operator has given to this cluster: those of the applied members, of --members-file, and of the newer
 * records that PeerFinder has read. While this member replays the log, the applied members may not include the leader.
 */
export class PeerList {
  readonly #parts: PeerListParts;
  /** The last valid content of --members-file, or null if there has been none. */
  listed: readonly InitialMember[] | null = null;
  /** The http URLs at which this member, which has TLS, found the cluster that it is joining. */
  joinedAt: readonly string[] = [];
  /** The http URLs at which peers have proven that they were restarted without TLS. */
  readonly #proven = new Map<bigint, string[]>();
  /** Keyed by ID and URLs, since two records may have different URLs for one member. */
  readonly #found = new Map<string, RecordedPeer>();

  constructor(parts: PeerListParts) {
    this.#parts = parts;
  }

  /** Called after each change of the members. */
  update(): void {
    const { membership, hub } = this.#parts;
    hub.setPeers(this.#peers(), membership.removed);
  }

  #peers(): PeerAddress[] {
    const { memberId, membership } = this.#parts;
    const urls = new Map<bigint, string[]>();
    for (const { id, name, peerUrls } of [...this.#found.values(), ...membership.all()]) {
      if (id === memberId || membership.isRemoved(id)) continue;
      // Dial the listed URLs too: if all members have moved, they must find each other before they can record their new URLs.
      const listedUrls = this.listed?.find((entry) => entry.name === name)?.peerUrls ?? [];
      urls.set(id, [...(urls.get(id) ?? []), ...listedUrls, ...peerUrls, ...(this.#proven.get(id) ?? [])]);
    }
    return [...urls].map(([id, all]) => ({ id, urls: [...new Set(all)] }));
  }

  /** The given URLs of the other members, also of those whose ID is unknown. */
  givenUrls(): string[] {
    const { memberId, membership } = this.#parts;
    // --initial-cluster may be years old, so it counts only until the applied members include this member.
    const isListCurrent = this.listed !== null || membership.get(memberId) === undefined;
    return [
      ...this.#peers().flatMap(({ urls }) => urls),
      ...(isListCurrent ? this.listedUrls() : []),
      ...this.joinedAt,
    ];
  }

  /** The URLs of the other members in --members-file, or else in --initial-cluster. */
  listedUrls(): string[] {
    const { name, initialCluster } = this.#parts.config;
    return (this.listed ?? initialCluster).flatMap((entry) => (entry.name === name ? [] : entry.peerUrls));
  }

  follow(listed: readonly InitialMember[]): void {
    this.listed = listed;
    this.update();
  }

  found(peers: readonly RecordedPeer[]): void {
    for (const peer of peers) this.#found.set(`${peer.id} ${peer.peerUrls}`, peer);
    this.update();
  }

  proven(id: bigint, url: string): void {
    this.#proven.set(id, [url]);
    this.update();
  }

  forgetFound(): void {
    if (this.#found.size === 0) return;
    this.#found.clear();
    this.update();
  }
}
