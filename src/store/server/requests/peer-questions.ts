import { failpoint } from '../../../base/util/failpoints.js';
import { hex } from '../../../base/util/hex.js';
import type { PeerResponder } from '../../peer/index.js';
import type { Backend } from '../../storage/backend/index.js';
import type { ServerError } from '../errors.js';
import type { MembersResponse } from '../replication/peer-request-shapes.js';
import type { ClusterVersion } from '../state/cluster-version.js';
import { isDowngrading } from '../state/downgrade.js';
import { memberToWire } from '../state/member-record.js';
import type { Membership } from '../state/membership.js';
import type { LeaseExpiry } from './lease-expiry.js';
import type { Reconfiguration } from './reconfiguration.js';

export interface PeerQuestionsParts {
  readonly clusterId: bigint;
  readonly raft: { readonly isLeader: boolean };
  readonly backend: Backend;
  readonly clusterVersion: ClusterVersion;
  readonly membership: Membership;
  readonly leases: LeaseExpiry;
  readonly changes: Reconfiguration;
  readonly config: { readonly autoRejoin?: boolean };
  readonly inspector: { report(): Pick<MembersResponse, 'rejoin' | 'list'> };
  readonly reconciler: { onRequest(peerUrls: readonly string[], reply: PeerResponder): void };
}

/** Handles all requests from other members, and from a member that wants to join, except raft messages. */
export class PeerQuestions {
  readonly #parts: PeerQuestionsParts;

  constructor(parts: PeerQuestionsParts) {
    this.#parts = parts;
  }

  onRequest(kind: string, body: unknown, reply: PeerResponder): void {
    const settle = (err: ServerError | null, value: unknown): void =>
      err === null ? reply(null, value) : reply({ code: err.code, message: err.message }, null);
    const { clusterId, clusterVersion, membership, leases, changes, config, inspector, reconciler } = this.#parts;
    const { id, keys } = body as { id: string; keys?: boolean };
    switch (kind) {
      case 'members':
        return settle(null, {
          clusterId: hex(clusterId),
          clusterVersion: clusterVersion.decided,
          isDowngrading: isDowngrading(this.#parts.backend) && !this.#awaitsOlderMember(),
          isLeader: this.#parts.raft.isLeader,
          ...inspector.report(),
          members: membership.all().map(({ id: own, name, peerUrls, clientUrls, isLearner }) => {
            return { id: hex(own), name, peerUrls, clientUrls, isLearner };
          }),
        } satisfies MembersResponse);
      case 'lease-renew':
        failpoint('beforeServeHTTPLeaseRenew');
        return leases.renew(BigInt(id), settle);
      case 'lease-ttl':
        failpoint('beforeLookupWhenForwardLeaseTimeToLive');
        return leases.timeToLive(BigInt(id), keys === true, settle);
      case 'conf-change':
        return changes.onRequest(body, reply);
      case 'rejoin':
        if (config.autoRejoin) return reconciler.onRequest((body as { peerUrls: string[] }).peerUrls, reply);
        return reply({ code: 'ERR_UNKNOWN_REQUEST', message: 'the leader runs without --auto-rejoin' }, null);
      case 'member-promote':
        return changes.promote(BigInt(id), {
          ok: (members) => settle(null, members.map(memberToWire)),
          fail: (err) => settle(err, null),
        });
      default:
        reply({ code: 'ERR_UNKNOWN_REQUEST', message: `unknown request ${kind}` }, null);
    }
  }

  /**
   * Whether to hide the downgrade, since a joining etcd gives up if it hears of one. True once the cluster has the target version, while
   * some member has not started yet.
   */
  #awaitsOlderMember(): boolean {
    const { decided, downgradeTo } = this.#parts.clusterVersion;
    return decided === downgradeTo && this.#parts.membership.all().some(({ name }) => name === '');
  }
}
