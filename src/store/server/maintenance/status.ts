import { ETCD_VERSION, storageVersionOf } from '../../../base/release/versions.js';
import type { Raft } from '../../raft/index.js';
import type { Backend } from '../../storage/backend/index.js';
import type { StatusInfo } from '../api.js';
import type { Alarms } from '../state/alarms.js';
import { AlarmType } from '../state/alarms.js';
import type { ClusterVersion } from '../state/cluster-version.js';

interface StatusParts {
  readonly raft: Raft;
  readonly backend: Backend;
  readonly installer: { readonly appliedIndex: number };
  readonly alarms: Alarms;
  readonly clusterVersion: ClusterVersion;
}

/** Builds the response to Maintenance.Status. @param quota in bytes; Infinity means no quota, and is reported as 0 */
export function memberStatus(parts: StatusParts, quota: number): StatusInfo {
  const { raft, backend, installer, alarms, clusterVersion } = parts;
  const errors: string[] = [];
  if (raft.leader === 0n) errors.push('etcdserver: no leader');
  for (const { memberId, alarm } of alarms.list()) {
    // etcd up to 3.6 ends this text with a blank, which Keel leaves out.
    errors.push(`memberID:${memberId} alarm:${alarm === AlarmType.NOSPACE ? 'NOSPACE' : 'CORRUPT'}`);
  }
  return {
    version: ETCD_VERSION,
    storageVersion: storageVersionOf(clusterVersion.decided),
    dbSize: backend.size,
    dbSizeInUse: backend.sizeInUse,
    dbSizeQuota: Number.isFinite(quota) ? quota : 0,
    leader: raft.leader,
    raftIndex: raft.commitIndex,
    raftTerm: raft.term,
    raftAppliedIndex: installer.appliedIndex,
    isLearner: raft.confState.learners.includes(raft.id),
    errors,
    downgradeInfo: { enabled: clusterVersion.downgradeTo !== null, targetVersion: clusterVersion.downgradeTo ?? '' },
  };
}
