import { ETCD_VERSION, MIN_CLUSTER_VERSION } from '../../../base/release/versions.js';
import type { Conn, Env, NetListener } from '../../../base/util/interfaces/env.js';
import type { PeerHandlers, PeerResponder } from '../api.js';
import type { Hello, Refuse } from '../identity/handshake.js';
import type { PeerIdentity } from '../identity/peer-identity.js';
import type { InboundOwner } from './inbound.js';
import { Inbound } from './inbound.js';

/** Identity of a member that has no id yet. */
export const ANONYMOUS: PeerIdentity = {
  clusterId: 0n,
  memberId: 0n,
  version: ETCD_VERSION,
  minClusterVersion: MIN_CLUSTER_VERSION,
};

export interface WaitingHandlers {
  onRequest(kind: string, body: unknown, reply: PeerResponder): void;
  /** A member of some cluster has dialed this address, and was refused. */
  onDialed(by: Pick<Hello, 'clusterId' | 'peerUrls'>): void;
}

/** The peer port of a member that has no id yet. It answers requests, and refuses the connections of raft. */
export class WaitingPort implements InboundOwner {
  readonly identity = ANONYMOUS;
  readonly handlers: PeerHandlers;
  readonly #env: Env;
  readonly #waiting: WaitingHandlers;
  readonly #listeners: NetListener[] = [];
  readonly #inbound = new Set<Inbound>();

  constructor(env: Env, waiting: WaitingHandlers) {
    this.#env = env;
    this.#waiting = waiting;
    const ignore = (): null => null;
    this.handlers = {
      onRequest: (_from, kind, body, reply) => waiting.onRequest(kind, body, reply),
      onMessages: ignore,
      onForward: ignore,
      onSnapshot: ignore,
      onDatabase: ignore,
      onPeerDown: ignore,
      onPeerUp: ignore,
      onRemoved: ignore,
    };
  }

  listen([address, ...rest]: readonly string[], cb: (err: Error | null) => void): void {
    if (address === undefined) return cb(null);
    const accept = (conn: Conn): void => void this.#inbound.add(new Inbound(this.#env, conn, this));
    this.#env.net.listen(address, accept, (err, listener) => {
      if (listener === null) return cb(err);
      this.#listeners.push(listener);
      this.listen(rest, cb);
    });
  }

  /** Closes the connections, and frees the listen addresses for the member's hub. */
  close(): void {
    for (const inbound of [...this.#inbound]) inbound.close();
    for (const listener of this.#listeners.splice(0)) {
      if (listener.handBack === undefined) listener.close();
      else listener.handBack();
    }
  }

  onRefused(hello: Hello | null): void {
    if (hello !== null) this.#waiting.onDialed(hello);
  }

  /** An etcd names its cluster in the head of each request. */
  onHttp(conn: Conn, first: Buffer): void {
    const head = first.toString('latin1');
    const cluster = /\r\nx-etcd-cluster-id: *([0-9a-f]{1,16})\r\n/i.exec(head)?.[1];
    const peerUrls = /\r\nx-peerurls: *(\S+)\r\n/i.exec(head)?.[1]?.split(',') ?? [];
    if (cluster !== undefined) this.#waiting.onDialed({ clusterId: BigInt(`0x${cluster}`), peerUrls });
    conn.destroy();
  }

  onInboundClosed(inbound: Inbound): void {
    this.#inbound.delete(inbound);
  }

  admit(): Refuse {
    return { code: 'ERR_CLUSTER_MISMATCH', message: 'cluster ID mismatch: this member has no cluster yet' };
  }

  isRemoved(): boolean {
    return false;
  }

  onReceived(): void {}

  onForeignClient(): void {}

  onLinked(): void {}

  onReversed(_from: bigint, conn: Conn): void {
    conn.destroy();
  }
}
