import { hex, parseHex } from '../../../base/util/bytes/hex.js';
import type { Dialer } from '../identity/handshake.js';
import { checkVersions, incarnationOf } from '../identity/handshake.js';
import type { PeerIdentity } from '../identity/peer-identity.js';

/** Header that marks requests and streams from Keel members, which normally speak frames with each other. */
export const KEEL = 'x-keel-version';
/** Header that a Keel member adds if it has just tried frames, and an HTTP proxy did not let them through. */
export const FRAMES_REFUSED = 'x-keel-frames-refused';
/** Header with the incarnation of a Keel member. A response has it only if the member has the IDs that the caller expects. */
export const INCARNATION = 'x-keel-incarnation';
/**
 * The status with which a Keel member refuses a stream to a Keel that it has not yet reached by its own dial. etcd's status is 404, but
 * a proxy may replace an error with a page of its own. Two new processes would then never learn each other's incarnation.
 */
export const UNCONFIRMED = 202;

/** Headers by which an etcd member decides whether we belong to its cluster. */
export function identityHeaders(identity: PeerIdentity): Record<string, string> {
  const { memberId, clusterId, version, minClusterVersion, peerUrls = [], incarnation } = identity;
  return {
    'X-Server-From': hex(memberId),
    'X-Server-Version': version,
    'X-Min-Cluster-Version': minClusterVersion,
    'X-Etcd-Cluster-ID': hex(clusterId),
    ...(peerUrls.length > 0 && { 'X-PeerURLs': peerUrls.join(',') }),
    ...(incarnation && { [INCARNATION]: incarnation }),
  };
}

/** Identity that an etcd member gives in its headers. */
export interface Caller extends Dialer {
  readonly version: string;
}

export function callerOf(headers: ReadonlyMap<string, string>): Caller {
  const urls = headers.get('x-peerurls') ?? '';
  return {
    from: parseHex(headers.get('x-server-from') ?? '') ?? 0n,
    version: headers.get('x-server-version') ?? '2.0.0',
    peerUrls: urls === '' ? [] : urls.split(','),
    incarnation: incarnationOf(headers.get(INCARNATION)),
  };
}

/** @returns etcd's text for a caller that is refused with 412, and the reason for our log; null if it is accepted */
export function refusalOf(
  headers: ReadonlyMap<string, string>,
  identity: PeerIdentity,
): { readonly text: string; readonly reason: string } | null {
  const { from, version } = callerOf(headers);
  const minClusterVersion = headers.get('x-min-cluster-version') ?? '2.0.0';
  const why = checkVersions({ from, version, minClusterVersion }, identity);
  if (why !== null) return { text: 'incompatible version', reason: `incompatible version: ${why}` };
  const cluster = headers.get('x-etcd-cluster-id') ?? '';
  if (cluster === hex(identity.clusterId)) return null;
  const reason = `cluster ID mismatch: this member is of cluster ${hex(identity.clusterId)}, not ${cluster}`;
  return { text: 'cluster ID mismatch', reason };
}
