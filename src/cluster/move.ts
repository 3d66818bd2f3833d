/** Moves the members of a stopped cluster to the peer URLs that its file has now. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { majority } from '../base/util/majority.js';
import type { ClusterConfig, ClusterMember } from './cluster-config.js';
import { hasData } from './cluster-config.js';
import type { StoredList } from './stored-members.js';
import { askStoredLists, isSameMember } from './stored-members.js';

/** Whether the file gives a member the peer URL that the data has for it. A member with a new name is known by its URL. */
function isInPlace(member: ClusterMember, { members }: StoredList): boolean {
  const named = members.find(({ name }) => name === member.name);
  return (named === undefined ? members : [named]).some((stored) => isSameMember(member, stored));
}

export function areAllInPlace({ members }: ClusterConfig, lists: readonly StoredList[]): boolean {
  return lists.length === members.length && lists.every((list) => members.every((member) => isInPlace(member, list)));
}

/** A members file also removes the members that it lacks. So the data of every member must list exactly the file's names. */
export function mayMove(config: ClusterConfig, lists: readonly StoredList[]): boolean {
  const namesOf = ({ members }: ClusterConfig | StoredList): string => `${members.map(({ name }) => name).sort()}`;
  return (
    lists.length === config.members.length &&
    lists.every((list) => list.clusterId === lists[0]!.clusterId && namesOf(list) === namesOf(config)) &&
    config.members.every(({ flags }) => flags['members-file'] === undefined) &&
    !areAllInPlace(config, lists)
  );
}

/**
 * The original of a copy accepts whoever runs at a peer URL of its members. If the copy kept such a URL, the move would join both clusters.
 * @throws Error if the file keeps a stored URL, and the same cluster runs at another one
 */
export async function mustNotJoinOriginal(config: ClusterConfig, list: StoredList): Promise<void> {
  const kept = config.members.filter((member) => list.members.some((stored) => isSameMember(member, stored)));
  if (kept.length === 0) return;
  const left = list.members.filter((stored) => !kept.some((member) => isSameMember(member, stored)));
  const members = left.map(({ peerURLs }) => ({ ...list.of, peerUrls: peerURLs }));
  const original = (await askStoredLists({ ...config, members })).find(({ clusterId }) => clusterId === list.clusterId);
  if (original === undefined) return;
  throw new Error(
    `a cluster with the same ID runs at ${original.of.peerUrls.join()}, as the original of a copy does. ` +
      `To keep both apart, give ${kept.map(({ name }) => name).join(', ')} new ports in ${config.file} too`,
  );
}

/** @returns why new peer URLs keep the members from electing a leader, or null if they do not */
export function whyStranded({ file, members }: ClusterConfig, list: StoredList): string | null {
  const inPlace = members.filter((member) => isInPlace(member, list));
  const hasMoved = members.some((member) => hasData(member) && !inPlace.includes(member));
  if (!hasMoved || inPlace.length >= majority(list.members.length)) return null;
  const stored = list.members.map(({ name, peerURLs }) => `${name ?? 'a new member'} at ${peerURLs.join()}`).sort();
  return (
    `the members cannot elect a leader at the peer URLs in ${file}. The data has ${stored.join(', ')}. ` +
    'A start follows new URLs only if the file names exactly these members, and each of them has its data. ' +
    'Correct the file, or go back to those URLs'
  );
}

/** Gives `work` the flag of a members file with the file's peer URLs. */
export async function withMembersFile<T>(
  { dataDir, members }: ClusterConfig,
  work: (flag: string) => Promise<T>,
): Promise<T> {
  const path = join(dataDir, 'cluster.run.members');
  writeFileSync(path, members.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}\n`)).join(''));
  try {
    return await work(`--members-file=${path}`);
  } finally {
    rmSync(path, { force: true });
  }
}
