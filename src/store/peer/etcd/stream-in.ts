import { KEEL_VERSION } from '../../../base/release/versions.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { Traffic } from '../connection/channel.js';
import { Dial } from '../connection/dial.js';
import { Watchdog } from '../connection/watchdog.js';
import { isMalformed } from '../frames/malformed.js';
import { hostOf } from '../identity/address.js';
import { incarnationOf } from '../identity/handshake.js';
import type { PeerIdentity } from '../identity/peer-identity.js';
import { Decoding } from './byte-queue.js';
import { FRAMES_REFUSED, INCARNATION, identityHeaders, KEEL } from './headers.js';
import type { HttpHead } from './http.js';
import { HttpReader, httpMessage } from './http.js';
import type { RaftCodec, Received } from './raft-codec.js';
import type { StreamType } from './streams.js';
import { streamDecoder } from './streams.js';

export interface StreamInEvents {
  /** A process with the peer's IDs has responded at this address, whether it accepts the stream or not. */
  onAnswered(address: string, incarnation: string): void;
  /** The peer accepted the stream. @param version its X-Server-Version */
  onOpen(version: string, isKeel: boolean): void;
  onReceived(received: Received): void;
  onClosingSoon(): void;
  onClose(end: StreamEnd): void;
}

/** Reason for the end of a stream, or for its refusal. */
export interface StreamEnd {
  readonly message: string;
  /** The system's error code; '' for an orderly end. */
  readonly code: string;
  /** Status of a refusal; 0 without a response. */
  readonly status: number;
  /** The response does not come from an etcd member: the peer now runs another program, or is not a member. */
  readonly isForeign: boolean;
}

const REFUSAL_CHARS_MAX = 4096;

/** A stream of messages from an etcd member. The stream is the response body of a GET, so the reading side dials. */
export class StreamIn {
  readonly #conn: Dial;
  readonly #silence: Watchdog;
  readonly #events: StreamInEvents;
  #isOver = false;
  #status = 0;
  #isForeign = false;
  #refusal = '';

  constructor(
    env: Env,
    addresses: readonly string[],
    peer: {
      readonly id: bigint;
      readonly identity: PeerIdentity;
      readonly type: StreamType;
      readonly codec: RaftCodec;
      readonly traffic: Traffic;
      /** Time without a byte after which the stream is closed, ms. etcd sends something every 5/3 s. */
      readonly silenceMs: number;
      readonly framesRefused: boolean;
    },
    events: StreamInEvents,
  ) {
    const { id, identity, type, codec, traffic, silenceMs } = peer;
    this.#events = events;
    const ends = { from: id, to: identity.memberId };
    const decoding = new Decoding(
      streamDecoder(type, codec, ends, (received) => {
        if (!this.#isOver) events.onReceived(received);
      }),
    );
    const reader = new HttpReader({
      onHead: (head) => this.#head(head),
      onBody: (chunk) => {
        if (this.#status === 200) decoding.push(chunk);
        else if (this.#refusal.length < REFUSAL_CHARS_MAX) this.#refusal += chunk.toString();
      },
      onEnd: () => this.close(this.#refusal.trim() || 'the peer has ended the stream'),
    });
    const conn = new Dial(env, addresses);
    this.#conn = conn;
    this.#silence = new Watchdog(env.timers, () => this.close(`nothing from ${conn.remote} for ${silenceMs} ms`));
    conn.onOpen = () => {
      this.#silence.start(silenceMs);
      const headers = {
        Host: hostOf(conn.remote),
        ...identityHeaders(identity),
        'X-Raft-To': hex(id),
        [KEEL]: KEEL_VERSION,
        ...(peer.framesRefused && { [FRAMES_REFUSED]: 'true' }),
      };
      conn.write(httpMessage(`GET /raft/stream/${type}/${hex(identity.memberId)} HTTP/1.1`, headers, null));
    };
    conn.onData = (chunk) => {
      if (this.#isOver) return;
      traffic.receivedBytes += chunk.length;
      this.#silence.progress();
      try {
        reader.push(chunk);
      } catch (err) {
        if (!isMalformed(err)) throw err;
        this.close((err as Error).message);
      }
    };
    conn.onClosingSoon = () => events.onClosingSoon();
    conn.onClose = (err) => this.#over(err?.message ?? 'closed', err?.code ?? '');
  }

  /** The address that answered. */
  get address(): string {
    return this.#conn.remote;
  }

  #head({ line, headers }: HttpHead): void {
    this.#status = Number(line[1]);
    this.#isForeign = !headers.has('x-etcd-cluster-id');
    if (this.#isForeign) return this.close(`status ${this.#status}, and not from an etcd member`);
    const incarnation = incarnationOf(headers.get(INCARNATION));
    if (this.#status === 200 || incarnation !== '') this.#events.onAnswered(this.address, incarnation);
    if (this.#status === 200) this.#events.onOpen(headers.get('x-server-version') ?? '', headers.has(KEEL));
  }

  #over(message: string, code: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#silence.stop();
    this.#events.onClose({ message, code, status: this.#status, isForeign: this.#isForeign });
  }

  close(why = 'closed'): void {
    this.#conn.destroy();
    this.#over(why, '');
  }
}
