import { failpoint } from '../../../base/store/failpoints.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { MembersResponse, PeerResponder, RequestHandlers, RequestKind } from '../../peer/index.js';
import { isRequestKind, requestError } from '../../peer/index.js';
import type { Backend } from '../../storage/backend/index.js';
import type { Placement } from '../replication/placement/placement.js';
import type { Transfers } from '../replication/placement/transfers.js';
import type { ClusterVersion } from '../state/cluster-version.js';
import { isDowngrading } from '../state/downgrade.js';
import { memberToWire } from '../state/member-record.js';
import type { Membership } from '../state/membership.js';
import type { ClusterTraffic } from './cluster-traffic.js';
import type { LeaseExpiry } from './lease-expiry.js';
import type { LeaseSuccession } from './lease-succession.js';
import type { Reconfiguration } from './reconfiguration.js';

export interface PeerQuestionsParts {
  readonly clusterId: bigint;
  readonly raft: { readonly isLeader: boolean; readonly lostEntries: { readonly withholdsVote: boolean } };
  readonly isQuarantined: () => boolean;
  readonly backend: Backend;
  readonly clusterVersion: ClusterVersion;
  readonly membership: Membership;
  readonly leases: LeaseExpiry;
  readonly succession: LeaseSuccession;
  readonly changes: Reconfiguration;
  readonly config: { readonly autoRejoin?: boolean; readonly trial?: boolean };
  readonly inspector: {
    readonly unlisted: { readonly urls: readonly string[] };
    report(): Pick<MembersResponse, 'rejoin' | 'list'>;
  };
  readonly reconciler: { onRequest(peerUrls: readonly string[], reply: PeerResponder<null>): void };
  readonly jobs: {
    readonly corruption: { onHashKv: RequestHandlers['hash-kv'] };
    readonly divergence: { onStateHashes: RequestHandlers['state-hashes']; onDiverged: RequestHandlers['diverged'] };
  };
  readonly placement: Placement;
  readonly transfers: Transfers;
  readonly traffic: ClusterTraffic;
  readonly rules: { onRequest: RequestHandlers['rules'] };
  readonly backup: { onRequest(from: bigint, status: object, reply: PeerResponder<object>): void } | null;
}

const unknownRequest = (kind: string) => ({ code: 'ERR_UNKNOWN_REQUEST', message: `unknown request ${kind}` });
const NO_REJOIN = { code: 'ERR_UNKNOWN_REQUEST', message: 'the leader runs without --auto-rejoin' };
const NO_HASH = {
  code: 'ERR_UNKNOWN_REQUEST',
  message: 'the member of keel try gives no hash, so that it raises no alarm',
};

/**
 * What a member in quarantine does with each request. It rejects those that its applied state would decide, with the code after which the
 * sender tries the next leader.
 */
const IN_QUARANTINE: Readonly<Record<RequestKind, 'serves' | 'ERR_NOT_LEADER' | 'ERR_NOT_TAKEN' | 'ERR_CORRUPT'>> = {
  'lease-renew': 'ERR_NOT_LEADER',
  'lease-ttl': 'ERR_NOT_LEADER',
  'lease-times': 'ERR_CORRUPT',
  'hash-kv': 'ERR_CORRUPT',
  'conf-change': 'ERR_NOT_TAKEN',
  'member-promote': 'ERR_NOT_LEADER',
  rejoin: 'ERR_NOT_LEADER',
  quota: 'ERR_CORRUPT',
  // Peers need these responses to find each other, and to judge this member.
  members: 'serves',
  'state-hashes': 'serves',
  diverged: 'serves',
  // These responses have nothing of the applied state.
  backup: 'serves',
  traffic: 'serves',
  limit: 'serves',
  rules: 'serves',
  probe: 'serves',
  echo: 'serves',
  'links-changed': 'serves',
  'measure-links': 'serves',
  'hand-over': 'serves',
  'chosen-leader': 'serves',
  'give-up-id': 'serves',
  'restore-source': 'serves',
};

/** Handles all requests from other members, and from a member that wants to join, except raft messages. */
export class PeerQuestions {
  readonly #parts: PeerQuestionsParts;
  readonly #handlers: RequestHandlers;

  constructor(parts: PeerQuestionsParts) {
    this.#parts = parts;
    const { leases, changes, config, reconciler, jobs, traffic, backup } = parts;
    this.#handlers = {
      ...parts.placement.handlers,
      ...parts.transfers.handlers,
      members: (_request, reply) => reply(null, this.#members()),
      rejoin: ({ peerUrls }, reply) =>
        config.autoRejoin ? reconciler.onRequest(peerUrls, reply) : reply(NO_REJOIN, null),
      // Only a member without data answers these two requests (start/survey.ts).
      'give-up-id': (_request, reply) => reply(unknownRequest('give-up-id'), null),
      'restore-source': (_request, reply) => reply(unknownRequest('restore-source'), null),
      'conf-change': (request, reply) => changes.onRequest(request, reply),
      'member-promote': ({ id }, reply) =>
        changes.promote(BigInt(id), {
          ok: (members) => reply(null, members.map(memberToWire)),
          fail: (err) => reply(err, null),
        }),
      'lease-renew': ({ id }, reply) => {
        failpoint('beforeServeHTTPLeaseRenew');
        leases.renew(BigInt(id), reply);
      },
      'lease-ttl': ({ id, keys }, reply) => {
        failpoint('beforeLookupWhenForwardLeaseTimeToLive');
        leases.timeToLive(BigInt(id), keys === true, reply);
      },
      'lease-times': (request, reply, from) => parts.succession.onRequest(from, request, reply),
      'hash-kv': (request, reply, from) =>
        config.trial ? reply(NO_HASH, null) : jobs.corruption.onHashKv(request, reply, from),
      'state-hashes': (request, reply, from) =>
        config.trial ? reply(NO_HASH, null) : jobs.divergence.onStateHashes(request, reply, from),
      diverged: (request, reply, from) => jobs.divergence.onDiverged(request, reply, from),
      traffic: (request, reply, from) => traffic.onRequest(from, (cb) => cb(traffic.report(request.sort)), reply),
      limit: ({ request, isSpread }, reply, from) =>
        traffic.onRequest(from, (cb) => cb(traffic.limit(isSpread === true ? null : Buffer.from(request))), reply),
      quota: ({ max }, reply, from) => traffic.onRequest(from, (cb) => traffic.quota(max, cb), reply),
      rules: (request, reply, from) => parts.rules.onRequest(request, reply, from),
      backup: (status, reply, from) =>
        backup === null ? reply(unknownRequest('backup'), null) : backup.onRequest(from, status, reply),
    };
  }

  onRequest(from: bigint, kind: string, body: unknown, reply: PeerResponder): void {
    const error = kind === 'conf-change' && from === 0n ? 'only members change members' : requestError(kind, body);
    if (error !== null) return reply({ code: 'ERR_BAD_REQUEST', message: error }, null);
    if (!isRequestKind(kind)) return reply(unknownRequest(kind), null);
    const rejection = IN_QUARANTINE[kind];
    if (rejection !== 'serves' && this.#parts.isQuarantined())
      return reply({ code: rejection, message: 'this member has diverged from the majority' }, null);
    // Copy the two fields, because msgpack would encode an Error in another form.
    const settle: PeerResponder = (err, value) =>
      err === null ? reply(null, value) : reply({ code: err.code, message: err.message }, null);
    this.#handlers[kind](body as never, settle, from);
  }

  #members(): MembersResponse {
    const { clusterId, clusterVersion, backend, raft, inspector, membership } = this.#parts;
    return {
      clusterId: hex(clusterId),
      clusterVersion: clusterVersion.decided,
      isDowngrading: isDowngrading(backend) && !this.#awaitsOlderMember(),
      isLeader: raft.isLeader,
      needsRepair: raft.lostEntries.withholdsVote || this.#parts.isQuarantined(),
      appliedIndex: this.#parts.backend.appliedIndex,
      unlistedUrls: inspector.unlisted.urls,
      ...inspector.report(),
      members: membership.all().map(({ id, name, peerUrls, clientUrls, isLearner }) => {
        return { id: hex(id), name, peerUrls, clientUrls, isLearner };
      }),
    };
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
