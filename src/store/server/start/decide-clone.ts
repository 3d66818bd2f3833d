/** Tells the only member of a cluster, which may change its name and its address, from a clone of that member (DESIGN.md). */
import { hex } from '../../../base/util/bytes/hex.js';
import type { Metadata } from '../../../base/wire/index.js';
import { isGiven } from '../../peer/index.js';
import { memberIdOf } from '../ids.js';
import type { Decision, Facts, Flags } from './facts.js';
import * as refuse from './refusals.js';

/** @returns null if nothing shows that the directory is a clone */
export function decideClone({ files, store, discovery }: Facts, owner: Metadata, flags: Flags): Decision | null {
  // The operator has asked for a separate cluster, and the store may not have the new name yet.
  if (files.forcedAs === flags.name) return null;
  const { initialCluster: list, advertisePeerUrls, membersFile } = flags;
  // A store that was copied before its first flush has no members.
  const recorded =
    store?.members.find(({ id }) => id === owner.nodeId) ??
    list.find(({ peerUrls }) => memberIdOf(peerUrls, flags.initialClusterToken) === owner.nodeId);
  if (recorded === undefined) return null;
  const isRenamed = recorded.name !== flags.name;
  if (!isRenamed && isGiven(advertisePeerUrls, recorded.peerUrls)) return null;

  const ownEntry = list.find(
    ({ name, peerUrls }) => isGiven(advertisePeerUrls, peerUrls) || (isRenamed && name === flags.name),
  );
  const original = list
    .filter((entry) => entry !== ownEntry)
    .find(({ name, peerUrls }) => name === recorded.name || (isRenamed && isGiven(peerUrls, recorded.peerUrls)));
  if (original === undefined) return null;
  // As in etcd, a member with data may keep an --initial-cluster that is out of date.
  if (ownEntry === undefined && !membersFile) return null;
  const refusal = refuse.cloneOfListedMember(original, flags);
  if (ownEntry !== undefined && (isRenamed || membersFile)) return refusal;

  // The list may only be older than a move, so the member is a clone only if the original answers.
  if (discovery === null) return { kind: 'ask' };
  const asked = discovery.peers.filter(({ urls }) => isGiven(urls, original.peerUrls));
  if (asked.some(({ response }) => response?.clusterId === hex(owner.clusterId))) return refusal;
  return asked.some(({ isPending }) => isPending) ? { kind: 'ask' } : null;
}
