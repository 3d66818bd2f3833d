import type { Lineage } from './lineage.js';

/** Our identity in the handshake. */
export interface PeerIdentity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** etcd version that we announce, e.g. 3.6.14, and the oldest cluster version that we support. */
  readonly version: string;
  readonly minClusterVersion: string;
  /** Our own peer URLs, for members that do not know us yet (etcd: X-PeerURLs). Default none. */
  readonly peerUrls?: readonly string[];
  /** Tells this cluster from other recoveries with the same IDs. */
  readonly lineage?: Lineage;
  /** A random text that each start draws and no disk stores. It tells this process from a copy with the same IDs. Default none. */
  readonly incarnation?: string;
}
