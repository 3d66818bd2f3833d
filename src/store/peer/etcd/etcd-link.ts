import { hex } from '../../../base/util/bytes/hex.js';
import type { Conn, Env, TimerHandle } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { ConfChange, Entry, EntryType } from '../../../base/wire/index.js';
import type { Message } from '../../raft/index.js';
import { MessageKind } from '../../raft/index.js';
import type { PeerAddress, PeerReply } from '../api.js';
import type { LinkTimes } from '../connection/link.js';
import type { LinkEvents, LinkMetrics, PeerLink } from '../connection/peer-link.js';
import { CONNECTED, GONE, logFailure } from '../connection/peer-link.js';
import { peerError } from '../connection/pending-requests.js';
import { addressesOf } from '../identity/address.js';
import type { PeerIdentity } from '../identity/peer-identity.js';
import type { RequestKind } from '../requests/requests.js';
import { askEtcd } from './ask-etcd.js';
import { identityHeaders, UNCONFIRMED } from './headers.js';
import { HttpClient } from './http-client.js';
import type { RaftCodec, Received } from './raft-codec.js';
import type { StreamEnd } from './stream-in.js';
import { StreamIn } from './stream-in.js';
import { StreamOut } from './stream-out.js';
import type { StreamType } from './streams.js';

const TYPES: readonly StreamType[] = ['message', 'msgapp'];
/** Delay before a stream is dialed again, ms. etcd uses the same delay. */
const RETRY_MS = 100;
/** Maximum number of concurrent POSTs. Messages are posted while the peer has not dialed a stream for them. */
const POSTS_MAX = 64;
const POST_TIMEOUT_MS = 5000;
/** Time for which messages wait for the peer to dial a stream that we have ended, ms. */
const REDIAL_MS = 2000;
/** Interval at which the round trip is measured, ms. */
const PROBE_MS = 4000;

/** The dependencies that the `PeerHub` passes to an `EtcdLink`, including the callback for received messages. */
export interface EtcdLinkParts {
  readonly env: Env;
  readonly log: Logger;
  readonly identity: PeerIdentity;
  readonly codec: RaftCodec;
  readonly metrics: LinkMetrics;
  readonly times: Pick<LinkTimes, 'silenceMs' | 'pendingBytesMax'>;
  readonly onReceived: (received: Received) => void;
}

/**
 * The connections with an etcd member, in the protocol of its package rafthttp. Each side dials two streams and reads from them,
 * so we write to the streams that the peer has dialed. Until the peer has dialed them, we post each message separately.
 */
export class EtcdLink implements PeerLink {
  readonly id: bigint;
  readonly incarnations = new Map<string, string>();
  readonly metrics: LinkMetrics;
  /** Whether the peer is a Keel behind an HTTP proxy. Set together with the version, when a stream opens. */
  isKeel = false;
  readonly #parts: EtcdLinkParts;
  readonly #events: LinkEvents;
  readonly #client: HttpClient;
  /** A separate client for requests such as lease renewals, so that they never delay raft's messages. */
  readonly #asker: HttpClient;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #in = new Map<StreamType, StreamIn>();
  readonly #out = new Map<StreamType, StreamOut>();
  /** Streams that are closing soon, and have successors. They deliver what is still on its way. */
  readonly #replaced = new Set<StreamIn | StreamOut>();
  readonly #timers = new Map<StreamType, TimerHandle>();
  #urls: readonly string[];
  #nextUrl = 0;
  #activeSince = -1;
  #version: string | null = null;
  /** The peer runs, but does not know us yet. Our dial has told it our URLs, and it accepts messages as POSTs (rafthttp's pipeline). */
  #isStranger = false;
  /** Whether the peer refused frames and no dial has failed since. After a failed dial, the peer may have been replaced. */
  #framesRefused = true;
  #prober: TimerHandle | null = null;
  /** The sends that wait for the peer to dial anew. Posts would need a TLS handshake each, and too many would be dropped. */
  #held: { readonly sends: (() => void)[]; readonly timer: TimerHandle } | null = null;
  #closed = false;

  constructor(peer: PeerAddress, parts: EtcdLinkParts, events: LinkEvents) {
    this.id = peer.id;
    this.#urls = peer.urls;
    this.metrics = parts.metrics;
    this.#parts = parts;
    this.#events = events;
    this.#headers = identityHeaders(parts.identity);
    this.#client = new HttpClient(parts.env, () => this.addresses, parts.metrics.traffic);
    this.#asker = new HttpClient(parts.env, () => this.addresses, parts.metrics.traffic);
    for (const type of TYPES) this.#dial(type);
  }

  get urls(): readonly string[] {
    return this.#urls;
  }

  get activeSince(): number {
    return this.#activeSince;
  }

  get version(): string | null {
    return this.#version;
  }

  setUrls(urls: readonly string[]): void {
    if (urls.length === this.#urls.length && urls.every((url, i) => url === this.#urls[i])) return;
    this.#urls = urls;
    if (this.#activeSince < 0) for (const stream of this.#in.values()) stream.close();
  }

  get addresses(): readonly string[] {
    const all = addressesOf(this.#urls, this.#nextUrl);
    const connected = this.#activeSince < 0 ? undefined : this.#in.get('message')?.address;
    return connected === undefined ? all : [...new Set([connected, ...all])];
  }

  #dial(type: StreamType): void {
    this.#timers.delete(type);
    const { addresses } = this;
    if (this.#closed) return;
    if (addresses.length === 0) return this.#retry(type);
    const { env, identity, codec, metrics, onReceived } = this.#parts;
    const { silenceMs } = this.#parts.times;
    const framesRefused = this.#framesRefused;
    const peer = { id: this.id, identity, type, codec, traffic: metrics.traffic, silenceMs, framesRefused };
    const stream: StreamIn = new StreamIn(env, addresses, peer, {
      onAnswered: (address, incarnation) => this.incarnations.set(address, incarnation),
      onOpen: (version, isKeel) => {
        this.isKeel = isKeel;
        this.#version = version;
        this.#isStranger = false;
        if (type === 'message' && this.#activeSince < 0) this.#up();
      },
      onReceived,
      // The peer closes the old stream when it accepts the new one.
      onClosingSoon: () => {
        this.#replaced.add(stream);
        this.#dial(type);
      },
      onClose: (end) => {
        if (!this.#replaced.delete(stream)) this.#lost(type, end);
      },
    });
    this.#in.set(type, stream);
  }

  #retry(type: StreamType, dial = (): void => this.#dial(type)): void {
    if (!this.#closed) this.#timers.set(type, this.#parts.env.timers.set(RETRY_MS, dial));
  }

  #up(): void {
    this.metrics.loggedError = null;
    this.#activeSince = this.#parts.env.clock.now();
    this.#parts.log.info(CONNECTED, {
      'remote-peer-id': hex(this.id),
      'remote-peer-version': this.#version,
    });
    this.#events.onUp(this.id);
    this.#probe();
  }

  #probe(): void {
    const { timers, clock } = this.#parts.env;
    if (this.#prober !== null) timers.clear(this.#prober);
    this.#prober = timers.set(PROBE_MS, () => {
      if (this.#activeSince < 0) return;
      const start = clock.now();
      const request = { method: 'GET', path: '/raft/probing', headers: this.#headers, body: null } as const;
      this.#client.call(request, PROBE_MS, (err) => {
        if (err === null) this.metrics.roundTrips.observe((clock.now() - start) / 1000);
        if (!this.#closed) this.#probe();
      });
    });
  }

  #lost(type: StreamType, { message, code, status, isForeign }: StreamEnd): void {
    this.#in.delete(type);
    if (this.#closed) return;
    if (type === 'msgapp') return this.#retry(type);
    this.#isStranger = status === 404 || status === UNCONFIRMED;
    this.#nextUrl++;
    const wasUp = this.#activeSince >= 0;
    this.#activeSince = -1;
    if (wasUp) this.metrics.disconnects++;
    else if (!this.#isStranger) this.#framesRefused = false;
    logFailure(this.#parts.log, this, wasUp, message);
    // The peer may have been replaced by a Keel member, which speaks frames.
    this.#retry(type, isForeign ? () => this.#events.onOtherProtocol(this) : undefined);
    if (status === 410) this.#events.onRemoved(this.id);
    else if (!this.#isStranger) this.#events.onDown(this.id, GONE.has(code) && (wasUp || code === 'ECONNREFUSED'));
  }

  /** Attaches a stream that the peer has dialed and the hub has accepted. */
  attach(type: StreamType, conn: Conn): void {
    this.#out.get(type)?.close();
    const stream = new StreamOut(this.#parts.env, conn, type, this.#parts.codec, this.metrics.traffic);
    this.#out.set(type, stream);
    // Only the end of a stream makes the peer dial anew.
    conn.onClosingSoon = () => {
      if (this.#out.get(type) !== stream) return;
      this.#out.delete(type);
      this.#replaced.add(stream);
      stream.end();
      if (type === 'message')
        this.#held = { sends: [], timer: this.#parts.env.timers.set(REDIAL_MS, () => this.#sendHeld()) };
    };
    conn.onClose = () => {
      stream.close();
      this.#replaced.delete(stream);
      if (this.#out.get(type) === stream) this.#out.delete(type);
    };
    if (type === 'message') this.#sendHeld();
  }

  #sendHeld(): void {
    if (this.#held === null) return;
    const { sends, timer } = this.#held;
    this.#held = null;
    this.#parts.env.timers.clear(timer);
    for (const send of sends) send();
    this.flush();
  }

  send(message: Message): void {
    if (this.#held !== null) return void this.#held.sends.push(() => this.send(message));
    const stream = (message.kind === MessageKind.App ? this.#out.get('msgapp') : undefined) ?? this.#out.get('message');
    if (stream !== undefined && stream.pendingBytes <= this.#parts.times.pendingBytesMax) return stream.send(message);
    const bytes = stream === undefined ? this.#parts.codec.encode(message) : null;
    if (bytes === null || !this.#post(bytes)) this.metrics.sentFailures++;
  }

  /** @returns false if the message is dropped */
  #post(body: Buffer): boolean {
    if ((this.#activeSince < 0 && !this.#isStranger) || this.#client.openCalls >= POSTS_MAX) return false;
    const headers = { ...this.#headers, 'Content-Type': 'application/protobuf' };
    this.#client.call({ method: 'POST', path: '/raft', headers, body }, POST_TIMEOUT_MS, (err, response) => {
      if (err !== null) this.metrics.sentFailures++;
      else if (response?.status === 403) this.#events.onRemoved(this.id);
    });
    return true;
  }

  flush(): void {
    for (const stream of this.#out.values()) stream.flush();
  }

  forward(proposals: readonly Buffer[]): boolean {
    return this.#propose(proposals.map((data) => new Entry(EntryType.NORMAL, 0, 0, data)));
  }

  #propose(entries: readonly Entry[]): boolean {
    if (this.#held !== null) {
      this.#held.sends.push(() => this.#propose(entries));
      return true;
    }
    const { codec, identity, times } = this.#parts;
    const stream = this.#out.get('message');
    if (stream === undefined) return this.#post(codec.encodeProposals(this.id, identity.memberId, entries));
    if (stream.pendingBytes > times.pendingBytesMax) return false;
    stream.propose(this.id, identity.memberId, entries);
    stream.flush();
    return true;
  }

  request(kind: RequestKind, body: unknown, timeoutMs: number, cb: PeerReply): void {
    if (kind === 'conf-change') {
      // Report success once the change is sent: an etcd leader never acknowledges it. A dropped change just never appears in the log.
      const { id, type, nodeId, context } = body as {
        id: string;
        type: 0 | 1 | 2 | 3;
        nodeId: string;
        context: Buffer;
      };
      const change = ConfChange.encode({ id: BigInt(id), type, nodeId: BigInt(nodeId), context });
      const isSent = this.#propose([new Entry(EntryType.CONF_CHANGE, 0, 0, change)]);
      const refused = isSent ? null : peerError('ERR_NOT_TAKEN', 'not connected');
      this.#parts.env.timers.defer(() => cb(refused, 'taken'));
      return;
    }
    this.#parts.env.timers.defer(() => askEtcd(this.#asker, this.#headers, { kind, body, timeoutMs }, cb));
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    const { timers } = this.#parts.env;
    for (const timer of this.#timers.values()) timers.clear(timer);
    if (this.#prober !== null) timers.clear(this.#prober);
    if (this.#held !== null) timers.clear(this.#held.timer);
    for (const stream of [...this.#in.values(), ...this.#out.values(), ...this.#replaced]) stream.close();
    this.#client.close();
    this.#asker.close();
  }
}
