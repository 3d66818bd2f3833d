import { hex } from '../../base/util/bytes/hex.js';
import type { Conn, Env, NetListener } from '../../base/util/interfaces/env.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import { ConfChange, EntryType } from '../../base/wire/index.js';
import type { Message } from '../raft/index.js';
import type { Database, PeerAddress, PeerHandlers, PeerHub, PeerMetrics, PeerReply, SnapshotSource } from './api.js';
import { ask } from './ask.js';
import type { DialEnv } from './connection/dial.js';
import type { InboundOwner } from './connection/inbound.js';
import { Inbound } from './connection/inbound.js';
import type { LinkOwner, LinkTimes } from './connection/link.js';
import { Link, linkTimes } from './connection/link.js';
import type { PeerLink } from './connection/peer-link.js';
import { LinkMetrics, logRefusal } from './connection/peer-link.js';
import { peerError } from './connection/pending-requests.js';
import { dialBack, ReverseDials } from './connection/reverse-dials.js';
import { sendSnapshotStream } from './connection/snapshot-stream.js';
import { EtcdLink } from './etcd/etcd-link.js';
import type { HttpOwner } from './etcd/inbound-http.js';
import { InboundHttp } from './etcd/inbound-http.js';
import type { Received } from './etcd/raft-codec.js';
import { RaftCodec } from './etcd/raft-codec.js';
import { postSnapshot } from './etcd/snapshot-post.js';
import type { StreamType } from './etcd/streams.js';
import { framed } from './etcd/streams.js';
import type { Dialer, Hello, Refuse } from './identity/handshake.js';
import { isMember } from './identity/member-rule.js';
import type { PeerIdentity } from './identity/peer-identity.js';
import { RefusedDialers } from './identity/refused-dialers.js';
import type { RequestKind, RequestOf, ResponseOf } from './requests/requests.js';

/** Keeps a link to each peer, and the connections that peers dialed. */
export class NetPeerHub implements PeerHub, InboundOwner, HttpOwner, LinkOwner {
  readonly dialEnv: DialEnv;
  readonly identity: PeerIdentity;
  readonly #handlers: () => PeerHandlers;
  readonly #env: Env;
  readonly #log: Logger;
  readonly #times: LinkTimes;
  readonly #reverse: ReverseDials;
  readonly #links = new Map<bigint, PeerLink>();
  readonly #inbound = new Set<Inbound | InboundHttp>();
  readonly #refused: RefusedDialers;
  #removed = new Set<bigint>();
  /** Bytes received on connections that peers dialed. */
  readonly #received = new Map<bigint, number>();
  /** Snapshots that are being sent, each with the function that aborts the transfer. */
  readonly #transfers = new Set<{ readonly to: bigint; readonly abort: (why: Error) => void }>();
  /** Each function cancels an open `requestAt`, whose connections would keep a program alive after its member has stopped. */
  readonly #cancels = new Set<() => void>();
  #listeners: NetListener[] = [];
  #closed = false;
  /** Created lazily, for the first member that speaks etcd's protocol. */
  #codec: RaftCodec | null = null;

  /** @param handlers is a function, since the handlers need the hub. It is not called before `listen` or `setPeers` */
  constructor(env: Env, identity: PeerIdentity, handlers: () => PeerHandlers, times: LinkTimes = linkTimes) {
    this.#handlers = handlers;
    this.#env = env;
    this.identity = identity;
    this.#times = times;
    this.#reverse = new ReverseDials(env, (id) => {
      const inbound = this.#linksFrom(id).at(-1);
      inbound?.askToDialBack();
      return inbound !== undefined;
    });
    this.dialEnv = { timers: env.timers, net: this.#reverse };
    this.#log = env.log.with({ caller: 'store/peer/hub.ts', 'local-member-id': hex(identity.memberId) });
    this.#refused = new RefusedDialers(env, this.#log);
  }

  get handlers(): PeerHandlers {
    return this.#handlers();
  }

  listen(address: string, cb: (err: Error | null, address: string) => void): void {
    this.#env.net.listen(
      address,
      (conn) => {
        if (this.#closed) conn.destroy();
        else this.#inbound.add(new Inbound(this.#env, conn, this));
      },
      (err, listener) => {
        if (listener !== null) this.#listeners.push(listener);
        cb(err, listener?.address ?? '');
      },
    );
  }

  setPeers(peers: PeerAddress[], removed: bigint[]): void {
    if (this.#closed) return;
    this.#removed = new Set(removed);
    const wanted = new Set(peers.map(({ id }) => id));
    for (const [id, link] of this.#links) if (!wanted.has(id)) this.#drop(id, link);
    for (const inbound of [...this.#inbound]) if (this.#removed.has(inbound.from)) inbound.close();
    for (const peer of peers) {
      const link = this.#links.get(peer.id);
      if (link !== undefined) link.setUrls(peer.urls);
      else this.#links.set(peer.id, this.#link(peer));
    }
  }

  announcedUrls(): string[] {
    return this.#refused.announcedUrls;
  }

  /** Dials with frames. An etcd member or a proxy answers in HTTP, and the link is replaced (onOtherProtocol). */
  #link(peer: PeerAddress, metrics = new LinkMetrics()): PeerLink {
    const parts = { env: this.#env, log: this.#log, identity: this.identity, metrics };
    return new Link(peer, parts, this, this.#times);
  }

  #etcdLink(peer: PeerAddress, metrics = new LinkMetrics()): EtcdLink {
    const parts = {
      env: this.#env,
      log: this.#log,
      identity: this.identity,
      codec: this.codec,
      metrics,
      times: this.#times,
      onReceived: (received: Received) => this.onEtcdMessage(received),
    };
    return new EtcdLink(peer, parts, this);
  }

  #drop(id: bigint, link: PeerLink): void {
    this.#links.delete(id);
    for (const inbound of this.#linksFrom(id)) inbound.close();
    link.close();
    this.#abortTransfers(id);
  }

  send(message: Message): void {
    this.#links.get(message.to)?.send(message);
  }

  forward(to: bigint, proposals: Buffer[], term = 0): boolean {
    return this.#links.get(to)?.forward(proposals, term) ?? false;
  }

  keepsTerms(id: bigint): boolean {
    const link = this.#links.get(id);
    return link instanceof Link && link.keepsTerms;
  }

  flush(): void {
    for (const link of this.#links.values()) link.flush();
  }

  request<K extends RequestKind>(
    to: bigint,
    kind: K,
    body: RequestOf<K>,
    timeoutMs: number,
    cb: PeerReply<ResponseOf<K>>,
  ): void {
    const link = this.#links.get(to);
    if (link !== undefined) return link.request(kind, body, timeoutMs, cb as PeerReply);
    this.#env.timers.defer(() => cb(peerError('ERR_PEER_UNREACHABLE', `no member ${hex(to)}`), null));
  }

  requestAt<K extends RequestKind>(
    urls: string[],
    kind: K,
    body: RequestOf<K>,
    timeoutMs: number,
    cb: PeerReply<ResponseOf<K>>,
  ): void {
    const cancel = ask(this.#env, this.identity, urls, { kind, body, timeoutMs }, (err, response) => {
      this.#cancels.delete(cancel);
      cb(err, response);
    });
    this.#cancels.add(cancel);
  }

  sendSnapshot(to: bigint, source: SnapshotSource, cb: (err: Error | null) => void): void {
    this.#transfer(to, source, cb, ({ addresses }, done) =>
      sendSnapshotStream(this.dialEnv, this.identity, { to, addresses, source }, done, this.#times.snapshotWindowBytes),
    );
  }

  isEtcd(id: bigint): boolean {
    return this.#links.get(id) instanceof EtcdLink;
  }

  runsEtcd(id: bigint): boolean {
    const link = this.#links.get(id);
    return link instanceof EtcdLink && !link.isKeel;
  }

  sendDatabase(message: Message, { meta, v2Store, bytes, source }: Database, cb: (err: Error | null) => void): void {
    const post = { message: framed(this.codec.encodeSnapshot(message, meta, v2Store)), bytes, source };
    this.#transfer(message.to, source, cb, ({ addresses, metrics }, done) =>
      postSnapshot(this.#env, this.identity, addresses, post, metrics.traffic, done),
    );
  }

  /** Runs a snapshot transfer, and aborts it if the link to the receiver is lost. The link's pings notice a vanished host sooner. */
  #transfer(
    to: bigint,
    source: SnapshotSource,
    cb: (err: Error | null) => void,
    start: (link: PeerLink, done: (err: Error | null) => void) => (why: Error) => void,
  ): void {
    const link = this.#links.get(to);
    if (link === undefined || link.addresses.length === 0 || this.#closed) {
      source.close();
      this.#env.timers.defer(() => cb(peerError('ERR_PEER_UNREACHABLE', `no address of member ${hex(to)}`)));
      return;
    }
    const abort = start(link, (err) => {
      this.#transfers.delete(transfer);
      cb(err);
    });
    const transfer = { to, abort };
    this.#transfers.add(transfer);
  }

  #abortTransfers(to: bigint): void {
    for (const transfer of this.#transfers) {
      if (transfer.to === to) transfer.abort(peerError('ERR_PEER_UNREACHABLE', 'lost the connection to the member'));
    }
  }

  metrics(): PeerMetrics[] {
    return [...this.#links.values()].map((link) => ({
      id: link.id,
      active: link.activeSince >= 0,
      sentBytes: link.metrics.traffic.sentBytes,
      // Each direction has its own connections, so add the bytes received on the connections that the peer dialed.
      receivedBytes: link.metrics.traffic.receivedBytes + (this.#received.get(link.id) ?? 0),
      sentFailures: link.metrics.sentFailures,
      disconnects: link.metrics.disconnects,
      roundTrips: link.metrics.roundTrips,
    }));
  }

  activeSince(id: bigint): number {
    return this.#links.get(id)?.activeSince ?? -1;
  }

  incarnationsOf(id: bigint): string[] {
    return [...(this.#links.get(id)?.incarnations.values() ?? [])];
  }

  lastPingMs(id: bigint): number {
    const link = this.#links.get(id);
    return link instanceof Link ? link.roundTripMs : -1;
  }

  versionOf(id: bigint): string | null {
    return this.#links.get(id)?.version ?? null;
  }

  close(cb: () => void): void {
    if (this.#closed) return cb();
    this.#closed = true;
    this.#refused.close();
    for (const cancel of this.#cancels) cancel();
    for (const [id, link] of this.#links) {
      link.close();
      this.#abortTransfers(id);
    }
    for (const inbound of [...this.#inbound]) inbound.close();
    let left = this.#listeners.length;
    if (left === 0) return this.#env.timers.defer(cb);
    for (const listener of this.#listeners) {
      listener.close(() => {
        left--;
        if (left === 0) cb();
      });
    }
  }

  // --- InboundOwner ---

  onReceived(from: bigint, bytes: number): void {
    this.#received.set(from, (this.#received.get(from) ?? 0) + bytes);
  }

  isRemoved(id: bigint): boolean {
    return this.#removed.has(id);
  }

  admit(dialer: Dialer, remote: string): Refuse | null {
    if (this.#isMember(dialer)) {
      this.#refused.forget(dialer);
      return null;
    }
    // The dialer is usually a member that has just started. Our own dial will tell.
    if (!this.#refused.has(dialer)) this.#hurry(dialer.from);
    const refuse = this.#refused.refuse(dialer, remote, this.#links.get(dialer.from)?.urls ?? []);
    return { ...refuse, incarnation: this.identity.incarnation ?? '' };
  }

  #isMember(dialer: Dialer): boolean {
    const link = this.#links.get(dialer.from);
    return link !== undefined && isMember(dialer, link, this.identity.peerUrls ?? []);
  }

  onRefused(hello: Hello | null, refuse: Refuse, remote: string): void {
    logRefusal(this.#log, hello === null ? '' : hex(hello.from), remote, refuse.message);
  }

  onForeignClient(error: string, remote: string): void {
    this.#log.warn('rejected connection on peer endpoint', { 'remote-addr': remote, error });
  }

  onHttp(conn: Conn, first: Buffer): void {
    const client = new InboundHttp(this.#env, conn, this);
    this.#inbound.add(client);
    client.data(first);
  }

  onLinked({ from }: Hello): void {
    this.#hurry(from);
  }

  #hurry(id: bigint): void {
    const link = this.#links.get(id);
    if (link instanceof Link) link.hurry();
  }

  onReversed(from: bigint, conn: Conn): void {
    this.#reverse.accept(from, conn);
  }

  onInboundClosed(inbound: Inbound): void {
    this.#inbound.delete(inbound);
  }

  // --- HttpOwner: members that speak etcd's protocol ---

  get codec(): RaftCodec {
    this.#codec ??= new RaftCodec(this.#env.rng);
    return this.#codec;
  }

  onRefusedClient(error: string, from: bigint, remote: string): void {
    logRefusal(this.#log, from === 0n ? '' : hex(from), remote, error);
  }

  onEtcdMessage(received: Received): void {
    if (this.#closed) return;
    if (received.kind === 'raft') return this.handlers.onMessages(received.message.from, [received.message]);
    const proposals: Buffer[] = [];
    for (const { type, data } of received.entries) {
      if (type === EntryType.NORMAL) proposals.push(data);
      else this.#onChange(received.from, data);
    }
    if (proposals.length > 0) this.handlers.onForward(received.from, proposals, 0);
  }

  /** Passes on a configuration change that an etcd member forwards as a proposal. The etcd member expects no response. */
  #onChange(from: bigint, data: Buffer): void {
    const { id, type, nodeId, context } = ConfChange.decode(data);
    const change = { id: id.toString(), type, nodeId: nodeId.toString(), context, rule: 'any' };
    this.handlers.onRequest(from, 'conf-change', change, () => {});
  }

  onEtcdMember(from: bigint): void {
    const link = this.#links.get(from);
    if (link instanceof Link) this.onOtherProtocol(link);
  }

  onStream(from: bigint, type: StreamType, conn: Conn): void {
    const link = this.#links.get(from);
    if (link instanceof EtcdLink) link.attach(type, conn);
    else conn.destroy();
  }

  onHttpClosed(client: InboundHttp): void {
    this.#inbound.delete(client);
  }

  // --- LinkOwner ---

  offersDialBack(id: bigint): boolean {
    return this.#linksFrom(id).at(-1)?.link?.dialsBack ?? false;
  }

  /** Finds the connections that a peer has dialed to us for its link, the newest last. */
  #linksFrom(id: bigint): Inbound[] {
    return [...this.#inbound].filter((one) => one instanceof Inbound).filter(({ link }) => link?.from === id);
  }

  onDialBack(id: bigint, address: string): void {
    this.#inbound.add(new Inbound(this.#env, dialBack(this.#env, this.identity, id, address), this));
  }

  onOtherProtocol(link: PeerLink): void {
    const { id, urls, metrics } = link;
    if (this.#closed || this.#links.get(id) !== link) return;
    const peer = { id, urls };
    this.#links.set(id, link instanceof EtcdLink ? this.#link(peer, metrics) : this.#etcdLink(peer, metrics));
    link.close();
  }

  onUp(id: bigint): void {
    // Only one process has the seat now. Close the connections of any that had it before.
    for (const inbound of this.#linksFrom(id)) if (!this.#isMember(inbound.link as Hello)) inbound.close();
    this.handlers.onPeerUp(id);
  }

  onDown(id: bigint, evidence: boolean): void {
    this.#abortTransfers(id);
    this.handlers.onPeerDown(id, evidence);
  }

  onRemoved(by: bigint): void {
    this.handlers.onRemoved(by);
  }
}
