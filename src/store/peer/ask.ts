import type { Env } from '../../base/util/interfaces/env.js';
import type { PeerReply } from './api.js';
import { Channel, SPEAKS_HTTP } from './connection/channel.js';
import { peerError } from './connection/pending-requests.js';
import { askEtcd } from './etcd/ask-etcd.js';
import { HttpClient } from './etcd/http-client.js';
import { decodeReply } from './frames/envelope.js';
import { FrameType } from './frames/frame.js';
import { addressesOf } from './identity/address.js';
import type { PeerIdentity } from './identity/peer-identity.js';
import type { RequestKind, RequestOf, ResponseOf } from './requests/requests.js';

interface Question<K extends RequestKind = RequestKind> {
  readonly kind: K;
  readonly body: RequestOf<K>;
  readonly timeoutMs: number;
}

/**
 * Sends a read-only request to all of `urls`, over new connections, and calls back with the first response.
 * @returns a function that closes the connections, and fails the request
 */
export function ask<K extends RequestKind>(
  env: Env,
  identity: PeerIdentity,
  urls: readonly string[],
  request: Question<K>,
  cb: PeerReply<ResponseOf<K>>,
): () => void {
  const addresses = addressesOf(urls);
  if (addresses.length === 0) {
    const why = urls.length === 0 ? 'no URL to ask' : `bad URL ${urls.join()}`;
    env.timers.defer(() => cb(peerError('ERR_PEER_UNREACHABLE', why), null));
    return () => {};
  }
  let left = addresses.length;
  const settle: PeerReply = (err, body) => {
    if (left === 0) return;
    left = 0;
    env.timers.clear(timer);
    for (const close of closers) close();
    cb(err, body as ResponseOf<K> | null);
  };
  const timer = env.timers.set(request.timeoutMs, () =>
    settle(peerError('ERR_PEER_TIMEOUT', `no answer from ${addresses.join(', ')}`), null),
  );
  const closers = addresses.map((address) =>
    askAt(env, identity, address, request, (err, body) => {
      if (err?.code === 'ERR_PEER_UNREACHABLE' && left > 1) left--;
      else settle(err, body);
    }),
  );
  return () => settle(peerError('ERR_PEER_UNREACHABLE', 'the request was cancelled'), null);
}

/** @returns a function that closes the connection; closing may call `cb` a second time */
function askAt(env: Env, identity: PeerIdentity, address: string, request: Question, cb: PeerReply): () => void {
  let http: HttpClient | null = null;
  const options = { identity, to: 0n, purpose: 'ask' as const, silenceMs: request.timeoutMs };
  const channel = new Channel(env, [address], options, {
    onWelcome: () => channel.pack(FrameType.Request, [1, request.kind, request.body]),
    onFrame: (type, payload) => {
      if (type !== FrameType.Reply) return;
      const [, error, body] = decodeReply(payload);
      cb(error === null ? null : peerError(error.code, error.message), body);
    },
    onClose: (refused, err) => {
      if (err?.code === SPEAKS_HTTP) {
        http = new HttpClient(env, () => [address]);
        return askEtcd(http, {}, request, cb);
      }
      const reason = refused?.message ?? err?.message ?? `${address} has closed the connection`;
      cb(peerError('ERR_PEER_UNREACHABLE', reason), null);
    },
  });
  return () => {
    channel.close();
    http?.close();
  };
}
