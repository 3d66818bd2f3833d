/** Applies --members-file to a start. */
import { hex } from '../../../base/util/bytes/hex.js';
import type { Metadata } from '../../../base/wire/index.js';
import type { MemberList } from '../reconcile/members-file.js';
import { urlsKey } from '../requests/peer-urls.js';
import type { Decision, Facts, Flags } from './facts.js';

/** Returns the flags that the list implies. A member that was removed knows that its cluster exists, and never founds a new cluster. */
export function withList(flags: Flags, { list, files }: Pick<Facts, 'list' | 'files'>): Flags {
  if (list === null) return flags;
  const initialClusterState = files.hasRemovedData ? 'existing' : flags.initialClusterState;
  return { ...flags, autoRejoin: true, initialCluster: list.entries, initialClusterState };
}

export function listFlag({ membersFile }: Flags): string {
  return membersFile ? '--members-file' : '--initial-cluster';
}

/** A member without an ID waits until the list names it, since its --members-file may be older than its flags. */
export function awaitListing(
  list: MemberList | null,
  { name, advertisePeerUrls, membersFile }: Flags,
): Decision | null {
  if (list === null) return null;
  const own = list.entries.find((entry) => entry.name === name);
  if (own !== undefined && urlsKey(own.peerUrls) === urlsKey(advertisePeerUrls)) return null;
  const wanted = advertisePeerUrls.map((url) => `${name}=${url}`).join();
  const wayOut = 'add that, or correct --name and --initial-advertise-peer-urls';
  return { kind: 'await-list', reason: list.error ?? `${membersFile} does not list ${wanted}; ${wayOut}` };
}

/**
 * Decides for a member that a peer has refused as removed. Until a leader confirms the removal, the member runs under its old ID: a voter
 * that does not know of the removal yet may need this member's vote.
 */
export function decideRemoved({ list, discovery }: Facts, owner: Metadata, flags: Flags): Decision {
  const waiting = awaitListing(list, flags);
  if (waiting !== null) return waiting;
  if (discovery === null) return { kind: 'ask' };
  const isConfirmed = discovery.peers.some(
    ({ response }) =>
      response?.clusterId === hex(owner.clusterId) &&
      // An etcd does not say whether it leads.
      response.isLeader !== false &&
      response.members.length > 0 &&
      response.members.every(({ id }) => id !== hex(owner.nodeId)),
  );
  if (isConfirmed) return { kind: 'set-removed-aside' };
  return discovery.peers.some(({ isPending }) => isPending) ? { kind: 'ask' } : { kind: 'serve' };
}
