/** The error texts of etcd's peer endpoints, keyed by Keel's error codes. */
export const ETCD_TEXTS = {
  ERR_LEASE_NOT_FOUND: 'lease not found',
  ERR_NOT_LEADER: 'not a primary lessor',
  ERR_MEMBER_NOT_FOUND: 'membership: ID not found',
  ERR_LEARNER_NOT_READY: 'etcdserver: can only promote a learner member which is in sync with leader',
  ERR_MEMBER_NOT_LEARNER: 'membership: can only promote a learner member',
  ERR_COMPACTED: 'mvcc: required revision has been compacted',
  ERR_FUTURE_REV: 'mvcc: required revision is a future revision',
  ERR_CLUSTER_ID_MISMATCH: 'cluster ID mismatch',
  ERR_TIMEOUT: 'waiting for node to catch up its applied index has timed out',
} as const;

export function etcdText(code: string, otherwise: string): string {
  return (ETCD_TEXTS as Readonly<Record<string, string>>)[code] ?? otherwise;
}

/** @returns Keel's code for the etcd error text in a response body; undefined for an unknown error */
export function codeIn(body: string): string | undefined {
  return Object.entries(ETCD_TEXTS).find(([, text]) => body.includes(text))?.[0];
}
