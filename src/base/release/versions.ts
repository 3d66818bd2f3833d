/** etcd version that Keel is compatible with. */
export const ETCD_VERSION = '3.7.5';
/** Newest schema of etcd's database that Keel reads and writes. */
export const STORAGE_VERSION = '3.7.0';
/** Oldest etcd that reads Keel's entries and snapshots. */
export const OLDEST_VERSION = '3.5.0';
export const MIN_CLUSTER_VERSION = '3.0.0';
export { KEEL_VERSION } from './keel-version.js';

interface Version {
  readonly major: number;
  readonly minor: number;
}

/** Parses `3.6`, `3.6.14` or `3.6.0-rc.1`; null for an invalid version. */
export function parseVersion(text: string): Version | null {
  const match = /^(\d+)\.(\d+)(\.\d+.*)?$/.exec(text);
  return match === null ? null : { major: Number(match[1]), minor: Number(match[2]) };
}

export function compareVersions(a: string, b: string): number {
  const x = parseVersion(a);
  const y = parseVersion(b);
  if (x === null || y === null) return 0;
  return x.major - y.major || x.minor - y.minor;
}

/** @returns the cluster version: the lowest version of its members and `max`, with patch 0 */
export function clusterVersionOf(members: readonly string[], max: string | null): string {
  let lowest = ETCD_VERSION;
  for (const version of members) if (compareVersions(version, lowest) < 0) lowest = version;
  if (max !== null && compareVersions(max, lowest) < 0) lowest = max;
  const parsed = parseVersion(lowest);
  return parsed === null ? MIN_CLUSTER_VERSION : `${parsed.major}.${parsed.minor}.0`;
}

/** @returns major.minor.0, `steps` minor versions later; empty for an invalid version */
export function minorPlus(text: string, steps: number): string {
  const version = parseVersion(text);
  return version === null ? '' : `${version.major}.${version.minor + steps}.0`;
}

/** Schema in which a cluster of this version writes its snapshots. As in etcd, it follows the cluster's version. */
export function storageVersionOf(decided: string | null): string {
  return decided === null || compareVersions(decided, OLDEST_VERSION) < 0 ? STORAGE_VERSION : decided;
}
