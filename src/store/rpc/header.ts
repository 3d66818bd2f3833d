import type { ResponseHeader } from '../../base/wire/index.js';
import { makeResponseHeader } from '../../base/wire/index.js';
import type { MemberApi } from '../server/index.js';

/**
 * Makes a response header.
 * @param revision as in etcd: the operation's revision for KV, the store's current revision for Lease, Maintenance and Auth, and
 * 0 for Cluster
 */
export function headerOf(member: MemberApi, revision: number): ResponseHeader {
  return makeResponseHeader(member.clusterId, member.memberId, revision, member.raftTerm);
}
