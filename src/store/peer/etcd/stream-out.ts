import type { Conn, Env, TimerHandle } from '../../../base/util/interfaces/env.js';
import type { Entry } from '../../../base/wire/index.js';
import type { Message } from '../../raft/index.js';
import type { Traffic } from '../connection/channel.js';
import type { RaftCodec } from './raft-codec.js';
import type { StreamEncoder, StreamType } from './streams.js';
import { framed, streamEncoder } from './streams.js';

/** Interval of heartbeats, ms. etcd closes a stream that is silent for 5 s. */
const HEARTBEAT_MS = 1600;

/** Interval at which a stream that ends looks whether its last bytes have left, ms. */
const ENDING_MS = 5;

const COPY_BYTES_MAX = 64 << 10;

/** A stream of messages to an etcd member, on a connection that the member has dialed. */
export class StreamOut {
  readonly type: StreamType;
  readonly #conn: Conn;
  readonly #timers: Env['timers'];
  readonly #codec: RaftCodec;
  readonly #encoder: StreamEncoder;
  readonly #traffic: Traffic;
  #timer: TimerHandle | null = null;
  #chunks: Buffer[] = [];

  constructor(env: Env, conn: Conn, type: StreamType, codec: RaftCodec, traffic: Traffic) {
    this.type = type;
    this.#conn = conn;
    this.#timers = env.timers;
    this.#traffic = traffic;
    this.#codec = codec;
    this.#encoder = streamEncoder(type, codec);
    this.#beat();
  }

  #beat(): void {
    this.#timer = this.#timers.set(HEARTBEAT_MS, () => this.#beat());
    this.#conn.write([this.#encoder.heartbeat]);
  }

  get pendingBytes(): number {
    return this.#conn.pendingBytes;
  }

  /** Queues a message until `flush`. */
  send(message: Message): void {
    this.#chunks.push(...this.#encoder.encode(message));
  }

  propose(to: bigint, from: bigint, entries: readonly Entry[]): void {
    this.#chunks.push(...framed(this.#codec.encodeProposals(to, from, entries)));
  }

  flush(): void {
    if (this.#chunks.length === 0) return;
    const chunks = this.#chunks;
    this.#chunks = [];
    let bytes = 0;
    for (const chunk of chunks) bytes += chunk.length;
    this.#traffic.sentBytes += bytes;
    // Copy small batches into one buffer. Most chunks are 8-byte lengths, so copying is cheaper than writing many buffers.
    this.#conn.write(bytes < COPY_BYTES_MAX ? [Buffer.concat(chunks, bytes)] : chunks);
  }

  /** Closes once all messages have left. */
  end(): void {
    this.flush();
    if (this.pendingBytes === 0) return this.close();
    if (this.#timer !== null) this.#timers.clear(this.#timer);
    this.#timer = this.#timers.set(ENDING_MS, () => this.end());
  }

  close(): void {
    if (this.#timer !== null) this.#timers.clear(this.#timer);
    this.#timer = null;
    this.#conn.destroy();
  }
}
