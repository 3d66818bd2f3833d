import type { Histogram } from '../../base/util/collections/histogram.js';
import type { Message, SnapshotMeta } from '../raft/index.js';
import type { RequestKind, RequestOf, ResponseOf } from './requests/requests.js';

/**
 * Sends raft messages, forwarded proposals, small requests and snapshots to other members. Uses only `Env.net` and
 * `Env.timers`, so it runs in the simulator too.
 */
export interface PeerHub {
  readonly handlers: PeerHandlers;
  /** Accepts connections at `address`, host:port; port 0 picks a free one. */
  listen(address: string, cb: (err: Error | null, address: string) => void): void;
  /** Sets the other members, with their given URLs. All others are refused, and the ids in `removed` are told of their removal. */
  setPeers(peers: PeerAddress[], removed: bigint[]): void;
  /** The URLs that refused dialers have announced. They are not given, but a newer record of the cluster may be found there. */
  announcedUrls(): string[];
  /**
   * Queues a raft message other than MsgSnap, until `flush()` sends it. Messages may be lost or duplicated. While a connection lasts,
   * appends arrive in order among themselves, and so do all other messages.
   */
  send(message: Message): void;
  /**
   * Forwards marshalled InternalRaftRequests to the leader, in one frame. False if there is no connection now.
   * @param term the only term in which the proposals may be appended, or 0 for any term. Not every leader obeys it: see `keepsTerms`
   */
  forward(to: bigint, proposals: Buffer[], term?: number): boolean;
  /** Whether a member accepts a term with forwarded proposals. An etcd relays proposals to the next leader. */
  keepsTerms(id: bigint): boolean;
  flush(): void;
  /** Sends a small request. Calls back once; without a reply, with `ERR_PEER_UNREACHABLE` or `ERR_PEER_TIMEOUT`. */
  request<K extends RequestKind>(
    to: bigint,
    kind: K,
    body: RequestOf<K>,
    timeoutMs: number,
    cb: PeerReply<ResponseOf<K>>,
  ): void;
  /** As `request`, but to the peer URLs of members whose id is unknown, as when joining a cluster. The first response wins. */
  requestAt<K extends RequestKind>(
    addresses: string[],
    kind: K,
    body: RequestOf<K>,
    timeoutMs: number,
    cb: PeerReply<ResponseOf<K>>,
  ): void;
  /** Streams a snapshot. Pulls chunks from `source` as the receiver stores them. Fails if the link to the peer is lost. */
  sendSnapshot(to: bigint, source: SnapshotSource, cb: (err: Error | null) => void): void;
  /** Whether a peer is an etcd member, which takes snapshots by `sendDatabase`. */
  isEtcd(id: bigint): boolean;
  /** As `isEtcd`, but false for a Keel that only speaks etcd's protocol, once its version is known. */
  runsEtcd(id: bigint): boolean;
  /** Sends the snapshot of a MsgSnap as an etcd database. Pulls chunks from `database.source` as the connection drains. */
  sendDatabase(message: Message, database: Database, cb: (err: Error | null) => void): void;
  /** Monotonic clock time in ms when the peer was connected; -1 if it is not. */
  activeSince(id: bigint): number;
  /** The incarnation that has last answered at each of the peer's addresses. */
  incarnationsOf(id: bigint): string[];
  /** Round trip of the last ping to a Keel member, ms; -1 if there is none. */
  lastPingMs(id: bigint): number;
  /** etcd version that the peer announced at its last connection; null before the first. */
  versionOf(id: bigint): string | null;
  /** Traffic with each peer since that peer was added. */
  metrics(): PeerMetrics[];
  close(cb: () => void): void;
}

/** A snapshot in the form that etcd members send to each other: a database file with its metadata. */
export interface Database {
  readonly meta: SnapshotMeta;
  /** Members and cluster version as JSON of etcd's v2 store. */
  readonly v2Store: string;
  /** Length of the file in bytes. */
  readonly bytes: number;
  readonly source: SnapshotSource;
}

export interface PeerMetrics {
  readonly id: bigint;
  /** Whether our connection to the peer is open. */
  readonly active: boolean;
  readonly sentBytes: number;
  readonly receivedBytes: number;
  readonly sentFailures: number;
  /** Number of lost connections to the peer. */
  readonly disconnects: number;
  /** Round-trip times of pings, in seconds. */
  readonly roundTrips: Histogram;
}

export interface PeerAddress {
  readonly id: bigint;
  /** Peer URLs, http://host:port or https://host:port. */
  readonly urls: readonly string[];
}

/** Nothing has checked `body`. Check it yourself if any program may have sent it. */
export type PeerReply<T = unknown> = (err: PeerError | null, body: T | null) => void;

export interface PeerError extends Error {
  readonly code: string;
}

export interface SnapshotSource {
  /** Calls back with the next chunk, or null at the end. */
  next(cb: (err: Error | null, chunk: Buffer | null) => void): void;
  /** Hands a chunk back to the source for reuse, once the receiver has stored it. */
  recycle?(chunk: Buffer): void;
  close(): void;
}

/** Receiver of a snapshot. `write` calls back when the chunk is stored, for back-pressure. */
export interface SnapshotSink {
  /** The chunk's memory may be used again once the callback is called. */
  write(chunk: Buffer, cb: (err: Error | null) => void): void;
  /** Called after the last chunk. The callback's error is sent to the sender. */
  end(cb: (err: Error | null) => void): void;
  abort(): void;
}

/** Answers a request of a peer. */
export type PeerResponder<T = unknown> = (err: { code: string; message: string } | null, body: T | null) => void;

/** A handler for each kind of request. `from` is 0n for a sender that is not a member yet. */
export type RequestHandlers = {
  readonly [K in RequestKind]: (request: RequestOf<K>, reply: PeerResponder<ResponseOf<K>>, from: bigint) => void;
};

/** Callbacks of the hub, implemented by the server. */
export interface PeerHandlers {
  onMessages(from: bigint, messages: Message[]): void;
  /** Receives proposals forwarded by a follower. @param term as in `forward` */
  onForward(from: bigint, proposals: Buffer[], term: number): void;
  /** Receives a request. Call `reply` once, now or later. `from` is 0n for a sender that is not a member yet. */
  onRequest(from: bigint, kind: string, body: unknown, reply: PeerResponder): void;
  /** @returns null to refuse the snapshot */
  onSnapshot(from: bigint): SnapshotSink | null;
  /**
   * An etcd leader sends its database.
   * @param term the leader's term
   * @param v2Store JSON of etcd's v2 store; may be empty
   * @returns null to refuse the database
   */
  onDatabase(from: bigint, term: number, meta: SnapshotMeta, v2Store: string): SnapshotSink | null;
  /**
   * The connection to a peer failed or was lost.
   * @param evidence true if the connection was refused or reset, which shows that the peer's process is gone
   */
  onPeerDown(id: bigint, evidence: boolean): void;
  onPeerUp(id: bigint): void;
  /** The peer refused us, because we were removed from the cluster. */
  onRemoved(by: bigint): void;
}
