/** Flags whose names depend on the release of the etcd in use. Keel knows all of them. */
import { etcdBinary, etcdMinor } from '../../programs/binaries.js';

/** Flags by which members keep so little log that one that is `count` entries behind gets a snapshot. */
export function shortLogFlags(count: number): string[] {
  return [`--snapshot-count=${count}`, catchUpFlag(10)];
}

/** The flag for the number of entries that a member keeps behind its snapshot. */
export function catchUpFlag(entries: number): string {
  const isExperimental = etcdBinary() === undefined || etcdMinor() < 6;
  return `--${isExperimental ? 'experimental-' : ''}snapshot-catchup-entries=${entries}`;
}

/** etcd's own searches for members that differ, which end in an alarm. */
export function corruptionChecks(): string[] {
  const times = ['corrupt-check-time=2s', 'compact-hash-check-time=2s'];
  if (etcdMinor() > 5) {
    return ['feature-gates=InitialCorruptCheck=true,CompactHashCheck=true', ...times].map((flag) => `--${flag}`);
  }
  const checks = ['initial-corrupt-check=true', 'compact-hash-check-enabled=true'];
  return [...checks, ...times].map((flag) => `--experimental-${flag}`);
}
