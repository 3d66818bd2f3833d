import { compareVersions, minorPlus, OLDEST_VERSION, parseVersion } from '../../../base/release/versions.js';
import type { Backend } from '../../storage/backend/index.js';
import type { ServerErrorCode } from '../errors.js';
import { readClusterVersion } from './cluster-version.js';

export const DowngradeAction = { VALIDATE: 0, ENABLE: 1, CANCEL: 2 } as const;

/**
 * Validates a downgrade as etcd does: the target must be exactly one minor version lower.
 * @param cluster the cluster's version, or null if it is not decided yet
 * @returns the reason to refuse, or null
 */
export function downgradeRefusal(target: string, cluster: string | null): ServerErrorCode | null {
  const isVersion = /^\d+\.\d+(\.\d+)?(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?$/.test(target);
  if (!isVersion || parseVersion(target) === null) return 'ERR_DOWNGRADE_VERSION_FORMAT';
  if (cluster === null || parseVersion(cluster) === null) return 'ERR_CLUSTER_VERSION_UNAVAILABLE';
  if (minorPlus(target, 1) !== minorPlus(cluster, 0)) return 'ERR_DOWNGRADE_TARGET';
  return compareVersions(target, OLDEST_VERSION) < 0 ? 'ERR_DOWNGRADE_REFUSED' : null;
}

export function isDowngrading(backend: Backend): boolean {
  return readClusterVersion(backend).downgradeTo !== null;
}
