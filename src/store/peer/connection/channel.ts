import type { IoError } from '../../../base/util/interfaces/env.js';
import { packr } from '../frames/envelope.js';
import { FrameType, frameHeader, PeerFrameReader } from '../frames/frame.js';
import type { Purpose, Refuse, Welcome } from '../identity/handshake.js';
import { decodeRefuse, decodeWelcome, encodeHello } from '../identity/handshake.js';
import type { PeerIdentity } from '../identity/peer-identity.js';
import type { DialEnv } from './dial.js';
import { Dial } from './dial.js';
import { peerError } from './pending-requests.js';
import { Watchdog } from './watchdog.js';

export interface ChannelHandlers {
  /** The peer accepted our hello. */
  onWelcome(welcome: Welcome): void;
  /** May throw for a malformed payload, which closes the connection. */
  onFrame(type: number, payload: Buffer): void;
  /** Called once. `refused` is the reason given by the peer, `err` the network's error. */
  onClose(refused: Refuse | null, err: IoError | null): void;
  /** `isClosingSoon` has become true. */
  onClosingSoon?(): void;
}

/** Error code of a connection whose other end answers in HTTP, as an etcd member does. */
export const SPEAKS_HTTP = 'ERR_PEER_SPEAKS_HTTP';
/** The frame reader's error text when it reads the "HTTP" at the start of a response as a frame length. */
const HTTP_FRAME = `frame of ${Buffer.from('HTTP').readUInt32LE(0)} bytes`;

/** Bytes sent and received over all connections that we dialed to a peer. */
export interface Traffic {
  sentBytes: number;
  receivedBytes: number;
}

export interface ChannelOptions {
  readonly identity: PeerIdentity;
  /** The expected member; 0n for any. */
  readonly to: bigint;
  readonly purpose: Purpose;
  /** Time without a byte from the peer after which an established connection is closed. */
  readonly silenceMs: number;
  readonly traffic?: Traffic;
  /** Whether the hello to this address offers to dial back. */
  readonly dialsBack?: (address: string) => boolean;
}

/** A connection that we dialed. Sends the hello, then frames. */
export class Channel {
  /** One side no longer accepts the other's certificate, and will close the connection in a few seconds. */
  isClosingSoon = false;
  readonly #conn: Dial;
  readonly #reader = new PeerFrameReader();
  readonly #handlers: ChannelHandlers;
  readonly #silence: Watchdog;
  readonly #traffic: Traffic;
  #welcomed = false;
  #closed = false;
  #refused: Refuse | null = null;

  constructor(env: DialEnv, addresses: readonly string[], options: ChannelOptions, handlers: ChannelHandlers) {
    const { identity, to, purpose, silenceMs } = options;
    this.#handlers = handlers;
    this.#traffic = options.traffic ?? { sentBytes: 0, receivedBytes: 0 };
    const conn = new Dial(env, addresses);
    this.#conn = conn;
    this.#silence = new Watchdog(env.timers, () =>
      this.#giveUp(peerError('ERR_PEER_TIMEOUT', `nothing from ${conn.remote} for ${silenceMs} ms`)),
    );
    conn.onOpen = () => {
      this.#silence.start(silenceMs);
      this.write(FrameType.Hello, [encodeHello(identity, to, purpose, options.dialsBack?.(conn.remote))]);
    };
    conn.onData = (chunk) => this.#data(chunk);
    conn.onClose = (err) => this.#over(err);
    conn.onClosingSoon = () => this.#closingSoon();
  }

  #closingSoon(): void {
    this.isClosingSoon = true;
    this.#handlers.onClosingSoon?.();
  }

  /** The address that answered. */
  get address(): string {
    return this.#conn.remote;
  }

  get open(): boolean {
    return this.#welcomed && !this.#closed;
  }

  get pendingBytes(): number {
    return this.#conn.pendingBytes;
  }

  write(type: number, payload: Buffer[]): void {
    if (this.#closed) return;
    let bytes = 0;
    for (const chunk of payload) bytes += chunk.length;
    this.#traffic.sentBytes += bytes;
    this.#conn.write([frameHeader(type, bytes), ...payload]);
  }

  pack(type: number, value: unknown): void {
    this.write(type, [Buffer.from(packr.pack(value))]);
  }

  #data(chunk: Buffer): void {
    if (this.#closed) return;
    this.#silence.progress();
    this.#traffic.receivedBytes += chunk.length;
    const wrong = this.#reader.push(chunk, (type, payload) => {
      if (!this.#closed) this.#frame(type, payload);
    });
    if (wrong === null) return;
    const isHttp = !this.#welcomed && wrong === HTTP_FRAME;
    this.#giveUp(isHttp ? peerError(SPEAKS_HTTP, 'the answer is HTTP') : peerError('ERR_PEER_MALFORMED', wrong));
  }

  #frame(type: number, payload: Buffer): void {
    if (type === FrameType.Refuse) {
      this.#refused = decodeRefuse(payload);
      return this.close();
    }
    if (type === FrameType.GoAway) return this.#closingSoon();
    if (this.#welcomed) return this.#handlers.onFrame(type, payload);
    const welcome = type === FrameType.Welcome ? decodeWelcome(payload) : null;
    if (welcome === null) return this.close();
    this.#welcomed = true;
    this.#handlers.onWelcome(welcome);
  }

  #over(err: IoError | null): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#silence.stop();
    this.#handlers.onClose(this.#refused, err);
  }

  close(): void {
    this.#giveUp(null);
  }

  #giveUp(err: IoError | null): void {
    if (this.#closed) return;
    this.#conn.destroy();
    this.#over(err);
  }
}
