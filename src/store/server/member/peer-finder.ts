import type { Env, TimerHandle } from '../../../base/util/env.js';
import { hex, parseHex } from '../../../base/util/hex.js';
import { ETCD_VERSION, MIN_CLUSTER_VERSION } from '../../../base/util/versions.js';
import type { MembersResponse, PeerAddress } from '../../peer/index.js';
import { ask } from '../../peer/index.js';
import type { MemberConfig } from '../config.js';
import { joinTimeoutMs } from '../config.js';
import type { MemberParts } from '../replication/parts.js';
import type { PeerList } from '../replication/peer-list.js';

/**
 * Finds the current peers for a member that does not know them, because it joins, was repaired or lags far behind. Without
 * their addresses it cannot answer the leader that would catch it up. Asks the URLs of the initial cluster in turn, until
 * this member has published itself. With --members-file it asks the URLs in that file instead, and also asks whenever the member has no
 * leader.
 */
export class PeerFinder {
  readonly #env: Env;
  readonly #config: MemberConfig;
  readonly #own: Pick<MemberParts, 'clusterId' | 'memberId' | 'raft'>;
  readonly #publisher: { readonly isDone: boolean };
  readonly #peers: PeerList;
  #timer: TimerHandle | null = null;
  #next = 0;
  #stopped = false;
  #timeoutMs: number;

  constructor(
    env: Env,
    config: MemberConfig,
    own: Pick<MemberParts, 'clusterId' | 'memberId' | 'raft'>,
    publisher: { readonly isDone: boolean },
    peers: PeerList,
  ) {
    this.#env = env;
    this.#config = config;
    this.#timeoutMs = config.electionMs;
    this.#own = own;
    this.#publisher = publisher;
    this.#peers = peers;
  }

  start(): void {
    this.#askLater();
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
  }

  /** Waits an election timeout, enough for a new cluster to apply its first entries. */
  #askLater(): void {
    this.#timer = this.#env.timers.set(this.#config.electionMs, () => this.#ask());
  }

  #isLost(): boolean {
    return !this.#publisher.isDone || (!!this.#config.membersFile && this.#own.raft.leader === 0n);
  }

  #ask(): void {
    const { initialCluster, membersFile, name } = this.#config;
    const urls = (this.#peers.listed ?? initialCluster).flatMap((member) =>
      member.name === name ? [] : member.peerUrls,
    );
    if (urls.length === 0 || !this.#isLost()) {
      if (membersFile) this.#askLater();
      return;
    }
    const url = urls[this.#next++ % urls.length] as string;
    const nobody = { ...this.#own, version: ETCD_VERSION, minClusterVersion: MIN_CLUSTER_VERSION };
    const question = { kind: 'members', body: {}, timeoutMs: this.#timeoutMs } as const;
    ask(this.#env, nobody, [url], question, (err, body) => {
      if (this.#stopped) return;
      // Double the timeout, because a request needs a DNS lookup and several round trips, which may be slow.
      if (err?.code === 'ERR_PEER_TIMEOUT')
        this.#timeoutMs = Math.min(2 * this.#timeoutMs, joinTimeoutMs(this.#config));
      const peers = err === null ? this.#peersOf(body as MembersResponse) : [];
      if (peers.length > 0 && this.#isLost()) this.#peers.found(peers);
      this.#askLater();
    });
  }

  #peersOf({ clusterId, members }: MembersResponse): PeerAddress[] {
    if (clusterId !== hex(this.#own.clusterId)) return [];
    return members.flatMap(({ id, peerUrls }) => {
      const parsed = parseHex(id);
      return parsed === undefined || parsed === this.#own.memberId ? [] : [{ id: parsed, urls: peerUrls }];
    });
  }
}
