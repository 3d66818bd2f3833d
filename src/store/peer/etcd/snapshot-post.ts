import type { Env } from '../../../base/util/interfaces/env.js';
import type { SnapshotSource } from '../api.js';
import type { Traffic } from '../connection/channel.js';
import { Dial } from '../connection/dial.js';
import { peerError } from '../connection/pending-requests.js';
import { Watchdog } from '../connection/watchdog.js';
import { isMalformed } from '../frames/malformed.js';
import { hostOf } from '../identity/address.js';
import type { PeerIdentity } from '../identity/peer-identity.js';
import { identityHeaders } from './headers.js';
import { HttpReader, httpMessage } from './http.js';

/**
 * A snapshot fails after this time without progress, ms. The time is long for two reasons. Progress shows only as free space in the
 * socket's buffer, whose last megabytes take minutes on a slow link. And the receiver stores the database before it responds. `EtcdLink`
 * notices sooner if the receiver is gone.
 */
const STALL_MS = 600_000;

/** MsgSnap with the database that follows it in the same request. */
export interface DatabasePost {
  /** The marshalled MsgSnap, prefixed with its length. */
  readonly message: readonly Buffer[];
  readonly bytes: number;
  readonly source: SnapshotSource;
}

/** Posts a snapshot to an etcd member, on a separate connection. @returns a function that cancels the transfer */
export function postSnapshot(
  env: Env,
  identity: PeerIdentity,
  addresses: readonly string[],
  { message, bytes, source }: DatabasePost,
  traffic: Traffic,
  cb: (err: Error | null) => void,
): (why: Error) => void {
  const conn = new Dial(env, addresses);
  let isOver = false;
  let status = '';
  let response = '';
  const settle = (err: Error | null): void => {
    if (isOver) return;
    isOver = true;
    stall.stop();
    source.close();
    conn.destroy();
    cb(err);
  };
  const stall = new Watchdog(env.timers, () =>
    settle(peerError('ERR_PEER_TIMEOUT', `snapshot made no progress for ${STALL_MS / 1000} s`)),
  );
  const pull = (): void =>
    source.next((err, chunk) => {
      if (isOver) return;
      if (err !== null) return settle(err);
      stall.progress();
      if (chunk === null) return;
      traffic.sentBytes += chunk.length;
      if (conn.write([chunk])) pull();
    });
  const reader = new HttpReader({
    onHead: ({ line }) => {
      status = line[1];
    },
    onBody: (chunk) => {
      response += chunk.toString();
    },
    onEnd: () =>
      settle(
        status === '204' ? null : peerError('ERR_PEER_SNAPSHOT', `the peer answered ${status}: ${response.trim()}`),
      ),
  });
  conn.onOpen = () => {
    let length = bytes;
    for (const chunk of message) length += chunk.length;
    const headers = {
      Host: hostOf(conn.remote),
      ...identityHeaders(identity),
      'Content-Type': 'application/octet-stream',
      'Content-Length': `${length}`,
    };
    conn.write([...httpMessage('POST /raft/snapshot HTTP/1.1', headers, null), ...message]);
    pull();
  };
  conn.onDrain = pull;
  conn.onData = (chunk) => {
    try {
      if (!isOver) reader.push(chunk);
    } catch (err) {
      if (!isMalformed(err)) throw err;
      settle(err as Error);
    }
  };
  conn.onClose = (err) => settle(peerError('ERR_PEER_UNREACHABLE', err?.message ?? 'the connection was closed'));
  stall.start(STALL_MS);
  return settle;
}
