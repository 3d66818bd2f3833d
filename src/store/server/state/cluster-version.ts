import { compareVersions } from '../../../base/release/versions.js';
import type { DowngradeInfoSetRequest } from '../../../base/wire/index.js';
import type { Backend } from '../../storage/backend/index.js';
import { Bucket } from '../../storage/backend/index.js';

/** The cluster's version as applied here. Versions are major.minor.0. */
export interface ClusterVersion {
  /** null: not decided yet. */
  decided: string | null;
  /** The target version of the enabled downgrade, or null if no downgrade is enabled. */
  downgradeTo: string | null;
  /** This process has applied an entry that lowered the version. */
  wasLowered?: true;
}

/** etcd's rows in the bucket `cluster`: an etcd that gets our snapshot reads them. */
export const CLUSTER_VERSION_KEY: Buffer = Buffer.from('clusterVersion');
export const DOWNGRADE_KEY: Buffer = Buffer.from('downgrade');

/** @throws BackendError */
export function readClusterVersion(backend: Pick<Backend, 'get'>): ClusterVersion {
  const downgrade = backend.get(Bucket.cluster, DOWNGRADE_KEY)?.toString() ?? '';
  return {
    decided: backend.get(Bucket.cluster, CLUSTER_VERSION_KEY)?.toString() ?? null,
    downgradeTo: /^\{"target-version":"([^"]*)","enabled":true/.exec(downgrade)?.[1] ?? null,
  };
}

export function storeClusterVersion(backend: Backend, state: ClusterVersion, version: string): void {
  if (state.decided !== null && compareVersions(version, state.decided) < 0) state.wasLowered = true;
  state.decided = version;
  backend.put(Bucket.cluster, CLUSTER_VERSION_KEY, Buffer.from(version));
}

export function storeDowngrade(backend: Backend, state: ClusterVersion, info: DowngradeInfoSetRequest): undefined {
  state.downgradeTo = info.enabled ? info.ver : null;
  const row = JSON.stringify({ 'target-version': state.downgradeTo ?? '', enabled: info.enabled });
  backend.put(Bucket.cluster, DOWNGRADE_KEY, Buffer.from(row));
}
