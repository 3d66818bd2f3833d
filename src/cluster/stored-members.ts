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
  /** Missing or empty until the member has served. */
  readonly clientURLs?: readonly string[];
  readonly isLearner?: boolean;
}

/** What a member's peer port says about its cluster. */
export interface ListResponse {
  readonly clusterId: string;
  readonly members: readonly StoredMember[];
}

/** The cluster's members, as one member of the file has stored them. */
export interface StoredList extends ListResponse {
  readonly of: ClusterMember;
}

/** A difference between the file and the data. */
export interface Mismatch {
  /** The file's member that differs, or null if a stored member is missing from the file. */
  readonly member: ClusterMember | null;
  /** Sentences that name the difference and the commands that mend it. */
  readonly advice: string;
}

/** The list that counts, and how the file differs from it. */
export interface Comparison {
  readonly list: StoredList;
  readonly mismatches: readonly Mismatch[];
}

/** Asks at a peer port, which also responds without a quorum or a login. @returns null unless a member with a list responds */
export async function askList(url: string, tls: ClusterConfig['tls']): Promise<ListResponse | null> {
  try {
    const response = await requestMember(new URL(`${url}/members`), { timeoutMs: TIMEOUT_MS, tls });
    const clusterId = response.headers['x-etcd-cluster-id'];
    if (typeof clusterId !== 'string') {
      response.destroy();
      return null;
    }
    const members = parseMembers(await text(response));
    return members.length > 0 && members.every(({ peerURLs }) => Array.isArray(peerURLs))
      ? { clusterId, members }
      : null;
  } catch {
    return null; // The member is down, or another program has the port.
  }
}

/** @returns the lists of the members that have data and respond */
export async function askStoredLists({ members, tls }: ClusterConfig): Promise<StoredList[]> {
  const ask = async (of: ClusterMember): Promise<StoredList[]> => {
    const response = await askList(of.peerUrls[0]!, tls);
    return response === null ? [] : [{ ...response, of }];
  };
  return (await Promise.all(members.filter(hasData).map(ask))).flat();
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
 * @param isOld whether a member has data
 */
export function compareMembers(
  config: ClusterConfig,
  lists: readonly StoredList[],
  isOld: (member: ClusterMember) => boolean = hasData,
): Comparison {
  const largest = largestClusters(lists.map(({ clusterId }) => clusterId));
  const [best] = lists
    .filter(({ clusterId }) => largest.includes(clusterId))
    .map((list) => ({ list, mismatches: mismatchesWith(config, list, lists, isOld) }))
    .sort((a, b) => a.mismatches.length - b.mismatches.length);
  return best!;
}

export function isSameMember({ peerUrls }: ClusterMember, { peerURLs }: StoredMember): boolean {
  return peerUrls.some((url) => peerURLs.some((other) => canonicalUrl(url) === canonicalUrl(other)));
}

/** Whether the file gives a member the peer URL that the data has for it. A member with a new name is known by its URL. */
export function isInPlace(member: ClusterMember, list: readonly StoredMember[]): boolean {
  const named = list.find(({ name }) => name === member.name);
  return (named === undefined ? list : [named]).some((stored) => isSameMember(member, stored));
}

function hasRun({ clientURLs = [] }: StoredMember): boolean {
  return clientURLs.length > 0;
}

function mismatchesWith(
  config: ClusterConfig,
  list: StoredList,
  all: readonly StoredList[],
  isOld: (member: ClusterMember) => boolean,
): Mismatch[] {
  const found: Mismatch[] = [];
  const endpoints = all.filter(({ clusterId }) => clusterId === list.clusterId).flatMap(({ of }) => of.clientUrls);
  const access = `--endpoints ${shellWord([...new Set(endpoints)].join())}${config.tlsFlags ? ` ${config.tlsFlags}` : ''}`;
  const unclaimed = new Set(list.members);
  for (const member of config.members) {
    const { name, dataDir } = member;
    const urls = member.peerUrls.join();
    const byUrl = list.members.find((stored) => isSameMember(member, stored));
    const stored = (isOld(member) ? list.members.find((one) => one.name === name) : undefined) ?? byUrl;
    if (stored !== undefined) unclaimed.delete(stored);
    const add = `"keel cluster add ${name}"`;
    let advice: string | null = null;
    if (all.some(({ of, clusterId }) => of === member && clusterId !== list.clusterId)) {
      advice = `${name} has the data of another cluster. To make it a member, run "keel cluster kill ${name}", delete ${dataDir}, then run ${add}`;
    } else if (stored === undefined) {
      advice = `${name} is not a member of the cluster. To make it one, run ${add}`;
    } else if (stored !== byUrl) {
      advice = `${name} has the peer URL ${urls} in the file and ${stored.peerURLs.join()} in the data. Change it back, or make the file name exactly the cluster's members, so that the next start moves it`;
    } else if (hasRun(stored) && !isOld(member)) {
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
