import { text } from 'node:stream/consumers';
import { hex } from '../base/util/bytes/hex.js';
import { canonicalUrl } from '../base/util/net/addresses.js';
import { shellWord } from '../base/util/text/shell-word.js';
import type { ClusterConfig, ClusterMember } from './cluster-config.js';
import { hasData } from './cluster-config.js';
import { requestMember } from './member-request.js';

const TIMEOUT_MS = 3000;

export interface StoredMember {
  /** In hexadecimal, as keelctl takes it. */
  readonly id?: string;
  /** Missing if the member has never run. */
  readonly name?: string;
  readonly peerURLs: readonly string[];
}

/** The cluster's members, as one running member has stored them. */
export interface StoredList {
  readonly of: ClusterMember;
  readonly clusterId: string;
  readonly members: readonly StoredMember[];
}

/** A difference between the file and the data. */
export interface Mismatch {
  /** The file's member that differs, or null if a stored member is missing from the file. */
  readonly member: ClusterMember | null;
  /** Sentences that name the difference and the commands that mend it. */
  readonly advice: string;
}

/** Asks at the peer port, which also answers without a quorum or a login. @returns the lists of those that answer */
export async function askStoredLists({ members, tls }: ClusterConfig): Promise<StoredList[]> {
  const ask = async (of: ClusterMember): Promise<StoredList> => {
    const response = await requestMember(new URL(`${of.peerUrls[0]}/members`), { timeoutMs: TIMEOUT_MS, tls });
    const clusterId = String(response.headers['x-etcd-cluster-id']);
    return { of, clusterId, members: parseMembers(await text(response)) };
  };
  const answers = await Promise.allSettled(members.filter(hasData).map(ask));
  return answers.flatMap((answer) =>
    answer.status === 'fulfilled' && answer.value.members.length > 0 ? [answer.value] : [],
  );
}

/** The IDs are numbers of 64 bits, which JSON.parse would round. */
function parseMembers(json: string): StoredMember[] {
  return JSON.parse(json.replace(/"id":(\d+)/g, (_, id) => `"id":"${hex(BigInt(id))}"`));
}

/**
 * Decides which cluster the local members are: the one to which most of them belong.
 * @param clusterIds one for each member
 * @returns the ID of that cluster, or several IDs if there is a tie
 */
export function largestClusters(clusterIds: readonly string[]): string[] {
  const sizeOf = (clusterId: string): number => clusterIds.filter((id) => id === clusterId).length;
  const largest = Math.max(...clusterIds.map(sizeOf));
  return [...new Set(clusterIds)].filter((clusterId) => sizeOf(clusterId) === largest);
}

/**
 * Compares the file with the cluster that most members belong to. A member's list may be out of date, so the list that is closest to the file counts.
 * @param lists at least one
 */
export function compareMembers(
  config: ClusterConfig,
  lists: readonly StoredList[],
): { list: StoredList; mismatches: Mismatch[] } {
  const largest = largestClusters(lists.map(({ clusterId }) => clusterId));
  const [best] = lists
    .filter(({ clusterId }) => largest.includes(clusterId))
    .map((list) => ({ list, mismatches: mismatchesWith(config, list, lists) }))
    .sort((a, b) => a.mismatches.length - b.mismatches.length);
  return best!;
}

export function isSameMember({ peerUrls }: ClusterMember, { peerURLs }: StoredMember): boolean {
  return peerUrls.some((url) => peerURLs.some((other) => canonicalUrl(url) === canonicalUrl(other)));
}

function mismatchesWith(config: ClusterConfig, list: StoredList, all: readonly StoredList[]): Mismatch[] {
  const found: Mismatch[] = [];
  const endpoints = all.filter(({ clusterId }) => clusterId === list.clusterId).flatMap(({ of }) => of.clientUrls);
  const access = `--endpoints ${shellWord(endpoints.join())}${config.tlsFlags ? ` ${config.tlsFlags}` : ''}`;
  const unclaimed = new Set(list.members);
  for (const member of config.members) {
    const { name, dataDir } = member;
    const urls = member.peerUrls.join();
    const byUrl = list.members.find((stored) => isSameMember(member, stored));
    const stored = (hasData(member) ? list.members.find((one) => one.name === name) : undefined) ?? byUrl;
    if (stored !== undefined) unclaimed.delete(stored);
    const add = `"keel cluster add ${name}"`;
    let advice: string | null = null;
    if (all.some(({ of, clusterId }) => of === member && clusterId !== list.clusterId)) {
      advice = `${name} has the data of another cluster. To make it a member, run "keel cluster kill ${name}", delete ${dataDir}, then run ${add}`;
    } else if (stored === undefined) {
      advice = `${name} is not a member of the cluster. To make it one, run ${add}`;
    } else if (stored !== byUrl) {
      advice = `${name} has the peer URL ${urls} in the file and ${stored.peerURLs.join()} in the data. Change it back, or make the file name exactly the cluster's members, so that the next start moves it`;
    } else if (stored.name && !hasData(member)) {
      advice = `${name} has no data in ${dataDir}, but its peer URL belongs to the member ${stored.name}, which has run before. Put that member's data directory there, or run "keelctl member remove ${stored.id} ${access}" and ${add}`;
    }
    if (advice !== null) found.push({ member, advice });
  }
  for (const { id, name, peerURLs } of unclaimed) {
    const advice = `the cluster has a member ${name ? `${name} ` : ''}at ${peerURLs.join()} that is not in the file. Unless it runs elsewhere, add it to the file, or run "keelctl member remove ${id} ${access}" while the cluster has a leader`;
    found.push({ member: null, advice });
  }
  return found;
}
