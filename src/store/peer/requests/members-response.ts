import { isHexId, isInteger, isTexts } from './field-checks.js';

/** Response to the peer request `members`. Ids are hexadecimal. */
export interface MembersResponse {
  readonly clusterId: string;
  /** Null if not decided yet. */
  readonly clusterVersion: string | null;
  /** Absent in responses of etcd and of older versions. */
  readonly isDowngrading?: boolean;
  /** Absent in responses of etcd and of older versions. */
  readonly isLeader?: boolean;
  /** Tells which of two records is newer. Absent in responses of etcd and of older versions. */
  readonly appliedIndex?: number;
  /** The URLs in `members` that the member's last --members-file did not name. Absent in responses of etcd and of older versions. */
  readonly unlistedUrls?: readonly string[];
  /** The member withholds its vote, or is in quarantine. Absent in responses of etcd and of older versions. */
  readonly needsRepair?: boolean;
  /** Absent unless the member has --auto-rejoin. */
  readonly rejoin?: RejoinState;
  /** Absent unless the member has --members-file. */
  readonly list?: ListReport;
  readonly members: readonly {
    readonly id: string;
    readonly name: string;
    readonly peerUrls: string[];
    /** Empty if the member was never started. */
    readonly clientUrls: string[];
    /** Absent in responses of older versions. */
    readonly isLearner?: boolean;
  }[];
}

export interface ListReport {
  /** The listKey of the member's --members-file; empty if that file is invalid. */
  readonly key: string;
  /** The urlsKey of the peer URLs in the member's flags. */
  readonly peerUrls: string;
  /** The IDs of the members to which the member is connected. */
  readonly connected: readonly string[];
  readonly state: 'starting' | 'serving' | 'stopping';
  /** The secret behind the member's last incarnation with TLS. Only a member that runs without TLS now reveals it. */
  readonly tlsProof?: string;
}

export interface RejoinState {
  /** The ID of the member's empty volume, if it would take part in founding the cluster. */
  readonly volume?: string;
  /** A digest of the --restore-* flags, if the member is empty and has them. */
  readonly restore?: string;
  /** The IDs of the volumes on which the member's cluster was founded, if it was among the founders. */
  readonly founders?: readonly string[];
  readonly term: number;
  readonly isLeader: boolean;
}

/** Checks a response from an address at which any program may listen. */
export function isMembersResponse(body: unknown): body is MembersResponse {
  const {
    clusterId,
    clusterVersion,
    members,
    rejoin,
    list,
    appliedIndex = 0,
    unlistedUrls = [],
  } = (body ?? {}) as MembersResponse;
  if (!isHexId(clusterId) || (clusterVersion !== null && typeof clusterVersion !== 'string')) return false;
  if (!isInteger(appliedIndex) || !isTexts(unlistedUrls)) return false;
  if (rejoin !== undefined && !isInteger(rejoin?.term)) return false;
  if (list !== undefined && !(isTexts(list?.connected) && typeof list.key === 'string')) return false;
  const { volume = '0', founders = [] } = rejoin ?? {};
  if (!isHexId(volume) || !Array.isArray(founders) || !founders.every(isHexId)) return false;
  return Array.isArray(members) && members.every((m) => isHexId(m?.id) && isTexts(m.peerUrls) && isTexts(m.clientUrls));
}
