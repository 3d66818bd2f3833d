/**
 * etcd's buckets. A row is stored under one bucket byte and etcd's own key, so rows within a bucket sort as in etcd.
 * The numbers are part of the disk format: never renumber.
 */
export const Bucket = {
  /** Maps a revision to an encoded KeyValue. The revision has 17 bytes (main, `_`, sub), and a tombstone has an extra byte `t`. */
  key: 1,
  /** Holds consistent_index, term and confState, which the backend itself writes, and other rows such as scheduledCompactRev. */
  meta: 2,
  /** Maps an 8-byte big-endian id to an encoded leasepb.Lease. */
  lease: 3,
  /** authEnabled, authRevision. */
  auth: 4,
  authUsers: 5,
  authRoles: 6,
  members: 7,
  membersRemoved: 8,
  alarm: 9,
  cluster: 10,
} as const;

export type Bucket = (typeof Bucket)[keyof typeof Bucket];

/**
 * Keel's own rows: counters, flush numbers and the catalog of value files. They are not part of etcd's schema, never exported and not
 * counted in sizes.
 */
export const PRIVATE_BUCKET = 0;

/** etcd's name of a bucket, indexed by its number. */
export const BUCKET_NAMES: readonly string[] = [
  'keel',
  'key',
  'meta',
  'lease',
  'auth',
  'authUsers',
  'authRoles',
  'members',
  'members_removed',
  'alarm',
  'cluster',
];

export const BUCKET_MAX: number = Bucket.cluster;
