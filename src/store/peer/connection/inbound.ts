import type { Clock, Conn, Env } from '../../../base/util/interfaces/env.js';
import type { PeerHandlers, SnapshotSink } from '../api.js';
import { decodeForward, decodeForwardInTerm, decodeMessages, decodeRequest, packr } from '../frames/envelope.js';
import { FRAME_BYTES_MAX, FrameType, frameHeader, PeerFrameReader } from '../frames/frame.js';
import type { Dialer, Hello, Refuse } from '../identity/handshake.js';
import { checkHello, decodeHello, encodeRefuse, encodeWelcome } from '../identity/handshake.js';
import type { PeerIdentity } from '../identity/peer-identity.js';
import { ChunkBuffers } from './chunk-buffers.js';
import type { ForeignClient } from './foreign-client.js';
import { detectForeignClient, isHttp } from './foreign-client.js';
import { SNAPSHOT_STALL_MS } from './snapshot-stream.js';
import { STRANGER_BYTES_MAX, UNREAD_BYTES_MAX } from './strangers.js';
import { Watchdog } from './watchdog.js';

export interface InboundOwner {
  readonly identity: PeerIdentity;
  readonly handlers: PeerHandlers;
  isRemoved(id: bigint): boolean;
  /** Decides whether a dialer with the right IDs is a member. @returns null if it is */
  admit(dialer: Dialer, remote: string): Refuse | null;
  onReceived(from: bigint, bytes: number): void;
  onRefused(hello: Hello | null, refuse: Refuse, remote: string): void;
  /** The connection is not from a member. */
  onForeignClient(what: string, remote: string): void;
  /** The connection speaks HTTP, and the owner takes it over. @param first the first bytes received */
  onHttp(conn: Conn, first: Buffer): void;
  /** A member has opened a link. */
  onLinked(hello: Hello): void;
  /** A member has dialed back, and the owner takes over the connection. */
  onReversed(from: bigint, conn: Conn): void;
  onInboundClosed(inbound: Inbound): void;
}

/** Timeout for the hello of a dialer. */
const HELLO_TIMEOUT_MS = 10_000;
/** Time without a byte after which the dialer is taken to be gone, ms. A link pings every 2 s. */
const SILENCE_MS = 60_000;
/** While bytes arrive, we send an Alive frame if we have written nothing for this long, ms. */
const ALIVE_MS = 1000;

/** A connection that a peer dialed. We receive its messages and requests, and reply on it. */
export class Inbound {
  readonly #conn: Conn;
  readonly #clock: Clock;
  readonly #silence: Watchdog;
  readonly #owner: InboundOwner;
  readonly #reader = new PeerFrameReader();
  /** undefined before the first bytes arrive; null if the first bytes may come from a member. */
  #foreign: ForeignClient | null | undefined;
  #hello: Hello | null = null;
  #sink: SnapshotSink | null = null;
  readonly #chunkBuffers = new ChunkBuffers();
  #wroteAt = 0;
  /** The dialer was admitted as a member. */
  #isMember = false;
  #isRefused = false;
  #closed = false;

  constructor(env: Env, conn: Conn, owner: InboundOwner) {
    this.#conn = conn;
    this.#clock = env.clock;
    this.#owner = owner;
    this.#reader.bytesMax = STRANGER_BYTES_MAX;
    this.#silence = new Watchdog(env.timers, () => this.close());
    this.#silence.start(HELLO_TIMEOUT_MS);
    conn.onData = (chunk) => this.#data(chunk);
    conn.onClose = () => this.#over();
    conn.onClosingSoon = () => {
      if (this.link !== null) this.#write(FrameType.GoAway, null);
    };
  }

  /** Member id of the dialer; 0n before its hello. */
  get from(): bigint {
    return this.#hello?.from ?? 0n;
  }

  /** The dialer's hello, if the purpose of this connection is `link`. */
  get link(): Hello | null {
    return this.#hello?.purpose === 'link' ? this.#hello : null;
  }

  askToDialBack(): void {
    this.#write(FrameType.DialBack, null);
  }

  #data(chunk: Buffer): void {
    if (this.#closed || this.#isRefused) return;
    if (!this.#isMember && this.#conn.pendingBytes > UNREAD_BYTES_MAX) return this.close();
    if (this.#foreign === undefined && isHttp(chunk)) {
      this.#over();
      return this.#owner.onHttp(this.#conn, chunk);
    }
    if (this.#isMember) this.#owner.onReceived(this.from, chunk.length);
    else if (this.#hello === null && this.#isForeign(chunk)) return;
    const wrong = this.#reader.push(chunk, (type, payload) => {
      if (!this.#closed && !this.#isRefused) this.#frame(type, payload);
    });
    if (wrong === null) return this.#progress();
    if (this.#hello === null)
      this.#owner.onForeignClient(`not a member of a keel cluster: ${wrong}`, this.#conn.remote);
    this.close();
  }

  #progress(): void {
    if (this.#hello === null) return;
    this.#silence.progress();
    if (this.#clock.now() - this.#wroteAt >= ALIVE_MS) this.#write(FrameType.Alive, null);
  }

  /** Detects and answers a foreign client. If the client does not close the connection then, the hello timeout closes it. */
  #isForeign(chunk: Buffer): boolean {
    if (this.#foreign === undefined) {
      this.#foreign = detectForeignClient(chunk);
      if (this.#foreign !== null) this.#owner.onForeignClient(this.#foreign.what, this.#conn.remote);
    }
    if (this.#foreign === null) return false;
    if (this.#foreign.respond === null) this.close();
    else this.#conn.write([this.#foreign.respond(chunk)]);
    return true;
  }

  #frame(type: number, payload: Buffer): void {
    if (this.#hello === null) return this.#handshake(type, payload);
    const { handlers, identity } = this.#owner;
    const { from, purpose } = this.#hello;
    switch (type) {
      case FrameType.Messages:
        if (purpose === 'link') handlers.onMessages(from, decodeMessages(payload, from, identity.memberId));
        return;
      case FrameType.Forward:
        if (purpose === 'link') handlers.onForward(from, decodeForward(payload), 0);
        return;
      case FrameType.ForwardInTerm:
        if (purpose === 'link') handlers.onForward(from, ...decodeForwardInTerm(payload));
        return;
      case FrameType.Request:
        return this.#request(payload, purpose === 'link' ? from : 0n);
      case FrameType.Ping:
        this.#write(FrameType.Pong, null);
        return;
      case FrameType.Chunk:
        return this.#chunk(payload);
      case FrameType.ChunkEnd:
        return this.#chunkEnd();
      default:
        this.close();
    }
  }

  #handshake(type: number, payload: Buffer): void {
    const hello = type === FrameType.Hello ? decodeHello(payload) : null;
    const refuse = this.#check(hello);
    if (refuse !== null) {
      this.#isRefused = true;
      this.#write(FrameType.Refuse, encodeRefuse(refuse));
      // Leave the connection open, so that the dialer can read the reason. Either the dialer or the hello timeout closes it.
      return;
    }
    if (hello?.purpose === 'reverse') {
      this.#over();
      return this.#owner.onReversed(hello.from, this.#conn);
    }
    this.#silence.start(hello?.purpose === 'snapshot' ? SNAPSHOT_STALL_MS : SILENCE_MS);
    this.#hello = hello;
    this.#isMember = hello?.purpose !== 'ask';
    if (this.#isMember) this.#reader.bytesMax = FRAME_BYTES_MAX;
    if (this.#isMember) this.#owner.identity.lineage?.learn(hello?.stamps ?? []);
    if (hello?.purpose === 'snapshot') {
      this.#sink = this.#owner.handlers.onSnapshot(hello.from);
      if (this.#sink === null) return this.close();
      this.#reader.allocate = (bytes) => this.#chunkBuffers.take(bytes);
    }
    this.#write(FrameType.Welcome, encodeWelcome(this.#owner.identity));
    if (hello?.purpose === 'link') this.#owner.onLinked(hello);
  }

  #check(hello: Hello | null): Refuse | null {
    const refuse = checkHello(hello, this.#owner.identity, (id) => this.#owner.isRemoved(id));
    if (refuse !== null) this.#owner.onRefused(hello, refuse, this.#conn.remote);
    if (refuse !== null || hello === null || hello.purpose === 'ask') return refuse;
    return this.#owner.admit(hello, this.#conn.remote);
  }

  #request(payload: Buffer, from: bigint): void {
    const [id, kind, body] = decodeRequest(payload);
    let answered = false;
    this.#owner.handlers.onRequest(from, kind, body, (err, response) => {
      if (answered) return;
      answered = true;
      this.#write(FrameType.Reply, Buffer.from(packr.pack([id, err, response])));
    });
  }

  #chunk(payload: Buffer): void {
    this.#sink?.write(payload, (err) => {
      this.#chunkBuffers.recycle(payload);
      this.#silence.progress();
      if (err === null) this.#write(FrameType.ChunkTaken, null);
      else this.#finish(err);
    });
  }

  #chunkEnd(): void {
    const sink = this.#sink;
    this.#sink = null;
    sink?.end((err) => this.#finish(err));
  }

  #finish(err: Error | null): void {
    this.#sink?.abort();
    this.#sink = null;
    this.#write(FrameType.ChunkDone, Buffer.from(packr.pack(err === null ? null : err.message)));
  }

  #write(type: number, payload: Buffer | null): void {
    if (this.#closed) return;
    this.#wroteAt = this.#clock.now();
    const header = frameHeader(type, payload?.length ?? 0);
    this.#conn.write(payload === null ? [header] : [header, payload]);
  }

  #over(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#silence.stop();
    this.#sink?.abort();
    this.#sink = null;
    this.#owner.onInboundClosed(this);
  }

  close(): void {
    if (this.#closed) return;
    this.#conn.destroy();
    this.#over();
  }
}
