import { compareVersions, KEEL_VERSION, parseVersion } from '../../../base/release/versions.js';
import { hex, parseHex } from '../../../base/util/bytes/hex.js';
import { packr, unpack } from '../frames/envelope.js';
import type { Stamp } from './lineage.js';
import { isStamp } from './lineage.js';
import type { PeerIdentity } from './peer-identity.js';

/** The version of the frame protocol. A peer with a different version is refused. */
export const PEER_PROTOCOL = 1;

/** What a process says of itself when it dials us, in either protocol. */
export interface Dialer {
  /** Its member ID; 0n if it has none. */
  readonly from: bigint;
  readonly peerUrls: readonly string[];
  /** As in `PeerIdentity`. It is empty for an etcd. */
  readonly incarnation: string;
}

export interface Hello extends Dialer {
  readonly protocol: number;
  readonly clusterId: bigint;
  /** Member that the dialer expects; 0n for any. */
  readonly to: bigint;
  readonly version: string;
  readonly minClusterVersion: string;
  readonly purpose: Purpose;
  /** The stamps of the dialer's lineage. */
  readonly stamps: readonly Stamp[];
  /** Whether the dialer accepts the frame DialBack. */
  readonly dialsBack: boolean;
  /** The dialer's release of Keel, whereas `version` is that of etcd's API. It is empty for 0.12.0, which does not tell it. */
  readonly keelVersion: string;
}

/**
 * `link`: raft messages, proposals and requests. `snapshot`: one snapshot. `ask`: requests of a non-member. `reverse`: the response to
 * DialBack, after which the two sides change roles.
 */
export type Purpose = 'link' | 'snapshot' | 'ask' | 'reverse';

export interface Welcome {
  readonly memberId: bigint;
  readonly version: string;
  /** Whether the member knows the frame ForwardInTerm. */
  readonly keepsTerms: boolean;
  /** As in `Dialer`. */
  readonly incarnation: string;
  /** As in `Hello`. */
  readonly keelVersion: string;
}

export interface Refuse {
  readonly code:
    | 'ERR_CLUSTER_MISMATCH'
    | 'ERR_MEMBER_MISMATCH'
    | 'ERR_REMOVED'
    | 'ERR_PROTOCOL'
    | 'ERR_VERSION'
    | 'ERR_UNCONFIRMED'
    | 'ERR_NOT_AT_GIVEN_URL';
  readonly message: string;
  /** The refuser's incarnation, if it has the IDs that the dialer expects. Two members that have both just started learn it this way. */
  readonly incarnation?: string;
}

export function encodeHello(identity: PeerIdentity, to: bigint, purpose: Purpose, dialsBack = false): Buffer {
  const { clusterId, memberId, version, minClusterVersion, peerUrls = [] } = identity;
  const asking = purpose === 'ask';
  const fields = [
    PEER_PROTOCOL,
    asking ? '0' : hex(clusterId),
    hex(memberId),
    hex(to),
    version,
    minClusterVersion,
    purpose,
    peerUrls,
    identity.lineage?.stamps ?? [],
    dialsBack,
    identity.incarnation ?? '',
    KEEL_VERSION,
    // An etcd reads up to this newline, and then responds at once that the request is not valid HTTP.
    '\n',
  ];
  return Buffer.from(packr.pack(fields));
}

/** @returns null for an invalid hello */
export function decodeHello(payload: Buffer): Hello | null {
  const fields = unpackArray(payload, 7);
  if (fields === null) return null;
  const [protocol, cluster, from, to, version, minClusterVersion, purpose, peerUrls, stamps, dialsBack, incarnation] =
    fields;
  const ids = [cluster, from, to].map((id) => (typeof id === 'string' ? parseHex(id) : undefined));
  if (typeof protocol !== 'number' || ids.includes(undefined)) return null;
  if (typeof version !== 'string' || typeof minClusterVersion !== 'string') return null;
  if (purpose !== 'link' && purpose !== 'snapshot' && purpose !== 'ask' && purpose !== 'reverse') return null;
  return {
    protocol,
    clusterId: ids[0] as bigint,
    from: ids[1] as bigint,
    to: ids[2] as bigint,
    version,
    minClusterVersion,
    purpose,
    peerUrls: Array.isArray(peerUrls) ? peerUrls.filter((url) => typeof url === 'string') : [],
    stamps: Array.isArray(stamps) ? stamps.filter(isStamp) : [],
    dialsBack: dialsBack === true,
    incarnation: incarnationOf(incarnation),
    keelVersion: keelVersionOf(fields[11]),
  };
}

/** Returns '' for a field that is no version. The hello of 0.12.0 has its newline in that place. */
function keelVersionOf(field: unknown): string {
  return typeof field === 'string' && parseVersion(field) !== null ? field : '';
}

/** Returns '' for a field that is no incarnation. */
export function incarnationOf(field: unknown): string {
  return typeof field === 'string' && /^[0-9a-f]{1,32}$/.test(field) ? field : '';
}

/** @returns why a dialer is refused, or null. Both sides log the message. */
export function checkHello(
  hello: Hello | null,
  identity: PeerIdentity,
  removed: (id: bigint) => boolean,
): Refuse | null {
  if (hello === null) return { code: 'ERR_PROTOCOL', message: 'not a member of a keel cluster' };
  if (hello.protocol !== PEER_PROTOCOL) {
    return { code: 'ERR_PROTOCOL', message: `peer protocol ${hello.protocol}, this member speaks ${PEER_PROTOCOL}` };
  }
  if (hello.purpose === 'ask') return null;
  const version = checkVersions(hello, identity);
  if (version !== null) return { code: 'ERR_VERSION', message: `incompatible version: ${version}` };
  if (hello.clusterId !== identity.clusterId) {
    return {
      code: 'ERR_CLUSTER_MISMATCH',
      message: `cluster ID mismatch: this member is of cluster ${hex(identity.clusterId)}, not ${hex(hello.clusterId)}`,
    };
  }
  // Unlike etcd, check this before a removal. Otherwise a forced copy on a dead member's machine would stop the live members.
  if (hello.to !== identity.memberId) {
    return {
      code: 'ERR_MEMBER_MISMATCH',
      message: `member ID mismatch: this is member ${hex(identity.memberId)}, not ${hex(hello.to)}`,
    };
  }
  const disputed = identity.lineage?.disputed(hello.stamps) ?? [];
  // ERR_REMOVED makes the dialer stop. So do not send it to a member of another restore, which only shares the removed member's ID.
  if (removed(hello.from) && !disputed.includes(hex(hello.from))) {
    return { code: 'ERR_REMOVED', message: `member ${hex(hello.from)} has been removed from the cluster` };
  }
  if (disputed.length > 0) {
    return {
      code: 'ERR_CLUSTER_MISMATCH',
      message:
        `cluster ID mismatch: the IDs are equal, but member ${disputed[0]} was restored or forced twice, and these two members ` +
        'belong to different attempts; keep the members of one attempt, and replace the others ("A member is dead" in the runbook)',
    };
  }
  return null;
}

/** Neither side may be older than the minimum cluster version of the other, as in etcd (rafthttp/util.go). */
export function checkVersions(
  remote: Pick<Hello, 'from' | 'version' | 'minClusterVersion'>,
  local: PeerIdentity,
): string | null {
  const about = `remote[${hex(remote.from)}]=${remote.version}, local=${local.version}`;
  if (compareVersions(remote.version, local.minClusterVersion) < 0) return `remote version is too low: ${about}`;
  if (compareVersions(remote.minClusterVersion, local.version) > 0) return `local version is too low: ${about}`;
  return null;
}

export function encodeWelcome(identity: PeerIdentity): Buffer {
  return Buffer.from(
    packr.pack([hex(identity.memberId), identity.version, true, identity.incarnation ?? '', KEEL_VERSION]),
  );
}

export function decodeWelcome(payload: Buffer): Welcome | null {
  const fields = unpackArray(payload, 2);
  const id = typeof fields?.[0] === 'string' ? parseHex(fields[0]) : undefined;
  if (id === undefined || typeof fields?.[1] !== 'string') return null;
  return {
    memberId: id,
    version: fields[1],
    keepsTerms: fields[2] === true,
    incarnation: incarnationOf(fields[3]),
    keelVersion: keelVersionOf(fields[4]),
  };
}

export function encodeRefuse(refuse: Refuse): Buffer {
  return Buffer.from(packr.pack([refuse.code, refuse.message, refuse.incarnation ?? '']));
}

export function decodeRefuse(payload: Buffer): Refuse | null {
  const fields = unpackArray(payload, 2);
  if (typeof fields?.[1] !== 'string') return null;
  return { code: fields[0] as Refuse['code'], message: fields[1], incarnation: incarnationOf(fields[2]) };
}

function unpackArray(payload: Buffer, length: number): unknown[] | null {
  try {
    const value = unpack(payload);
    return Array.isArray(value) && value.length >= length ? value : null;
  } catch {
    return null; // not msgpack: refused with ERR_PROTOCOL
  }
}
