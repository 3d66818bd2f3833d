import { canonicalUrl } from '../../../base/util/addresses.js';
import { hex } from '../../../base/util/hex.js';
import type { Metadata } from '../../../base/wire/index.js';
import type { MemberConfig } from '../config.js';
import { ConfigError } from '../config.js';
import type { MemberRecord } from '../state/member-record.js';
import type { Membership } from '../state/membership.js';

/** @throws ConfigError if the flags are meant for another member than the one that owns the data directory */
export function mustBeOwnName({ nodeId, clusterId }: Metadata, membership: Membership, config: MemberConfig): void {
  const known = membership.get(nodeId);
  if (known === undefined || config.forceNewCluster || !isOfAnother(known, membership, config)) return;
  const owner = `${hex(nodeId)} of cluster ${hex(clusterId)}`;
  const wayOut = `correct --data-dir or --name. If the other members are lost for good, start it once with --force-new-cluster`;
  throw new ConfigError(
    `${config.dataDir} belongs to member "${known.name}" (${owner}), not "${config.name}"; ${wayOut}`,
  );
}

/**
 * As in etcd, a member takes a new name from its flags: after a restore, when it has not yet published client URLs, or if it keeps a
 * peer URL.
 */
function isOfAnother(own: MemberRecord, membership: Membership, config: MemberConfig): boolean {
  if (own.name === '' || own.name === config.name) return false;
  if (membership.all().some((other) => other.name === config.name)) return true;
  return own.clientUrls.length > 0 && !keepsPeerUrl(own, config);
}

export function keepsPeerUrl(own: MemberRecord, { advertisePeerUrls }: MemberConfig): boolean {
  const advertised = advertisePeerUrls.map((url) => canonicalUrl(url));
  return own.peerUrls.some((url) => advertised.includes(canonicalUrl(url)));
}
