import assert from 'node:assert/strict';
import fc from 'fast-check';
import type { Conn, Env } from '../../../../src/base/util/interfaces/env.js';
import { nullLogger } from '../../../../src/base/util/interfaces/log.js';
import { Entry } from '../../../../src/base/wire/index.js';
import type { PeerHandlers, SnapshotSink } from '../../../../src/store/peer/api.js';
import { NetPeerHub } from '../../../../src/store/peer/hub.js';
import type { PeerIdentity } from '../../../../src/store/peer/identity/peer-identity.js';
import { requestError } from '../../../../src/store/peer/index.js';
import { Message, MessageKind } from '../../../../src/store/raft/index.js';
import { VirtualTime } from '../../../support/time/virtual-time.js';
import { anyOf, bytes, chunksOf, mostly } from './parts.js';

export const US: PeerIdentity = { clusterId: 0xcn, memberId: 1n, version: '3.6.0', minClusterVersion: '3.0.0' };
export const PEER: PeerIdentity = { ...US, memberId: 2n, peerUrls: ['http://127.0.0.1:1'] };

const ordinal = mostly(fc.nat(3), fc.maxSafeNat());

export const raftMessage: fc.Arbitrary<Message> = fc
  .tuple(
    mostly(anyOf(Object.values(MessageKind)), fc.constant(MessageKind.App), 3),
    fc.record({ term: ordinal, logTerm: ordinal, index: fc.nat(3), commit: ordinal, reject: fc.boolean() }),
    fc.array(fc.tuple(fc.nat(2), bytes()), { maxLength: 3 }),
  )
  .map(([kind, fields, entries]) =>
    Object.assign(new Message(kind, US.memberId, PEER.memberId, 0), fields, {
      entries: entries.map(([type, data], i) => new Entry(type, fields.term, fields.index + 1 + i, data)),
    }),
  );

export class FakeConn implements Conn {
  readonly remote = '127.0.0.1:1';
  onOpen: Conn['onOpen'] = null;
  onData: Conn['onData'] = null;
  onClose: Conn['onClose'] = null;
  onDrain: Conn['onDrain'] = null;
  pendingBytes = 0;
  writes = 0;
  isClosed = false;

  write(): boolean {
    this.writes++;
    return true;
  }

  pause(): void {}

  resume(): void {}

  destroy(): void {
    this.isClosed = true;
  }

  /** Delivers bytes. The first chunk is long enough to tell the protocol, as a first packet is. */
  receive(all: Buffer): void {
    for (const chunk of [all.subarray(0, 16), ...chunksOf(all.subarray(16))]) {
      if (!this.isClosed && chunk.length > 0) this.onData?.(chunk);
    }
  }
}

/** A real hub without sockets, whose handlers take everything and count it. */
export class PeerRig {
  readonly time = new VirtualTime({ startMs: 1_000_000 });
  readonly dialed: FakeConn[] = [];
  readonly env: Env;
  readonly hub: NetPeerHub;
  /** Number of messages, requests, answers and snapshots that were understood. */
  understood = 0;
  #accept!: (conn: Conn) => void;

  constructor() {
    const net = {
      listen: (_address: string, accept: (conn: Conn) => void) => (this.#accept = accept),
      dial: () => this.dialed[this.dialed.push(new FakeConn()) - 1],
    };
    this.env = { ...this.time.env(), net, log: nullLogger } as unknown as Env;
    const handlers = this.#handlers();
    this.hub = new NetPeerHub(this.env, US, () => handlers);
    this.hub.listen('', () => {});
    this.hub.setPeers([{ id: PEER.memberId, urls: PEER.peerUrls ?? [] }], []);
  }

  #handlers(): PeerHandlers {
    const sink: SnapshotSink = { write: (_chunk, cb) => cb(null), end: (cb) => cb(this.answered(null)), abort() {} };
    return {
      onMessages: (_from, messages) => {
        for (const { term, index, commit } of messages) assert([term, index, commit].every(Number.isSafeInteger));
        this.understood++;
      },
      onForward: () => this.answered(null),
      onRequest: (_from, kind, body, reply) => {
        if (requestError(kind, body) === null) this.understood++;
        reply({ code: 'ERR_BAD_REQUEST', message: kind }, null);
      },
      onSnapshot: () => sink,
      onDatabase: () => sink,
      onPeerDown() {},
      onPeerUp() {},
      onRemoved() {},
    };
  }

  readonly answered = (err: Error | null): null => {
    if (err === null) this.understood++;
    return null;
  };

  /** Sends bytes to the peer port. */
  connect(all: Buffer): FakeConn {
    const conn = new FakeConn();
    this.#accept(conn);
    conn.receive(all);
    this.time.settle();
    return conn;
  }

  /** Lets the last dial succeed, and sends bytes on it. */
  answer(all: Buffer): FakeConn {
    const conn = this.dialed.at(-1)!;
    conn.onOpen?.();
    conn.receive(all);
    return conn;
  }

  /** @returns whether anything was understood */
  close(): boolean {
    this.hub.close(() => {});
    this.time.settle();
    return this.understood > 0;
  }
}
