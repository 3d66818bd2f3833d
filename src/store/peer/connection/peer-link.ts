import { hex } from '../../../base/util/bytes/hex.js';
import { exponential } from '../../../base/util/collections/histogram.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Message } from '../../raft/index.js';
import type { PeerReply } from '../api.js';
import type { DialedPeer } from '../identity/member-rule.js';
import type { RequestKind } from '../requests/requests.js';
import type { Traffic } from './channel.js';

/** Our side of the connections with one peer. `Link` implements it for frames, and `EtcdLink` for etcd's protocol. */
export interface PeerLink extends DialedPeer {
  readonly id: bigint;
  readonly metrics: LinkMetrics;
  /** etcd version that the peer announced; null before the first connection. */
  readonly version: string | null;
  /** Sets the URLs for the next dial. A link that works stays open, since the peer may not listen at the new URLs yet. */
  setUrls(urls: readonly string[]): void;
  send(message: Message): void;
  flush(): void;
  forward(proposals: readonly Buffer[], term: number): boolean;
  request(kind: RequestKind, body: unknown, timeoutMs: number, cb: PeerReply): void;
  close(): void;
}

export interface LinkEvents {
  onUp(id: bigint): void;
  /** @param evidence true if the connection was refused or reset, which shows that the peer's process is gone */
  onDown(id: bigint, evidence: boolean): void;
  onRemoved(by: bigint): void;
  /** The peer speaks the other protocol: the link is to be replaced. */
  onOtherProtocol(link: PeerLink): void;
}

/** Connection error codes which show that the peer's process is gone. */
export const GONE: ReadonlySet<string> = new Set(['ECONNREFUSED', 'ECONNRESET', 'EPIPE']);

/** Metrics of a peer since it was added. They are kept when the link changes its protocol. */
export class LinkMetrics {
  readonly traffic: Traffic = { sentBytes: 0, receivedBytes: 0 };
  /** Number of raft messages dropped because there was no connection, or its send queue was full. */
  sentFailures = 0;
  disconnects = 0;
  /** Last error that was logged; null while connected. */
  loggedError: string | null = null;
  /** Round trips of pings, in seconds. */
  readonly roundTrips = exponential(0.0001, 2, 16);
}

// These are etcd's exact log messages. After a restart, the start script of Bitnami's chart reads the log until it finds one of
// them or the message of a removal, to learn whether the member still belongs to its cluster. The script has no timeout.
export const CONNECTED = 'established TCP streaming connection with remote peer';
const OTHER_MEMBER_EXPECTED = 'ignored streaming request; ID mismatch';
const OTHER_CLUSTER = 'cluster ID mismatch';

/** Logs why this member refused a dialer. @param from the dialer's id in hex; empty if it gave none */
export function logRefusal(log: Logger, from: string, remote: string, error: string): void {
  const what = error.startsWith('member ID mismatch') ? OTHER_MEMBER_EXPECTED : 'rejected connection on peer endpoint';
  log.warn(what, { 'remote-addr': remote, 'remote-peer-id': from, error });
}

/** Logs why a peer is not connected, unless a retry has only repeated the error. */
export function logFailure(log: Logger, { id, urls, metrics }: PeerLink, wasUp: boolean, error: string): void {
  if (error === metrics.loggedError) return;
  metrics.loggedError = error;
  const what = wasUp ? 'lost the connection to a remote peer' : 'cannot connect to a remote peer';
  const why = error.includes(OTHER_CLUSTER) ? { error: OTHER_CLUSTER, answer: error } : { error };
  log.warn(what, { 'remote-peer-id': hex(id), urls, ...why });
}
