/**
 * While the peers move from http to https, a member without certificates cannot dial a peer that has moved. The member asks that peer to
 * dial back instead, and then treats the connection as its own outgoing one. etcd gets through such a move because each side dials the
 * streams that it reads.
 */

import { hex } from '../../../base/util/bytes/hex.js';
import type { Conn, Env } from '../../../base/util/interfaces/env.js';
import { FrameType, frameHeader } from '../frames/frame.js';
import { encodeHello } from '../identity/handshake.js';
import type { PeerIdentity } from '../identity/peer-identity.js';
import { Dial } from './dial.js';
import { PendingConn } from './pending-conn.js';
import { peerError } from './pending-requests.js';

const SCHEME = 'reverse://';

export function reverseAddressOf(id: bigint): string {
  return `${SCHEME}${hex(id)}`;
}

/** Opens the connection that a peer has asked for. The caller treats it as an accepted connection. */
export function dialBack(env: Env, identity: PeerIdentity, to: bigint, address: string): Conn {
  const conn = new Dial(env, [address]);
  const hello = encodeHello(identity, to, 'reverse');
  conn.onOpen = () => conn.write([frameHeader(FrameType.Hello, hello.length), hello]);
  return conn;
}

/** The dials that wait for a peer to dial back. */
export class ReverseDials {
  readonly #env: Env;
  readonly #ask: (id: bigint) => boolean;
  #waiting: PendingConn[] = [];

  /** @param ask asks a peer to dial back, and returns false if that peer is not connected */
  constructor(env: Env, ask: (id: bigint) => boolean) {
    this.#env = env;
    this.#ask = ask;
  }

  /** Dials as `Net.dial` does, and also takes the addresses of `reverseAddressOf`. */
  dial(address: string): Conn {
    if (!address.startsWith(SCHEME)) return this.#env.net.dial(address);
    const conn = new PendingConn(address);
    this.#waiting = this.#waiting.filter(({ isDestroyed }) => !isDestroyed);
    if (this.#ask(BigInt(`0x${address.slice(SCHEME.length)}`))) this.#waiting.push(conn);
    else this.#env.timers.defer(() => conn.onClose?.(peerError('ERR_PEER_UNREACHABLE', 'the peer has disconnected')));
    return conn;
  }

  accept(from: bigint, conn: Conn): void {
    const at = this.#waiting.findIndex(({ remote, isDestroyed }) => !isDestroyed && remote === reverseAddressOf(from));
    if (at < 0) conn.destroy();
    else this.#waiting.splice(at, 1)[0]?.open(conn);
  }
}
