import { parseVersion } from '../../../base/util/versions.js';
import type { DowngradeInfoSetRequest } from '../../../base/wire/index.js';
import type { Backend } from '../../storage/backend/index.js';
import { Bucket } from '../../storage/backend/index.js';
import type { ServerErrorCode } from '../errors.js';

export const DowngradeAction = { VALIDATE: 0, ENABLE: 1, CANCEL: 2 } as const;

/**
 * Validates a downgrade as etcd does: to exactly one minor version below. Keel can only validate one and never enables it,
 * since no etcd can open its data folder.
 * @param cluster the cluster's version; null: not decided yet
 * @returns the reason to refuse, or null
 */
export function downgradeRefusal(target: string, cluster: string | null): ServerErrorCode | null {
  const wanted = /^\d+\.\d+(\.\d+)?(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?$/.test(target) ? parseVersion(target) : null;
  if (wanted === null) return 'ERR_DOWNGRADE_VERSION_FORMAT';
  const now = cluster === null ? null : parseVersion(cluster);
  if (now === null) return 'ERR_CLUSTER_VERSION_UNAVAILABLE';
  const below = wanted.major === now.major && wanted.minor === now.minor - 1;
  return below ? null : 'ERR_DOWNGRADE_TARGET';
}

const DOWNGRADE_KEY = Buffer.from('downgrade');

/** Stores a downgrade that an etcd has enabled or cancelled, in etcd's row: an etcd that gets our snapshot needs it. */
export function storeDowngrade(backend: Backend, { enabled, ver }: DowngradeInfoSetRequest): undefined {
  const row = JSON.stringify({ 'target-version': enabled ? ver : '', enabled });
  backend.put(Bucket.cluster, DOWNGRADE_KEY, Buffer.from(row));
}

export function isDowngrading(backend: Backend): boolean {
  return backend.get(Bucket.cluster, DOWNGRADE_KEY)?.includes('"enabled":true') === true;
}

/** Version as major.minor, the format of etcd 3.6's response. */
export function shortVersion(cluster: string | null): string {
  const version = cluster === null ? null : parseVersion(cluster);
  return version === null ? '' : `${version.major}.${version.minor}`;
}
