/** Collects all that decides a start of the local cluster. Nothing here writes, or starts a member. */
import { canonicalHost } from '../base/util/net/addresses.js';
import type { ClusterConfig, ClusterMember } from './cluster-config.js';
import { hasData } from './cluster-config.js';
import type { ListResponse, StoredMember } from './stored-members.js';
import { askList } from './stored-members.js';
import type { PortClaim } from './taken-ports.js';
import { claimsOf, isListening, takenPorts } from './taken-ports.js';

/** The cluster's members at one entry of the log. */
export interface StoredVersion {
  readonly index: number;
  readonly term: number;
  readonly members: readonly StoredMember[];
}

/** What the directory of a stopped member says about its cluster. */
export interface MemberData {
  readonly clusterId: string;
  readonly committed: StoredVersion;
  /** The members after each change that this member does not know to be committed. */
  readonly uncommitted: readonly StoredVersion[];
}

/** @returns null if the directory cannot be read */
export type ReadData = (member: ClusterMember) => MemberData | null;

export interface StartFacts {
  readonly config: ClusterConfig;
  /** Has the name of each member that has data. The value is null if its directory cannot be read. */
  readonly data: ReadonlyMap<string, MemberData | null>;
  readonly taken: readonly PortClaim[];
  /** Has each stored or new peer URL at which a program listens. The value is null unless it has responded with a list of members. */
  readonly listeners: ReadonlyMap<string, ListResponse | null>;
}

export async function gatherFacts(config: ClusterConfig, readData: ReadData): Promise<StartFacts> {
  const taken = await takenPorts(claimsOf(config));
  const data = new Map(config.members.filter(hasData).map((member) => [member.name, readData(member)]));
  const versions = [...data.values()].flatMap((one) => (one === null ? [] : [one.committed, ...one.uncommitted]));
  const urls = new Set([
    ...config.members.flatMap(({ peerUrls }) => peerUrls),
    ...versions.flatMap(({ members }) => members.flatMap(({ peerURLs }) => peerURLs)),
  ]);
  const listeners = new Map<string, ListResponse | null>();
  const probe = async (url: string): Promise<void> => {
    const { hostname, port } = new URL(url);
    if (await isListening(canonicalHost(hostname), Number(port || 80)))
      listeners.set(url, await askList(url, config.tls));
  };
  await Promise.all([...urls].filter((url) => /^https?:/.test(url) && URL.canParse(url)).map(probe));
  return { config, data, taken, listeners };
}
