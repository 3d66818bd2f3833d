import type { CertFiles } from '../../tls/certificates.js';
import type { MemberSpec } from '../member-process.js';

export const ETCD_RELEASES = ['etcd', 'etcd-3.6', 'etcd-3.7'] as const;
export type EtcdRelease = (typeof ETCD_RELEASES)[number];

/** The program of a member: this build, the release before it, or an etcd. */
export type Kind = 'keel' | 'keel-previous' | EtcdRelease;

export const isEtcd = (kind: Kind): kind is EtcdRelease => kind.startsWith('etcd');

/** The timing that both servers have without flags. */
export const DEFAULT_TIMING = { heartbeatMs: 100, electionMs: 1000 };

export interface ClusterOptions {
  /** Default: keel. */
  kind?: Kind;
  /** Kind of each member, for a mixed cluster. Default: all are of `kind`. */
  kinds?: readonly Kind[];
  /** Release of the members of kind etcd, and of etcdctl. Default: 3.5. */
  etcd?: EtcdRelease;
  /** Another build of Keel. Default: `KEEL_PROGRAM`. */
  program?: string | undefined;
  /** The same for single members, in their order. */
  programs?: readonly (string | undefined)[];
  /** Members, named m1, m2, ... Default 3. */
  size?: number;
  /** Other names for the members, which also decide their number. */
  names?: readonly string[];
  /** Default 50. */
  heartbeatMs?: number;
  /** Default 2000, which outlasts a busy disk. A single member cannot lose its leadership, and gets 500 for short leases. */
  electionMs?: number;
  /** Log entries between snapshots; default: the server's own. */
  snapshotCount?: number;
  /** They come last, and so replace the usual ones. */
  flags?: readonly string[];
  /** Flags for our own server only. */
  keelFlags?: readonly string[];
  env?: Record<string, string>;
  nodeArgs?: string[];
  /** A command that replaces itself with the member of this name. */
  wrapper?: (name: string) => string[];
  /** Holds unsynced WAL bytes in memory, so that `kill -9` is a power cut (our own server only). */
  lossyDisk?: boolean;
  /** The listeners that speak TLS only, with the certificate in `Cluster.pki`. Peers must show one too. */
  tls?: 'clients' | 'peers' | 'both';
  /** Clients of TLS must show a certificate too. The cluster's own connections show the one in `Cluster.pki`. */
  clientCertAuth?: boolean;
  /** `Cluster.start` adds the users `ROOT` and `APP` with etcdctl, and enables authentication. */
  users?: boolean;
  /** The prefix of the keys that `APP` may read and write. Default: all keys. */
  appPrefix?: string;
  /** Gives each member a separate port for metrics: see `Member.metricsUrl`. */
  metricsListener?: boolean;
  /** Puts a member on a test host, on fixed ports or on another disk. @param dir the cluster's folder */
  place?: (name: string, dir: string) => Place;
  /** The members find each other in the file of this name in the cluster's folder, which the test writes. */
  membersFile?: string;
  /** The token from which the ids are derived. Default: one that no other cluster has. */
  token?: string;
  /** If set, each member also serves clients over TLS: see `Member.tlsEndpoint`. */
  certificate?: CertFiles;
  /** Puts a TCP proxy in front of each member's peer port: see `Cluster.net`. */
  peerProxies?: boolean;
  /** Where the temporary folder goes. Default: the system's. */
  baseDir?: string | undefined;
  /** A folder to use in place of a temporary one. */
  dir?: string;
  /** Default 60,000. */
  readyTimeoutMs?: number;
}

/** A member's own addresses and folders. By default it has free ports on loopback, and its data in the cluster's folder. */
export interface Place {
  clientHost?: string;
  clientPort?: number;
  peerHost?: string;
  peerPort?: number;
  /** The URL that it advertises, if that is not the one on which it listens. */
  peerUrl?: string;
  dataDir?: string;
  walDir?: string;
}

/** What one run of a member has beyond the cluster's options. */
export type Launch = Partial<Pick<MemberSpec, 'flags' | 'env' | 'nodeArgs' | 'program' | 'wrapper'>>;
